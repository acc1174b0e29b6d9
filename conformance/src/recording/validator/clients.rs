//! Warns of clients that ignore errors. The model checks only responses, and accepts any request.

use std::collections::{BTreeMap, HashMap};

use fencepost_wire::ErrorCode;
use serde::Serialize;

use crate::recording::event::{PartitionId, RecordedRequest, RecordedResponse, Sent, Written};

/// Retriable errors: NOT_LEADER_OR_FOLLOWER, the coordinator's three, NOT_ENOUGH_REPLICAS and CONCURRENT_TRANSACTIONS.
const AGAIN: [i16; 6] = [6, 14, 15, 16, 19, 51];
/// The batch is there already.
const DUPLICATE_SEQUENCE_NUMBER: i16 = 46;

/// A protocol violation by a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Warning {
    /// The event, from 1.
    pub event: u64,
    /// What the client did.
    pub what: String,
}

/// The event and error with which a batch was rejected.
#[derive(Clone, Copy, Debug)]
struct Refused {
    event: u64,
    error: i16,
}

/// The clients of a run.
#[derive(Debug, Default)]
pub(super) struct Clients {
    /// Rejected and still unwritten batches of open transactions, by partition and sequence.
    unwritten: HashMap<String, BTreeMap<(PartitionId, i32), Refused>>,
    /// Requests with a non-retriable error.
    pub(super) refusals: u64,
    pub(super) warnings: Vec<Warning>,
}

impl Clients {
    pub(super) fn asked(&mut self, event: u64, request: &RecordedRequest) {
        let RecordedRequest::EndTxn {
            id, commit: true, ..
        } = request
        else {
            return;
        };
        // Warn once, even if the request is retried.
        let unwritten = self.unwritten.remove(id).unwrap_or_default();
        if let Some(((place, sequence), refused)) = unwritten.first_key_value() {
            let what = format!(
                "{id} commits without its batch for {}-{} (sequence {sequence}), which event {} rejected: {}",
                place.0,
                place.1,
                refused.event,
                ErrorCode(refused.error)
            );
            self.warnings.push(Warning { event, what });
        }
    }

    pub(super) fn answered(
        &mut self,
        event: u64,
        request: &RecordedRequest,
        answer: &RecordedResponse,
    ) {
        let error = match (request, answer) {
            (
                RecordedRequest::InitProducerId { id: Some(id), .. }
                | RecordedRequest::EndTxn { id, .. },
                RecordedResponse::Identity { error, .. },
            ) => {
                if *error == 0 {
                    self.unwritten.remove(id);
                }
                *error
            }
            (
                RecordedRequest::AddPartitions { .. }
                | RecordedRequest::AddOffsets { .. }
                | RecordedRequest::TxnOffsetCommit { .. },
                RecordedResponse::Plain { error },
            ) => *error,
            (
                RecordedRequest::Produce {
                    id: Some(id),
                    batches,
                    ..
                },
                RecordedResponse::Produce { written },
            ) => self.produced(event, id, batches, written),
            _ => 0,
        };
        if error != 0 && !AGAIN.contains(&error) {
            self.refusals += 1;
        }
    }

    /// Tracks unwritten batches, and returns the first non-retriable error.
    fn produced(&mut self, event: u64, id: &str, batches: &[Sent], written: &[Written]) -> i16 {
        let mut worst = 0;
        for batch in batches {
            let error = written.iter().find(|it| it.at == batch.at);
            let error = error.map_or(0, |it| it.error);
            let key = (batch.at.clone(), batch.sequence);
            let unwritten = self.unwritten.entry(id.to_owned()).or_default();
            if error == 0 || error == DUPLICATE_SEQUENCE_NUMBER {
                unwritten.remove(&key);
                continue;
            }
            unwritten.insert(key, Refused { event, error });
            if worst == 0 || AGAIN.contains(&worst) {
                worst = error;
            }
        }
        worst
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUT_OF_ORDER: i16 = 45;

    fn produce(sequence: i32) -> RecordedRequest {
        let batch = Sent {
            at: ("orders".to_owned(), 0),
            producer: (7, 0),
            sequence,
            count: 1,
            transactional: true,
        };
        RecordedRequest::Produce {
            version: 12,
            id: Some("shop".to_owned()),
            batches: vec![batch],
        }
    }

    fn written(error: i16) -> RecordedResponse {
        RecordedResponse::Produce {
            written: vec![Written {
                at: ("orders".to_owned(), 0),
                error,
                offset: -1,
            }],
        }
    }

    fn end(commit: bool) -> RecordedRequest {
        RecordedRequest::EndTxn {
            version: 5,
            id: "shop".to_owned(),
            producer: (7, 0),
            commit,
        }
    }

    /// The warnings of a client that has sent these batches, each with its response, and then ends the transaction.
    fn warned(batches: &[(i32, i16)], commit: bool) -> (u64, Vec<Warning>) {
        let mut clients = Clients::default();
        for (event, (sequence, error)) in (1..).zip(batches) {
            clients.answered(event, &produce(*sequence), &written(*error));
        }
        clients.asked(9, &end(commit));
        clients.asked(10, &end(commit));
        (clients.refusals, clients.warnings)
    }

    #[test]
    fn a_commit_after_a_rejected_batch_warns_once() {
        let (refusals, warnings) = warned(&[(0, 0), (2, OUT_OF_ORDER)], true);
        assert_eq!((refusals, warnings.len()), (1, 1));
        assert_eq!(warnings[0].event, 9);
        let what = &warnings[0].what;
        assert!(what.contains("event 2 rejected: OUT_OF_ORDER"), "{what}");
    }

    #[test]
    fn a_rejected_batch_that_is_retried_or_aborted_does_not_warn() {
        let again = [(0, 6), (1, OUT_OF_ORDER), (0, 0), (1, 0)];
        assert_eq!(warned(&again, true), (1, Vec::new()));
        assert_eq!(warned(&[(1, OUT_OF_ORDER)], false), (1, Vec::new()));
        assert_eq!(warned(&[(1, OUT_OF_ORDER), (1, 46)], true).1, Vec::new());
    }
}
