//! A replica of the replicas model: it follows, is elected without a restart, and runs its own cleaner.

use super::{Replica, State};
use crate::actors::Difference;
use crate::actors::cleaner_pass::clean;
use fencepost::batch::RecordBatch;
use fencepost::partition::{Event, Partition};
use fencepost::types::{LeaderEpoch, Offset};

impl Replica {
    /// An empty follower of this replica.
    pub(crate) fn new_follower(&self) -> Self {
        Self {
            state: State::Leading(Box::new(Partition::new(self.config))),
            ..self.clone()
        }
    }

    /// Fetches the leader's batches below `end`, and its high watermark.
    pub(crate) fn fetch_from(&mut self, leader: &Self, end: Offset) -> Result<(), Difference> {
        let missing = self.core()?.log().end_offset()..end;
        let batches = leader.batches()?;
        let batches = batches.filter(|batch| missing.contains(&batch.base_offset()));
        self.handle(Event::Replicate {
            batches: batches.cloned().collect(),
            high_watermark: leader.core()?.high_watermark(),
        })
    }

    pub(crate) fn become_leader(&mut self, leader_epoch: LeaderEpoch) -> Result<(), Difference> {
        self.handle(Event::BecomeLeader { leader_epoch })
    }

    /// Follows a new leader, and truncates what that one lacks.
    pub(crate) fn become_follower(&mut self, leader: &Self) -> Result<(), Difference> {
        let leader_epoch = leader.leader_epoch()?;
        self.handle(Event::BecomeFollower { leader_epoch })?;
        let to = leader.core()?.log().end_offset();
        self.handle(Event::Truncate { to })
    }

    /// One pass of the cleaner below the last stable offset, and below the end of the closed segments if that is given. It leaves
    /// the markers from `retain_from` on.
    pub(crate) fn clean(
        &mut self,
        closed: Option<Offset>,
        retain_from: Offset,
    ) -> Result<(), Difference> {
        let core = self.core()?;
        let end = core.last_stable_offset().min(closed.unwrap_or(Offset::MAX));
        let stable = self
            .batches()?
            .take_while(|batch| batch.base_offset() < end);
        let cleaned = clean(core, &Vec::from_iter(stable.cloned()), retain_from)?;
        let unstable = self
            .evicted
            .iter()
            .filter(|batch| batch.base_offset() >= end);
        let log: Vec<RecordBatch> = cleaned.log.into_iter().chain(unstable.cloned()).collect();
        if let State::Leading(core) = &mut self.state {
            core.forget(end);
            core.forget_aborted(&cleaned.emptied);
        }
        self.evicted = log;
        Ok(())
    }

    /// The old leader's responses are compared in a separate step, and a follower sends none.
    fn handle(&mut self, event: Event) -> Result<(), Difference> {
        let now = self.now();
        let State::Leading(core) = &mut self.state else {
            return Err(Difference::Missing("running replica".to_owned()));
        };
        core.handle(event, now);
        Ok(())
    }
}
