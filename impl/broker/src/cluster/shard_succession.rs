//! Decides when a recovered shard replaces its predecessor. A copy that was recovered beside the original looks the same, except
//! that the original still sends heartbeats.

use std::collections::BTreeMap;
use std::time::Duration;

use uuid::Uuid;

/// The predecessor must have been silent for this many timeouts, which is longer than its elections take.
const SILENT_TIMEOUTS: u32 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Succession {
    Due,
    Pending,
    /// Both have run side by side for longer than a message is delayed.
    Contested,
}

/// The first and the last heartbeat of each lineage that is not registered yet.
#[derive(Debug, Default)]
pub(super) struct Candidates(BTreeMap<Uuid, (Duration, Duration)>);

impl Candidates {
    /// Notes a candidate's heartbeat. `predecessor` is the time of the last heartbeat of the lineage that it would replace.
    pub(super) fn observe(
        &mut self,
        lineage: Uuid,
        predecessor: Option<Duration>,
        timeout: Duration,
        now: Duration,
    ) -> Succession {
        // After a gap, this member may have been the one that was cut off or paused, and have missed the predecessor too.
        self.0.retain(|_, (_, last)| now < *last + timeout);
        let (first, last) = self.0.entry(lineage).or_insert((now, now));
        *last = now;
        match predecessor {
            Some(heard) if heard >= *first + timeout => Succession::Contested,
            Some(heard) if now < heard + timeout * SILENT_TIMEOUTS => Succession::Pending,
            _ if now < *first + timeout => Succession::Pending,
            _ => Succession::Due,
        }
    }
}
