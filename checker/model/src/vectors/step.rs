//! One step of an actor alone: its input and its outputs.

use fencepost_spec::actors::Context;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::group::{Group, GroupState, MemberSet};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::coverage::Cell;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, InitProducerId, Message};
use fencepost_spec::types::*;

/// The vectors omit correlations, so one serves for every request.
pub(super) const CORRELATION: Correlation = Correlation {
    producer: ProducerIndex(0),
    number: 0,
    attempt: 0,
};

/// The request of a new instance of the first transactional ID.
pub(super) const INIT: InitProducerId = InitProducerId {
    correlation: CORRELATION,
    transactional_id: Some(TransactionalId(0)),
    expected: None,
    enable_2pc: false,
    keep_prepared_txn: false,
    timeout_in_range: true,
    authorized: true,
};

/// The last record of each transactional ID in the transaction log.
pub(super) type Log = Vec<Option<TransactionMetadata>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Input {
    Request(Message),
    /// The append of this ID's record to the transaction log has ended.
    AppendResult(TransactionalId, ErrorCode),
    MarkerResult(TransactionalId, PartitionIndex, ErrorCode),
    /// The coordinator's response to a leader's AddPartitionsToTxn request, with its position among those in flight.
    VerificationResult(usize, ErrorCode),
    /// Every transaction is past its timeout.
    Timeout,
    /// Every transactional ID is past its expiration time.
    ExpireIds,
    Resign(CoordinatorEpoch),
    Elect(CoordinatorEpoch),
    Load(Log),
    ExpireProducer(ProducerId),
    DeleteTopic,
    /// A `read_committed` consumer asks for the latest offset.
    ListOffsets,
    Membership(Membership),
}

impl Input {
    /// The error code, if it reports the result of something that the actor has started.
    pub(super) fn result(&self) -> Option<ErrorCode> {
        match *self {
            Self::AppendResult(_, error)
            | Self::MarkerResult(_, _, error)
            | Self::VerificationResult(_, error) => Some(error),
            Self::Request(_)
            | Self::Timeout
            | Self::ExpireIds
            | Self::Resign(_)
            | Self::Elect(_)
            | Self::Load(_)
            | Self::ExpireProducer(_)
            | Self::DeleteTopic
            | Self::ListOffsets
            | Self::Membership(_) => None,
        }
    }
}

/// The part of a group that its rebalances decide.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Membership {
    pub state: GroupState,
    pub generation: Generation,
    /// The member that owns the input.
    pub owner: ProducerIndex,
    pub members: MemberSet,
    /// The former members whose instance ID the owner has taken over.
    pub replaced: MemberSet,
}

impl Membership {
    pub(super) fn of(group: &Group) -> Self {
        Self {
            state: group.state,
            generation: group.generation,
            owner: group.member,
            members: group.members,
            replaced: group.replaced,
        }
    }

    /// Whether this member has the one instance ID. Members are static only once one has replaced another.
    pub(super) fn is_static(&self, member: ProducerIndex) -> bool {
        self.replaced.contains(member)
            || member == self.owner && self.replaced != MemberSet::default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Output {
    Message(Message),
    /// A Produce response with its base offset, which the model's message lacks.
    Produced(ErrorCode, Option<Offset>),
    Appended(Record),
    LastStableOffset(Offset),
}

#[derive(Clone, Debug)]
pub(super) struct Step {
    pub input: Input,
    pub outputs: Vec<Output>,
    /// The decision that the step takes.
    pub cell: Option<Cell>,
}

/// An actor without its peers.
pub(super) trait Actor: Clone + PartialEq {
    /// Handles an input. After `None`, which means that it cannot occur now, the actor must be discarded.
    fn step(&mut self, ctx: &Context<'_>, input: Input) -> Option<Step>;

    /// The next input that it waits for, if nothing fails.
    fn awaited(&self) -> Option<Input>;

    /// A request whose outputs show its state.
    fn observation(&self) -> Option<Input>;
}
