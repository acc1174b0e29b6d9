//! The simulation of a single broker.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use fencepost_broker::node::Event;
use fencepost_storage::{Fsync, Random, SimDisk};

use crate::broker::{Ending, Machine, NotStarted, Step};
use crate::client::{self, Shared};
use crate::event_queue::{ScheduledEvent, Turn};
use crate::history::{self, Kind, Property, Violation, What};
use crate::observer;
use crate::plan::{Fault, FaultKind, Plan};
use crate::report::Counts;
use crate::workload::{Brokers, Workload};

/// The broker's maximum downtime.
const AWAY_MICROS: u64 = 600_000;
/// How long a fault waits for a disk operation.
const OVERDUE: Duration = Duration::from_millis(400);
/// How long a disk stays full.
const FULL: Duration = Duration::from_millis(1500);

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
}

impl World {
    pub(crate) fn new(
        plan: &Plan,
        workload: &Workload,
        observer: observer::SharedObserver,
    ) -> Self {
        workload
            .shared
            .borrow_mut()
            .queue
            .after(Duration::ZERO, ScheduledEvent::Start);
        Self {
            plan: plan.clone(),
            shared: Rc::clone(&workload.shared),
            machine: Machine::new(plan, plan.random(2), Rc::clone(&observer)),
            observer,
            random: plan.random(3),
            refused: None,
            is_settling: false,
        }
    }

    /// Kills the broker and returns its disk.
    pub(crate) fn into_disk(mut self) -> SimDisk {
        self.end(Ending::Killed);
        self.machine.disk
    }

