//! Keeps a member from serving clients with metadata that it could have refreshed, as Kafka's brokers wait for their controller.
//!
//! Topics, ACLs and credentials change while a shard has no leader, so each new leader holds requests until it has committed an
//! update. A controller that has just started holds them until another shard accepts its metadata, which a stale backup's is not.

use std::time::Duration;

use tracing::warn;

use crate::maintenance::DeletionLease;

/// A confirmation is awaited for this many timeouts, because heartbeats can arrive over a link that works in one direction only.
const MAX_TIMEOUTS: u32 = 4;

/// "The source" is the controller's leader, or on the controller the leader of any other shard.
#[derive(Debug)]
pub(super) struct Freshness {
    /// The source is unreachable after this time without a message.
    timeout: Duration,
    /// How long a member may take to handle what has reached it: its leader's commit, or the messages that queued during a pause.
    delay: Duration,
    last_contact: Option<Duration>,
    /// When the leader stops waiting for a confirmation.
    awaits_until: Duration,
    is_holding: bool,
    drains_until: Duration,
    /// Since when this follower has been in sync with a leader that serves clients.
    follows_since: Option<Duration>,
    has_followed: bool,
    /// Since when this member has been in sync, and in contact with the source.
    current_since: Option<Duration>,
    pub(super) lease: DeletionLease,
}

impl Freshness {
    pub(super) fn new(config: &fencepost_cluster::Config) -> Self {
        Self {
            timeout: config.unreachable_after(),
            delay: config.heartbeat(),
            last_contact: None,
            awaits_until: Duration::ZERO,
            is_holding: false,
            drains_until: Duration::ZERO,
            follows_since: None,
            has_followed: false,
            current_since: None,
            lease: DeletionLease::default(),
        }
    }

    /// Starts a term that must be confirmed.
    pub(super) fn hold(&mut self, now: Duration) {
        self.last_contact.get_or_insert(now);
        self.awaits_until = now + self.timeout * MAX_TIMEOUTS;
        self.is_holding = self.is_in_contact(now);
    }

    /// Ends an interruption during which this member could not have noticed the source.
    pub(super) fn resume(&mut self, is_leader: bool, now: Duration) {
        self.follows_since = None;
        self.current_since = None;
        if is_leader {
            self.last_contact = Some(now);
            self.drains_until = now + self.delay;
            self.hold(now);
        }
    }

    /// The source has sent a message.
    pub(super) fn contact(&mut self, now: Duration) {
        if self
            .last_contact
            .is_some_and(|last| self.is_lapse(now.saturating_sub(last)))
        {
            self.doubt(now);
        }
        self.last_contact = Some(now);
    }

    /// The leader may have missed a change, and awaits a confirmation. Its own clients do not, since it has served them all along.
    pub(super) fn doubt(&mut self, now: Duration) {
        // A hold is not prolonged, or a link that works in one direction only would stop the shard.
        if !self.is_holding {
            self.awaits_until = now + self.timeout * MAX_TIMEOUTS;
        }
    }

    /// Ends the wait, because the source has confirmed this leader or the term is over.
    pub(super) fn release(&mut self) {
        self.awaits_until = Duration::ZERO;
        self.is_holding = false;
    }

    /// Ends a hold that has timed out, and notes the state of a follower.
    pub(super) fn update(&mut self, is_in_sync: bool, has_serving_leader: bool, now: Duration) {
        if self.is_holding && !(self.is_in_contact(now) && now < self.awaits_until) {
            self.is_holding = false;
            warn!(
                "no other shard confirms this leader's metadata, so it serves clients with the topics, ACLs and credentials that it has"
            );
        }
        self.has_followed |= has_serving_leader;
        let follows = is_in_sync && has_serving_leader;
        self.follows_since = follows.then(|| self.follows_since.unwrap_or(now));
    }

    /// A follower sees no confirmation, so every member allows one timeout for an update to reach its storage.
    pub(super) fn renew_lease(&mut self, is_in_sync: bool, now: Duration) {
        let is_current = is_in_sync && self.is_current(now);
        self.current_since = is_current.then(|| self.current_since.unwrap_or(now));
        if self
            .current_since
            .is_some_and(|since| now >= since + self.timeout)
        {
            self.lease.set(now + 2 * self.delay);
        }
    }

    /// Whether the leader's clients must wait.
    pub(super) fn is_holding(&self) -> bool {
        self.is_holding
    }

    /// Whether an update that arrives now may predate the interruption. The leader drops it, and asks for none yet.
    pub(super) fn is_draining(&self, now: Duration) -> bool {
        now < self.drains_until
    }

    /// Whether the leader has been confirmed since its election, and since the source was last unreachable.
    pub(super) fn is_current(&self, now: Duration) -> bool {
        self.last_contact
            .is_some_and(|last| !self.is_lapse(now.saturating_sub(last)))
            && now >= self.awaits_until
    }

    /// Whether the controller may have stopped waiting for this shard during a silence. Its timeout runs from the last heartbeat
    /// that it has received, which may be somewhat older than the silence.
    pub(super) fn is_lapse(&self, silence: Duration) -> bool {
        silence + 2 * self.delay >= self.timeout
    }

    /// Whether this follower has applied the update for which its leader waited.
    pub(super) fn has_caught_up(&self, now: Duration) -> bool {
        self.follows_since
            .is_some_and(|since| now >= since + self.delay)
    }

    /// Whether another member has served as this process's leader.
    pub(super) fn has_followed(&self) -> bool {
        self.has_followed
    }

    fn is_in_contact(&self, now: Duration) -> bool {
        self.last_contact
            .is_some_and(|last| now < last + self.timeout)
    }
}
