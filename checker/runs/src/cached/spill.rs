//! Whole states on disk, for a search that cannot cache its steps. They are stored as the numbers of their parts.

use super::CAPACITY;
use super::indexed::{Indexed, Tables};
use super::thread::ThreadCache;
use fencepost_search::Spill;
use fencepost_spec::system::{State, System};
use std::cell::{RefCell, RefMut};
use std::sync::Arc;
use thread_local::ThreadLocal;

/// Spills the states of `system`, beyond `keep` of them in each level. The states of its actors stay in memory.
pub fn spill(system: &System, keep: usize) -> Spill<State> {
    let encoder = Arc::new(Numbering {
        system: system.clone(),
        tables: Tables::default(),
        threads: ThreadLocal::new(),
    });
    let decoder = Arc::clone(&encoder);
    Spill::new(
        keep,
        move |state: &State, bytes| encoder.thread().encode(state.clone()).encode(bytes),
        move |bytes| {
            Some(
                decoder
                    .thread()
                    .decode(&Indexed::decode(bytes)?.ids)
                    .clone(),
            )
        },
    )
}

struct Numbering {
    system: System,
    tables: Tables,
    threads: ThreadLocal<RefCell<ThreadCache>>,
}

impl Numbering {
    fn thread(&self) -> RefMut<'_, ThreadCache> {
        let new = || ThreadCache::new(&self.system, &self.tables, CAPACITY).into();
        self.threads.get_or(new).borrow_mut()
    }
}
