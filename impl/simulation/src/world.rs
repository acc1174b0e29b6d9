//! The simulation of a single broker.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use fencepost_broker::node::Event;
use fencepost_storage::{Fsync, Random, SimDisk};

use crate::broker::{CrashKind, Machine, NotStarted, Settings, Step};
use crate::client::{self, Shared};
use crate::corruption::{CORRUPTIONS, corrupt};
use crate::coverage::Category;
use crate::data_directory;
use crate::event_queue::{ScheduledEvent, Turn};
use crate::history::{self, Kind, Property, Violation, What};
use crate::observer;
use crate::plan::{Fault, FaultKind, Plan};
use crate::report::Counts;
use crate::topology::CONTROLLER;
use crate::workload::{Brokers, DEADLINE, Workload};

/// The broker's maximum downtime.
const AWAY_MICROS: u64 = 600_000;
/// How long a fault waits for a disk operation.
const OVERDUE: Duration = Duration::from_millis(400);
/// How long a disk stays full.
const FULL: Duration = Duration::from_millis(1500);

/// Responses can be timed if a journal group waits no longer for the disk.
const FAST_FLUSH: Duration = Duration::from_millis(30);
const FAULTS: [&str; 8] = [
    "kill",
    "power-loss",
    "io-error",
    "full-disk",
    "frozen-disk",
    "slow-disk",
    "clock-step",
    "cut",
];

/// The result of running a plan.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The clients' operations and the faults.
    pub history: Vec<history::Event>,
    /// How often each fault and outcome occurred.
    pub counts: Counts,
    /// Empty if every property held.
    pub violations: Vec<Violation>,
}

pub(crate) struct World {
    plan: Plan,
    shared: Rc<RefCell<Shared>>,
    machine: Machine,
    observer: observer::SharedObserver,
    random: Random,
    refused: Option<Violation>,
    /// The workload has ended, and abandoned transactions must now time out.
    is_settling: bool,
    /// The journal's term in the current process.
    term: u64,
    frozen_until: Duration,
    /// Whether the broker has stopped for a corrupt file, as it may.
    has_stopped: bool,
    /// Whether the power has failed with `fsync=never` since the last start.
    may_have_lost_writes: bool,
    /// The observer's verdict before a power loss with `fsync=never`. Afterwards it expects writes that may be lost.
    observed_before_loss: Option<String>,
}

impl World {
    pub(crate) fn new(
        plan: &Plan,
        workload: &Workload,
        observer: observer::SharedObserver,
    ) -> Self {
        let shared = &mut *workload.shared.borrow_mut();
        shared.queue.after(Duration::ZERO, ScheduledEvent::Start);
        shared
            .monitor
            .assume(|it| it.is_fast = plan.flush <= FAST_FLUSH && !shared.swarm.threads.stall);
        if plan.flush > FAST_FLUSH {
            shared.monitor.reach(Category::Fault, "slow-disk");
        }
        let settings = Settings::new(plan, &shared.swarm);
        Self {
            plan: plan.clone(),
            shared: Rc::clone(&workload.shared),
            machine: Machine::new(plan, settings, plan.random(2), Rc::clone(&observer)),
            observer,
            random: plan.random(3),
            refused: None,
            is_settling: false,
            term: 0,
            frozen_until: Duration::ZERO,
            has_stopped: false,
            may_have_lost_writes: false,
            observed_before_loss: None,
        }
    }

    /// Kills the broker and returns its disk.
    pub(crate) fn into_disk(mut self) -> SimDisk {
        self.end(CrashKind::Killed);
        self.machine.disk
    }

    /// Schedules periods in which the disk does not respond.
    pub(crate) fn freeze_disk(&self, freezes: &[(Duration, Duration)]) {
        for (at, duration) in freezes {
            self.shared
                .borrow_mut()
                .queue
                .after(*at, ScheduledEvent::Freeze(*duration));
        }
    }

    pub(crate) fn restart(&mut self) {
        self.end(CrashKind::Killed);
    }

    pub(crate) fn has_disk_fault(&self) -> bool {
        self.machine.has_disk_fault()
    }

    /// Checks the data directory, which must be idle.
    pub(crate) fn check_files(&self) {
        let shared = &mut *self.shared.borrow_mut();
        let limits = data_directory::Limits {
            segment_bytes: self.machine.settings().storage.segment_bytes as i64,
            compacts_at_once: shared
                .swarm
                .sizes
                .is_none_or(|it| it.dedupe_buffer_bytes >= 1 << 20),
        };
        let monitor = &mut shared.monitor;
        monitor.reach(Category::Behaviour, "files checked");
        if let Err((property, evidence)) =
            data_directory::check(&self.machine.disk, &monitor.controller().reference, limits)
        {
            monitor.violate(property, evidence);
        }
    }

