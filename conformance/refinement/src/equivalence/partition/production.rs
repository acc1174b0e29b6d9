//! The production partition with its disk. Its inputs and effects are translated as in lockstep.

use super::input::{Input, Recovery};
use super::recovery::Disk;
use super::units::{self, BaseOffsets};
use crate::equivalence::forms::{PARTITION, Retained};
use crate::equivalence::mismatch::Mismatch;
use crate::equivalence::producers::producer;
use bytes::Bytes;
use fencepost::batch::{NewRecord, no_codecs};
use fencepost::partition::{Answer, BatchAccess, Effect, Event, Partition, PartitionConfig};
use fencepost::types::{LeaderEpoch, RequestId, Timestamp};
use fencepost_lockstep::map::{self, Clock, PartitionToken, Unmapped};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce, VerifyPartition};
use fencepost_spec::types::{Ghost, Identity};

#[derive(Clone, Debug, Hash)]
pub(super) struct Production {
    pub partition: Partition,
    pub disk: Disk,
    leader_epoch: i32,
}

/// What a step sends.
#[derive(Default)]
pub(super) struct Sent {
    pub messages: Vec<Message>,
    /// The responses among them, before translation.
    pub responses: Vec<(RequestId, Answer)>,
}

impl Production {
    pub(super) fn new() -> Self {
        let mut production = Self {
            partition: Partition::new(PartitionConfig::default()),
            disk: Disk::default(),
            leader_epoch: 0,
        };
        let leader_epoch = production.next_leader_epoch();
        production.handle(Event::BecomeLeader { leader_epoch });
        production
    }

    /// `offsets` describes the model's log before the step.
    pub(super) fn step(&mut self, input: &Input, offsets: &BaseOffsets) -> Result<Sent, Mismatch> {
        let expiry = Clock::default().much_later();
        let mut effects = Vec::new();
        match *input {
            Input::Produce(request) => effects = self.handle(self.produce(request)?),
            Input::Verified(request, error) => {
                let answer = match error {
                    ErrorCode::None => Ok(()),
                    error => Err(map::impl_error(error)?),
                };
                let request = request_id(request)?;
                effects = self.handle(Event::CoordinatorAnswered { request, answer });
            }
            Input::Marker(marker) => {
                effects = self.handle(Event::WriteTxnMarker(map::write_txn_marker(&marker)?));
            }
            Input::Replicate(up_to) => {
                let up_to = offsets.in_production(up_to);
                effects = self.handle(Event::Replicated { up_to });
            }
            Input::Evict(id) => self.partition.expire_producer(map::producer_id(id), expiry),
            Input::EvictAll => effects = self.partition.handle(Event::Tick, expiry),
            Input::Snapshot => self.disk.write_snapshot(&self.partition.snapshot()),
            Input::Offload(below) => self.partition.forget(offsets.in_production(below)),
            Input::NewLeader(retained, recovery) => effects = self.elect(retained, recovery)?,
        }
        self.carry_out(effects)
    }

    /// The clock advances with the log, so that batches have different timestamps and equal states are still equal.
    fn now(&self) -> Timestamp {
        let log_end = self.partition.log().end_offset();
        Clock::default().late().plus_millis(log_end.get())
    }

    /// Only the last record has the payload, so two batches can differ in that one alone.
    fn produce(&self, request: Produce) -> Result<Event, Unmapped> {
        let record = |value| NewRecord::new(self.now(), None, Some(Bytes::from(vec![value])));
        let values =
            (1..producer(request.identity.producer_id).batch_size).chain([request.payload.0]);
        let records = values.map(record).collect();
        map::produce(&units::request(request), records, self.now()).map(Event::Produce)
    }

    fn handle(&mut self, event: Event) -> Vec<Effect> {
        let now = self.now();
        let batches = &self.disk.batches;
        let access = BatchAccess {
            read_evicted: &|last| batches.iter().find(|it| it.last_offset() == last).cloned(),
            decompress: &no_codecs,
        };
        self.partition.handle_with(event, now, access)
    }

    fn next_leader_epoch(&mut self) -> LeaderEpoch {
        self.leader_epoch += 1;
        LeaderEpoch::new(self.leader_epoch)
    }

    fn elect(&mut self, retained: Retained, recovery: Recovery) -> Result<Vec<Effect>, Mismatch> {
        let to = match retained {
            Retained::WholeLog => self.partition.log().end_offset(),
            Retained::Replicated => self.partition.high_watermark(),
        };
        let leader_epoch = self.next_leader_epoch();
        let mut effects = self.handle(Event::BecomeFollower { leader_epoch });
        if recovery == Recovery::Truncation {
            effects.extend(self.handle(Event::Truncate { to }));
        } else {
            self.disk.truncate(to);
            self.partition = self.disk.restart(&self.partition, recovery)?;
        }
        let leader_epoch = self.next_leader_epoch();
        effects.extend(self.handle(Event::BecomeLeader { leader_epoch }));
        Ok(effects)
    }

    fn carry_out(&mut self, effects: Vec<Effect>) -> Result<Sent, Mismatch> {
        let mut sent = Sent::default();
        for effect in effects {
            match effect {
                Effect::Append(batch) => self.disk.batches.push(batch),
                Effect::Truncate { to } => self.disk.truncate(to),
                Effect::AskCoordinator {
                    request,
                    transactional_id,
                    producer_id,
                    producer_epoch,
                    verify_only,
                } => {
                    let PartitionToken::Produce { sequence, .. } = PartitionToken::unpack(request)
                    else {
                        return Err(Unmapped::new("verified request", request).into());
                    };
                    sent.messages
                        .push(Message::VerifyPartition(VerifyPartition {
                            partition: PARTITION,
                            transactional_id: map::spec_transactional_id(&transactional_id)?,
                            identity: Identity::new(
                                map::spec_producer_id(producer_id)?,
                                map::spec_producer_epoch(producer_epoch),
                            ),
                            sequence,
                            verify_only,
                            ghost: Ghost::NONE,
                        }));
                }
                Effect::Reply { request, answer } => {
                    let token = PartitionToken::unpack(request);
                    let message = map::partition_response(PARTITION, token, &answer)?;
                    sent.messages.push(message);
                    sent.responses.push((request, answer));
                }
            }
        }
        Ok(sent)
    }
}

fn request_id(request: Produce) -> Result<RequestId, Unmapped> {
    let token = PartitionToken::Produce {
        correlation: request.correlation,
        identity: request.identity,
        sequence: units::request(request).sequence,
        copy: 0,
    };
    token.pack()
}
