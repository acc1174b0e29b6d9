//! Faults that never meet, each with the reason. They are searched too, and a run in which they meet is a finding.

use super::Faults;
use crate::fault::Fault;

/// Faults of which no run has both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Apart {
    /// The one.
    pub one: Fault,
    /// The others. Where there is none, nothing ever comes of the one: no run needs it to reach what it reaches.
    pub others: &'static [Fault],
    /// Those with which it does.
    pub except: &'static [Fault],
    /// Why.
    pub why: &'static str,
}

/// Every such pair.
pub const APART: &[Apart] = &[
    Apart {
        one: Fault::SkippedTest,
        others: &[],
        except: &[],
        why: "only a mutant can skip the completion check",
    },
    Apart {
        one: Fault::LoseMarker,
        others: &[],
        except: &[Fault::ResendMarker],
        why: "the coordinator resends a lost marker, which is indistinguishable from a delay",
    },
    Apart {
        one: Fault::TopicDeletion,
        others: &[Fault::Snapshot, Fault::Compaction],
        except: &[],
        why: "deleting a topic discards its log and snapshots",
    },
];

impl Apart {
    /// Whether these faults have two that never meet for this reason, or one that does nothing.
    pub fn separates(&self, faults: Faults) -> bool {
        let is_other = |fault| match self.others.is_empty() {
            true => !self.except.contains(&fault),
            false => self.others.contains(&fault),
        };
        let mut others = faults.iter().filter(|fault| *fault != self.one);
        let alone = self.others.is_empty() && faults.count() == 1;
        faults.contains(self.one) && (alone || others.any(is_other))
    }
}

/// Why these faults never meet; `None` where they do.
pub fn apart(faults: Faults) -> Option<&'static Apart> {
    APART.iter().find(|it| it.separates(faults))
}
