//! Keeps the writes of clients within the disk space that a quorum has reported. Reports are periodic, and a leader can accept
//! more between two of them than a follower's reserve holds.

#[derive(Debug, Default)]
pub(super) struct WriteBudget {
    /// `None` unless this node leads a cluster.
    spare: Option<u64>,
    /// The appended bytes that the last report may not reflect.
    unreported: u64,
    unproposed: u64,
    in_flight: u64,
}

impl WriteBudget {
    pub(super) fn report(&mut self, spare: Option<u64>) {
        self.spare = spare;
        self.unreported = self.unproposed + self.in_flight;
    }

    pub(super) fn append(&mut self, bytes: usize) {
        self.unreported += bytes as u64;
        self.unproposed += bytes as u64;
    }

    /// The previous group is committed, and all other appends are proposed.
    pub(super) fn propose(&mut self) {
        self.in_flight = std::mem::take(&mut self.unproposed);
    }

    /// Each byte is written to the journal and to a segment.
    pub(super) fn is_exhausted(&self) -> bool {
        self.spare.is_some_and(|spare| 2 * self.unreported >= spare)
    }

    pub(super) fn is_quorum_full(&self) -> bool {
        self.spare == Some(0)
    }
}
