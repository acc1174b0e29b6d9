//! Stale responses, early expiry and truncation at a data partition.

use super::{LEADERSHIP, Replica, State, now};
use crate::actors::{Difference, expect_ignored};
use crate::map::Clock;
use fencepost::partition::{Event, Partition};
use fencepost::types::LeaderEpoch;

impl Replica {
    pub(in crate::actors) fn probe(&self, before: &Self) -> Result<(), Difference> {
        let State::Leading(core) = &self.state else {
            return Ok(());
        };
        if let Some(timeline) = &self.timeline {
            let log = Vec::from_iter(self.batches()?);
            // Compaction may have removed a producer's last batch.
            let is_whole = log.len() as i64 == core.log().end_offset().get();
            timeline.check_deadlines(core, if is_whole { &log } else { &[] })?;
        } else {
            let early = now().plus_millis(Clock::PRODUCER_EXPIRATION_MS - 1);
            expect_ignored("producer expiry before its deadline", &**core, |core| {
                core.handle(Event::Tick, early)
            })?;
        }
        match &before.state {
            State::Leading(before) => ignores_stale_verifications(core, before),
            State::Stopped(_) | State::Deleted { .. } => Ok(()),
        }
    }

    /// The leaders that a fail-over can yield without a restart: this replica, and a follower that had fetched its whole
    /// log. Each truncates to the high watermark and is then elected.
    pub(crate) fn truncated_leaders(&self) -> Result<Vec<Self>, Difference> {
        let leader = self.core()?;
        let log = leader.log();
        let high_watermark = leader.high_watermark();
        let batches = log.batches_from(log.start_offset()).cloned().collect();
        let mut follower = Partition::new(self.config);
        follower.handle(
            Event::Replicate {
                batches,
                high_watermark,
            },
            now(),
        );
        let elect = |mut core: Partition| {
            let leader_epoch = LeaderEpoch::new(LEADERSHIP.get() + 1);
            core.handle(Event::BecomeFollower { leader_epoch }, now());
            core.handle(Event::Truncate { to: high_watermark }, now());
            let leader_epoch = LeaderEpoch::new(LEADERSHIP.get() + 2);
            core.handle(Event::BecomeLeader { leader_epoch }, now());
            ignores_stale_verifications(&core, leader)?;
            Ok(Self {
                state: State::Leading(Box::new(core)),
                snapshot: None,
                ..self.clone()
            })
        };
        [leader.clone(), follower].into_iter().map(elect).collect()
    }
}

/// Confirms the verification of each batch that awaited it `before` and no longer does.
fn ignores_stale_verifications(core: &Partition, before: &Partition) -> Result<(), Difference> {
    for (request, _) in before.parked() {
        if core.parked().all(|(awaiting, _)| awaiting != request) {
            let event = Event::CoordinatorAnswered {
                request,
                answer: Ok(()),
            };
            expect_ignored("a stale verification response", core, |core| {
                core.handle(event, now())
            })?;
        }
    }
    Ok(())
}
