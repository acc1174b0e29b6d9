//! Abandons validation of IDs with too many possible states.

use super::{Abandoned, Validator};
use crate::recording::event::RecordedRequest;
use crate::recording::track::{Cause, Mismatch};

impl Validator {
    /// Sets the number of states at which an ID is abandoned.
    #[must_use]
    pub fn with_most_states(mut self, most_states: usize) -> Self {
        self.options.max_states = most_states;
        self
    }

    /// Whether to accept that idle transactional IDs, producer state and committed offsets expire, and that compaction removes batches. A
    /// recording has no timestamps or keys, so this also accepts a broker that loses them.
    #[must_use]
    pub fn with_expiry(mut self, expiry: bool) -> Self {
        self.options.expiry = expiry;
        self
    }

    /// The number of responses that were not checked because their ID was abandoned.
    #[must_use]
    pub fn skipped_after_giving_up(&self) -> u64 {
        self.skipped
    }

    /// The number of acknowledged commits and aborts whose producer started before the recording.
    #[doc(hidden)]
    #[must_use]
    pub fn unchecked_transactions(&self) -> usize {
        self.unchecked_transactions
    }

    /// Counts a response that no track can check.
    pub(super) fn skip(&mut self, request: &RecordedRequest) {
        let is_abandoned = match request {
            // A marker names no transactional ID.
            RecordedRequest::WriteTxnMarkers { .. } => !self.lost.is_empty(),
            _ => self
                .id_of(request)
                .is_some_and(|it| self.lost.contains(&it)),
        };
        match is_abandoned {
            true => self.skipped += 1,
            false => self.summary.unseen += 1,
        }
    }

    /// Abandons the ID or rejects the recording, depending on the mismatch.
    pub(super) fn misfit(
        &mut self,
        id: &str,
        taken: Result<(), Mismatch>,
        what: impl FnOnce() -> String,
    ) -> Result<(), String> {
        match taken {
            Ok(()) => Ok(()),
            Err(Mismatch::Abandoned(why)) => {
                self.give_up(id, why);
                Ok(())
            }
            Err(Mismatch::Refused(why)) => Err(format!("{}: {why}", what())),
        }
    }

    pub(super) fn give_up(&mut self, id: &str, why: Cause) {
        self.summary.given_up += 1;
        self.given_up.push(Abandoned {
            id: id.to_owned(),
            event: self.summary.events,
            why: why.to_string(),
        });
        self.ids.remove(id);
        self.groups.lose(id);
        self.lost.insert(id.to_owned());
    }
}
