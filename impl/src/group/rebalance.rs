//! The join phase of a rebalance, and protocol selection.

use super::generation::{Group, GroupPhase, Member};
use super::initial_delay::InitialDelay;
use super::transition::Transition;
use super::{Answer, GroupConfig};
use crate::error_code::ErrorCode;
use crate::types::{GenerationId, MemberId, Timestamp};

/// The event that starts or advances a rebalance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// A member is new.
    MemberAdded,
    /// A member or pending member was removed.
    MemberLeft,
    /// A member joins again, time has passed, or the assignment is lost.
    Other,
}

impl Group {
    /// Starts or continues a rebalance, and completes it when all members have joined or it times out.
    pub(super) fn rebalance(
        &mut self,
        cause: Cause,
        config: &GroupConfig,
        now: Timestamp,
    ) -> Transition {
        let mut transition = Transition::default();
        let delay_ms = config.initial_rebalance_delay_ms;
        let begins = match self.phase {
            GroupPhase::PreparingRebalance => false,
            GroupPhase::Empty => {
                let longest = self.longest_rebalance_ms();
                self.initial_delay = Some(InitialDelay::begin(delay_ms, longest, now));
                true
            }
            GroupPhase::CompletingRebalance | GroupPhase::Stable => {
                self.initial_delay = None;
                true
            }
        };
        if begins {
            for member in self.members.values_mut() {
                if let Some(request) = member.syncing.take() {
                    transition = transition.reply(
                        request,
                        Answer::SyncGroup(Err(ErrorCode::RebalanceInProgress)),
                    );
                }
            }
            self.phase = GroupPhase::PreparingRebalance;
            self.unsynced.clear();
            self.await_members(now);
        }
        let is_late = self
            .rebalance_deadline
            .is_some_and(|deadline| now >= deadline);
        let all_here =
            self.pending.is_empty() && self.members.values().all(|member| member.joining.is_some());
        let ends = match &mut self.initial_delay {
            Some(initial_delay) => {
                if cause == Cause::MemberAdded && !begins {
                    initial_delay.add_member();
                }
                initial_delay.is_over(delay_ms, now) || (cause == Cause::MemberLeft && all_here)
            }
            None => is_late || all_here,
        };
        if ends {
            let rest = self.next_generation(now);
            transition.replies.extend(rest.replies);
            transition.record = rest.record;
        }
        transition
    }

    /// Forms the next generation from the members that joined, and static members whose sessions have not expired.
    fn next_generation(&mut self, now: Timestamp) -> Transition {
        self.members
            .retain(|_, member| member.joining.is_some() || member.instance_id.is_some());
        let has_joined = |id: &MemberId| {
            let member = self.members.get(id);
            member.is_some_and(|member| member.joining.is_some())
        };
        let leads = self.leader.take().filter(has_joined);
        self.leader = leads.or_else(|| self.members.keys().find(|id| has_joined(id)).cloned());
        if self.leader.is_none() && !self.members.is_empty() {
            // Only static members remain and none has rejoined, so the deadline is extended.
            self.leader = self.members.keys().next().cloned();
            self.rebalance_deadline = Some(now.plus_millis(self.longest_rebalance_ms()));
            return Transition::default();
        }
        self.initial_delay = None;
        let next = self
            .generation
            .map_or(1, |it| it.get().wrapping_add(1).max(1));
        self.generation = Some(GenerationId::new(next));
        if self.members.is_empty() {
            self.phase = GroupPhase::Empty;
            self.protocol = None;
            self.rebalance_deadline = None;
            self.state_timestamp = Some(now);
            return Transition {
                replies: Vec::new(),
                record: Some(Vec::new()),
            };
        }
        self.phase = GroupPhase::CompletingRebalance;
        self.rebalance_deadline = Some(now.plus_millis(self.longest_rebalance_ms()));
        self.protocol = self.best_protocol();
        let mut transition = Transition::default();
        let ids: Vec<MemberId> = self.members.keys().cloned().collect();
        self.unsynced = ids.iter().cloned().collect();
        for id in ids {
            let joined = self.joined(&id);
            if let (Some(joined), Some(member)) = (joined, self.members.get_mut(&id)) {
                member.heard_from(now);
                // An absent static member has no pending JoinGroup.
                if let Some(request) = member.joining.take() {
                    transition = transition.reply(request, Answer::JoinGroup(Ok(joined)));
                }
            }
        }
        transition
    }

    /// The protocol with the most votes among those that all members support. Ties are broken by name.
    pub(super) fn best_protocol(&self) -> Option<String> {
        let first = self.members.values().next()?;
        let mut common: Vec<&String> = first
            .protocols
            .iter()
            .map(|(name, _)| name)
            .filter(|name| self.members.values().all(|member| member.knows(name)))
            .collect();
        common.sort();
        let votes = |candidate: &String| {
            let likes_best = |member: &&Member| {
                let mut known = member.protocols.iter().map(|(name, _)| name);
                known.find(|name| common.contains(name)) == Some(candidate)
            };
            self.members.values().filter(likes_best).count()
        };
        let best = common
            .iter()
            .rev()
            .max_by_key(|candidate| votes(candidate))?;
        Some((*best).clone())
    }

    /// The group's rebalance timeout is the maximum of its members'.
    pub(super) fn await_members(&mut self, now: Timestamp) {
        self.rebalance_deadline = Some(now.plus_millis(self.longest_rebalance_ms()));
    }

    fn longest_rebalance_ms(&self) -> i64 {
        let timeouts = self.members.values().map(|it| it.rebalance_timeout_ms);
        i64::from(timeouts.max().unwrap_or(0))
    }
}
