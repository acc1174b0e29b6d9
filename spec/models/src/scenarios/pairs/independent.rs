//! Faults that never interact, each with the reason. They are still searched, and a run in which they interact is a
//! finding.

use super::Faults;
use fencepost_spec::system::Fault;

/// Faults that interact in no run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Apart {
    /// The first fault.
    pub one: Fault,
    /// The faults that it never interacts with. If empty, it has no effect at all: no state needs it to be reached.
    pub others: &'static [Fault],
    /// The exceptions, with which it does have an effect.
    pub except: &'static [Fault],
    /// The reason.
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
        except: &[Fault::ResendMarker, Fault::LateCallback],
        why: "a lost marker is resent, and so only delayed, unless a late callback has replaced it",
    },
    Apart {
        one: Fault::TopicDeletion,
        others: &[Fault::Snapshot, Fault::Compaction],
        except: &[],
        why: "deleting a topic discards its log and snapshots",
    },
    Apart {
        one: Fault::FailedVerification,
        others: &[Fault::RejectedRequest],
        except: &[],
        why: "after either, the producer retries a request that has changed nothing",
    },
];

impl Apart {
    /// Whether this entry applies to these faults: two of them never interact, or one has no effect.
    pub fn separates(&self, faults: Faults) -> bool {
        let is_other = |fault: Fault| {
            if self.others.is_empty() {
                !self.except.contains(&fault)
            } else {
                self.others.contains(&fault)
            }
        };
        let mut others = faults.members().filter(|fault| *fault != self.one);
        let alone = self.others.is_empty() && faults.count() == 1;
        faults.has(self.one) && (alone || others.any(is_other))
    }
}

/// Why these faults never interact; `None` if they do.
pub fn apart(faults: Faults) -> Option<&'static Apart> {
    APART.iter().find(|it| it.separates(faults))
}
