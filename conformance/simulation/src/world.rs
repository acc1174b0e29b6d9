//! One simulation: clients, network and broker take turns in one thread.

use std::cell::RefCell;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context as Waking, Poll, Waker};
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_broker::node::Event;
use fencepost_storage::{Fsync, Random};

use crate::agenda::{Happening, TaskId, Turn};
use crate::broker::{Ending, Machine, NotStarted, Step};
use crate::client::{self, Context, Shared, TRANSACTION_TIMEOUT};
use crate::history::{self, Kind, Property, Violation, What};
use crate::network::Network;
use crate::observer;
use crate::plan::{Fault, FaultKind, Plan};
use crate::report::Counts;

/// How long clients may take to end what they have begun.
const PATIENCE: Duration = Duration::from_secs(60);
/// How long the broker's process is gone, at most.
const AWAY_MICROS: u64 = 600_000;
/// How long a fault waits for an operation of the disk.
const OVERDUE: Duration = Duration::from_millis(400);
/// How long a disk is full.
const FULL: Duration = Duration::from_millis(1500);

type Client = Pin<Box<dyn Future<Output = ()>>>;

/// What came of a plan.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// What clients did and saw, and what went wrong.
    pub history: Vec<history::Event>,
    /// How often what happened.
    pub counts: Counts,
    /// What must not be.
    pub violations: Vec<Violation>,
}

pub(crate) struct World {
    plan: Plan,
    shared: Rc<RefCell<Shared>>,
    machine: Machine,
    observer: observer::SharedObserver,
    random: Random,
    clients: Vec<Option<Client>>,
    refused: Option<Violation>,
}

impl World {
    pub(crate) fn new(plan: &Plan, observer: observer::SharedObserver) -> Self {
        let random = |number: u64| Random::new(plan.seed ^ (number << 40));
        let late_copies = plan.transaction_version == TransactionVersion::V2;
        let network = Network::new(random(1), late_copies);
        let shared = Shared::new(network, Duration::MAX);
        Self {
            plan: plan.clone(),
            shared: Rc::new(RefCell::new(shared)),
            machine: Machine::new(plan, random(2), Rc::clone(&observer)),
            observer,
            random: random(3),
            clients: Vec::new(),
            refused: None,
        }
    }

    pub(crate) fn run(mut self, compacts_topics: bool) -> Outcome {
        let mut shared = self.shared.borrow_mut();
        shared.agenda.after(Duration::ZERO, Happening::Start);
        drop(shared);
        let is_set_up = self.wait_for(|it| client::create_topics(it, compacts_topics), 0);
        if is_set_up && self.work() {
            self.look_back();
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
        for event in &history {
            if let What::Txn(_) = event.what {
                match event.kind {
                    Kind::Invoke => {}
                    Kind::Ok => counts.commits_acknowledged += 1,
                    Kind::Fail => counts.aborts += 1,
                    Kind::Info => counts.unknown += 1,
                }
            }
        }
        let is_lost =
            |it: &&Violation| matches!(it.property, Property::LostWrite | Property::UnseenMessage);
        counts.lost = violations.iter().filter(is_lost).count() as u64;
        Outcome {
            history,
            counts,
            violations,
        }
    }

    /// Clients work, and the plan's faults happen. Answers whether the broker still runs.
    fn work(&mut self) -> bool {
        let plan = self.plan.clone();
        let begin = {
            let mut shared = self.shared.borrow_mut();
            let begin = shared.agenda.now();
            shared.until = begin + plan.time;
            for (index, fault) in plan.faults.iter().enumerate() {
                shared.agenda.after(fault.at, Happening::Fault(index));
            }
            begin
        };
        // Each client has a number of its own, which stays when others are left out.
        for producer in plan.producers {
            let number = producer.number;
            self.spawn(|it| client::produce(it, producer), number);
        }
        for processor in plan.processors {
            let number = processor.number;
            let is_other = plan.changes_protocol && number % 2 == 1;
            let membership = client::Membership::new(
                plan.by_consumer_protocol ^ is_other,
                plan.changes_protocol,
            );
            self.spawn(|it| client::process(it, processor, membership), number);
        }
        for number in 0..plan.readers {
            self.spawn(client::follow, 200 + number as u64);
        }
        for number in 0..plan.watchers {
            self.spawn(client::watch, 250 + number as u64);
        }
        let last = begin + plan.time + PATIENCE;
        self.go_on_while(|shared| shared.busy > 0 && shared.agenda.now() < last)
    }

    /// Once all is quiet, somebody reads everything.
    fn look_back(&mut self) {
        self.machine.make_room();
        self.machine.mend_clock();
        let quiet = self.now() + TRANSACTION_TIMEOUT + Duration::from_secs(2);
        self.shared
            .borrow_mut()
            .agenda
            .at(quiet, Happening::Look(TaskId(usize::MAX)));
        if self.go_on_while(|shared| shared.agenda.now() < quiet)
            && !self.wait_for(client::look_back, 301)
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
        self.shared.borrow().agenda.now()
    }
}

impl World {
    fn spawn<F>(&mut self, client: impl FnOnce(Context) -> F, number: u64) -> TaskId
    where
        F: Future<Output = ()> + 'static,
    {
        let task = TaskId(self.clients.len());
        let random = Random::new(self.plan.seed ^ ((number + 16) << 40));
        let version = self.plan.transaction_version;
        let context = Context::new(Rc::clone(&self.shared), task, random, version);
        let client = client::counted(context.clone(), client(context));
        self.clients.push(Some(Box::pin(client)));
        let mut shared = self.shared.borrow_mut();
        shared.busy += 1;
        shared.agenda.after(Duration::ZERO, Happening::Look(task));
        task
    }

