//! Reads the parameters in the text of a recorded state or request.

use std::str::FromStr;

use fencepost_client::TransactionResult;

/// The number that follows `prefix`, as in `seq 3` or `clientTV=2`.
pub(super) fn number_after<T: FromStr>(text: &str, prefix: &str) -> Option<T> {
    text.match_indices(prefix).find_map(|(start, _)| {
        let rest = &text[start + prefix.len()..];
        let mut numbers = rest.split(|next: char| next != '-' && !next.is_ascii_digit());
        numbers.next()?.parse().ok()
    })
}

/// The request version, as in `EndTxn v5`.
pub(super) fn version(text: &str) -> i16 {
    number_after(text, " v").unwrap_or_else(|| panic!("`{text}` has no version"))
}

/// The first producer's name and epoch, as in `(P,1)`.
pub(super) fn producer(text: &str) -> Option<(&str, i16)> {
    text.split('(').skip(1).find_map(|rest| {
        let (pair, _) = rest.split_once(')')?;
        let (name, epoch) = pair.split_once(',')?;
        Some((name, epoch.parse().ok()?))
    })
}

/// The result that a request or a state names, as in `EndTxn v5 Commit` or `PrepareAbort`.
pub(super) fn result(text: &str) -> TransactionResult {
    if text.to_lowercase().contains("commit") {
        TransactionResult::Commit
    } else {
        TransactionResult::Abort
    }
}
