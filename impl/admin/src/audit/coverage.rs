//! How much of a log an audit has seen.

use fencepost::types::Offset;

/// What no audit detects, because a correct broker can write the same log.
pub const BLIND_SPOTS: &str = "A log cannot show a lost tail, the loss of a transaction's last records, a write that joins the \
                               wrong transaction, an operator's commit of an aborted transaction, or a lost marker or split \
                               outcome among transactions of one epoch (TV1).";

/// How much of a log an audit has seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Coverage {
    /// The number of batches audited.
    pub batches: u64,
    /// The number of offsets without a batch, from the first segment's base offset or the first batch on.
    pub missing_offsets: u64,
    /// The bytes at the end of the last segment that are neither a whole batch nor preallocated zeros.
    pub unread_bytes: u64,
    /// The first batch that starts before the end of its predecessor. Such batches are not audited.
    pub out_of_order: Option<Offset>,
    first_segment: Option<i64>,
    end: Option<i64>,
}

impl Coverage {
    /// Whether the log is damaged, so that the absence of findings proves nothing.
    #[must_use]
    pub const fn is_damaged(&self) -> bool {
        self.unread_bytes > 0 || self.out_of_order.is_some()
    }

    /// Describes each part that was not audited.
    #[must_use]
    pub fn notes(&self) -> Vec<String> {
        let (missing, unread) = (self.missing_offsets, self.unread_bytes);
        let notes = [
            (missing > 0).then(|| format!("offsets without a batch: {missing}; they are compacted, lost, or in a file that was not read")),
            (unread > 0).then(|| format!("bytes not read at the end of the last segment: {unread}; a batch is incomplete or corrupt")),
            self.out_of_order.map(|it| format!("offsets go back at {it}; batches that are out of order were not audited")),
        ];
        notes.into_iter().flatten().collect()
    }

    /// The log starts at `offset`, unless an earlier part has been read.
    pub(super) fn start_at(&mut self, offset: i64) {
        self.first_segment.get_or_insert(offset);
    }

    /// Returns whether the batch is in order.
    pub(super) fn advance(&mut self, first: Offset, last: Offset) -> bool {
        // A file that was renamed may start below the offset in its name.
        let start = self
            .first_segment
            .map_or(first.get(), |it| it.min(first.get()));
        let end = self.end.unwrap_or(start);
        if first.get() < end {
            self.out_of_order.get_or_insert(first);
            return false;
        }
        self.batches += 1;
        self.missing_offsets += first.get().abs_diff(end);
        self.end = Some(last.max(first).get().saturating_add(1));
        true
    }
}
