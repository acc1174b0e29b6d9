//! The model's partition.

use super::input::Input;
use crate::equivalence::forms::{PARTITION, Retained};
use crate::equivalence::setting::Setting;
use fencepost_spec::actors::Out;
use fencepost_spec::actors::partition::{Pace, ParkedRequest, Partition};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::types::{CoordinatorEpoch, Offset};

#[derive(Clone, Debug, Hash)]
pub(super) struct Model {
    pub partition: Partition,
    /// If a producer has been evicted, replaying the log from below this offset may restore it.
    pub last_eviction: Option<Offset>,
}

impl Model {
    pub(super) fn new() -> Self {
        let pace = Pace {
            replica_behind: true,
            apply_lag: false,
        };
        Self {
            partition: Partition::new(PARTITION, pace),
            last_eviction: None,
        }
    }

    /// The requests that await verification.
    pub(super) fn unverified(&self) -> impl Iterator<Item = Produce> {
        let parked = self.partition.parked.iter();
        parked.filter_map(|parked| match parked.request {
            ParkedRequest::Produce(request) => Some(request),
            ParkedRequest::TxnOffsetCommit(_) => None,
        })
    }

    /// The response to the verification of `request`. Of the requests with its epoch and sequence number, it resumes the first.
    pub(super) fn verification(&self, request: &Produce, error: ErrorCode) -> Input {
        let key = |it: &Produce| (it.identity, it.sequence);
        let first = self.unverified().find(|it| key(it) == key(request));
        Input::Verified(first.unwrap_or(*request), error)
    }

    /// A step that is not enabled sends nothing and changes nothing.
    pub(super) fn step(&mut self, setting: &Setting, input: &Input) -> Vec<Message> {
        let context = setting.context();
        let (partition, mut out) = (&mut self.partition, Out::default());
        match *input {
            Input::Produce(request) => {
                partition.receive(&context, &Message::Produce(request), &mut out);
            }
            Input::Verified(request, error) => {
                let response = Message::VerifyResponse {
                    partition: PARTITION,
                    identity: request.identity,
                    sequence: request.sequence,
                    error,
                    coordinator_epoch: CoordinatorEpoch(0),
                };
                partition.receive(&context, &response, &mut out);
            }
            Input::Marker(marker) => {
                partition.receive(&context, &Message::WriteTxnMarkers(marker), &mut out);
            }
            Input::Replicate(up_to) => {
                for _ in partition.high_watermark.0..up_to.0 {
                    partition.replicate(&mut out);
                }
            }
            Input::Evict(id) => {
                partition.evict(id);
                self.last_eviction = Some(partition.log_end);
            }
            Input::EvictAll => {
                for entry in partition.producers.clone() {
                    partition.evict(entry.producer_id);
                }
                self.last_eviction = Some(partition.log_end);
            }
            Input::Snapshot => {
                partition.write_snapshot(context.rules);
            }
            // The model has no segments.
            Input::Offload(_) => {}
            Input::NewLeader(retained, _) => {
                match retained {
                    Retained::WholeLog => partition.restart(&mut out),
                    Retained::Replicated => partition.fail_over(&mut out),
                };
                partition.recover_state(context.rules);
                // The replay has restored every producer of the unreplicated batches.
                self.last_eviction = self.last_eviction.and(Some(Offset(0)));
            }
        }
        out.messages.to_vec()
    }
}
