//! The running cluster: it starts and stops processes, and carries their messages.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::Input;
use fencepost_cluster::{self as engine, Lane};
use fencepost_storage::{Random, SimDisk};

use super::machine::Machine;
use super::operator::Operator;
use super::outcome::Outcome;
use super::peers::Peers;
use super::plan::{Plan, Trigger};
use super::process::{Effect, Fatal, Turn};
use crate::broker::CrashKind;
use crate::client::Shared;
use crate::event_queue::ScheduledEvent;
use crate::history::{Kind, What};
use crate::leaders::Leaders;
use crate::monitor::Monitor;

/// The interval of the operator's retries, and of restarts after an exit.
pub(super) const RETRY: Duration = Duration::from_millis(300);

/// Something scheduled for one node.
pub(super) enum Event {
    Start,
    /// For the process with this number.
    Turn(u64, Box<Turn>),
    Message(Lane, Bytes),
    Resume,
    /// A blocked fsync returns.
    Unblock,
    FreeSpace,
    Operate,
}

pub(super) struct Nodes {
    pub plan: Plan,
    pub shared: Rc<RefCell<Shared>>,
    pub machines: Vec<Machine>,
    pub peers: Peers,
    /// One for each shard.
    pub operators: Vec<Operator>,
    pub random: Random,
    pub outcome: Outcome,
    /// What has just happened on which node, for the faults that wait for it.
    pub triggers: Vec<(Trigger, i32)>,
    events: BTreeMap<u64, (i32, Event)>,
    last_event: u64,
}

impl Nodes {
    /// Founds a cluster, on empty disks or from a single broker's.
    pub(super) fn new(
        plan: &Plan,
        shared: Rc<RefCell<Shared>>,
        mut migrated: Option<SimDisk>,
    ) -> Self {
        shared.borrow_mut().form_cluster(plan.topology);
        let mut nodes = Self {
            plan: plan.clone(),
            shared,
            machines: Vec::new(),
            peers: Peers::default(),
            operators: (0..plan.topology.shards)
                .map(|_| Operator::default())
                .collect(),
            random: plan.workload.random(5),
            outcome: Outcome::default(),
            triggers: Vec::new(),
            events: BTreeMap::new(),
            last_event: 0,
        };
        nodes.outcome.replication.migrations = migrated.is_some().into();
        for node in plan.topology.nodes() {
            let shard = nodes.shard_of(node);
            let disk = migrated
                .take()
                .unwrap_or_else(|| SimDisk::with_varied_buffers(nodes.random.number()));
            let joins = plan.migrates(shard) && node > 1;
            if joins {
                nodes.operators[shard].add(node);
            }
            nodes.machines.push(Machine::new(node, disk, joins));
            if shard < plan.late_shards.0 {
                nodes.schedule(nodes.now(), node, Event::Start);
            }
        }
        if let Some((node, how, operation)) = plan.founding_crash {
            nodes.machine(node).crash_during(operation, how, RETRY);
        }
        for shard in 0..plan.topology.shards {
            nodes.schedule(nodes.now(), plan.topology.member(shard, 0), Event::Operate);
        }
        nodes
    }

    pub(super) fn now(&self) -> Duration {
        self.shared.borrow().queue.now()
    }

    pub(super) fn machine(&mut self, node: i32) -> &mut Machine {
        &mut self.machines[node as usize - 1]
    }

    pub(super) fn shard_of(&self, node: i32) -> usize {
        self.plan.topology.shard_of(node)
    }

    pub(super) fn has_all_voters(&self) -> bool {
        self.operators.iter().all(Operator::has_all_voters)
    }

    /// Whether a shard has formed, and keeps its quorum without any one node. One with a corrupt file may still stop.
    pub(super) fn can_lose_node(&self, shard: usize) -> bool {
        let mut members = self
            .machines
            .iter()
            .filter(|it| self.shard_of(it.node) == shard);
        self.plan.topology.replicas > 1
            && self.leaders().newest(shard).0 > 0
            && self.operators[shard].has_all_voters()
            && !members.any(|it| it.is_corrupt)
    }