    /// Shuts the broker down cleanly, corrupts a file and schedules a start. After a crash, corruption of the last append would
    /// be indistinguishable from a torn write. Returns whether it did.
    pub(crate) fn corrupt(&mut self) -> bool {
        (self.machine.in_journal, self.machine.after_start) = (None, None);
        let is_clean = self
            .machine
            .process
            .as_mut()
            .is_some_and(|it| it.shut_down().is_ok());
        if is_clean {
            self.end(CrashKind::Killed);
            let mut shared = self.shared.borrow_mut();
            let (fault, location) = corrupt(
                &self.machine.disk,
                &shared.monitor.controller().reference,
                &mut self.random,
            );
            shared.record(
                None,
                Kind::Info,
                What::Fault(format!("corruption in {location}")),
            );
            shared.monitor.reach(Category::Fault, fault);
            shared.monitor.assume(|it| it.is_corrupt = true);
        }
        is_clean
    }

    /// Runs the clients under the plan's faults, and then reads what they have written.
    pub(crate) fn exercise(&mut self, workload: &mut Workload, compacts_topics: bool) {
        for faults in [FAULTS, CORRUPTIONS] {
            self.shared
                .borrow()
                .monitor
                .coverage
                .borrow_mut()
                .expect(Category::Fault, &faults);
        }
        if workload.run_client(self, |it| client::create_topics(it, compacts_topics), 0) {
            for (index, fault) in self.plan.faults.iter().enumerate() {
                self.shared
                    .borrow_mut()
                    .queue
                    .after(fault.at, ScheduledEvent::Fault(index));
            }
            workload.start();
            if workload.finish(self) {
                self.look_back(workload);
            }
        }
    }

    pub(crate) fn outcome(mut self) -> Outcome {
        let history = std::mem::take(&mut self.shared.borrow_mut().history);
        let mut violations = history::check(&history);
        violations.extend(self.refused.take());
        let mut counts = self.machine.counts;
        let mut observed = self.observer.borrow().refused();
        if self.plan.fsync == Fsync::Never && counts.power_losses > 0 {
            observed = self.observed_before_loss;
        }
        if self.shared.borrow().monitor.is_recovering() {
            let is_promised = |it: &Violation| {
                matches!(
                    it.property,
                    Property::NoStart | Property::Panic | Property::LeaderEpochReused
                )
            };
            violations.retain(is_promised);
        }
        violations.extend(observed.map(|description| Violation {
            property: Property::NotInModel,
            description,
        }));
        counts.add_outcomes(&history, &violations);
        Outcome {
            history,
            counts,
            violations,
        }
    }

    /// Ends the faults, then reads every partition and the committed offsets.
    fn look_back(&mut self, workload: &mut Workload) {
        self.machine.lift_disk_limit();
        self.machine.mend_clock();
        self.is_settling = true;
        let is_running = workload.quiesce(self);
        if is_running && self.shared.borrow().swarm.is_enabled {
            // A client may have waited for a timeout that a clock step postponed.
            workload.wait_for_clients(self);
            // A crash may still be waiting for its disk operation.
            let has_finished = self.shared.borrow().busy == 0;
            let has_committed = has_finished && workload.commits(self, "last", 2, DEADLINE);
            if !has_committed && !self.has_failed() {
                let evidence =
                    "a client does not finish, or nothing commits, after the faults have ended";
                self.shared
                    .borrow_mut()
                    .monitor
                    .violate("no-progress", evidence.to_owned());
            }
        }
        if is_running
            && !workload.run_client(self, client::look_back, 301)
            && self.refused.is_none()
        {
            self.refused = Some(Violation {
                property: Property::UnseenMessage,
                description: "a partition cannot be read to its high watermark, or transactional offsets stay pending"
                    .to_owned(),
            });
        }
    }

    fn now(&self) -> Duration {
        self.shared.borrow().queue.now()
    }
}

impl Brokers for World {
    fn has_failed(&self) -> bool {
        self.refused.is_some() || self.has_stopped
    }

