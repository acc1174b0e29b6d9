//! Lists of numbers, each stored once. Many results are equal, so the distinct ones stay in the processor's cache.

use super::interner::Id;
use foldhash::HashMap;

/// Shorter lists are padded to this length.
const PADDED: usize = 8;

#[derive(Default)]
pub(super) struct Lists {
    /// Each list follows its length.
    items: Vec<Id>,
    ids: HashMap<Box<[Id]>, Id>,
}

impl Lists {
    #[inline(never)]
    pub(super) fn id(&mut self, list: &[Id]) -> Id {
        if let Some(id) = self.ids.get(list) {
            return *id;
        }
        let id = self.items.len() as Id;
        self.items.push(list.len() as Id);
        self.items.extend_from_slice(list);
        self.items
            .resize(id as usize + 1 + list.len().max(PADDED), 0);
        self.ids.insert(list.into(), id);
        id
    }

    #[inline(always)]
    pub(super) fn get(&self, id: Id) -> &[Id] {
        let start = id as usize + 1;
        &self.items[start..start + self.items[id as usize] as usize]
    }

    /// Appends a list, with no branch on the length of a short one.
    #[inline(always)]
    pub(super) fn append(&self, id: Id, to: &mut Vec<Id>) {
        let (start, len) = (id as usize + 1, self.items[id as usize] as usize);
        if len > PADDED {
            return to.extend_from_slice(self.get(id));
        }
        let end = to.len() + len;
        to.extend_from_slice(&self.items[start..start + PADDED]);
        to.truncate(end);
    }

    pub(super) fn size(&self) -> usize {
        self.items.len()
    }
}
