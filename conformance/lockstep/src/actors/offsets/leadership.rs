//! Leader changes of the offsets partition: restart, and a lagging follower that catches up and is elected.

use super::{LEADERSHIP, Offsets, now, serving};
use crate::actors::recovery::Disk;
use crate::actors::replica::abstract_batch;
use crate::actors::{Difference, Outbox};
use fencepost::batch::RecordBatch;
use fencepost::group::Event;
use fencepost::partition::{self, Partition};
use fencepost::types::{LeaderEpoch, Offset as ImplOffset};
use fencepost_spec::actors::group::GroupState;
use fencepost_spec::actors::partition::Record;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{MarkerResponse, Message};
use fencepost_spec::types::{List, Offset};

impl Offsets {
    /// Recovers the offsets partition from this disk, ready to serve.
    pub(in crate::actors) fn recovered(&self, disk: &Disk) -> Result<Self, Difference> {
        let (recovered, _) = disk.recover(self.config)?;
        Ok(Self {
            core: serving(recovered.core),
            held: Vec::new(),
            acknowledged: Vec::new(),
            stopped: None,
            is_promoted: false,
            ..self.clone()
        })
    }

    /// Stops the broker. Pending requests fail because it is no longer the coordinator, and held acknowledgements are never
    /// sent.
    pub(in crate::actors) fn stop(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.resign(out)?;
        for response in std::mem::take(&mut self.held) {
            out.push(lost(response));
        }
        Ok(())
    }

    /// Stops the leader. Its successor has only the replicated records.
    pub(crate) fn fail_over(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.stop(out)?;
        let to = self.partition().high_watermark();
        if let Some(follower) = &mut self.follower {
            follower.handle(partition::Event::Truncate { to }, now());
        }
        let effects = self.core.handle(Event::Truncate { to }, now());
        self.effects(effects, out)
    }

    /// Whether a fail-over would truncate a record that the model does not write.
    pub(crate) fn has_unreplicated_group_record(&self) -> bool {
        let partition = self.partition();
        let mut unreplicated = partition.log().batches_from(partition.high_watermark());
        unreplicated.any(|batch| batch.producer().is_none())
    }

    fn resign(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.stopped = Some(self.running_membership()?);
        let leader_epoch = LeaderEpoch::new(LEADERSHIP.get() + 1);
        let effects = self
            .core
            .handle(Event::BecomeFollower { leader_epoch }, now());
        self.effects(effects, out)
    }

    /// Recovers from the bytes on disk, unless the follower has already taken over.
    pub(in crate::actors) fn recover(&mut self) -> Result<(), Difference> {
        match std::mem::take(&mut self.is_promoted) {
            true => Ok(()),
            false => self.restart(),
        }
    }

    fn restart(&mut self) -> Result<(), Difference> {
        let end = self.partition().log().end_offset();
        let (recovered, _) =
            Disk::below(end, (&[], self.partition()), None).recover(self.config)?;
        self.load(recovered.core)
    }

    /// In the model a rebalance survives a leader change. The log has the last completed generation, so the harness repeats the
    /// event that started the rebalance.
    fn load(&mut self, partition: Partition) -> Result<(), Difference> {
        let missing = || Difference::Missing(format!("stopped p{}", self.index.0));
        let stopped = self.stopped.take().ok_or_else(missing)?;
        self.core = serving(partition);
        match stopped.state {
            GroupState::PreparingRebalance if !stopped.members.contains(stopped.member) => {
                self.expire_member()
            }
            GroupState::PreparingRebalance => self.prepare_rebalance(),
            GroupState::Stable => Ok(()),
        }
    }

    /// Makes a membership change. If the broker is down, it starts for that and stops again.
    pub(in crate::actors) fn online(
        &mut self,
        change: impl FnOnce(&mut Self) -> Result<(), Difference>,
    ) -> Result<(), Difference> {
        if self.stopped.is_none() {
            return change(self);
        }
        self.restart()?;
        change(self)?;
        self.stop(&mut Outbox::default())
    }

    /// Whether the model's partition is recovering.
    pub(super) fn is_recovering(&self) -> bool {
        self.stopped.is_some() || self.is_promoted
    }

    /// The follower fetches through the next record that the model has.
    pub(in crate::actors) fn follow(&mut self) -> Result<(), Difference> {
        let next = self.unfetched()?.find(|batch| batch.producer().is_some());
        let end = next.ok_or_else(no_follower)?.next_offset();
        self.fetch_below(end)
    }

    fn unfetched(&self) -> Result<impl Iterator<Item = &RecordBatch>, Difference> {
        let follower = self.follower.as_ref().ok_or_else(no_follower)?;
        Ok(self
            .partition()
            .log()
            .batches_from(follower.log().end_offset()))
    }

    fn fetch_below(&mut self, end: ImplOffset) -> Result<(), Difference> {
        let batches = self
            .unfetched()?
            .take_while(|batch| batch.next_offset() <= end);
        let event = partition::Event::Replicate {
            batches: batches.cloned().collect(),
            high_watermark: self.partition().high_watermark(),
        };
        self.follower
            .as_mut()
            .ok_or_else(no_follower)?
            .handle(event, now());
        Ok(())
    }

    /// Elects the follower, once it has the group's last records too. The model's group keeps its offsets and acknowledges its
    /// markers meanwhile, so the new leader loads at once.
    pub(in crate::actors) fn promote(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.fetch_below(self.partition().log().end_offset())?;
        while let Some((request, response)) = self.unreplicated_marker() {
            self.held.push(self.response_message(request, response)?);
            self.acknowledged.push(request);
        }
        self.resign(out)?;
        let follower = self.follower.take().ok_or_else(no_follower)?;
        self.is_promoted = true;
        self.load(*follower)
    }

    /// The follower's records, without those that the model does not write.
    pub(crate) fn follower_log(&self) -> Result<Option<List<Record, 6>>, Difference> {
        let records = |follower: &Partition| {
            let batches = follower.log().batches_from(ImplOffset::ZERO);
            let batches = batches.filter(|batch| batch.producer().is_some());
            let record =
                |(batch, offset)| abstract_batch(batch).map(|record| Record { offset, ..record });
            batches.zip((0..).map(Offset)).map(record).collect()
        };
        Ok(self.follower.as_deref().map(records).transpose()?)
    }
}

fn no_follower() -> Difference {
    Difference::Missing("follower with records to fetch".to_owned())
}

/// The error that the sender receives in place of an acknowledgement that the broker never sent.
fn lost(response: Message) -> Message {
    match response {
        Message::WriteTxnMarkersResponse(m) => Message::WriteTxnMarkersResponse(MarkerResponse {
            error: ErrorCode::NotLeaderOrFollower,
            ..m
        }),
        other => other,
    }
}
