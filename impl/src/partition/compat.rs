//! The released entry points of a partition, as conversions to [`Partition::handle`].

use bytes::Bytes;

use super::{
    Acks, CheckedRecords, Effect, Event, Partition, ProduceBatch, TransactionSupport,
    WriteTxnMarker,
};
use crate::batch::{BatchError, RecordBatch};
use crate::error_code::ErrorCode;
use crate::first_batch::Start;
use crate::types::{LeaderEpoch, Offset, RequestId, Timestamp, TransactionalId};

/// A [`ProduceBatch`] whose records are not validated yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Produce {
    /// Correlates the response.
    pub request: RequestId,
    /// The request's transactional ID.
    pub transactional_id: Option<TransactionalId>,
    /// The transaction features that the request's version supports.
    pub support: TransactionSupport,
    /// When to respond.
    pub acks: Acks,
    /// The raw records: exactly one batch.
    pub records: Bytes,
}

/// An input of [`Partition::step`]. Superseded by [`Event`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// See [`Event::Produce`].
    Produce(Produce),
    /// See [`Event::CoordinatorAnswered`].
    CoordinatorAnswered {
        /// The request that awaits verification.
        request: RequestId,
        /// The coordinator's result, untranslated.
        answer: Result<(), ErrorCode>,
    },
    /// See [`Event::WriteTxnMarker`].
    WriteTxnMarker(WriteTxnMarker),
    /// See [`Event::Replicated`].
    Replicated {
        /// The new high watermark.
        up_to: Offset,
    },
    /// See [`Event::AppendFailed`].
    AppendFailed {
        /// The first offset that is not durable.
        from: Offset,
    },
    /// See [`Event::BecomeLeader`].
    BecomeLeader {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// See [`Event::BecomeFollower`].
    BecomeFollower {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// See [`Event::Truncate`].
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// See [`Event::Replicate`].
    Replicate {
        /// The batches, in order.
        batches: Vec<RecordBatch>,
        /// The leader's high watermark.
        high_watermark: Offset,
    },
    /// See [`Event::Tick`].
    Tick,
}

impl Partition {
    /// [`Self::handle`] for an [`Input`].
    pub fn step(&mut self, input: Input, now: Timestamp) -> Vec<Effect> {
        self.handle(input.into(), now)
    }

    /// [`Event::Produce`] with `records` in place of `produce.records`.
    pub fn produce_checked(
        &mut self,
        produce: Produce,
        records: CheckedRecords,
        now: Timestamp,
    ) -> Vec<Effect> {
        self.handle(
            produce.into_event(Ok(records.into_batch()), Start::Allowed),
            now,
        )
    }
}

impl Produce {
    fn into_event(self, batch: Result<RecordBatch, ErrorCode>, start: Start) -> Event {
        Event::Produce(ProduceBatch {
            start,
            request: self.request,
            transactional_id: self.transactional_id,
            support: self.support,
            acks: self.acks,
            batch,
        })
    }
}

fn parse(records: Bytes) -> Result<RecordBatch, ErrorCode> {
    if records.is_empty() {
        return Err(ErrorCode::InvalidRecord);
    }
    let batch = RecordBatch::parse(records).map_err(BatchError::code)?;
    batch.check_records().map_err(BatchError::code)?;
    Ok(batch)
}

impl From<Input> for Event {
    fn from(input: Input) -> Self {
        match input {
            Input::Produce(mut produce) => {
                let batch = parse(std::mem::take(&mut produce.records));
                produce.into_event(batch, Start::Allowed)
            }
            Input::CoordinatorAnswered { request, answer } => {
                Self::CoordinatorAnswered { request, answer }
            }
            Input::WriteTxnMarker(marker) => Self::WriteTxnMarker(marker),
            Input::Replicated { up_to } => Self::Replicated { up_to },
            Input::AppendFailed { from } => Self::AppendFailed { from },
            Input::BecomeLeader { leader_epoch } => Self::BecomeLeader { leader_epoch },
            Input::BecomeFollower { leader_epoch } => Self::BecomeFollower { leader_epoch },
            Input::Truncate { to } => Self::Truncate { to },
            Input::Replicate {
                batches,
                high_watermark,
            } => Self::Replicate {
                batches,
                high_watermark,
            },
            Input::Tick => Self::Tick,
        }
    }
}

impl Event {
    /// Passes the event through a hook written for [`Input`]. The hook neither sees nor changes validated records.
    #[must_use]
    pub fn map_input(self, hook: impl FnOnce(Input) -> Input) -> Self {
        let mut validated = None;
        let input = match self {
            Self::Produce(produce) => {
                validated = Some((produce.batch, produce.start));
                Input::Produce(Produce {
                    request: produce.request,
                    transactional_id: produce.transactional_id,
                    support: produce.support,
                    acks: produce.acks,
                    records: Bytes::new(),
                })
            }
            Self::CoordinatorAnswered { request, answer } => {
                Input::CoordinatorAnswered { request, answer }
            }
            Self::WriteTxnMarker(marker) => Input::WriteTxnMarker(marker),
            Self::Replicated { up_to } => Input::Replicated { up_to },
            Self::AppendFailed { from } => Input::AppendFailed { from },
            Self::BecomeLeader { leader_epoch } => Input::BecomeLeader { leader_epoch },
            Self::BecomeFollower { leader_epoch } => Input::BecomeFollower { leader_epoch },
            Self::Truncate { to } => Input::Truncate { to },
            Self::Replicate {
                batches,
                high_watermark,
            } => Input::Replicate {
                batches,
                high_watermark,
            },
            Self::Tick => Input::Tick,
        };
        match (hook(input), validated) {
            (Input::Produce(produce), Some((batch, start))) => produce.into_event(batch, start),
            (other, _) => other.into(),
        }
    }
}
