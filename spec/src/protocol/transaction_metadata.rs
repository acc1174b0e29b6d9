//! The coordinator's metadata for one transactional ID. The same value is the record in `__transaction_state`.

use crate::protocol::types::*;

/// TransactionState, without Dead and PrepareEpochFence. Dead is modelled as a tombstone in flight
/// ([`crate::actors::coordinator::Then::Expire`]), and PrepareEpochFence as the append of a fencing PrepareAbort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TransactionState {
    /// 0: a producer ID and epoch are assigned, but no transaction has started.
    Empty,
    /// 1: a transaction with partitions.
    Ongoing,
    /// 2: the decision to commit is durable.
    PrepareCommit,
    /// 3: the decision to abort is durable.
    PrepareAbort,
    /// 4: every marker is written.
    CompleteCommit,
    /// 5: every marker is written.
    CompleteAbort,
}

impl TransactionState {
    /// Every state, in Kafka's order.
    pub const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// The result of a transaction that is prepared but not yet complete.
    pub fn prepared(self) -> Option<TransactionResult> {
        match self {
            Self::PrepareCommit => Some(TransactionResult::Commit),
            Self::PrepareAbort => Some(TransactionResult::Abort),
            Self::Empty | Self::Ongoing | Self::CompleteCommit | Self::CompleteAbort => None,
        }
    }

    /// Whether a transactional ID in this state may expire.
    pub fn may_expire(self) -> bool {
        match self {
            Self::Empty | Self::CompleteCommit | Self::CompleteAbort => true,
            Self::Ongoing | Self::PrepareCommit | Self::PrepareAbort => false,
        }
    }

    /// Whether `next` may be the next record of one id.
    /// Source: `TransactionState.validPreviousStates`; TV2 adds the empty abort.
    pub fn may_become(self, next: Self) -> bool {
        match next {
            Self::Empty => matches!(
                self,
                Self::Empty | Self::CompleteCommit | Self::CompleteAbort
            ),
            Self::Ongoing => matches!(
                self,
                Self::Ongoing | Self::Empty | Self::CompleteCommit | Self::CompleteAbort
            ),
            Self::PrepareCommit => self == Self::Ongoing,
            Self::PrepareAbort => matches!(
                self,
                Self::Ongoing | Self::Empty | Self::CompleteCommit | Self::CompleteAbort
            ),
            Self::CompleteCommit => self == Self::PrepareCommit,
            Self::CompleteAbort => self == Self::PrepareAbort,
        }
    }
}

/// TransactionMetadata, and the value of its log record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionMetadata {
    /// The transaction state.
    pub state: TransactionState,
    /// The producer id; while a transaction is open, the one that its markers carry.
    pub producer_id: ProducerId,
    /// Its epoch.
    pub producer_epoch: ProducerEpoch,
    /// The epoch before the last bump: a retry with it is recognised (KIP-360, KAFKA-20357).
    pub last_producer_epoch: Option<ProducerEpoch>,
    /// Kafka's PrevProducerId, or PreviousProducerId in the log's schema: the producer ID in the request that caused the last
    /// transition. After an epoch overflow, it identifies a retry of that request (KIP-890, KIP-939).
    #[doc(alias("PrevProducerId", "PreviousProducerId"))]
    pub prev_producer_id: ProducerId,
    /// Kafka's NextProducerId and NextProducerEpoch: the producer ID and epoch after completion, if they differ from the
    /// marker's (KIP-890, KIP-939). While Ongoing: those of the client that took over a two-phase transaction.
    #[doc(alias("NextProducerId", "NextProducerEpoch"))]
    pub next: Option<Identity>,
    /// The partitions of the transaction.
    pub partitions: PartitionSet,
    /// Two-phase: the timeout is `i32::MAX` (KIP-939).
    pub two_phase: bool,
    /// Kafka's clientTransactionVersion: the version the transaction is decided under.
    pub client_version: TransactionVersion,
    /// Which transaction this is.
    pub ghost: Ghost,
}

impl TransactionMetadata {
    /// The stored producer ID and epoch.
    pub fn identity(&self) -> Identity {
        Identity::new(self.producer_id, self.producer_epoch)
    }

    /// The client's producer ID and epoch: `next` if a two-phase transaction was taken over, otherwise the stored ones
    /// (KIP-939).
    pub fn client_identity(&self) -> Identity {
        match (self.state, self.next) {
            (TransactionState::Ongoing, Some(next)) => next,
            (_, _) => self.identity(),
        }
    }

    /// Whether a new instance has taken over the transaction with keepPreparedTxn (KIP-939). The other reason for `next` is an
    /// overflow, in which the stored producer ID itself requested the decision, at its last epoch.
    #[doc(hidden)]
    pub fn is_kept(&self) -> bool {
        let overflows = self.state != TransactionState::Ongoing
            && self.prev_producer_id == self.producer_id
            && self.producer_epoch == ProducerEpoch::MAX;
        self.next
            .is_some_and(|next| !overflows || next.producer_epoch != ProducerEpoch::FIRST)
    }

    /// The initial metadata of a new transactional ID.
    pub fn created(producer_id: ProducerId, two_phase: bool) -> Self {
        Self {
            state: TransactionState::Empty,
            producer_id,
            producer_epoch: ProducerEpoch::FIRST,
            last_producer_epoch: None,
            prev_producer_id: producer_id,
            next: None,
            partitions: PartitionSet::EMPTY,
            two_phase,
            client_version: TransactionVersion::Tv1,
            ghost: Ghost::NONE,
        }
    }
}
