//! Warns of clients that ignore errors. The model checks only responses, and accepts any request.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use fencepost_client::ErrorCode;
use serde::Serialize;

use crate::recording::attempts::DUPLICATE_SEQUENCE_NUMBER;
use crate::recording::event::{
    Pair, PartitionId, RecordedRequest, RecordedResponse, Sent, Written,
};

/// Retriable errors: NOT_LEADER_OR_FOLLOWER, the coordinator's three, NOT_ENOUGH_REPLICAS and CONCURRENT_TRANSACTIONS.
const AGAIN: [i16; 6] = [6, 14, 15, 16, 19, 51];

/// Whether an error code fails a transactional request for good. `validate` counts these, and `explain` lists them.
#[doc(hidden)]
#[must_use]
pub fn is_rejection(error: i16) -> bool {
    error != 0 && error != DUPLICATE_SEQUENCE_NUMBER && !AGAIN.contains(&error)
}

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
struct RejectedBatch {
    event: u64,
    error: i16,
}

/// The clients of a run.
#[derive(Debug, Default)]
pub(super) struct Clients {
    /// Rejected and still unwritten batches of open transactions, by producer, partition and sequence.
    unwritten: HashMap<String, BTreeMap<(Pair, PartitionId, i32), RejectedBatch>>,
    /// The event at which each ID's last transaction ended. Batches sent before it do not belong to the next one.
    ended: HashMap<String, u64>,
    /// The epoch and sequence of the last acknowledged batch of each producer ID in each partition.
    written: HashMap<(i64, PartitionId), (i16, i32)>,
    /// Requests with a non-retriable error.
    pub(super) refusals: u64,
    pub(super) warnings: Vec<Warning>,
}

impl Clients {
    /// An EndTxn or InitProducerId has succeeded.
    fn end(&mut self, events: Range<u64>, id: &str, request: &RecordedRequest) {
        self.ended.insert(id.to_owned(), events.end);
        let unwritten = self.unwritten.remove(id).unwrap_or_default();
        let RecordedRequest::EndTxn {
            producer,
            commit: true,
            ..
        } = request
        else {
            return;
        };
        // A fenced instance shares the ID, but not the epoch.
        let own = unwritten.iter().find(|((by, ..), _)| by == producer);
        if let Some(((_, place, sequence), rejected)) = own {
            let what = format!(
                "{id} commits without its batch for {}-{} (sequence {sequence}), which event {} rejected: {}",
                place.0,
                place.1,
                rejected.event,
                ErrorCode(rejected.error)
            );
            self.warnings.push(Warning {
                event: events.start,
                what,
            });
        }
    }

    /// `events` runs from the request to the response.
    pub(super) fn on_response(
        &mut self,
        events: Range<u64>,
        request: &RecordedRequest,
        response: &RecordedResponse,
    ) {
        let error = match (request, response) {
            (
                RecordedRequest::InitProducerId { id: Some(id), .. }
                | RecordedRequest::EndTxn { id, .. },
                RecordedResponse::Identity { error, .. },
            ) => {
                if *error == 0 {
                    self.end(events, id, request);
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
            ) => self.produced(events, id, batches, written),
            _ => 0,
        };
        if is_rejection(error) {
            self.refusals += 1;
        }
    }

    /// Tracks unwritten batches, and returns the first non-retriable error.
    fn produced(
        &mut self,
        events: Range<u64>,
        id: &str,
        batches: &[Sent],
        written: &[Written],
    ) -> i16 {
        let mut worst = 0;
        let is_current = self.ended.get(id).is_none_or(|it| *it < events.start);
        for batch in batches {
            let error = written.iter().find(|it| it.at == batch.at);
            let error = error.map_or(0, |it| it.error);
            let key = (batch.producer, batch.at.clone(), batch.sequence);
            let unwritten = self.unwritten.entry(id.to_owned()).or_default();
            let (writer, position) = (
                (batch.producer.0, batch.at.clone()),
                (batch.producer.1, batch.sequence),
            );
            if error == 0 || error == DUPLICATE_SEQUENCE_NUMBER {
                unwritten.remove(&key);
                self.written.insert(writer, position);
                continue;
            }
            let is_copy = self
                .written
                .get(&writer)
                .is_some_and(|last| last.0 == position.0 && last.1 >= position.1);
            if is_current && !is_copy {
                unwritten.insert(
                    key,
                    RejectedBatch {
                        event: events.end,
                        error,
                    },
                );
            }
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
    const ENDED: RecordedResponse = RecordedResponse::Identity {
        error: 0,
        producer: (-1, -1),
        ongoing: None,
    };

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
            clients.on_response(event..event, &produce(*sequence), &written(*error));
        }
        clients.on_response(9..10, &end(commit), &ENDED);
        clients.on_response(11..12, &end(commit), &ENDED);
        (clients.refusals, clients.warnings)
    }

    #[test]
    fn a_commit_after_a_rejected_batch_warns_once() {
        let (rejections, warnings) = warned(&[(0, 0), (2, OUT_OF_ORDER)], true);
        assert_eq!((rejections, warnings.len()), (1, 1));
        assert_eq!(warnings[0].event, 9);
        let what = &warnings[0].what;
        assert!(what.contains("event 2 rejected: OUT_OF_ORDER"), "{what}");
    }

    #[test]
    fn a_batch_that_is_rejected_after_its_abort_is_not_blamed_on_the_next_commit() {
        let mut clients = Clients::default();
        clients.on_response(2..3, &end(false), &ENDED);
        clients.on_response(1..4, &produce(0), &written(OUT_OF_ORDER));
        clients.on_response(5..6, &end(true), &ENDED);
        assert_eq!(clients.warnings, []);
    }

    #[test]
    fn a_rejected_batch_that_is_retried_or_aborted_does_not_warn() {
        let again = [(0, 6), (1, OUT_OF_ORDER), (0, 0), (1, 0)];
        assert_eq!(warned(&again, true), (1, Vec::new()));
        assert_eq!(warned(&[(1, OUT_OF_ORDER)], false), (1, Vec::new()));
        assert_eq!(warned(&[(1, OUT_OF_ORDER), (1, 46)], true).1, Vec::new());
        assert_eq!(warned(&[(0, 0), (0, OUT_OF_ORDER)], true).1, Vec::new());
    }
}
