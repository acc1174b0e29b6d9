//! The error codes that the comparisons share.

use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::error_code::ErrorCode;

/// The errors with which a transaction coordinator rejects a verification.
pub(super) const VERIFICATION_ERRORS: [ErrorCode; 9] = [
    ErrorCode::ConcurrentTransactions,
    ErrorCode::ProducerFenced,
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::InvalidTxnState,
    ErrorCode::TransactionAbortable,
    ErrorCode::NotCoordinator,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::CoordinatorLoadInProgress,
];

/// Kafka's name of one of production's codes.
pub(super) fn name(error: ImplError) -> String {
    let mut name = String::new();
    for letter in format!("{error:?}").chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}
