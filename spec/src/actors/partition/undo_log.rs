//! The producer state that unreplicated records have replaced. Our cleaner goes by the state at the high watermark, because a
//! fail-over may truncate the later records. Replaying the log would not give that state: it restores expired producers.

use super::ProducerEntry;
use super::deviations::repair;
use crate::protocol::types::{Offset, ProducerId};
use crate::rules::ProtocolRules;
use serde::{Deserialize, Serialize};
use std::hash::{Hash, Hasher};

/// One entry for each unreplicated record, oldest first. By default it records nothing, because only the cleaner reads it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UndoLog {
    is_enabled: bool,
    changes: Vec<Change>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Change {
    offset: Offset,
    producer_id: ProducerId,
    before: Option<ProducerEntry>,
}

/// Every state is hashed, and few have an undo log.
impl Hash for UndoLog {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        if self.is_enabled {
            self.changes.hash(hasher);
        }
    }
}

impl UndoLog {
    /// The undo log of a partition that may be compacted under these rules.
    pub fn for_cleaner(rules: &ProtocolRules) -> Self {
        Self {
            is_enabled: repair::cleaner_keeps_last_entry(rules),
            changes: Vec::new(),
        }
    }

    /// Saves a producer's state before the record at `offset` changes it.
    pub(super) fn save(&mut self, offset: Offset, id: ProducerId, before: Option<&ProducerEntry>) {
        if self.is_enabled {
            self.changes.push(Change {
                offset,
                producer_id: id,
                before: before.cloned(),
            });
        }
    }

    /// A producer's state at the high watermark, given its latest state.
    pub(super) fn replicated<'a>(
        &'a self,
        id: ProducerId,
        latest: Option<&'a ProducerEntry>,
    ) -> Option<&'a ProducerEntry> {
        match self.changes.iter().find(|it| it.producer_id == id) {
            Some(oldest) => oldest.before.as_ref(),
            None => latest,
        }
    }

    /// Drops the entries of the records that are now replicated.
    pub(super) fn replicate(&mut self, high_watermark: Offset) {
        self.changes.retain(|it| it.offset >= high_watermark);
    }

    /// Drops the earlier states of a producer that expires.
    pub(super) fn expire(&mut self, id: ProducerId) {
        self.changes.retain(|it| it.producer_id != id);
    }

    /// The same undo log without entries.
    pub(super) fn emptied(&self) -> Self {
        Self {
            is_enabled: self.is_enabled,
            changes: Vec::new(),
        }
    }
}
