//! The clients of one simulation, and the event loop that runs them against a broker or a cluster.

use std::cell::RefCell;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context as Waking, Poll, Waker};
use std::time::Duration;

use fencepost::types::TransactionVersion;

use crate::client::{self, Context, Shared, TRANSACTION_TIMEOUT};
use crate::event_queue::{ScheduledEvent, TaskId};
use crate::history::{Event, Kind, What};
use crate::network::Network;
use crate::plan::{Batch, End, PARTITIONS, Plan, Producer, Transaction};
use crate::swarm::{Role, Swarm};

/// How long anything may take that must eventually happen.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// The server side of a simulation.
pub(crate) trait Brokers {
    /// Handles an event that is not for a client.
    fn happen(&mut self, what: ScheduledEvent);
    /// Whether a violation has ended the run.
    fn has_failed(&self) -> bool;
}

type Client = Pin<Box<dyn Future<Output = ()>>>;

/// Each method that runs the simulation returns `false` if the brokers have failed.
pub(crate) struct Workload {
    pub(crate) shared: Rc<RefCell<Shared>>,
    plan: Plan,
    clients: Vec<Option<Client>>,
}

impl Workload {
    pub(crate) fn new(plan: &Plan, swarm: &Swarm) -> Self {
        let late_copies = plan.transaction_version == TransactionVersion::V2;
        let network = Network::new(plan.random(1), late_copies, swarm.link);
        Self {
            shared: Rc::new(RefCell::new(Shared::new(network, swarm))),
            plan: plan.clone(),
            clients: Vec::new(),
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.shared.borrow().queue.now()
    }

    /// Starts the plan's clients. Each keeps its number, and so its random choices, when others are removed.
    pub(crate) fn start(&mut self) {
        let plan = self.plan.clone();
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
        self.start_swarm(plan.time);
    }

    /// Starts only the swarm's clients. Every client starts new work for `time`.
    pub(crate) fn start_swarm(&mut self, time: Duration) {
        self.shared.borrow_mut().until = self.now() + time;
        let roles = self.shared.borrow().swarm.clients.clone();
        for (number, role) in roles {
            self.spawn(|it| client::scratch::run(it, role), number);
        }
    }

    /// Lets the plan's clients work for `time`. If all have finished, they start again with other random choices.
    pub(crate) fn resume(&mut self, time: Duration) {
        if self.is_idle() {
            self.plan.seed = self.plan.random(0).number();
            // A short run reaches only the first transactions.
            for producer in &mut self.plan.producers {
                let done = producer.transactions.len().min(3);
                producer.transactions.rotate_left(done);
            }
            self.start();
        }
        self.shared.borrow_mut().until = self.now() + time;
    }

    /// Ends every client at once. Its requests in flight still arrive.
    pub(crate) fn kill(&mut self) {
        self.clients.fill_with(|| None);
        self.shared.borrow_mut().busy = 0;
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.shared.borrow().busy == 0
    }

    /// Runs further clients, which start new work for `time`.
    pub(crate) fn run_roles(
        &mut self,
        brokers: &mut impl Brokers,
        roles: &[Role],
        time: Duration,
    ) -> bool {
        self.shared.borrow_mut().until = self.now() + time;
        for role in roles {
            self.spawn(
                |it| client::scratch::run(it, *role),
                500 + self.clients.len() as u64,
            );
        }
        self.finish(brokers)
    }

    /// Starts a producer that writes to every partition in each of its transactions. Returns whether one commits within `limit`.
    pub(crate) fn commits(
        &mut self,
        brokers: &mut impl Brokers,
        id: &str,
        attempts: usize,
        limit: Duration,
    ) -> bool {
        let batches = (0..PARTITIONS).map(|partition| Batch {
            partition,
            records: vec![0],
        });
        let transaction = Transaction {
            wait: Duration::ZERO,
            batches: batches.collect(),
            pause: Duration::ZERO,
            end: End::Commit,
        };
        let producer = Producer {
            number: 300,
            transactional_id: id.to_owned(),
            transactions: vec![transaction; attempts],
        };
        self.shared.borrow_mut().until = Duration::MAX;
        let from = self.shared.borrow().history.len();
        let TaskId(task) = self.spawn(|it| client::produce(it, producer), 300);
        self.run_until(brokers, self.now() + limit, |it, _| {
            it.clients[task].is_none()
        });
        let is_commit = |it: &Event| it.kind == Kind::Ok && matches!(it.what, What::Txn(_));
        self.shared.borrow().history[from..].iter().any(is_commit)
    }

    /// Runs until the plan's clients have finished or missed the deadline.
    pub(crate) fn finish(&mut self, brokers: &mut impl Brokers) -> bool {
        let deadline = self.shared.borrow().until + DEADLINE;
        self.run_until(brokers, deadline, |it, _| it.is_idle())
    }

    /// Like [`Self::finish`], with a deadline that begins now.
    pub(crate) fn wait_for_clients(&mut self, brokers: &mut impl Brokers) -> bool {
        self.run_until(brokers, self.now() + DEADLINE, |it, _| it.is_idle())
    }

    /// Runs until abandoned transactions have timed out, and checks that whatever else is due has expired.
    pub(crate) fn quiesce(&mut self, brokers: &mut impl Brokers) -> bool {
        let since = self.shared.borrow().queue.millis();
        let is_running = self.run_for(brokers, TRANSACTION_TIMEOUT + Duration::from_secs(2));
        let shared = &mut *self.shared.borrow_mut();
        if is_running {
            shared.monitor.check_deadlines(since, shared.queue.millis());
        }
        is_running
    }

    pub(crate) fn run_for(&mut self, brokers: &mut impl Brokers, time: Duration) -> bool {
        self.shared
            .borrow_mut()
            .queue
            .after(time, ScheduledEvent::Look(TaskId(usize::MAX)));
        self.run_until(brokers, self.now() + time, |_, _| false)
    }

    /// Runs one more client. Returns whether it finished in time.
    pub(crate) fn run_client<F>(
        &mut self,
        brokers: &mut impl Brokers,
        client: impl FnOnce(Context) -> F,
        number: u64,
    ) -> bool
    where
        F: Future<Output = ()> + 'static,
    {
        let TaskId(task) = self.spawn(client, number);
        self.run_until(brokers, self.now() + DEADLINE, |it, _| {
            it.clients[task].is_none()
        }) && self.clients[task].is_none()
    }

    pub(crate) fn run_until<B: Brokers>(
        &mut self,
        brokers: &mut B,
        deadline: Duration,
        is_done: impl Fn(&Self, &B) -> bool,
    ) -> bool {
        while !brokers.has_failed() && !is_done(self, brokers) && self.now() < deadline {
            if self.shared.borrow().queue.next_time().is_none() {
                return false;
            }
            if let Some(event) = self.step() {
                brokers.happen(event);
            }
        }
        !brokers.has_failed()
    }

    /// Handles the next event if it is for a client, and otherwise returns it.
    pub(crate) fn step(&mut self) -> Option<ScheduledEvent> {
        let mut shared = self.shared.borrow_mut();
        let client = match shared.queue.next()? {
            ScheduledEvent::Look(client) => Some(client),
            ScheduledEvent::Reply(connection, reply) => shared.network.arrived(connection, reply),
            ScheduledEvent::ClosedByBroker(connection) => shared.network.ended(connection),
            other => return Some(other),
        };
        drop(shared);
        self.poll(client);
        None
    }

    pub(crate) fn spawn<F>(&mut self, client: impl FnOnce(Context) -> F, number: u64) -> TaskId
    where
        F: Future<Output = ()> + 'static,
    {
        let task = TaskId(self.clients.len());
        let random = self.plan.random(number + 16);
        let version = self.plan.transaction_version;
        let context = Context::new(Rc::clone(&self.shared), (task, number), random, version);
        let client = client::counted(context.clone(), client(context));
        self.clients.push(Some(Box::pin(client)));
        let mut shared = self.shared.borrow_mut();
        shared.busy += 1;
        shared
            .queue
            .after(Duration::ZERO, ScheduledEvent::Look(task));
        task
    }

    fn poll(&mut self, client: Option<TaskId>) {
        let Some(client) = client.and_then(|it| self.clients.get_mut(it.0)) else {
            return;
        };
        let Some(future) = client else { return };
        let mut waking = Waking::from_waker(Waker::noop());
        if future.as_mut().poll(&mut waking) == Poll::Ready(()) {
            *client = None;
        }
    }
}
