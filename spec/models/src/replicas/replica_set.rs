//! The replicas of one partition: ISR membership, fetching, elections and the bound of each cleaner.
//!
//! SOURCE: `Partition.maybeShrinkIsr`, `maybeExpandIsr` and `maybeIncrementLeaderHW`; `PartitionChangeBuilder.electAnyLeader`.

use super::action::Event;
use super::rules::Rules;
use fencepost_spec::types::Offset;
use fencepost_spec::types::ShortList;

/// One replica's copy of a partition.
pub(super) trait Log: Clone {
    fn end(&self) -> Offset;

    fn high_watermark(&self) -> Offset;

    /// Appends the leader's next record, skipping offsets that compaction has removed there.
    fn fetch(&mut self, leader: &Self, rules: &Rules);

    /// Follows the leader's high watermark, as far as this log reaches.
    fn learn_high_watermark(&mut self, leader: &Self);

    fn truncate(&mut self, end: Offset, rules: &Rules);

    /// Drops the state that only a leader has.
    fn resign(&mut self) {}

    /// Makes one pass of the cleaner, which retains the markers and tombstones from `retain_from` on. Returns whether it
    /// removed anything.
    fn clean(&mut self, retain_from: Offset, rules: &Rules) -> bool;

    /// The records, for display.
    fn describe(&self) -> Vec<String>;
}

/// A replica that does not lead.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct Follower<L> {
    /// Its number in traces.
    pub number: u8,
    /// Whether it is in the ISR.
    pub in_isr: bool,
    /// Its copy of the partition.
    pub log: L,
}

impl<L: Clone> Clone for Follower<L> {
    fn clone(&self) -> Self {
        Self {
            log: self.log.clone(),
            ..*self
        }
    }

    /// Reuses the log's allocations, unlike a derived `Clone`.
    fn clone_from(&mut self, source: &Self) {
        self.number = source.number;
        self.in_isr = source.in_isr;
        self.log.clone_from(&source.log);
    }
}

/// The followers of a partition. The caller owns the leader's log.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct ReplicaSet<L> {
    pub leader: u8,
    /// Sorted by number.
    pub followers: Vec<Follower<L>>,
}

impl<L: Clone> Clone for ReplicaSet<L> {
    fn clone(&self) -> Self {
        Self {
            leader: self.leader,
            followers: self.followers.clone(),
        }
    }

    /// Reuses the allocation, unlike a derived `Clone`.
    fn clone_from(&mut self, source: &Self) {
        self.leader = source.leader;
        self.followers.clone_from(&source.followers);
    }
}

impl<L: Log> ReplicaSet<L> {
    pub(super) fn new(leader: &L, followers: u8) -> Self {
        let follower = |number| Follower {
            number,
            in_isr: true,
            log: leader.clone(),
        };
        Self {
            leader: 0,
            followers: (1..=followers).map(follower).collect(),
        }
    }

    /// The events that may be enabled, before fault budgets.
    pub(super) fn events(&self, leader: &L, rules: &Rules, mut add: impl FnMut(u8, Event)) {
        for follower in &self.followers {
            let mut add = |event| add(follower.number, event);
            if follower.log.end() < leader.end() {
                add(Event::Fetch);
            }
            if follower.in_isr {
                add(Event::LeaveIsr);
                add(Event::Elect);
            } else {
                if follower.log.end() >= leader.high_watermark() || !rules.join_at_high_watermark {
                    add(Event::JoinIsr);
                }
                add(Event::ElectUnclean);
            }
            add(Event::Clean);
        }
        add(self.leader, Event::Clean);
    }

    /// Applies one of [`events`](Self::events); `None` if it changes nothing.
    pub(super) fn apply(
        &mut self,
        leader: &mut L,
        (number, event): (u8, Event),
        rules: &Rules,
    ) -> Option<()> {
        match event {
            Event::LeaveIsr => self.follower(number)?.in_isr = false,
            Event::JoinIsr => {
                let follower = self.follower(number)?;
                follower.in_isr = true;
                follower.log.learn_high_watermark(leader);
            }
            Event::Fetch => {
                let log = &mut self.follower(number)?.log;
                log.fetch(leader, rules);
                log.learn_high_watermark(leader);
            }
            Event::Clean => {
                let retain_from = self.retain_from(leader, number, rules);
                let log = self.follower(number).map_or(leader, |it| &mut it.log);
                log.clean(retain_from, rules).then_some(())?;
            }
            Event::Elect | Event::ElectUnclean => self.elect(leader, number, rules)?,
        }
        Some(())
    }

    /// Gives the members of the ISR the records below the high watermark, after a step of the leader. It advanced the high
    /// watermark only because they had them.
    pub(super) fn replicate(&mut self, leader: &L, rules: &Rules) {
        for Follower { log, .. } in self.followers.iter_mut().filter(|it| it.in_isr) {
            while rules.high_watermark_waits_for_isr && log.end() < leader.high_watermark() {
                log.fetch(leader, rules);
            }
            log.learn_high_watermark(leader);
        }
    }

    fn follower(&mut self, number: u8) -> Option<&mut Follower<L>> {
        self.followers.iter_mut().find(|it| it.number == number)
    }

    /// The first offset whose marker or tombstone this replica's cleaner must retain. Kafka has no such bound.
    fn retain_from(&self, leader: &L, cleaner: u8, rules: &Rules) -> Offset {
        let waits = rules.protocol.storage.compact_after_replicas
            && (cleaner == self.leader || rules.follower_cleaners_wait);
        let awaited = |it: &&Follower<L>| waits && (it.in_isr || rules.cleaner_waits_outside_isr);
        let ends = self.followers.iter().filter(awaited).map(|it| it.log.end());
        ends.fold(leader.end(), Offset::min)
    }

    /// The old leader takes the new one's place among the followers.
    fn elect(&mut self, leader: &mut L, number: u8, rules: &Rules) -> Option<()> {
        let old = std::mem::replace(&mut self.leader, number);
        let follower = self.follower(number)?;
        let is_clean = follower.in_isr;
        leader.resign();
        std::mem::swap(leader, &mut follower.log);
        follower.number = old;
        self.followers.sort_short_by_key(|it| it.number);
        for follower in &mut self.followers {
            follower.in_isr &= is_clean;
            if rules.followers_truncate && follower.log.end() > leader.end() {
                follower.log.truncate(leader.end(), rules);
            }
        }
        Some(())
    }
}
