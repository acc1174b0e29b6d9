//! The values of rules that choose between several behaviours.

/// How EndTxn compares the request's epoch with the stored one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EpochRule {
    /// Only the stored epoch.
    Equal,
    /// Any epoch up to the stored one.
    AtMost,
    /// Any epoch from the stored one on (KAFKA-9600's fault).
    AtLeast,
}

/// Whether a partition has an open transaction of a producer, for verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OpenRule {
    /// Same producer id and epoch (KAFKA-18575).
    SameEpoch,
    /// The producer id alone.
    AnyEpoch,
}
