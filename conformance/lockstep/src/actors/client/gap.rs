//! The known gaps where the model's client is coarser than the production client.

/// Client behaviour that is excluded from the comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Gap {
    /// Everything after an abandoned TxnOffsetCommit.
    GivenUpOffsets,
    /// Everything after an upgrade that the client learns of during an epoch bump, a takeover or an empty transaction.
    LateUpgrade,
    /// Coordinator lookup.
    Lookup,
    /// A batch that is retried out of order.
    EarlyCopy,
    /// A request that is retried in an error state.
    AskedInError,
    /// Batches that are abandoned because another one failed.
    GivenUpTogether,
    /// The epoch bump after the last transaction.
    LastBump,
}

impl Gap {
    /// Whether the client is excluded from all further comparison.
    pub fn leaves_out(self) -> bool {
        match self {
            Self::GivenUpOffsets | Self::LateUpgrade => true,
            Self::Lookup
            | Self::EarlyCopy
            | Self::AskedInError
            | Self::GivenUpTogether
            | Self::LastBump => false,
        }
    }

    /// A description of what is excluded.
    pub fn what(self) -> &'static str {
        match self {
            Self::GivenUpOffsets => "client after an abandoned TxnOffsetCommit",
            Self::LateUpgrade => {
                "client after an upgrade during an epoch bump, a takeover or an empty transaction"
            }
            Self::Lookup => "client's FindCoordinator",
            Self::EarlyCopy => "client's out-of-order batch retry",
            Self::AskedInError => "client's retry after an abortable error",
            Self::GivenUpTogether => "client's batches in flight when another one fails",
            Self::LastBump => "client's epoch bump after its last transaction",
        }
    }

    /// The reason for the exclusion.
    pub fn reason(self) -> &'static str {
        match self {
            Self::GivenUpOffsets => {
                "production, like Kafka, retries until it gets a response; the model's client aborts"
            }
            Self::LateUpgrade => {
                "the model's client bumps its epoch before TV2, and production does not at that point"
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
