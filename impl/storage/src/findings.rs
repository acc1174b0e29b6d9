//! Problems found in partition files, to be reported to the operator.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use fencepost::types::Offset;

use crate::metadata::PartitionId;

/// A problem with a partition's files. Its `Display` output names the file and the remedy; [`Self::at`] identifies the topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    at: PartitionId,
    below: Option<Offset>,
    description: String,
}

impl Finding {
    pub(crate) fn new(at: PartitionId, description: String) -> Self {
        let below = None;
        Self {
            at,
            below,
            description,
        }
    }

    /// Marks the finding as obsolete once the log start offset reaches `offset`.
    pub(crate) fn below(self, offset: Offset) -> Self {
        let below = Some(offset);
        Self { below, ..self }
    }

    /// The partition.
    #[must_use]
    pub fn at(&self) -> PartitionId {
        self.at
    }

    /// Whether the finding concerns only deleted records, below `log_start`.
    #[must_use]
    pub fn is_past(&self, log_start: Offset) -> bool {
        self.below.is_some_and(|below| below <= log_start)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.description)
    }
}

/// Reports each finding once.
#[derive(Debug, Default)]
pub(crate) struct Findings(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    known: BTreeSet<Finding>,
    untold: Vec<Finding>,
}

impl Findings {
    pub(crate) fn add(&self, finding: Finding) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if state.known.insert(finding.clone()) {
            state.untold.push(finding);
        }
    }

    pub(crate) fn take(&self) -> Vec<Finding> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut state.untold)
    }
}
