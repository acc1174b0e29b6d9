//! Every short history of instances that share a transactional ID, in any mix of request versions. Once an instance has
//! initialized, no request of an earlier one may succeed.

use std::collections::HashSet;

use super::*;

const INSTANCES: usize = 3;
const STEPS: usize = 6;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The next instance initializes, with or without `keep_prepared_txn`.
    Start(bool),
    Call(usize, Call),
    /// The same, but the instance does not get the response.
    Lose(usize, Call),
    TimeOut,
    FailOver,
    Upgrade,
}

#[derive(Clone, Copy, Debug)]
enum Call {
    Bump,
    Add(AddPartitionsToTxnForm),
    End(i16, TransactionResult),
}

const CALLS: [Call; 7] = [
    Call::Bump,
    Call::Add(AddPartitionsToTxnForm::Client { version: 3 }),
    Call::Add(AddPartitionsToTxnForm::Broker),
    Call::End(4, COMMIT),
    Call::End(4, ABORT),
    Call::End(5, COMMIT),
    Call::End(5, ABORT),
];

#[derive(Clone)]
struct History {
    fixture: Fixture,
    /// What each initialized instance holds, oldest first.
    instances: Vec<ProducerIdAndEpoch>,
    steps: Vec<Step>,
}

impl History {
    fn enabled(&self) -> Vec<Step> {
        let mut steps = vec![Step::TimeOut, Step::FailOver, Step::Upgrade];
        if self.instances.len() < INSTANCES {
            steps.extend([false, true].map(Step::Start));
        }
        for instance in 0..self.instances.len() {
            steps.extend(CALLS.map(|call| Step::Call(instance, call)));
        }
        if let Some(newest) = self.instances.len().checked_sub(1) {
            steps.extend(CALLS.map(|call| Step::Lose(newest, call)));
        }
        steps
    }

    fn take(&mut self, step: Step) {
        self.steps.push(step);
        let fixture = &mut self.fixture;
        match step {
            Step::Start(keep) => {
                let response = fixture.init_kept(if keep { init_kept() } else { init(None) });
                self.instances.extend(response.map(|it| it.producer));
            }
            Step::Call(instance, call) => {
                if let Some(next) = self.call(instance, call) {
                    self.instances[instance] = next;
                }
            }
            Step::Lose(instance, call) => {
                let lost = self.call(instance, call);
                if lost.is_some() && matches!(call, Call::End(..)) {
                    self.assert_retry_succeeds(instance, call, lost);
                }
            }
            Step::TimeOut => {
                let much_later = fixture.now.plus_millis(1_000_000);
                let timer = Input::AbortTimedOutTransactions;
                let effects = fixture.coordinator.step(timer, much_later);
                fixture.file(effects);
            }
            Step::FailOver => fail_over(fixture),
            Step::Upgrade => fixture.step(Input::TransactionVersionChanged(TV2)),
        }
        self.fixture.settle();
    }

    /// What the instance holds after the response; `None` if the request is rejected.
    fn call(&mut self, instance: usize, call: Call) -> Option<ProducerIdAndEpoch> {
        let (fixture, held) = (&mut self.fixture, self.instances[instance]);
        let (id, epoch) = (held.producer_id.get(), held.producer_epoch.get());
        let next = match call {
            Call::Bump => fixture.init(init(Some((id, epoch)))).ok(),
            Call::Add(form) => {
                let error = fixture.add(add(form, claim(id, epoch), &[p0()]));
                (error == ErrorCode::None).then_some(held)
            }
            Call::End(version, result) => {
                let response = fixture.end(end(version, claim(id, epoch), result));
                response.ok().map(|next| next.unwrap_or(held))
            }
        };
        fixture.settle();
        // KIP-939: a kept transaction stays open under the epoch of the instance that prepared it, as S5 allows.
        let joins_kept = matches!(call, Call::Add(_)) && fixture.now_holds().is_kept();
        let is_fenced = instance + 1 < self.instances.len() && !joins_kept;
        assert!(
            !is_fenced || next.is_none(),
            "{next:?} after {:?}",
            self.steps
        );
        next
    }

    fn assert_retry_succeeds(&self, instance: usize, call: Call, lost: Option<ProducerIdAndEpoch>) {
        let mut moved = self.clone();
        fail_over(&mut moved.fixture);
        for mut history in [self.clone(), moved] {
            assert_eq!(history.call(instance, call), lost, "{:?}", self.steps);
        }
    }

    /// What decides all later responses. Elections and timestamps do not.
    fn key(&self) -> impl std::hash::Hash + Eq + use<> {
        let metadata = TransactionMetadata {
            start_timestamp: None,
            last_update_timestamp: self.fixture.now,
            ..self.fixture.now_holds().clone()
        };
        let level = self.fixture.coordinator.transaction_version();
        (metadata, level, self.instances.clone())
    }
}

fn fail_over(fixture: &mut Fixture) {
    let led = fixture.coordinator.owner(&id()).expect("led");
    fixture.load(led.coordinator_epoch().get() + 1, &fixture.log.clone());
}

/// Starts with one instance at `epoch`, before the upgrade to TV2.
fn explore(epoch: i16) {
    let mut fixture = Fixture::new(TV1);
    let empty = TransactionMetadata {
        client_transaction_version: TransactionVersion::V0,
        ..stored(TransactionState::Empty, 7, epoch)
    };
    fixture.log = vec![crate::coordinator::txn_log::record(&id(), &empty, TV1)];
    fail_over(&mut fixture);
    let mut histories = vec![History {
        fixture,
        instances: vec![producer(7, epoch)],
        steps: Vec::new(),
    }];
    let mut seen = HashSet::new();
    for _ in 0..STEPS {
        for history in std::mem::take(&mut histories) {
            for step in history.enabled() {
                let mut next = history.clone();
                next.take(step);
                if seen.insert(next.key()) {
                    histories.push(next);
                }
            }
        }
    }
}

#[test]
fn a_fenced_instance_stays_fenced_and_a_retried_end_succeeds() {
    for epoch in [0, EXH - 2, EXH - 1, EXH] {
        explore(epoch);
    }
}
