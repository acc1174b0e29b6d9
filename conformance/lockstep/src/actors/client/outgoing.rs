//! Translates the client's requests to the model's messages.

use super::application::input;
use super::driver::{Early, Sent, payload};
use super::{Running, StepContext};
use crate::actors::Difference;
use crate::actors::offsets::consumer::spec_member;
use crate::map;
use fencepost::client::{Batch, Batches, Input, ProduceBatch, Request};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::message::*;
use fencepost_spec::types::*;

impl Running {
    /// Starts a new request.
    pub(super) fn start_request(&mut self, context: &StepContext<'_>) {
        self.number += 1;
        self.attempt = u8::from(context.tagged);
        self.resent = false;
    }

    pub(super) fn correlation(&self, context: &StepContext<'_>) -> Correlation {
        Correlation {
            producer: context.index,
            number: self.number,
            attempt: self.attempt,
        }
    }

    pub(super) fn fetch_offset(&mut self, context: &mut StepContext<'_>) {
        self.fetching = true;
        self.start_request(context);
        context.send(Message::OffsetFetch(self.correlation(context)));
    }

    pub(super) fn message(
        &self,
        context: &StepContext<'_>,
        request: &Request,
    ) -> Result<Message, Difference> {
        let correlation = self.correlation(context);
        let unmapped = || Difference::effect("client", request);
        if let Request::InitProducerId { expected } = request {
            let fields = self.core.init_fields();
            return Ok(Message::InitProducerId(InitProducerId {
                correlation,
                transactional_id: context.workload.transactional_id,
                expected: expected.map(map::spec_identity).transpose()?,
                enable_2pc: fields.enable_2pc,
                keep_prepared_txn: fields.keep_prepared_txn,
                timeout_in_range: true,
                authorized: true,
            }));
        }
        let transactional_id = context.workload.transactional_id.ok_or_else(unmapped)?;
        let add = |producer, partition| {
            Ok::<_, Difference>(AddPartitionsToTxn {
                correlation,
                transactional_id,
                identity: map::spec_identity(producer)?,
                partition,
                ghost: Ghost::NONE,
            })
        };
        Ok(match request {
            Request::FindCoordinator(_) | Request::InitProducerId { .. } => return Err(unmapped()),
            Request::AddPartitionsToTxn {
                producer,
                partitions,
            } => {
                // The application sends one batch at a time.
                let [partition] = partitions.as_slice() else {
                    return Err(unmapped());
                };
                let partition = context.topics.spec_partition(partition)?;
                Message::AddPartitionsToTxn(add(*producer, partition)?)
            }
            Request::AddOffsetsToTxn { producer, .. } => {
                let offsets = PartitionIndex(context.topics.data);
                Message::AddOffsetsToTxn(add(*producer, offsets)?)
            }
            Request::TxnOffsetCommit {
                producer,
                member,
                offsets,
                version,
            } => {
                let offset = offsets.get(&input()).filter(|_| offsets.len() == 1);
                let offset = offset.ok_or_else(unmapped)?.offset.get();
                Message::TxnOffsetCommit(TxnOffsetCommit {
                    correlation,
                    transactional_id,
                    identity: map::spec_identity(*producer)?,
                    member: spec_member(member.generation, &member.member_id)?,
                    offset: Payload(u8::try_from(offset).map_err(|_| unmapped())?),
                    version: map::spec_version(*version),
                    ghost: Ghost::NONE,
                })
            }
            Request::EndTxn {
                producer,
                result,
                version,
            } => Message::EndTxn(EndTxn {
                correlation,
                transactional_id,
                identity: map::spec_identity(*producer)?,
                result: map::spec_result(*result),
                version: map::spec_version(*version),
                ghost: Ghost::NONE,
            }),
        })
    }

    /// Sends or resends a batch. If an early copy was sent, it stands for this send, and its response may already have arrived.
    pub(super) fn produce(
        &mut self,
        context: &mut StepContext<'_>,
        batch: &ProduceBatch,
    ) -> Result<Option<Input>, Difference> {
        let partition = context.topics.spec_partition(&batch.partition)?;
        let sent = match self.sent.iter_mut().find(|sent| sent.batch == batch.batch) {
            Some(sent) => {
                let early = std::mem::replace(&mut sent.early, Early::None);
                match early {
                    Early::None => *sent,
                    Early::UnderWay => return Ok(None),
                    Early::Acknowledged => {
                        return Ok(Some(sent.response(context.topics, ImplError::None)));
                    }
                }
            }
            None => {
                let sent = Sent {
                    batch: batch.batch,
                    partition,
                    payload: payload(context.workload, self.position, batch.batch),
                    attempt: u8::from(context.tagged),
                    copies: 1,
                    answered: false,
                    early: Early::None,
                };
                // Batches that were held back leave in the order of their partitions.
                let at = self.sent.partition_point(|it| it.batch < sent.batch);
                self.sent.insert(at, sent);
                sent
            }
        };
        let number = (
            map::spec_identity(batch.producer)?,
            map::spec_sequence(batch.base_sequence),
            map::spec_version(batch.version),
        );
        context.send(self.batch_message(context, &sent, number));
        Ok(None)
    }

    pub(super) fn batch_message(
        &self,
        context: &StepContext<'_>,
        sent: &Sent,
        (identity, sequence, version): (Identity, Sequence, TransactionVersion),
    ) -> Message {
        Message::Produce(Produce {
            correlation: Correlation {
                producer: context.index,
                number: 0,
                attempt: sent.attempt,
            },
            transactional_id: context.workload.transactional_id,
            identity,
            partition: sent.partition,
            sequence,
            transactional: !self.core.is_idempotent(),
            version,
            payload: sent.payload,
            ghost: Ghost::NONE,
        })
    }

    /// The producer ID, epoch and sequence that a batch was sent with.
    pub(super) fn numbered(
        &self,
        context: &StepContext<'_>,
        sent: &Sent,
    ) -> Result<(Identity, Sequence), Difference> {
        let queued = self
            .queue(context, sent)
            .iter()
            .find(|it| it.id == sent.batch);
        let number = queued.and_then(|it| it.number);
        let number =
            number.ok_or_else(|| Difference::Missing("batch with a sequence".to_owned()))?;
        Ok((
            map::spec_identity(number.producer)?,
            map::spec_sequence(number.base_sequence),
        ))
    }

    /// Whether the production client would also send this batch next: no batch of its partition precedes it.
    pub(super) fn is_its_turn(&self, context: &StepContext<'_>, sent: &Sent) -> bool {
        let first = self.queue(context, sent).first();
        first.is_some_and(|first| first.id == sent.batch)
    }

    /// The client's unfinished batches for the partition of this one.
    fn queue(&self, context: &StepContext<'_>, sent: &Sent) -> &[Batch] {
        let partition = context.topics.partition(sent.partition);
        self.core
            .batches()
            .get(&partition)
            .map_or(&[], Batches::queue)
    }
}