    pub(crate) fn run(mut self, mut workload: Workload, compacts_topics: bool) -> Outcome {
        if workload.run_client(
            &mut self,
            |it| client::create_topics(it, compacts_topics),
            0,
        ) {
            for (index, fault) in self.plan.faults.iter().enumerate() {
                self.shared
                    .borrow_mut()
                    .queue
                    .after(fault.at, ScheduledEvent::Fault(index));
            }
            workload.start();
            if workload.finish(&mut self) {
                self.look_back(&mut workload);
            }
        }
        let history = std::mem::take(&mut self.shared.borrow_mut().history);
        let mut violations = history::check(&history);
        violations.extend(self.refused.take());
        let mut counts = self.machine.counts;
        if self.plan.fsync == Fsync::Never && counts.power_losses > 0 {
            let is_promised = |it: &Violation| {
                matches!(
                    it.property,
                    Property::NoStart | Property::Panic | Property::LeaderEpochReused
                )
            };
            violations.retain(is_promised);
        }
        violations.extend(self.observer.borrow().refused().map(|says| Violation {
            property: Property::NotInModel,
            says,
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
        self.machine.make_room();
        self.machine.mend_clock();
        self.is_settling = true;
        if workload.quiesce(self)
            && !workload.run_client(self, client::look_back, 301)
            && self.refused.is_none()
        {
            self.refused = Some(Violation {
                property: Property::UnseenMessage,
                says: "a partition cannot be read to its high watermark, or transactional offsets stay pending"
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
        self.refused.is_some()
    }

    fn happen(&mut self, what: ScheduledEvent) {
        match what {
            ScheduledEvent::Look(_)
            | ScheduledEvent::Reply(..)
            | ScheduledEvent::ClosedByBroker(_)
            | ScheduledEvent::Cluster(_) => {}
            ScheduledEvent::Opened(connection) => match &self.machine.process {
                Some(process) => {
                    let number = process.number;
                    self.shared.borrow_mut().network.accept(connection, number);
                    let host = std::net::Ipv4Addr::LOCALHOST.into();
                    self.step(Event::Opened { connection, host });
                }
                None => self
                    .shared
                    .borrow_mut()
                    .queue
                    .after(Duration::ZERO, ScheduledEvent::ClosedByBroker(connection)),
            },
            ScheduledEvent::Request(connection, frame) => {
                let process = self.machine.process.as_ref();
                let shared = self.shared.borrow();
                if process.is_some_and(|it| shared.network.reaches(connection, it.number)) {
                    drop(shared);
                    let request = frame.into();
                    self.step(Event::Request {
                        connection,
                        request,
                    });
                }
            }
            ScheduledEvent::ClosedByClient(connection) => {
                let process = self.machine.process.as_ref();
                let shared = self.shared.borrow();
                if process.is_some_and(|it| shared.network.is_of(connection, it.number)) {
                    drop(shared);
                    self.step(Event::Closed { connection });
                }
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
            ScheduledEvent::Strike(number) => {
                if self
                    .machine
                    .process
                    .as_ref()
                    .is_some_and(|it| it.number == number)
                {
                    self.end(Ending::PowerLoss);
                }
            }
            ScheduledEvent::Room => self.machine.make_room(),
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
        for (connection, reply) in step.replies {
            let network = &mut shared.network;
            network.send_back(connection, reply, &mut shared.queue);
        }
        for (wait, turn) in step.turns {
            shared
                .queue
                .after(wait, ScheduledEvent::Inside(number, turn));
        }
    }

    fn turn(&mut self, number: u64, turn: Turn) {
        let clock = self.machine.clock(self.now());
        if turn == Turn::Write
            && let Some(fault) = self.machine.in_journal.take()
        {
            let operations = self.random.below(2);
            self.arm(fault, Ending::PowerLoss, operations);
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
            Err(_) if is_excused => self.end(Ending::Killed),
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
            Ok(leader_epoch) => {
                let mut shared = self.shared.borrow_mut();
                shared.record(None, Kind::Info, What::Start { leader_epoch });
                if let Some(wait) = self.machine.after_start.take() {
                    let strikes = ScheduledEvent::Strike(self.machine.starts);
                    shared.queue.after(wait, strikes);
                }
                drop(shared);
                let clock = self.machine.clock(now);
                let process = self.machine.process.as_mut();
                let step = process.map(|it| it.begin(clock, &mut self.random));
                self.follow(step.unwrap_or_default());
            }
            Err(NotStarted::Interrupted) => self.end(Ending::Killed),
            Err(NotStarted::Refused(why)) => self.refuse(why),
        }
    }

    fn refuse(&mut self, says: String) {
        let property = Property::NoStart;
        self.refused = Some(Violation { property, says });
    }

    fn interrupted(&mut self) {
        if let Some(how) = self.machine.is_interrupted() {
            self.end(how);
        }
    }

    /// Ends the process and schedules a restart.
    fn end(&mut self, how: Ending) {
        self.record(match how {
            Ending::Killed => "kill",
            Ending::PowerLoss => "power-loss",
        });
        let ended = self.machine.end(how);
        let away = Duration::from_micros(1000 + self.random.below(AWAY_MICROS));
        let mut shared = self.shared.borrow_mut();
        let shared = &mut *shared;
        if let Some(number) = ended {
            shared.network.process_ended(number, &mut shared.queue);
        }
        shared.queue.after(away, ScheduledEvent::Start);
    }

    fn record(&mut self, fault: &str) {
        let mut shared = self.shared.borrow_mut();
        shared.record(None, Kind::Info, What::Fault(fault.to_owned()));
    }

    fn fault(&mut self, index: usize, kind: FaultKind) {
        match kind {
            FaultKind::Kill => self.end(Ending::Killed),
            FaultKind::PowerLoss => self.end(Ending::PowerLoss),
            FaultKind::KillDuring(operations) => self.arm(index, Ending::Killed, operations),
            FaultKind::PowerLossDuring(operations) => {
                self.arm(index, Ending::PowerLoss, operations);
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
                self.shared
                    .borrow_mut()
                    .queue
                    .after(FULL, ScheduledEvent::Room);
            }
            // As in Kafka, a step back would postpone those timeouts.
            FaultKind::ClockStep(..0) if self.is_settling => {}
            FaultKind::ClockStep(millis) => {
                self.record("clock-step");
                self.machine.step_clock(millis);
            }
            FaultKind::Cut => {
                let mut shared = self.shared.borrow_mut();
                let shared = &mut *shared;
                if shared.network.cut(&mut shared.queue) {
                    self.machine.counts.cuts += 1;
                    shared.record(None, Kind::Info, What::Fault("cut".to_owned()));
                }
            }
        }
    }

    fn arm(&mut self, index: usize, how: Ending, operations: u64) {
        if self.machine.arm(index, how, operations) {
            let mut shared = self.shared.borrow_mut();
            shared.queue.after(OVERDUE, ScheduledEvent::Overdue(index));
        }
    }
}