    fn happen(&mut self, what: ScheduledEvent) {
        match what {
            ScheduledEvent::Look(_)
            | ScheduledEvent::Reply(..)
            | ScheduledEvent::ClosedByBroker(_)
            | ScheduledEvent::Cluster(_) => {}
            ScheduledEvent::Opened(_)
            | ScheduledEvent::Request(..)
            | ScheduledEvent::ClosedByClient(_) => {
                let process = self
                    .machine
                    .process
                    .as_ref()
                    .map(|it| (it.number, &it.node));
                let clock = self.machine.clock(self.now());
                let event = self.shared.borrow_mut().arrive(what, process, clock);
                event.into_iter().for_each(|event| self.step(event));
            }
            ScheduledEvent::Start => self.start(),
            ScheduledEvent::Inside(number, turn) => self.turn(number, turn),
            ScheduledEvent::Fault(index) => {
                let Fault { kind, .. } = self.plan.faults[index];
                self.fault(index, kind);
            }
            ScheduledEvent::Overdue(index) => {
                if let Some((armed, how)) = self.machine.armed
                    && armed == index
                {
                    self.end(how);
                }
            }
            ScheduledEvent::PowerLoss(number) => {
                if self
                    .machine
                    .process
                    .as_ref()
                    .is_some_and(|it| it.number == number)
                {
                    self.end(CrashKind::PowerLoss);
                }
            }
            ScheduledEvent::DiskSpaceFreed => self.machine.lift_disk_limit(),
            ScheduledEvent::Freeze(duration) => {
                self.record("frozen-disk");
                self.frozen_until = self.now() + duration;
                let shared = &mut *self.shared.borrow_mut();
                shared.monitor.disturb(
                    CONTROLLER,
                    shared.queue.millis() + duration.as_millis() as i64,
                );
            }
        }
    }
}

impl World {
    fn step(&mut self, event: Event) {
        let clock = self.machine.clock(self.now());
        if let Some(process) = &mut self.machine.process {
            let step = process.step(event, clock, &mut self.random);
            self.follow(step);
        }
    }

    fn follow(&mut self, step: Step) {
        let Some(number) = self.machine.process.as_ref().map(|it| it.number) else {
            return;
        };
        let mut shared = self.shared.borrow_mut();
        let shared = &mut *shared;
        let now = shared.queue.millis();
        if let Some(position) = step.committed {
            shared
                .monitor
                .committed(CONTROLLER, self.term, position, now);
        }
        if let Some(proposal) = step.proposed {
            shared
                .monitor
                .proposed(CONTROLLER, self.term, proposal, now);
        }
        if !self.machine.has_disk_fault() && !shared.monitor.controller().conditions.is_corrupt {
            // Back-pressure needs no fault.
            let problems = step.problems.into_iter();
            for problem in problems.filter(|it| !it.starts_with("segment writes ")) {
                shared.monitor.violate("false-alarm", problem);
            }
        }
        for (connection, reply) in step.replies {
            shared.reply(connection, reply);
        }
        for (wait, turn) in step.turns {
            shared
                .queue
                .after(wait, ScheduledEvent::Inside(number, turn));
        }
    }

    fn turn(&mut self, number: u64, turn: Turn) {
        if self.now() < self.frozen_until
            && matches!(turn, Turn::Write | Turn::Rest | Turn::Work(_) | Turn::Keep)
        {
            let later = ScheduledEvent::Inside(number, turn);
            return self.shared.borrow_mut().queue.at(self.frozen_until, later);
        }
        let clock = self.machine.clock(self.now());
        if turn == Turn::Write
            && let Some(fault) = self.machine.in_journal.take()
        {
            let operations = self.random.below(2);
            self.arm(fault, CrashKind::PowerLoss, operations);
        }
        let process = self.machine.process.as_mut();
        let Some(process) = process.filter(|it| it.number == number) else {
            return;
        };
        let done = process.turn(turn, clock, &mut self.random);
        let is_excused = self.machine.is_excused();
        match done {
            _ if self.machine.is_interrupted().is_some() => self.interrupted(),
            Ok(step) => self.follow(step),
            // A journal failure is fatal to the process.
            Err(_) if is_excused => self.end(CrashKind::Killed),
            Err(error) => self.refuse(format!("the journal failed without a disk fault: {error}")),
        }
    }

