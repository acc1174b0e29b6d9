//! The producer state that unreplicated records have replaced. Our cleaner goes by the state at the high watermark, because a
//! fail-over may truncate the later records. Replaying the log would not give that state: it restores expired producers.

use super::ProducerEntry;
use super::deviations::repair;
use crate::protocol::types::{List, Offset, ProducerId};
use crate::rules::ProtocolRules;
use std::hash::{Hash, Hasher};

/// An undo log with one entry for each unreplicated record, oldest first. By default it records nothing, because only the cleaner reads it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProducerHistory(Option<Box<List<Change, 2>>>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Change {
    offset: Offset,
    producer_id: ProducerId,
    before: Option<ProducerEntry>,
}

/// Every state is hashed, and few record a history.
impl Hash for ProducerHistory {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        if let Some(changes) = &self.0 {
            changes.hash(hasher);
        }
    }
}

impl ProducerHistory {
    /// The history of a partition that may be compacted under these rules.
    pub fn for_cleaner(rules: &ProtocolRules) -> Self {
        if repair::cleaner_keeps_last_entry(rules) {
            return Self(Some(Box::default()));
        }
        Self(None)
    }

    /// A producer's state at the high watermark, given its latest state.
    pub(super) fn replicated<'a>(
        &'a self,
        id: ProducerId,
        latest: Option<&'a ProducerEntry>,
    ) -> Option<&'a ProducerEntry> {
        let mut changes = self.0.iter().flat_map(|changes| changes.iter());
        match changes.find(|it| it.producer_id == id) {
            Some(oldest) => oldest.before.as_ref(),
            None => latest,
        }
    }

    /// Saves a producer's state before the record at `offset` changes it.
    pub(super) fn save(&mut self, offset: Offset, id: ProducerId, before: Option<&ProducerEntry>) {
        if let Some(changes) = &mut self.0 {
            changes.push(Change {
                offset,
                producer_id: id,
                before: before.cloned(),
            });
        }
    }

    /// Drops the entries of the records that are now replicated.
    pub(super) fn replicate(&mut self, high_watermark: Offset) {
        self.retain(|it| it.offset >= high_watermark);
    }

    /// Drops the earlier states of a producer that expires.
    pub(super) fn forget(&mut self, id: ProducerId) {
        self.retain(|it| it.producer_id != id);
    }

    /// An empty history for a partition that rebuilds its producer state. It records changes only if this one does.
    pub(super) fn emptied(&self) -> Self {
        Self(self.0.as_ref().map(|_| Box::default()))
    }

    fn retain(&mut self, keeps: impl Fn(&Change) -> bool) {
        if let Some(changes) = &mut self.0 {
            changes.retain(|it| keeps(it));
        }
    }
}
