//! Which faults and clients a recording rules out.

use super::rejections::{errors, fatal_error, word};
use crate::causes::{Constraints, LateWrite};
use fencepost_conformance::recording::{RecordedRequest, RecordedResponse};
use fencepost_spec::system::Fault;
use std::collections::{BTreeMap, BTreeSet};

/// The faults that are observable in a recording.
const SHOWN: [Fault; 3] = [Fault::ResendRequest, Fault::ResendBatch, Fault::GiveUp];

/// The evidence in the exchanges so far.
#[derive(Default)]
pub(super) struct Faults {
    /// IDs whose requests were rejected because of their epoch.
    rejected: BTreeSet<String>,
    /// The number of InitProducerId requests without a current epoch, per ID.
    instances: BTreeMap<String, u32>,
    /// IDs that were rejected but later succeeded with the same epoch, so no other instance had fenced them.
    unfenced: BTreeSet<String>,
    /// Faults that cannot be ruled out.
    possible: BTreeSet<Fault>,
    /// The batches and requests sent so far, to detect duplicates.
    sent: BTreeSet<String>,
    /// Whether some producer has no transactional ID.
    without_id: bool,
    /// Whether offsets were committed or read.
    with_offsets: bool,
    /// Whether some producer uses two-phase commit (KIP-939).
    two_phase: bool,
}

impl Faults {
    /// Returns whether the request has a batch that was sent before.
    pub(super) fn on_request(&mut self, request: &RecordedRequest) -> bool {
        match request {
            RecordedRequest::Produce { id, batches, .. } => {
                self.without_id |= id.is_none();
                let mut is_resent = false;
                for batch in batches {
                    let key = format!("{:?} {:?} {}", batch.at, batch.producer, batch.sequence);
                    is_resent |= !self.sent.insert(key);
                }
                if is_resent {
                    self.possible.extend([Fault::ResendBatch, Fault::GiveUp]);
                }
                return is_resent;
            }
            RecordedRequest::InitProducerId {
                id,
                expected,
                two_phase,
                keep_prepared,
            } => {
                self.two_phase |= two_phase | keep_prepared;
                if let Some(id) = id {
                    *self.instances.entry(id.clone()).or_default() += u32::from(expected.is_none());
                }
            }
            RecordedRequest::AddOffsets { .. }
            | RecordedRequest::TxnOffsetCommit { .. }
            | RecordedRequest::OffsetCommit { .. }
            | RecordedRequest::OffsetFetch { .. } => self.with_offsets = true,
            _ => {}
        }
        if word(request).is_some() && !self.sent.insert(format!("{request:?}")) {
            self.possible.insert(Fault::ResendRequest);
        }
        false
    }

    pub(super) fn on_response(&mut self, request: &RecordedRequest, response: &RecordedResponse) {
        let errors = errors(response);
        match request {
            RecordedRequest::Produce { id: Some(id), .. }
                if errors.iter().any(|error| fatal_error(*error).is_some()) =>
            {
                self.rejected.insert(id.clone());
            }
            RecordedRequest::EndTxn { id, .. } if self.rejected.contains(id) && errors == [0] => {
                self.unfenced.insert(id.clone());
            }
            _ => {}
        }
    }

    /// Notes a gap in the recording, which may hide any fault.
    pub(super) fn allow_all(&mut self) {
        self.possible.extend(SHOWN);
    }

    pub(super) fn constraints(mut self, late_write: LateWrite) -> Constraints {
        if late_write != LateWrite::NoSign {
            self.possible.insert(Fault::GiveUp);
        }
        let without = SHOWN.into_iter().filter(|it| !self.possible.contains(it));
        Constraints {
            two_phase: self.two_phase,
            with_ids: !self.without_id,
            without_offsets: !self.with_offsets,
            shared: self.instances.values().any(|many| *many > 1),
            alone: self.rejected.is_subset(&self.unfenced)
                && self.instances.values().all(|many| *many == 1),
            without: without.collect(),
            late_write,
        }
    }
}
