//! Transaction timeouts. The walk derives each deadline from its own requests, never from what the broker reports.
//!
//! It advances only a clock that it controls, so no verdict depends on the machine's speed. Any other broker must still describe
//! the requested timeout, and a start time that stays the same throughout a transaction.

use fencepost_client::CoordinatorKey;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;

use super::pick;
use crate::suite::context::{Outcome, Stop, TestContext};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{broker, compare, setup};

/// In milliseconds. None elapses within a case's time limit, or exceeds a broker's default maximum.
pub(super) const TIMEOUTS_MS: [i32; 4] = [60_000, 75_000, 200_000, 600_000];

#[derive(Clone, Copy, Debug, Default)]
struct Id {
    /// Of the last successful InitProducerId.
    timeout_ms: i64,
    /// When its open transaction began.
    began: Option<i64>,
    /// The start time that the broker has described for that transaction.
    described: Option<i64>,
}

pub(super) struct Deadlines {
    controls_clock: bool,
    /// The milliseconds by which the walk has advanced the clock.
    now: i64,
    /// The broker's time at the beginning of the walk, once a description has shown it.
    origin: Option<i64>,
    ids: [Id; 2],
}

impl Deadlines {
    pub(super) fn new(s: &TestContext, controls_clock: bool) -> Result<Self, Stop> {
        if controls_clock {
            s.faults.apply(FaultCommand::StopClock)?;
        }
        Ok(Self {
            controls_clock,
            now: 0,
            origin: None,
            ids: Default::default(),
        })
    }

    pub(super) const fn controls_clock(&self) -> bool {
        self.controls_clock
    }

    fn active(&mut self, s: &TestContext) -> &mut Id {
        &mut self.ids[usize::from(s.producers.model_id().0)]
    }

    /// InitProducerId has succeeded for the active ID.
    pub(super) fn initialized(&mut self, s: &TestContext, timeout_ms: i32) {
        self.active(s).timeout_ms = timeout_ms.into();
    }

    /// Notes the transactions that the last request has begun or ended.
    pub(super) fn update(&mut self, s: &TestContext) {
        let Some(state) = s.oracle.any_state() else {
            return;
        };
        for (id, slot) in self.ids.iter_mut().zip(&state.coordinators[0].slots) {
            if slot
                .metadata
                .is_some_and(|it| it.state == TransactionState::Ongoing)
            {
                id.began.get_or_insert(self.now);
            } else {
                (id.began, id.described) = (None, None);
            }
        }
    }

    /// Advances the clock a little, or to the next deadline, which a transaction survives, or just beyond it.
    pub(super) fn advance(&mut self, s: &mut TestContext, random: &mut Random) -> Outcome {
        setup::settle(s)?;
        let deadline = |id: &Id| Some(id.began? + id.timeout_ms);
        let next = self
            .ids
            .iter()
            .filter_map(deadline)
            .min()
            .unwrap_or(self.now);
        let soon = self.now + 1 + random.below(20_000) as i64;
        let target = pick(random, &[soon, soon, next, next, next + 1]);
        broker::advance_ms(s, (target - self.now) as u64)?;
        s.note(format!("the clock advances by {} ms", target - self.now));
        self.now = target;
        for _ in 0..2 {
            let id = s.producers.id();
            match deadline(self.active(s)).map(|it| target - it) {
                Some(0) => s.note(format!("the transaction of {id} is at its deadline")),
                Some(late @ 1..) => {
                    s.note(format!(
                        "the transaction of {id} is {late} ms after its deadline"
                    ));
                    s.oracle.time_out(s.producers.model_id());
                }
                Some(..0) | None => {}
            }
            s.producers.switch();
        }
        setup::settle(s)?;
        self.update(s);
        for _ in 0..2 {
            compare::transaction(s)?;
            s.producers.switch();
        }
        Ok(())
    }

    /// Checks the timeout and start time of the active ID's open transaction.
    pub(super) fn check(&mut self, s: &mut TestContext) -> Outcome {
        let can_describe = s.features.supports(ApiKey::DescribeTransactions, 0);
        let Some(began) = self.active(s).began.filter(|_| can_describe) else {
            return Ok(());
        };
        let id = s.producers.id();
        let coordinator = s.router.coordinator(CoordinatorKey::Transaction(&id))?;
        let found = coordinator.describe_transaction(&id)?;
        if found.state != "Ongoing" {
            // The comparison with the model covers the state.
            return Ok(());
        }
        let start = match self.controls_clock {
            true => *self.origin.get_or_insert(found.start_time_ms - began) + began,
            false => *self.active(s).described.get_or_insert(found.start_time_ms),
        };
        let text = |timeout, start| format!("timeout {timeout} ms, start time {start}");
        let expected = text(self.active(s).timeout_ms, start);
        let described = text(found.timeout_ms.into(), found.start_time_ms);
        s.expect(
            "DescribeTransactions v0",
            &described,
            &[&expected],
            "KIP-664",
        )
    }
}