    /// Lets one client do its work; whether it has come to its end.
    fn wait_for<F>(&mut self, client: impl FnOnce(Context) -> F, number: u64) -> bool
    where
        F: Future<Output = ()> + 'static,
    {
        let last = self.now() + PATIENCE;
        let TaskId(client) = self.spawn(client, number);
        while self.clients[client].is_some() && self.now() < last {
            if !self.next() {
                return false;
            }
        }
        self.clients[client].is_none()
    }

    /// Goes on as long as it says; whether there is a broker that could go on.
    fn go_on_while(&mut self, goes_on: impl Fn(&Shared) -> bool) -> bool {
        while goes_on(&self.shared.borrow()) {
            if !self.next() {
                return false;
            }
        }
        true
    }

    /// The next thing happens. No, where nothing does, or the broker can never start again.
    fn next(&mut self) -> bool {
        let next = self.shared.borrow_mut().agenda.next();
        let Some(next) = next else { return false };
        self.happen(next);
        self.refused.is_none()
    }

    fn happen(&mut self, what: Happening) {
        match what {
            Happening::Look(client) => self.look(Some(client)),
            Happening::Opened(connection) => match &self.machine.process {
                Some(process) => {
                    let number = process.number;
                    self.shared.borrow_mut().network.accept(connection, number);
                    let host = std::net::Ipv4Addr::LOCALHOST.into();
                    self.step(Event::Opened { connection, host });
                }
                None => self.happen(Happening::ClosedByBroker(connection)),
            },
            Happening::Request(connection, frame) => {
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
            Happening::ClosedByClient(connection) => {
                let process = self.machine.process.as_ref();
                let shared = self.shared.borrow();
                if process.is_some_and(|it| shared.network.is_of(connection, it.number)) {
                    drop(shared);
                    self.step(Event::Closed { connection });
                }
            }
            Happening::Reply(connection, reply) => {
                let client = self.shared.borrow_mut().network.arrived(connection, reply);
                self.look(client);
            }
            Happening::ClosedByBroker(connection) => {
                let client = self.shared.borrow_mut().network.ended(connection);
                self.look(client);
            }
            Happening::Start => self.start(),
            Happening::Inside(number, turn) => self.turn(number, turn),
            Happening::Fault(index) => {
                let Fault { kind, .. } = self.plan.faults[index];
                self.fault(index, kind);
            }
            Happening::Overdue(index) => {
                if let Some((armed, how)) = self.machine.armed
                    && armed == index
                {
                    self.end(how);
                }
            }
            Happening::Strike(number) => {
                if self
                    .machine
                    .process
                    .as_ref()
                    .is_some_and(|it| it.number == number)
                {
                    self.end(Ending::PowerLoss);
                }
            }
            Happening::Room => self.machine.make_room(),
        }
    }

    /// A client looks whether it can go on.
    fn look(&mut self, client: Option<TaskId>) {
        let Some(client) = client.and_then(|it| self.clients.get_mut(it.0)) else {
            return;
        };
        let Some(future) = client else { return };
        let mut waking = Waking::from_waker(Waker::noop());
        if future.as_mut().poll(&mut waking) == Poll::Ready(()) {
            *client = None;
        }
    }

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
            network.send_back(connection, reply, &mut shared.agenda);
        }
        for (wait, turn) in step.turns {
            shared.agenda.after(wait, Happening::Inside(number, turn));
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
            // With the journal the process ends.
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
                    let strikes = Happening::Strike(self.machine.starts);
                    shared.agenda.after(wait, strikes);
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

    /// The process ends, and another one begins after a while.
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
            shared.network.process_ended(number, &mut shared.agenda);
        }
        shared.agenda.after(away, Happening::Start);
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
                self.shared.borrow_mut().agenda.after(FULL, Happening::Room);
            }
            FaultKind::ClockStep(millis) => {
                self.record("clock-step");
                self.machine.step_clock(millis);
            }
            FaultKind::Cut => {
                let mut shared = self.shared.borrow_mut();
                let shared = &mut *shared;
                if shared.network.cut(&mut shared.agenda) {
                    self.machine.counts.cuts += 1;
                    shared.record(None, Kind::Info, What::Fault("cut".to_owned()));
                }
            }
        }
    }

    fn arm(&mut self, index: usize, how: Ending, operations: u64) {
        if self.machine.arm(index, how, operations) {
            let mut shared = self.shared.borrow_mut();
            shared.agenda.after(OVERDUE, Happening::Overdue(index));
        }
    }
}
