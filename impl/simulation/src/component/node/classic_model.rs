//! A reference model of a classic group's states and timers. Members are identified by their client's number.

use std::collections::BTreeMap;

use kafka_protocol::ResponseError::{self, *};

use State::*;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum State {
    #[default]
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub is_static: bool,
    pub protocols: &'static [&'static str],
    pub session_ms: i64,
    pub rebalance_ms: i64,
    pub last_seen: i64,
    /// Whether its JoinGroup or SyncGroup awaits a response. Its session cannot expire meanwhile.
    pub is_waiting: bool,
    pub has_synced: bool,
}

/// `group.initial.rebalance.delay.ms`, which repeats while members arrive (KIP-134).
#[derive(Debug)]
struct InitialDelay {
    until: i64,
    has_new_member: bool,
}

#[derive(Debug, Default)]
pub(super) struct Group {
    pub now: i64,
    pub state: State,
    pub generation: i32,
    /// `None` if the coordinator may choose any member.
    pub leader: Option<usize>,
    pub members: BTreeMap<usize, Member>,
    /// The deadlines of the clients that have only been given a member ID (KIP-394).
    pub pending: BTreeMap<usize, i64>,
    /// The JoinGroup and SyncGroup responses that are due.
    pub responses: BTreeMap<usize, Option<ResponseError>>,
    delay_ms: i64,
    max_size: usize,
    delay: Option<InitialDelay>,
    deadline: i64,
}

impl Group {
    pub(super) fn new(delay_ms: i64, max_size: usize) -> Self {
        Self {
            delay_ms,
            max_size,
            ..Self::default()
        }
    }

