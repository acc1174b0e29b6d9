//! Cells that no client can drive on a running broker, with the reason.

use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::coverage::{Cell, CellRequest, CellState};
use fencepost_spec::error_code::ErrorCode;

/// Cells that the tour leaves out for one reason.
#[derive(Clone, Copy, Debug)]
pub struct Undriven {
    /// The requests; none stands for every request.
    pub requests: &'static [CellRequest],
    /// The states; none stands for every state.
    pub states: &'static [CellState],
    /// The responses; none stands for every response.
    pub answers: &'static [ErrorCode],
    /// The reason.
    pub reason: &'static str,
}

impl Undriven {
    /// Whether it covers this cell.
    #[must_use]
    pub fn covers(&self, cell: &Cell) -> bool {
        (self.requests.is_empty() || self.requests.contains(&cell.request))
            && (self.states.is_empty() || self.states.contains(&cell.state))
            && (self.answers.is_empty() || self.answers.contains(&cell.answer))
    }
}

/// Every such cell.
pub const UNDRIVEN: &[Undriven] = &[
    Undriven {
        requests: &[],
        states: &[
            CellState::Settled(TransactionState::PrepareCommit),
            CellState::Settled(TransactionState::PrepareAbort),
        ],
        answers: &[],
        reason: "unreachable in the model: completion is pending from when Prepare* is replicated or loaded until Complete* replaces it",
    },
    Undriven {
        requests: &[],
        states: &[CellState::Loading],
        answers: &[],
        reason: "a small log loads in a millisecond and a client cannot delay that; cases that restart the broker retry such requests",
    },
    Undriven {
        requests: &[CellRequest::InitProducerIdKeepPrepared],
        states: &[],
        answers: &[],
        reason: "Kafka 4.4.0 rejects keepPreparedTxn with UNSUPPORTED_VERSION before any other check; the 2pc/ cases cover \
         brokers that support it",
    },
    Undriven {
        requests: &[],
        states: &[],
        answers: &[ErrorCode::TransactionalIdAuthorizationFailed],
        reason: "it needs an authorizer that denies the client, and the suite connects as one fully authorized principal",
    },
    Undriven {
        requests: &[CellRequest::Produce],
        states: &[CellState::NoProducerState, CellState::Closed],
        answers: &[ErrorCode::InvalidTxnState],
        reason: "it needs a race inside the broker that clears the verification guard before the append, or a resumed prepared \
         transaction (KIP-939), which 4.4.0 does not support",
    },
    Undriven {
        requests: &[CellRequest::TxnOffsetCommit],
        states: &[],
        answers: &[ErrorCode::InvalidTxnState],
        reason: "it needs a cleared verification guard or a resumed prepared transaction",
    },
    Undriven {
        requests: &[CellRequest::TxnOffsetCommit],
        states: &[],
        answers: &[ErrorCode::CoordinatorLoadInProgress],
        reason: "it needs a verification response to be lost between brokers, and in a small cluster both coordinators share a process",
    },
    Undriven {
        requests: &[CellRequest::TxnOffsetCommit],
        states: &[],
        answers: &[ErrorCode::UnknownMemberId, ErrorCode::FencedInstanceId],
        reason: "the tour uses one dynamic member; the offsets/ cases cover unknown and replaced static members",
    },
    Undriven {
        requests: &[CellRequest::Produce],
        states: &[CellState::Open],
        answers: &[ErrorCode::TransactionAbortable],
        reason: "it needs a hanging transaction, which verification prevents",
    },
];
