//! The deadlines that a data partition must have under a running clock.

use crate::actors::Difference;
use crate::actors::running_clock::RunningClock;
use crate::map::Clock;
use fencepost::batch::RecordBatch;
use fencepost::partition::{Event, Partition};
use fencepost::types::{ProducerId, Timestamp};
use fencepost_spec::message::Produce;
use fencepost_spec::types::{Identity, Sequence};
use std::collections::BTreeMap;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Timeline {
    pub(super) clock: RunningClock,
    /// When each producer's verification state was created.
    verifying: BTreeMap<ProducerId, Timestamp>,
    /// The timestamp of each transactional batch, which its retries keep.
    create_times: BTreeMap<(Identity, Sequence), Timestamp>,
}

impl Timeline {
    pub(super) fn new() -> Self {
        Self {
            clock: RunningClock::start(),
            verifying: BTreeMap::new(),
            create_times: BTreeMap::new(),
        }
    }

    /// The timestamp of a record that arrives now. It precedes the append time.
    pub(super) fn create_time(&mut self, request: &Produce) -> Timestamp {
        let fresh = self.clock.now().plus_millis(-1 - self.clock.jitter(500));
        if !request.transactional {
            return fresh;
        }
        // The partition may reject a duplicate that has another timestamp than the original.
        let batch = (request.identity, request.sequence);
        *self.create_times.entry(batch).or_insert(fresh)
    }

    /// Notes the verification state that the partition's last step has created or dropped.
    pub(super) fn observe(&mut self, core: &Partition) {
        let since = |id| self.verifying.get(&id).copied().unwrap_or(self.clock.now());
        let verifying = core.verifications().iter().map(|(id, _)| (id, since(id)));
        self.verifying = verifying.collect();
    }

    /// A marker carries the time of its append.
    pub(super) fn check_append(&self, batch: &RecordBatch) -> Result<(), Difference> {
        let header = batch.header();
        let now = self.clock.now();
        if !header.is_control || header.max_timestamp == now {
            return Ok(());
        }
        let found = header.max_timestamp;
        let difference = format_args!("a marker written at {now:?} has the timestamp {found:?}");
        Err(Difference::effect("partition", difference))
    }

    /// An idle producer expires `producer.id.expiration.ms` after a time between the timestamp of its last batch in `log` and
    /// now, because the partition dates neighbouring appends together. Verification state expires exactly that long after its
    /// creation.
    pub(super) fn check_deadlines(
        &self,
        core: &Partition,
        log: &[&RecordBatch],
    ) -> Result<(), Difference> {
        let survives =
            |earliest: Timestamp, latest: Timestamp, has: &dyn Fn(&Partition) -> bool| {
                [(earliest, -1), (latest, 0)].map(|(since, offset)| {
                    let mut core = core.clone();
                    let time = since.plus_millis(Clock::PRODUCER_EXPIRATION_MS + offset);
                    core.handle(Event::Tick, time);
                    has(&core)
                })
            };
        let wrong = |what, id, found| {
            let difference = format_args!("{what} of {id:?} exists before and at it: {found:?}");
            Err(Difference::effect("an expiration deadline", difference))
        };
        for (id, state) in core.producers().iter() {
            let is_own = |batch: &&&RecordBatch| {
                batch
                    .producer()
                    .is_some_and(|producer| producer.producer_id == id)
            };
            let Some(last) = log.iter().rfind(is_own) else {
                continue;
            };
            let has = |partition: &Partition| partition.producers().get(id).is_some();
            let found = survives(last.header().max_timestamp, self.clock.now(), &has);
            if found != [true, state.current_txn_first_offset.is_some()] {
                return wrong("the state", id, found);
            }
        }
        for (id, _) in core.verifications().iter() {
            let since = self.verifying.get(&id).copied().unwrap_or(self.clock.now());
            let found = survives(since, since, &|partition| {
                partition.verifications().get(id).is_some()
            });
            if found != [true, false] {
                return wrong("the verification state", id, found);
            }
        }
        Ok(())
    }
}
