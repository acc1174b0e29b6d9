//! The coordinator's inputs other than messages: elections, restarts, upgrades and timers.

use super::broker::LOG_PARTITION;
use super::broker_timeline::Timeline;
use super::{Broker, Difference, Outbox, StepFrame};
use crate::map::{self, Clock, RecordForm, log_record};
use fencepost::coordinator::{AppendOutcome, Input, Leadership, LogRecord};
use fencepost::error_code::ErrorCode;
use fencepost::types::Timestamp;
use fencepost_spec::actors::coordinator::TransactionLog;
use fencepost_spec::types::*;

impl Broker {
    /// Becomes leader and starts loading.
    pub(super) fn elected(
        &mut self,
        epoch: CoordinatorEpoch,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        self.epoch = epoch;
        self.appending.clear();
        self.sending.clear();
        self.timeline.iter_mut().for_each(Timeline::clear);
        let change = Leadership::Elected {
            partition: LOG_PARTITION,
            coordinator_epoch: self.impl_epoch(),
        };
        self.handle(Input::Leadership(change), out)
    }

    /// Loads the replicated prefix of the log from its serialized records.
    pub(super) fn load(
        &mut self,
        log: &TransactionLog,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let records = self.records(log)?;
        self.read_records(records, out)?;
        self.finish_load(self.epoch, out)
    }

    /// The records that a load reads.
    pub(super) fn records(&mut self, log: &TransactionLog) -> Result<Vec<LogRecord>, Difference> {
        if let Some(records) = self.replica_log.take() {
            return Ok(records);
        }
        let mut records: Vec<LogRecord> = Vec::new();
        for (id, value) in (0..).map(TransactionalId).zip(&log.committed) {
            if let Some(value) = value {
                let record = log_record(self.topics, RecordForm::at(self.clock), id, Some(value))?;
                records.push(match &mut self.timeline {
                    Some(timeline) => timeline.load(id, value, record)?,
                    None => record,
                });
            }
        }
        Ok(records)
    }

    /// Makes the next load read these records.
    pub(crate) fn load_next(&mut self, records: Vec<LogRecord>) {
        self.replica_log = Some(records);
    }

    pub(super) fn read_records(
        &mut self,
        records: Vec<LogRecord>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let replayed = Leadership::Replayed {
            partition: LOG_PARTITION,
            coordinator_epoch: self.impl_epoch(),
            records,
        };
        self.handle(Input::Leadership(replayed), out)
    }

    /// Ends the load that began at `epoch`.
    pub(super) fn finish_load(
        &mut self,
        epoch: CoordinatorEpoch,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let loaded = Leadership::Loaded {
            partition: LOG_PARTITION,
            coordinator_epoch: map::coordinator_epoch(epoch),
        };
        self.handle(Input::Leadership(loaded), out)
    }

    /// Resigns because another broker leads. Its in-flight appends then fail.
    pub(super) fn resign(
        &mut self,
        leads: CoordinatorEpoch,
        blocking: bool,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let resigned = Leadership::Resigned {
            partition: LOG_PARTITION,
            coordinator_epoch: map::coordinator_epoch(leads),
        };
        self.handle(Input::Leadership(resigned), out)?;
        let appending = std::mem::take(&mut self.appending);
        for ticket in appending.into_values() {
            let outcome = AppendOutcome::Failed(ErrorCode::NotLeaderOrFollower);
            self.finish(ticket, outcome, blocking, out)?;
        }
        self.sending.clear();
        self.delayed.clear();
        Ok(())
    }

    /// Restarts the process.
    pub(super) fn crash(&mut self, frame: &StepFrame<'_>) -> Result<(), Difference> {
        let restarted = self.restarted(frame)?;
        *self = Self {
            epoch: self.epoch,
            timeline: self.timeline.take(),
            ..restarted
        };
        Ok(())
    }

    /// A new process of this broker. All in-memory state is lost except the producer ID block, which the harness keeps.
    pub(super) fn restarted(&self, frame: &StepFrame<'_>) -> Result<Self, Difference> {
        let (version, next) = (frame.before.version, self.next_producer_id()?);
        Ok(Self {
            clock: self.clock,
            ..Self::new(self.id, self.topics, version, frame.rules.two_phase, next)
        })
    }

    /// Upgrades the cluster's transaction version.
    pub(super) fn upgrade(&mut self, version: TransactionVersion) -> Result<(), Difference> {
        let input = Input::TransactionVersionChanged(map::cluster_version(version));
        self.handle(input, &mut Outbox::default())
    }

    /// Times out one of the scenario's `ids` transactional IDs. The harness's clock makes all of them due together, so the
    /// periodic check is used only if there is no other.
    pub(super) fn time_out(
        &mut self,
        id: TransactionalId,
        ids: usize,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let now = self.wait_for(Timeline::timeout, id, self.clock.late());
        let effects = match ids {
            1 => self.core.step(Input::AbortTimedOutTransactions, now),
            _ => self
                .core
                .abort_if_timed_out(&map::transactional_id(id), now),
        };
        self.absorb(effects, out)
    }

    /// Expires one of the scenario's transactional IDs. The periodic check would expire all of them, so it is used only if there is no other.
    pub(super) fn expire(
        &mut self,
        id: TransactionalId,
        ids: usize,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let now = self.wait_for(Timeline::expiry, id, self.clock.much_later());
        let effects = match ids {
            1 => self.core.step(Input::RemoveExpiredTransactionalIds, now),
            _ => self.core.remove_if_expired(&map::transactional_id(id), now),
        };
        self.absorb(effects, out)
    }

    /// The clock steps back by a minute.
    pub(super) fn step_clock_back(&mut self) {
        let before = std::mem::replace(&mut self.clock, Clock { back: true });
        if let Some(timeline) = &mut self.timeline {
            timeline
                .clock
                .shift(self.clock.late().millis_since(before.late()));
        }
    }

    /// The IDs that it has loaded so far have the search's fixed times.
    pub(super) fn start_clock(&mut self, log: &TransactionLog) {
        self.timeline = Some(Timeline::new(log));
    }

    pub(super) fn tick(&mut self) {
        self.timeline
            .iter_mut()
            .for_each(|timeline| timeline.clock.tick());
    }

    /// Advances a running clock to a deadline, and returns the time. The search uses `fixed`.
    fn wait_for(
        &mut self,
        deadline: fn(&Timeline, TransactionalId) -> Option<Timestamp>,
        id: TransactionalId,
        fixed: Timestamp,
    ) -> Timestamp {
        if let Some(timeline) = &mut self.timeline
            && let Some(deadline) = deadline(timeline, id)
        {
            timeline.clock.wait_until(deadline);
        }
        self.now_or(fixed)
    }
}
