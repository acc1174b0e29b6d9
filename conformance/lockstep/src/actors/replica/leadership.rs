//! Leader changes of a data partition: restart, fail-over, deletion, and a lagging follower that catches up and is elected.

use super::{Replica, State, Stopped, abstract_batch, leading, now};
use crate::actors::recovery::{Disk, Recovered, recover};
use crate::actors::{Difference, Outbox};
use crate::map;
use fencepost::batch::RecordBatch;
use fencepost::partition::{Event, Partition, Stored};
use fencepost::types::{LeaderEpoch, Offset as ImplOffset};
use fencepost_spec::actors::partition as s;
use fencepost_spec::types::List;

impl Replica {
    /// The follower's records.
    pub(crate) fn follower_log(&self) -> Result<Option<List<s::Record, 6>>, Difference> {
        let records = |partition: &Partition| batches(partition).map(abstract_batch).collect();
        Ok(self.follower.as_deref().map(records).transpose()?)
    }

    /// The follower fetches as far as the model's does: through the next record that the model's leader still has.
    pub(in crate::actors) fn follow(&mut self, model: &s::Partition) -> Result<(), Difference> {
        let last = model.follower.as_ref().and_then(|log| log.last());
        let mut records = model.log.iter();
        let next = records.find(|record| last.is_none_or(|last| record.offset > last.offset));
        let next = map::offset(next.ok_or_else(no_follower)?.offset);
        let follower = self.follower.as_ref().ok_or_else(no_follower)?;
        let from = follower.log().end_offset();
        let fetched = self
            .batches()?
            .filter(|batch| (from..=next).contains(&batch.base_offset()));
        let event = Event::Replicate {
            batches: fetched.cloned().collect(),
            high_watermark: self.core()?.high_watermark(),
        };
        self.follower
            .as_mut()
            .ok_or_else(no_follower)?
            .handle(event, now());
        Ok(())
    }

    /// Stops the leader in favour of the follower, which has caught up.
    pub(in crate::actors) fn promote(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let mut follower = self.follower.take().ok_or_else(no_follower)?;
        let event = Event::Replicate {
            batches: Vec::new(),
            high_watermark: self.core()?.high_watermark(),
        };
        follower.handle(event, now());
        self.restart(out)?;
        if let State::Stopped(stopped) = &mut self.state {
            stopped.stored.batches = batches(&follower).cloned().collect();
            stopped.stored.aborted = follower.aborted().clone();
            // The model's new leader starts from the old one's snapshot and log end, which a running follower does not have.
            let is_same = self.snapshot.is_none() && follower.log().end_offset() == stopped.log_end;
            stopped.successor = is_same.then_some(follower);
        }
        Ok(())
    }

    /// Stops the leader. The next one starts from the replicated records.
    pub(in crate::actors) fn fail_over(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.stop(Partition::high_watermark, out)?;
        if let (Some(follower), State::Stopped(stopped)) = (&mut self.follower, &self.state) {
            let to = stopped.log_end;
            follower.handle(Event::Truncate { to }, now());
        }
        Ok(())
    }

    /// Stops the leader, which keeps its whole log.
    pub(in crate::actors) fn restart(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.stop(|core| core.log().end_offset(), out)
    }

    /// Fails the leader's pending requests, and keeps its log up to `end`.
    fn stop(
        &mut self,
        end: fn(&Partition) -> ImplOffset,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        if let State::Deleted { is_restarting } = &mut self.state {
            *is_restarting = true;
            return Ok(());
        }
        self.resign(out)?;
        let log_end = end(self.core()?);
        self.snapshot.take_if(|snapshot| snapshot.offset > log_end);
        let batches = self
            .batches()?
            .take_while(|batch| batch.next_offset() <= log_end);
        let stored = Stored {
            batches: batches.cloned().collect(),
            snapshot: self.snapshot.clone(),
            aborted: self.core()?.aborted().clone(),
            high_watermark: self.core()?.high_watermark(),
        };
        self.evicted.clear();
        self.state = State::Stopped(Box::new(Stopped {
            stored,
            log_end,
            successor: None,
        }));
        Ok(())
    }

    /// Elects the successor, or the stopped replica once it has recovered from its disk.
    pub(in crate::actors) fn recover(&mut self) -> Result<(), Difference> {
        match &mut self.state {
            State::Deleted { is_restarting } => *is_restarting = false,
            State::Leading(_) => {
                return Err(Difference::Missing(format!("stopped p{}", self.index.0)));
            }
            State::Stopped(stopped) => {
                let recovered = match stopped.successor.take() {
                    Some(core) => Recovered {
                        core: *core,
                        evicted: Vec::new(),
                    },
                    None => recover(self.config, stopped.stored.clone(), stopped.log_end)?,
                };
                self.lead(recovered);
            }
        }
        Ok(())
    }

    /// Recovers the replica from this disk, as leader.
    pub(in crate::actors) fn recovered(&self, disk: &Disk) -> Result<Self, Difference> {
        let (recovered, snapshot) = disk.recover(self.config)?;
        let mut replica = Self {
            snapshot,
            ..self.clone()
        };
        replica.lead(recovered);
        Ok(replica)
    }

    fn lead(&mut self, Recovered { core, evicted }: Recovered) {
        self.state = State::Leading(Box::new(leading(core)));
        self.evicted = evicted;
    }

    /// Deletes the topic. Pending requests fail as they do when the leader stops.
    pub(crate) fn delete(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        if let State::Leading(_) = self.state {
            self.resign(out)?;
        }
        self.state = State::Deleted {
            is_restarting: false,
        };
        self.snapshot = None;
        self.follower = None;
        self.evicted.clear();
        Ok(())
    }

    fn resign(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let next = LeaderEpoch::new(self.leader_epoch()?.get() + 1);
        self.apply(Event::BecomeFollower { leader_epoch: next }, out)
    }
}

fn batches(follower: &Partition) -> impl Iterator<Item = &RecordBatch> {
    follower.log().batches_from(ImplOffset::ZERO)
}

fn no_follower() -> Difference {
    Difference::Missing("follower with records to fetch".to_owned())
}
