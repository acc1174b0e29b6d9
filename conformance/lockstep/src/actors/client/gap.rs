//! Where the model's client is coarser than production's, by name.

/// Something about a client that is not compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Gap {
    /// Clients of KIP-939.
    TwoPhase,
    /// Producers without a transactional id.
    Idempotent,
    /// From a given-up TxnOffsetCommit on.
    GivenUpOffsets,
    /// From an upgrade on that is learnt of while a transaction ends.
    LateUpgrade,
    /// The search for a coordinator.
    Lookup,
    /// A copy of a batch out of its turn.
    EarlyCopy,
    /// A request that is asked again in an error state.
    AskedInError,
    /// Batches that are given up together with one that failed.
    GivenUpTogether,
    /// The bump after the last transaction.
    LastBump,
}

impl Gap {
    /// Every one.
    pub const ALL: &[Self] = &[
        Self::TwoPhase,
        Self::Idempotent,
        Self::GivenUpOffsets,
        Self::LateUpgrade,
        Self::Lookup,
        Self::EarlyCopy,
        Self::AskedInError,
        Self::GivenUpTogether,
        Self::LastBump,
    ];

    /// Whether the client is not compared any more from there on.
    pub fn leaves_out(self) -> bool {
        match self {
            Self::TwoPhase | Self::Idempotent | Self::GivenUpOffsets | Self::LateUpgrade => true,
            Self::Lookup
            | Self::EarlyCopy
            | Self::AskedInError
            | Self::GivenUpTogether
            | Self::LastBump => false,
        }
    }

    /// What is left out.
    pub fn what(self) -> &'static str {
        match self {
            Self::TwoPhase => "two-phase commit client",
            Self::Idempotent => "client without a transactional ID",
            Self::GivenUpOffsets => "client after an abandoned TxnOffsetCommit",
            Self::LateUpgrade => "client after an upgrade during EndTxn",
            Self::Lookup => "client's FindCoordinator",
            Self::EarlyCopy => "client's out-of-order batch retry",
            Self::AskedInError => "client's retry after an abortable error",
            Self::GivenUpTogether => "client's batches in flight when another one fails",
            Self::LastBump => "client's epoch bump after its last transaction",
        }
    }

    /// Why.
    pub fn reason(self) -> &'static str {
        match self {
            Self::TwoPhase => "the transaction manager does not prepare (KIP-939)",
            Self::Idempotent => "the transaction manager supports only transactional producers",
            Self::GivenUpOffsets => {
                "production, like Kafka, retries until it gets a response; the model's client aborts"
            }
            Self::LateUpgrade => {
                "production, like Kafka, selects the next transaction version before EndTxn; the model does so after it"
            }
            Self::Lookup => {
                "the model has no coordinator lookup, so the harness responds immediately"
            }
            Self::EarlyCopy => {
                "production retries a batch after earlier ones complete; the model retries at any time"
            }
            Self::AskedInError => {
                "production, like Kafka, drops the request and aborts; the model's client retries it"
            }
            Self::GivenUpTogether => {
                "the model's client drops them immediately, so the harness expires them in production"
            }
            Self::LastBump => "the model's script ends with the transaction",
        }
    }
}
