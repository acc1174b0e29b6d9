//! The limits on a pattern, and why one is rejected.

use thiserror::Error;

/// The longest string of the Kafka protocol.
pub(super) const MAX_BYTES: usize = 32_767;
/// Parser and compiler recurse once per level, and must fit the default stack in an unoptimized build.
pub(super) const MAX_DEPTH: usize = 32;
/// NFA states: about one per literal byte and ten per `.`, after counted repetitions are expanded.
pub(super) const MAX_STATES: usize = 65_536;

/// The message of an INVALID_REGULAR_EXPRESSION response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum PatternError {
    #[error("{problem} at byte {at}")]
    Syntax { problem: &'static str, at: usize },
    #[error("the pattern is longer than {MAX_BYTES} bytes")]
    TooLong,
    #[error("the pattern is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    #[error("the compiled pattern is too large; use fewer counted repetitions or Unicode classes")]
    TooLarge,
    #[error("matching the pattern exceeds the work limit of one request")]
    BudgetExhausted,
}