    /// Each member votes for its first protocol that all support. Ties go to the first name.
    pub(super) fn protocol(&self) -> Option<&'static str> {
        let votes = Vec::from_iter(self.members.values().filter_map(|it| self.first_common(it)));
        votes
            .iter()
            .copied()
            .min_by_key(|name| (votes.iter().filter(|it| *it != name).count(), *name))
    }

    fn first_common(&self, member: &Member) -> Option<&'static str> {
        member
            .protocols
            .iter()
            .copied()
            .find(|name| self.members.values().all(|it| it.protocols.contains(name)))
    }

    pub(super) fn join(&mut self, client: usize, has_id: bool, member: Member) {
        let old = self.members.get(&client).cloned();
        let is_full = match self.state {
            PreparingRebalance => {
                self.members.values().filter(|it| it.is_waiting).count() >= self.max_size
            }
            _ => self.members.len() >= self.max_size && !(has_id && old.is_some()),
        };
        let error = if is_full {
            if has_id {
                self.leave(client);
            }
            Some(GroupMaxSizeReached)
        } else if self.first_common(&member).is_none() {
            Some(InconsistentGroupProtocol)
        } else if !has_id && !member.is_static {
            self.pending.insert(client, self.now + member.session_ms);
            Some(MemberIdRequired)
        } else if has_id
            && old
                .as_ref()
                .is_some_and(|it| it.protocols == member.protocols)
            && (self.state == CompletingRebalance
                || self.state == Stable && self.leader != Some(client))
        {
            self.heartbeat(client)
        } else {
            return self.admit(client, has_id, member);
        };
        self.responses.insert(client, error);
    }

    fn admit(&mut self, client: usize, has_id: bool, mut member: Member) {
        let protocol = self.protocol();
        (member.last_seen, member.has_synced) = (self.now, true);
        self.pending.remove(&client);
        let is_new = self.members.insert(client, member).is_none();
        // KIP-345: a static member's restart causes no rebalance.
        if !is_new && !has_id && self.state == Stable && self.protocol() == protocol {
            self.responses.insert(client, None);
            return;
        }
        if let Some(delay) = &mut self.delay {
            delay.has_new_member |= is_new;
        } else if self.state == Empty {
            self.leader = Some(client);
            self.delay = Some(InitialDelay {
                until: self.now + self.delay_ms,
                has_new_member: false,
            });
        }
        self.prepare_rebalance();
        self.members
            .entry(client)
            .and_modify(|it| it.is_waiting = true);
        self.try_complete(false);
    }

    pub(super) fn heartbeat(&mut self, client: usize) -> Option<ResponseError> {
        let Some(member) = self.members.get_mut(&client) else {
            return Some(UnknownMemberId);
        };
        member.last_seen = self.now;
        (self.state == PreparingRebalance).then_some(RebalanceInProgress)
    }

    pub(super) fn sync(&mut self, client: usize) {
        if self.state == PreparingRebalance {
            self.responses.insert(client, Some(RebalanceInProgress));
            return;
        }
        self.heartbeat(client);
        self.members
            .entry(client)
            .and_modify(|it| (it.is_waiting, it.has_synced) = (true, true));
        if self.state == Stable || self.leader == Some(client) {
            self.state = Stable;
            self.respond(None);
        }
    }

    pub(super) fn leave(&mut self, client: usize) {
        self.pending.remove(&client);
        if self.members.remove(&client).is_some_and(|it| it.is_waiting) {
            self.responses.insert(client, Some(UnknownMemberId));
        }
        self.leader.take_if(|it| *it == client);
        if self.state != Empty {
            self.prepare_rebalance();
            self.try_complete(true);
        }
    }

    pub(super) fn advance(&mut self, millis: i64) {
        self.now += millis;
        let (now, must_have_synced) = (
            self.now,
            self.state != PreparingRebalance && self.now >= self.deadline,
        );
        let pending = self.pending.extract_if(.., |_, it| *it <= now).count();
        let is_late =
            |it: &Member| now >= it.last_seen + it.session_ms || must_have_synced && !it.has_synced;
        let expired = self
            .members
            .extract_if(.., |_, it| !it.is_waiting && is_late(it))
            .count();
        self.leader.take_if(|it| !self.members.contains_key(it));
        if expired > 0 {
            self.prepare_rebalance();
        }
        if self.state == PreparingRebalance {
            self.try_complete(pending + expired > 0);
        }
    }

    fn respond(&mut self, error: Option<ResponseError>) {
        for (client, member) in self.members.iter_mut().filter(|it| it.1.is_waiting) {
            member.is_waiting = false;
            if error.is_none() {
                member.last_seen = self.now;
            }
            self.responses.insert(*client, error);
        }
    }

    fn restart_deadline(&mut self) {
        self.deadline = self.now
            + self
                .members
                .values()
                .map(|it| it.rebalance_ms)
                .max()
                .unwrap_or(0);
    }

    fn prepare_rebalance(&mut self) {
        if self.state != PreparingRebalance {
            self.state = PreparingRebalance;
            self.respond(Some(RebalanceInProgress));
            self.restart_deadline();
        }
    }

    fn try_complete(&mut self, after_departure: bool) {
        let all_joined = self.pending.is_empty() && self.members.values().all(|it| it.is_waiting);
        let completes = match &mut self.delay {
            Some(delay) => {
                if self.now >= delay.until && std::mem::take(&mut delay.has_new_member) {
                    delay.until = self.deadline.min(self.now + self.delay_ms);
                }
                self.now >= delay.until || after_departure && all_joined
            }
            None => self.now >= self.deadline || all_joined,
        };
        if !completes {
            return;
        }
        self.members.retain(|_, it| it.is_waiting || it.is_static);
        self.leader
            .take_if(|it| !self.members.get(it).is_some_and(|it| it.is_waiting));
        self.restart_deadline();
        // Absent static members stay, but cannot form a generation by themselves.
        if self.members.is_empty() || self.members.values().any(|it| it.is_waiting) {
            (self.generation, self.delay) = (self.generation + 1, None);
            self.state = if self.members.is_empty() {
                Empty
            } else {
                CompletingRebalance
            };
            for member in self.members.values_mut() {
                (member.last_seen, member.has_synced) = (self.now, false);
            }
            self.respond(None);
        }
    }
}
