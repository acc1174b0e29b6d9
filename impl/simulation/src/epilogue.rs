//! The phases after the faults of a single broker's run have ended. Without faults, their checks can be exact.

use std::time::Duration;

use fencepost_storage::Random;

use crate::client::scratch::{invalid, rebalance};
use crate::coverage::Category;
use crate::workload::{Brokers, Workload};
use crate::world::World;

/// How often a group changes, stabilizes and is recovered.
const ROUNDS: u64 = 3;
/// Longer than a checkpoint, a retention check, a compaction pass and the deletion of files take in succession.
const MAINTENANCE: Duration = Duration::from_secs(5);

const BEHAVIOURS: [&str; 5] = [
    "files checked",
    "invalid requests",
    "stable classic group",
    "stable consumer group",
    "stable mixed group",
];

/// Which phases a run has.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Epilogue {
    sends_invalid_requests: bool,
    rebalances: bool,
    checks_files: bool,
}

impl Epilogue {
    pub(crate) fn new(random: &mut Random) -> Self {
        Self {
            sends_invalid_requests: random.chance(15),
            rebalances: random.chance(30),
            checks_files: random.chance(60),
        }
    }

    pub(crate) fn run(self, workload: &mut Workload, world: &mut World) {
        workload
            .shared
            .borrow_mut()
            .monitor
            .coverage
            .get_mut()
            .expect(Category::Behaviour, &BEHAVIOURS);
        let until = std::mem::replace(&mut workload.shared.borrow_mut().until, Duration::MAX);
        let is_checking = |it: &Workload| it.shared.borrow().monitor.is_checking();
        let is_fast = workload
            .shared
            .borrow()
            .monitor
            .controller()
            .conditions
            .is_fast;
        // After an I/O error, the broker may neither write nor compact a log until it restarts.
        let is_healthy = !world.has_disk_fault();
        if self.sends_invalid_requests && is_healthy && is_checking(workload) {
            let has_finished = workload.run_client(world, invalid::run, 320);
            require_progress(
                workload,
                world,
                has_finished,
                "an invalid request gets no response",
            );
        }
        if self.rebalances && is_fast && is_checking(workload) {
            let has_finished = rebalance(workload, world);
            require_progress(
                workload,
                world,
                has_finished,
                "a group cannot be described or deleted",
            );
        }
        if self.checks_files
            && is_healthy
            && is_checking(workload)
            && wait_until_idle(workload, world)
        {
            world.check_files();
        }
        workload.shared.borrow_mut().until = until;
    }
}

fn require_progress(workload: &Workload, world: &World, is_made: bool, otherwise: &str) {
    if !is_made && !world.has_failed() {
        let monitor = &mut workload.shared.borrow_mut().monitor;
        monitor.violate("no-progress", otherwise.to_owned());
    }
}

fn rebalance(workload: &mut Workload, world: &mut World) -> bool {
    let group = rebalance::Group::default();
    for slot in 0..rebalance::SLOTS {
        workload.spawn(|it| group.clone().run_member(it, slot), 330 + slot as u64);
    }
    let has_finished = (0..ROUNDS).all(|round| {
        let is_stable = workload.run_client(world, |it| group.clone().change(it), 340 + round);
        world.restart();
        is_stable && workload.run_client(world, |it| group.clone().check_recovered(it), 350 + round)
    });
    workload.run_client(world, |it| group.clone().dissolve(it), 360) && has_finished
}

/// Returns whether the logs and the process have stayed the same for long enough that maintenance has finished.
fn wait_until_idle(workload: &mut Workload, world: &mut World) -> bool {
    let state = |workload: &Workload| {
        let monitor = &workload.shared.borrow().monitor;
        let logs = monitor
            .controller()
            .reference
            .live()
            .flat_map(|it| &it.logs);
        let last_change = logs.map(|it| it.bounds.latest().time).max();
        (last_change, monitor.controller().conditions.stable_since)
    };
    (0..4).any(|_| {
        let before = state(workload);
        workload.run_for(world, MAINTENANCE) && state(workload) == before
    })
}
