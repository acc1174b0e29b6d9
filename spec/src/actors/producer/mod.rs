//! The producer client: one instance (incarnation) of a transactional id and its application.
//!
//! Pure, like the other actors. The application's script is a [`Workload`]; where it has a choice
//! (commit or abort, give up, crash), the choice is an action of its own.

mod abort;
mod actor;
mod deviations;
mod end;
mod errors;
mod failure;
mod idempotent;
mod input;
mod reconnect;
mod responses;
mod sending;
mod workload;

pub use errors::{ErrorClass, classify};
pub use workload::{Item, Workload, misuse_of_offsets};

use crate::clone_in_place;
use crate::protocol::message::{Correlation, RequestKind};
use crate::protocol::prepared::Manager;
use crate::protocol::types::*;
use crate::rules::{Client, ProtocolRules};

/// The client's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// Not started.
    Unstarted,
    /// Waiting for its first producer ID and epoch.
    Initializing,
    /// In a transaction (or, without an id, sending).
    InTransaction,
    /// A send failed: only an abort may follow.
    AbortableError,
    /// KIP-939: flushed and recorded, waiting for the manager's decision.
    Prepared,
    /// EndTxn is in flight, or an abort waits for the batches that are.
    Ending(TransactionResult),
    /// KIP-360: waiting for an epoch bump.
    Bumping,
    /// Finished its script.
    Done,
    /// Received a fatal error.
    Fatal,
    /// Crashed; never restarts.
    Crashed,
}

/// What the application knows of one transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// Not begun, or neither commit nor abort requested yet.
    #[default]
    Open,
    /// Commit was requested.
    CommitRequested,
    /// Abort was requested.
    AbortRequested,
    /// Commit was confirmed.
    CommitAcknowledged,
    /// Abort was confirmed.
    AbortAcknowledged,
    /// A definite error: the transaction is not committed.
    DefiniteError,
    /// An error that leaves the outcome unknown.
    Unknown,
}

/// A batch in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InFlight {
    /// The target partition.
    pub partition: PartitionIndex,
    /// Its sequence.
    pub sequence: Sequence,
    /// Its epoch and producer id.
    pub identity: Identity,
    /// The record's value.
    pub payload: Payload,
    /// The attempt number (0 at E0).
    pub attempt: u8,
    /// The number of copies sent, excluding retries after an error response.
    pub copies: u8,
    /// Whether it was retried after a response, and so is no longer subject to the send order.
    pub answered: bool,
    /// Whether it carries the transactional flag.
    pub transactional: bool,
}

/// The inclusive range of epochs that an instance has held for one producer ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Held {
    /// The producer id.
    pub producer_id: ProducerId,
    /// The first epoch.
    pub first: ProducerEpoch,
    /// The last epoch.
    pub last: ProducerEpoch,
}

impl Held {
    /// Whether the range contains this producer ID and epoch.
    pub fn contains(&self, identity: Identity) -> bool {
        self.producer_id == identity.producer_id
            && self.first <= identity.producer_epoch
            && identity.producer_epoch <= self.last
    }

    /// Whether the two ranges share a producer ID and epoch.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.producer_id == other.producer_id
            && self.first <= other.last
            && other.first <= self.last
    }
}

/// A producer instance.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Producer {
    /// Which instance.
    pub index: ProducerIndex,
    /// Its state.
    pub phase: Phase,
    /// Its current producer ID and epoch.
    pub identity: Option<Identity>,
    /// The first producer ID and epoch that it received.
    pub first_identity: Option<Identity>,
    /// The epochs that it held before its producer ID was rotated.
    pub ghost_former: List<Held, 1>,
    /// Whether it received an older epoch, or one that it held under a former producer ID.
    pub ghost_went_back: bool,
    /// The current transaction.
    pub txn: u8,
    /// The version of the current transaction.
    pub version: TransactionVersion,
    /// The next item of the script.
    pub item: u8,
    /// Partitions registered in the current transaction (TV1). For an idempotent producer, those with an unresolved sequence.
    pub registered: PartitionSet,
    /// The request awaiting a response.
    pub request: Option<RequestKind>,
    /// The number of requests issued.
    pub number: u8,
    /// The request's attempt number (0 at E0).
    pub attempt: u8,
    /// The newest coordinator epoch seen in a response. The client never contacts an older coordinator again.
    pub known_coordinator: CoordinatorEpoch,
    /// Whether the request was sent more than once.
    pub resent: bool,
    /// Batches in flight, oldest first.
    pub in_flight: List<InFlight, 2>,
    /// The next sequence by partition.
    pub next_sequence: [Sequence; 3],
    /// The epoch must be bumped before the next transaction (KIP-360).
    pub needs_bump: bool,
    /// Whether this instance has given up on a send.
    pub ghost_gave_up: bool,
    /// Its first InitProducerId was sent twice: the late copy fences it.
    pub ghost_resent_init: bool,
    /// A bit set of the transactions in which a send was rejected.
    pub ghost_refused: u8,
    /// Acknowledged payloads of a producer without transactions.
    pub acked: u8,
    /// The input position and generation (consume-process-produce).
    pub position: Payload,
    /// The generation that the member joined.
    pub generation: Option<Generation>,
    /// What the application knows of each transaction.
    pub outcome: [Outcome; 3],
    /// KIP-939: the outcome of the transaction that it took over.
    pub takeover: Outcome,
}