    fn start(&mut self) {
        if self.machine.process.is_some() {
            return;
        }
        let now = self.now();
        match self.machine.start(now) {
            _ if self.machine.is_interrupted().is_some() => self.interrupted(),
            Ok((leader_epoch, recovered)) => {
                let mut shared = self.shared.borrow_mut();
                let millis = shared.queue.millis();
                self.term = leader_epoch as u64;
                if std::mem::take(&mut self.may_have_lost_writes) {
                    // A checkpoint that covers only some logs leaves those ahead of the journal, so the state is no prefix of it.
                    shared.monitor.is_off |=
                        shared.swarm.bounds.is_some() || self.machine.has_disk_fault();
                    shared.monitor.lose_unsynced(recovered);
                }
                shared
                    .monitor
                    .elected(CONTROLLER, self.term, recovered, millis);
                shared.record(None, Kind::Info, What::Start { leader_epoch });
                if let Some(wait) = self.machine.after_start.take() {
                    let power_loss = ScheduledEvent::PowerLoss(self.machine.starts);
                    shared.queue.after(wait, power_loss);
                }
                drop(shared);
                let clock = self.machine.clock(now);
                let process = self.machine.process.as_mut();
                let step = process.map(|it| it.begin(clock, &mut self.random));
                self.follow(step.unwrap_or_default());
            }
            Err(NotStarted::Interrupted) => self.end(CrashKind::Killed),
            Err(NotStarted::Refused(why)) => self.refuse(why),
        }
    }

    fn refuse(&mut self, description: String) {
        let property = Property::NoStart;
        self.has_stopped = self
            .shared
            .borrow()
            .monitor
            .controller()
            .conditions
            .is_corrupt;
        self.refused = (!self.has_stopped).then_some(Violation {
            property,
            description,
        });
    }

    fn interrupted(&mut self) {
        if let Some(how) = self.machine.is_interrupted() {
            self.end(how);
        }
    }

    /// Ends the process and schedules a restart.
    fn end(&mut self, how: CrashKind) {
        self.record(match how {
            CrashKind::Killed => "kill",
            CrashKind::PowerLoss => "power-loss",
        });
        if self.machine.counts.power_losses == 0 {
            self.observed_before_loss = self.observer.borrow().refused();
        }
        let ended = self.machine.end(how);
        let away = Duration::from_micros(1000 + self.random.below(AWAY_MICROS));
        let mut shared = self.shared.borrow_mut();
        let shared = &mut *shared;
        self.may_have_lost_writes |= how == CrashKind::PowerLoss && self.plan.fsync == Fsync::Never;
        shared
            .monitor
            .disturb(CONTROLLER, shared.queue.millis() + away.as_millis() as i64);
        if let Some(number) = ended {
            shared.network.process_ended(number, &mut shared.queue);
        }
        shared.queue.after(away, ScheduledEvent::Start);
    }

    fn record(&mut self, fault: &'static str) {
        let mut shared = self.shared.borrow_mut();
        shared.monitor.reach(Category::Fault, fault);
        shared.record(None, Kind::Info, What::Fault(fault.to_owned()));
    }

    fn fault(&mut self, index: usize, kind: FaultKind) {
        match kind {
            FaultKind::Kill => self.end(CrashKind::Killed),
            FaultKind::PowerLoss => self.end(CrashKind::PowerLoss),
            FaultKind::KillDuring(operations) => self.arm(index, CrashKind::Killed, operations),
            FaultKind::PowerLossDuring(operations) => {
                self.arm(index, CrashKind::PowerLoss, operations);
            }
            FaultKind::PowerLossInJournal => self.machine.in_journal = Some(index),
            FaultKind::PowerLossAfterStart(wait) => self.machine.after_start = Some(wait),
            FaultKind::IoError(operations) => {
                self.record("io-error");
                self.machine.fail(operations);
            }
            FaultKind::FullDisk(left) => {
                self.record("full-disk");
                self.machine.fill(left);
                let shared = &mut *self.shared.borrow_mut();
                shared.queue.after(FULL, ScheduledEvent::DiskSpaceFreed);
                let freed = shared.queue.millis() + FULL.as_millis() as i64;
                shared.monitor.disturb(CONTROLLER, freed);
            }
            // As in Kafka, a step back would postpone those timeouts.
            FaultKind::ClockStep(..0) if self.is_settling => {}
            FaultKind::ClockStep(millis) => {
                self.record("clock-step");
                self.shared
                    .borrow_mut()
                    .monitor
                    .assume(|it| it.has_clock_stepped = true);
                self.machine.step_clock(millis);
            }
            FaultKind::Cut => {
                let mut shared = self.shared.borrow_mut();
                let shared = &mut *shared;
                if shared.network.cut(&mut shared.queue) {
                    self.machine.counts.cuts += 1;
                    shared.monitor.reach(Category::Fault, "cut");
                    shared.record(None, Kind::Info, What::Fault("cut".to_owned()));
                }
            }
        }
    }

    fn arm(&mut self, index: usize, how: CrashKind, operations: u64) {
        if self.machine.arm(index, how, operations) {
            let mut shared = self.shared.borrow_mut();
            shared.queue.after(OVERDUE, ScheduledEvent::Overdue(index));
        }
    }
}
