//! The leader's record of the snapshots that it is sending, which outlasts each round.

use std::time::Duration;

use openraft_rt::Instant as _;

use crate::api::TransferStatus;
use crate::runtime::Instant;

/// The length of the first round, in election timeouts. Deleted files and the log are kept for that long.
const ROUND: u32 = 20;

pub(crate) struct Transfer {
    pub(crate) status: TransferStatus,
    /// When the first round began, and the remaining bytes then.
    first: Option<(Instant, u64)>,
    /// The remaining bytes when the current round began.
    round_bytes: u64,
    round_timeouts: u32,
    has_expired: bool,
}

impl Default for Transfer {
    fn default() -> Self {
        Self {
            status: TransferStatus::default(),
            first: None,
            round_bytes: 0,
            round_timeouts: ROUND,
            has_expired: false,
        }
    }
}

impl Transfer {
    /// Returns the length of the round, in election timeouts.
    pub(crate) fn begin_round(&mut self, total_bytes: u64, remaining_bytes: u64) -> u32 {
        // The indexes and producer snapshots of all active segments must fit into one round, however slow the link is.
        if std::mem::take(&mut self.has_expired) {
            self.round_timeouts = match remaining_bytes < self.round_bytes {
                true => (self.round_timeouts * 3 / 4).max(ROUND),
                false => (self.round_timeouts * 2).min(1000 * ROUND),
            };
        }
        self.round_bytes = remaining_bytes;
        self.status = TransferStatus {
            total_bytes,
            ..TransferStatus::default()
        };
        self.advance(remaining_bytes);
        self.round_timeouts
    }

    pub(crate) fn expire(&mut self) {
        self.has_expired = true;
    }

    pub(crate) fn advance(&mut self, remaining_bytes: u64) {
        let (began, at_first) = *self.first.get_or_insert((Instant::now(), remaining_bytes));
        // New records count against the progress.
        let gained = at_first.saturating_sub(remaining_bytes);
        let seconds = began.elapsed().as_secs_f64() * remaining_bytes as f64 / gained as f64;
        self.status.time_left = Duration::try_from_secs_f64(seconds).ok();
        self.status.remaining_bytes = remaining_bytes;
    }
}