clone_in_place!(Producer {
    values: [
        index,
        phase,
        identity,
        first_identity,
        ghost_went_back,
        txn,
        version,
        item,
        registered,
        request,
        number,
        attempt,
        known_coordinator,
        resent,
        next_sequence,
        needs_bump,
        ghost_gave_up,
        ghost_resent_init,
        ghost_refused,
        acked,
        position,
        generation,
        outcome,
        takeover
    ],
    lists: [ghost_former, in_flight],
});

/// What a step of a producer reads.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ProducerContext<'a> {
    /// The rules.
    pub rules: &'a ProtocolRules,
    /// The producer's library.
    pub client: Client,
    /// The version of a transaction that begins now: the finalized `transaction.version`, if the client supports it.
    pub version: TransactionVersion,
    /// The script.
    pub workload: &'a Workload,
    /// The offsets partition, where the scenario has one.
    pub offsets: PartitionIndex,
    /// The consumer that its application polls, if any.
    pub consumer: Option<u8>,
    /// Whether requests carry their attempt number (E2).
    pub tagged: bool,
    /// The ghost numbering.
    pub ghost_key: u8,
    /// KIP-939: the external manager's records and decisions.
    pub manager: Manager,
    /// The only kind of request that the scenario lets it resend before a response; `None` for all.
    pub resend_only: Option<RequestKind>,
}

impl ProducerContext<'_> {
    fn may_resend(&self, request: Option<RequestKind>) -> bool {
        request.is_some() && (self.resend_only.is_none() || self.resend_only == request)
    }
}

impl Producer {
    /// A producer that has not started.
    pub fn new(index: ProducerIndex, version: TransactionVersion) -> Self {
        Self {
            index,
            phase: Phase::Unstarted,
            identity: None,
            first_identity: None,
            ghost_former: List::new(),
            ghost_went_back: false,
            txn: 0,
            version,
            item: 0,
            registered: PartitionSet::EMPTY,
            request: None,
            number: 0,
            attempt: 0,
            known_coordinator: CoordinatorEpoch(0),
            resent: false,
            in_flight: List::new(),
            next_sequence: [Sequence::FIRST; 3],
            needs_bump: false,
            ghost_gave_up: false,
            ghost_resent_init: false,
            ghost_refused: 0,
            acked: 0,
            position: Payload(0),
            generation: None,
            outcome: [Outcome::Open; 3],
            takeover: Outcome::Open,
        }
    }

    /// Whether the instance has nothing more to do.
    pub fn is_finished(&self) -> bool {
        matches!(self.phase, Phase::Done | Phase::Fatal | Phase::Crashed)
    }

    /// Whether EndTxn is in flight. Any remaining batch has not been sent.
    fn is_ending(&self) -> bool {
        matches!(self.phase, Phase::Ending(_)) && self.request.is_some()
    }

    /// Whether the instance was started.
    pub fn is_started(&self) -> bool {
        self.phase != Phase::Unstarted
    }

    fn correlation(&self, number: u8, attempt: u8) -> Correlation {
        Correlation {
            producer: self.index,
            number,
            attempt,
        }
    }

    fn ghost(&self, ctx: &ProducerContext<'_>) -> Ghost {
        if ctx.workload.transactional_id.is_none() {
            Ghost::NONE
        } else {
            Ghost::of(self.index, self.txn, ctx.ghost_key)
        }
    }

    /// The range of epochs that it has held for its current producer ID.
    pub fn ghost_held(&self) -> Option<Held> {
        let (first, last) = (self.first_identity?, self.identity?);
        let own = first.producer_id == last.producer_id;
        Some(Held {
            producer_id: last.producer_id,
            first: if own {
                first.producer_epoch
            } else {
                ProducerEpoch::FIRST
            },
            last: last.producer_epoch,
        })
    }

    /// Adopts the producer ID and epoch from a response. A change resets all sequences.
    fn adopt(&mut self, identity: Identity) {
        if let (Some(old), Some(held)) = (self.identity, self.ghost_held()) {
            let rotated = identity.producer_id != old.producer_id;
            let back = !rotated && identity.producer_epoch < old.producer_epoch;
            self.ghost_went_back |= back || self.ghost_former.iter().any(|f| f.contains(identity));
            if rotated {
                self.ghost_former.push(held);
            }
        }
        if self.identity != Some(identity) {
            self.next_sequence = [Sequence::FIRST; 3];
        }
        self.first_identity = self.first_identity.or(Some(identity));
        self.identity = Some(identity);
    }
}