    pub(super) fn leaders(&self) -> RefMut<'_, Leaders> {
        RefMut::map(self.shared.borrow_mut(), |it| {
            it.leaders.as_mut().expect("set by Nodes::new")
        })
    }

    pub(super) fn monitor(&self) -> RefMut<'_, Monitor> {
        RefMut::map(self.shared.borrow_mut(), |it| &mut it.monitor)
    }

    pub(super) fn millis(&self) -> i64 {
        self.shared.borrow().queue.millis()
    }

    /// Tells the monitor that the leader may not run before this time.
    pub(super) fn disturb(&self, shard: usize, until: Duration) {
        let until = self.millis() + until.saturating_sub(self.now()).as_millis() as i64;
        self.monitor().disturb(shard, until + 1);
    }

    pub(super) fn record(&self, node: i32, what: &str) {
        self.shared.borrow_mut().record(
            None,
            Kind::Info,
            What::Fault(format!("node {node}: {what}")),
        );
    }

    pub(super) fn schedule(&mut self, at: Duration, node: i32, event: Event) {
        self.last_event += 1;
        self.events.insert(self.last_event, (node, event));
        self.shared
            .borrow_mut()
            .queue
            .at(at, ScheduledEvent::Cluster(self.last_event));
    }

    pub(super) fn happen(&mut self, what: ScheduledEvent) {
        match what {
            ScheduledEvent::Opened(connection)
            | ScheduledEvent::Request(connection, _)
            | ScheduledEvent::ClosedByClient(connection) => {
                let node = self.shared.borrow().network.node_of(connection);
                let machine = &self.machines[node as usize - 1];
                let process = machine
                    .process
                    .as_ref()
                    .map(|it| (it.number, it.member.node()));
                let clock = machine.clock(self.now());
                let event = self.shared.borrow_mut().arrive(what, process, clock);
                if let Some(event) = event {
                    self.turn(node, Turn::Member(Input::Client(event)));
                }
            }
            ScheduledEvent::Cluster(number) => {
                let (node, event) = self.events.remove(&number).expect("an event happens once");
                self.handle(node, event);
            }
            // Left by the single broker before a migration.
            _ => {}
        }
    }

    fn handle(&mut self, node: i32, event: Event) {
        match event {
            Event::Start => self.start(node),
            Event::Turn(process, turn) if self.machine(node).process_number() == Some(process) => {
                self.turn(node, *turn)
            }
            Event::Turn(..) => {}
            Event::Message(lane, message) => {
                // A snapshot has many chunks, and a fault should not always hit the first.
                if lane == Lane::Snapshot && self.random.chance(25) {
                    self.triggers.push((Trigger::SnapshotChunk, node));
                }
                self.turn(node, Turn::Engine(engine::Input::Message(message)));
            }
            Event::Resume => {
                for turn in self.machine(node).paused.take().unwrap_or_default() {
                    self.turn(node, turn);
                }
            }
            // The blocked turns precede those that wait for the end of a pause.
            Event::Unblock if self.machine(node).paused.is_some() => {
                self.schedule(self.now() + RETRY / 10, node, Event::Unblock)
            }
            Event::Unblock => {
                let mut turns = self.machine(node).blocked.take().into_iter().flatten();
                let process = self.machine(node).process_number();
                if let Some(flush) = turns.next() {
                    self.run(node, flush);
                }
                while self.machine(node).process_number() == process
                    && let Some(turn) = turns.next()
                {
                    self.turn(node, turn);
                }
            }
            Event::FreeSpace => self.machine(node).limit_space(None),
            Event::Operate => {
                let shard = self.shard_of(node);
                let (number, (_, leader)) = (self.random.number(), self.leaders().newest(shard));
                if self.machine(leader).paused.is_none()
                    && let Some(command) =
                        self.operators[shard].command(number, leader, &self.machines)
                {
                    self.turn(
                        leader,
                        Turn::Engine(engine::Input::Command(number, command)),
                    );
                }
                self.schedule(self.now() + RETRY, node, Event::Operate);
            }
        }
    }

    fn start(&mut self, node: i32) {
        let (now, machine) = (self.now(), &mut self.machines[node as usize - 1]);
        if machine.process.is_some() || now < machine.down_until {
            return;
        }
        let started = machine.start(&self.plan, self.random.number(), now);
        if self.survive(node, started).is_some() {
            self.record(node, "starts");
            self.turn(node, Turn::Engine(engine::Input::Wake));
            self.turn(node, Turn::Maintenance);
        }
    }

    /// Ends the node's process, if it has one, and schedules the next start.
    pub(super) fn stop(&mut self, node: i32, how: CrashKind, downtime: Duration) {
        self.close_connections(node);
        let shard = self.shard_of(node);
        if self.leaders().newest(shard).1 == node {
            self.disturb(shard, self.now());
        }
        let (until, machine) = (self.now() + downtime, self.machine(node));
        let torn = machine.disk.torn();
        machine.stop(how);
        machine.down_until = until;
        self.outcome.counts.torn_writes += machine.disk.torn() - torn;
        self.schedule(until, node, Event::Start);
    }

    pub(super) fn crash(&mut self, node: i32, how: CrashKind, downtime: Duration) {
        let (what, count) = match how {
            CrashKind::Killed => ("is killed", &mut self.outcome.counts.crashes),
            CrashKind::PowerLoss => ("loses power", &mut self.outcome.counts.power_losses),
        };
        *count += 1;
        self.record(node, what);
        self.stop(node, how, downtime);
    }

    /// Returns whether a process ended cleanly.
    pub(super) fn shut_down(&mut self, node: i32, downtime: Duration) -> bool {
        self.close_connections(node);
        let process = self.machine(node).process.take();
        let is_clean = process.is_some_and(|it| it.engine.shut_down().is_ok());
        self.record(node, "shuts down");
        self.stop(node, CrashKind::Killed, downtime);
        is_clean
    }

    fn close_connections(&mut self, node: i32) {
        if let Some(process) = self.machine(node).process_number() {
            let shared = &mut *self.shared.borrow_mut();
            shared.network.process_ended(process, &mut shared.queue);
        }
    }

    pub(super) fn replace_disk(&mut self, node: i32, downtime: Duration) {
        self.record(node, "gets an empty disk");
        self.stop(node, CrashKind::Killed, downtime);
        let shard = self.shard_of(node);
        // A start-up script may well repeat the founders' `cluster init`.
        let joins = self.plan.migrates(shard) || self.random.chance(50);
        let mut machine = Machine::new(
            node,
            SimDisk::with_varied_buffers(self.random.number()),
            joins,
        );
        machine.clock_offset_ms = self.machine(node).clock_offset_ms;
        *self.machine(node) = machine;
        self.operators[shard].add(node);
        self.outcome.replication.disks_replaced += 1;
    }

    /// Returns the result of a call unless it has ended the process. Only a disk fault justifies an exit.
    fn survive<T>(&mut self, node: i32, result: Result<T, Fatal>) -> Option<T> {
        let machine = &self.machines[node as usize - 1];
        match result {
            _ if machine.disk.is_off() => self.crash(node, machine.armed.0, machine.armed.1),
            Ok(value) => return Some(value),
            Err(error) => {
                self.record(node, &format!("exits: {error}"));
                if machine.is_corrupt {
                    self.replace_disk(node, RETRY);
                } else if machine.has_disk_fault {
                    self.stop(node, CrashKind::Killed, RETRY);
                } else {
                    self.leaders()
                        .violate("unexpected-exit", format!("node {node}: {error}"));
                    self.stop(node, CrashKind::Killed, RETRY);
                }
            }
        }
        None
    }

    pub(super) fn turn(&mut self, node: i32, turn: Turn) {
        // The server validates batches on threads that use no disk. Blocking them too is harmless only without shards, where clients
        // avoid a node that has failed.
        let is_validation = matches!(&turn, Turn::Job(_, job) if !job.takes_disk());
        let uses_disk = turn.uses_disk() && !(is_validation && self.plan.topology.is_sharded());
        let (now, machine) = (self.now(), self.machine(node));
        let (stalls_until, fsync_time) = machine.stall;
        if machine.process.is_none() {
            return;
        }
        if let Some(waiting) = machine
            .paused
            .as_mut()
            .or(machine.blocked.as_mut().filter(|_| uses_disk))
        {
            waiting.push(turn);
        } else if now < stalls_until && matches!(turn, Turn::Engine(engine::Input::Flush)) {
            machine.blocked = Some(vec![turn]);
            self.schedule(stalls_until.min(now + fsync_time), node, Event::Unblock);
        } else {
            self.run(node, turn);
        }
    }

    fn run(&mut self, node: i32, turn: Turn) {
        let (now, machine) = (self.now(), self.machine(node));
        let clock = machine.clock(now);
        let Some(process) = &mut machine.process else {
            return;
        };
        let is_engine = matches!(turn, Turn::Engine(_));
        let result = process.turn(turn, clock);
        let (number, has_stopped) = (process.number, process.member.has_stopped());
        let has_saved_vote = is_engine && process.has_saved_vote();
        let Some(effects) = self.survive(node, result) else {
            return;
        };
        for effect in effects {
            match effect {
                Effect::Schedule(at, turn) => {
                    self.observe(node, &turn);
                    self.schedule(at, node, Event::Turn(number, Box::new(turn)));
                }
                Effect::Send(to, lane, message) => {
                    for at in self
                        .peers
                        .arrivals((node, to), lane, &message, now, &mut self.random)
                    {
                        self.schedule(at, to, Event::Message(lane, message.clone()));
                    }
                }
                Effect::Reply(connection, reply) => {
                    self.shared.borrow_mut().reply(connection, reply)
                }
            }
        }
        let machine = self.machine(node);
        if has_saved_vote {
            machine.durable_term = machine.durable_term.max(machine.reported_term);
        }
        if has_stopped {
            self.shut_down(node, RETRY);
        }
    }
}
