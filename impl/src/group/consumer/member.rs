//! A consumer group member, and the reconciliation of its assignment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::records::classic_member::ClassicMember;
use crate::records::consumer_group::{
    CurrentValue, HeldPartitions, MemberState, MemberValue, TopicId, TopicPartitions,
};
use crate::types::Timestamp;

/// The epoch of a static member that has left temporarily.
pub(super) const AWAY: i32 = -2;

/// A member of a consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ConsumerMember {
    // The three records are shared, so that a heartbeat that changes nothing neither copies nor compares them.
    pub(super) value: Arc<MemberValue>,
    /// Its JoinGroup metadata, if it is a classic member.
    pub(super) classic: Option<ClassicMember>,
    pub(super) target: Arc<TopicPartitions>,
    pub(super) current: Arc<CurrentValue>,
    /// Its session deadline.
    pub(super) session_deadline: Option<Timestamp>,
    /// The deadline for a pending revocation, or for a classic member's JoinGroup or SyncGroup.
    pub(super) rebalance_deadline: Option<Timestamp>,
}

/// The inputs of reconciliation.
pub(super) struct Goal<'a> {
    /// The epoch of the group's assignment.
    pub(super) epoch: i32,
    /// The subscribed topics.
    pub(super) topics: &'a BTreeSet<TopicId>,
    /// The owned partitions, if the member reported them.
    pub(super) owned: Option<&'a TopicPartitions>,
    /// Whether the subscription changed.
    pub(super) reads_others: bool,
    /// Whether another member has this partition.
    pub(super) is_taken: &'a dyn Fn(&TopicId, i32) -> bool,
}

impl ConsumerMember {
    /// Its epoch.
    #[must_use]
    pub fn epoch(&self) -> i32 {
        self.current.epoch
    }

    /// Whether it uses the classic protocol in a group of both.
    #[must_use]
    pub fn speaks_classic(&self) -> bool {
        self.classic.is_some()
    }

    /// Its assigned partitions, and those pending revocation.
    pub(super) fn holds(&self, topic: &TopicId, partition: i32) -> bool {
        self.held_since(topic, partition).is_some()
    }

    /// The epoch at which this partition was assigned to it.
    pub(super) fn held_since(&self, topic: &TopicId, partition: i32) -> Option<i32> {
        let held = [&self.current.assigned, &self.current.revoking].into_iter();
        let mut held = held.filter_map(|it| it.get(topic)?.get(&partition));
        held.next().copied()
    }

    pub(super) fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.current.state == MemberState::Stable && self.current.epoch == epoch
    }

    /// One step towards the target assignment. The member revokes partitions first, then advances to the assignment epoch
    /// and receives those that have no other owner. Source: `CurrentAssignmentBuilder`.
    pub(super) fn reconcile(&mut self, goal: &Goal<'_>) {
        let still_has = |given_up: &HeldPartitions| {
            goal.owned.is_none_or(|owned| {
                let mut all = owned.iter();
                all.any(|(topic, partitions)| {
                    let waited_for = given_up.get(topic);
                    waited_for.is_some_and(|it| partitions.iter().any(|at| it.contains_key(at)))
                })
            })
        };
        let goes_on = match self.current.state {
            MemberState::Stable => self.current.epoch != goal.epoch,
            MemberState::Revoking => !still_has(&self.current.revoking),
            MemberState::Waiting => true,
        };
        if !goes_on {
            if goal.reads_others {
                self.give_up_unread(goal.topics, still_has);
            }
            return;
        }
        let is_meant = |topic: &TopicId, partition: i32| {
            let target = self.target.get(topic);
            goal.topics.contains(topic) && target.is_some_and(|it| it.contains(&partition))
        };
        let (mut assigned, revoking) = split(&self.current.assigned, is_meant);
        if !revoking.is_empty() && still_has(&revoking) {
            self.move_to(
                self.current.epoch,
                MemberState::Revoking,
                assigned,
                revoking,
            );
            return;
        }
        let mut waits = false;
        for (topic, partitions) in self.target.iter() {
            if !goal.topics.contains(topic) {
                continue;
            }
            for partition in partitions {
                let has = assigned
                    .get(topic)
                    .is_some_and(|it| it.contains_key(partition));
                if has {
                    continue;
                }
                if (goal.is_taken)(topic, *partition) {
                    waits = true;
                } else {
                    let of_topic = assigned.entry(*topic).or_default();
                    of_topic.insert(*partition, goal.epoch);
                }
            }
        }
        let state = if waits {
            MemberState::Waiting
        } else {
            MemberState::Stable
        };
        self.move_to(goal.epoch, state, assigned, BTreeMap::new());
    }

    /// Revokes unsubscribed topics immediately, without advancing the member.
    fn give_up_unread(
        &mut self,
        topics: &BTreeSet<TopicId>,
        still_has: impl Fn(&HeldPartitions) -> bool,
    ) {
        let (assigned, unread) = split(&self.current.assigned, |topic, _| topics.contains(topic));
        if unread.is_empty() {
            return;
        }
        let mut revoking = self.current.revoking.clone();
        for (topic, partitions) in unread {
            revoking.entry(topic).or_default().extend(partitions);
        }
        let epoch = self.current.epoch;
        if still_has(&revoking) {
            self.move_to(epoch, MemberState::Revoking, assigned, revoking);
        } else {
            let revoking = self.current.revoking.clone();
            self.move_to(epoch, self.current.state, assigned, revoking);
        }
    }

    fn move_to(
        &mut self,
        epoch: i32,
        state: MemberState,
        assigned: HeldPartitions,
        revoking: HeldPartitions,
    ) {
        self.current = Arc::new(CurrentValue {
            epoch,
            previous_epoch: self.current.epoch,
            state,
            assigned,
            revoking,
        });
    }
}

/// Those that are kept, and the others.
fn split(
    held: &HeldPartitions,
    is_kept: impl Fn(&TopicId, i32) -> bool,
) -> (HeldPartitions, HeldPartitions) {
    let (mut kept, mut others) = (HeldPartitions::new(), HeldPartitions::new());
    for (topic, partitions) in held {
        for (partition, since) in partitions {
            let side = if is_kept(topic, *partition) {
                &mut kept
            } else {
                &mut others
            };
            side.entry(*topic).or_default().insert(*partition, *since);
        }
    }
    (kept, others)
}
