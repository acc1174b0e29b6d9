//! Stores a value that changes during a run once per version, which keeps a page small.

/// Each run of equal values, with its first and last index.
pub(super) fn spans<T: PartialEq>(values: &[T]) -> Vec<(usize, usize, &T)> {
    let mut spans = Vec::new();
    let mut from = 0;
    for equal in values.chunk_by(|a, b| a == b) {
        spans.push((from, from + equal.len() - 1, &equal[0]));
        from += equal.len();
    }
    spans
}
