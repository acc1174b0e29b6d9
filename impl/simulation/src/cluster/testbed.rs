//! Production processes on simulated hosts, driven one call at a time by a script that knows what each response must be.
//! The clients of the seed's workload run beside it, and the monitor checks both.

use std::cell::RefMut;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::cluster::Input;
use fencepost_broker::node::{self, Clock, ConnectionId, Event, Reply};
use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_cluster as engine;
use fencepost_storage::{Disk, Position, Random, SimDisk};
use kafka_protocol::protocol::Request;

use super::plan::Plan;
use super::process::{Effect, Fatal, Process, Turn};
use crate::broker::soon;
use crate::event_queue::{BEGIN, ScheduledEvent};
use crate::monitor::{History, Monitor};
use crate::workload::{DEADLINE, Workload};

/// A silent node counts as unreachable after four times this.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
const MAX_HOSTS: usize = 1024;
/// The connections of the workload have lower numbers.
const FIRST_SCRIPTED: u64 = 1 << 40;

/// Selects one peer message, which arrives after every deadline. Messages of a kind that the sender's shard has sent before do not count.
pub(super) struct LateMessage {
    skipped: u64,
    kinds: BTreeSet<(Option<usize>, Option<[u8; 2]>)>,
}

impl LateMessage {
    const DELAY: Duration = ELECTION_TIMEOUT.saturating_mul(9);

    #[cfg(test)]
    pub(super) fn after(skipped: u64) -> Self {
        let kinds = BTreeSet::new();
        Self { skipped, kinds }
    }

    fn selects(&mut self, shard: Option<usize>, message: &Bytes) -> bool {
        self.kinds
            .insert((shard, engine::message_kind(message.clone())));
        self.kinds.len() as u64 > self.skipped
    }
}

/// Host N has the peer address `node:N`, and advertises the name `node-N` to clients.
pub(crate) struct Testbed {
    pub plan: Plan,
    pub disks: BTreeMap<i32, SimDisk>,
    pub processes: BTreeMap<i32, Process>,
    /// The directed links that drop every peer message. The others lose none.
    pub cut: BTreeSet<(i32, i32)>,
    /// The longest delay of a peer message.
    pub latency: Duration,
    /// What the transfer of a large metadata update adds to that.
    pub(super) update_delay: Duration,
    /// Until that message is sent.
    pub(super) late_message: Option<LateMessage>,
    /// Whether every peer message arrives twice, and the response to the first copy of a request is lost. The script expects the same results.
    repeats_messages: bool,
    /// The connections whose last response was lost.
    lost_responses: BTreeSet<(i32, i32, engine::Lane)>,
    pub(super) workload: Workload,
    /// The nodes that have left the host with their own number.
    pub(super) moved: BTreeMap<i32, i32>,
    /// The host that was elected last.
    pub leader: i32,
    /// The highest term in which any host was elected.
    pub(super) highest_term: u64,
    /// Whether each process has applied what its leader had committed four election timeouts ago.
    pub is_in_sync: BTreeMap<i32, bool>,
    /// How often each host has applied metadata or installed a snapshot.
    changes: BTreeMap<i32, u64>,
    pub now: Duration,
    /// The hosts that run a copy of a member, with the error of its last exit. The monitor ignores them. Any other exit is a panic.
    pub exits: BTreeMap<i32, Option<String>>,
    /// The turns that wait while a process is paused.
    paused: BTreeMap<i32, Vec<Turn>>,
    turns: BTreeMap<u64, (i32, Turn)>,
    /// When the last message arrives on each connection, which keeps their order.
    arrivals: BTreeMap<(i32, i32, engine::Lane), Duration>,
    responses: BTreeMap<ConnectionId, Reply>,
    random: Random,
    /// Numbers turns, connections and processes.
    counter: u64,
}

impl Testbed {
    pub(crate) fn new(mut plan: Plan, random: &mut Random) -> Self {
        plan.engine.election_timeout = ELECTION_TIMEOUT;
        plan.workload.flush = Duration::from_millis(1);
        plan.clock_rates = vec![100; MAX_HOSTS];
        let counter = FIRST_SCRIPTED + random.below(1 << 40);
        let workload = Workload::new(&plan.workload, &plan.swarm);
        let mut shared = workload.shared.borrow_mut();
        shared.topology = plan.topology;
        // The script may add a shard.
        let mut grown = plan.topology;
        grown.shards += usize::from(grown.is_sharded());
        (1..grown.shards).for_each(|_| shared.monitor.add_shard());
        shared.form_cluster(grown);
        shared
            .monitor
            .assume(|it| it.has_authorizer |= plan.enforces_acls);
        drop(shared);
        Self {
            repeats_messages: random.chance(30),
            lost_responses: BTreeSet::new(),
            workload,
            moved: BTreeMap::new(),
            plan,
            disks: BTreeMap::new(),
            processes: BTreeMap::new(),
            cut: BTreeSet::new(),
            latency: Duration::ZERO,
            update_delay: Duration::ZERO,
            late_message: None,
            leader: 0,
            highest_term: 0,
            is_in_sync: BTreeMap::new(),
            changes: BTreeMap::new(),
            now: Duration::ZERO,
            exits: BTreeMap::new(),
            paused: BTreeMap::new(),
            turns: BTreeMap::new(),
            arrivals: BTreeMap::new(),
            responses: BTreeMap::new(),
            random: Random::new(counter),
            counter,
        }
    }

    pub(crate) fn disk(&self, host: i32) -> Arc<dyn Disk> {
        Arc::new(self.disks[&host].clone())
    }

    /// Gives a host an empty disk, and returns it.
    pub(crate) fn replace_disk(&mut self, host: i32) -> Arc<dyn Disk> {
        self.kill(host);
        self.disks
            .insert(host, SimDisk::with_varied_buffers(self.random.number()));
        self.disk(host)
    }

    /// Starts a process, after killing any that runs.
    pub(crate) fn start(&mut self, host: i32) {
        self.kill(host);
        match Process::start(
            &self.plan,
            host,
            self.disk(host),
            self.counter,
            self.clock(),
        ) {
            Ok(process) => drop(self.processes.insert(host, process)),
            Err(error) => return self.exit(host, &error),
        }
        self.schedule(self.now, host, Turn::Engine(engine::Input::Wake));
        self.schedule(self.now, host, Turn::Maintenance);
    }

    /// Ends a process after a checkpoint, but without a hand-over.
    pub(crate) fn stop(&mut self, host: i32) {
        let process = self.take_process(host);
        if let Some(Err(error)) = process.map(|process| process.shut_down(self.clock())) {
            self.exit(host, &error);
        }
        self.kill(host);
    }

    pub(crate) fn kill(&mut self, host: i32) {
        self.disks.get(&host).inspect(|disk| disk.kill());
        self.take_process(host);
        self.is_in_sync.insert(host, false);
        self.turns.retain(|_, (owner, _)| *owner != host);
    }

    /// Cuts a host's power just after this many more changes of its metadata, or after 12 election timeouts. A random time would
    /// rarely fall between two of them.
    pub(super) fn lose_power_after(&mut self, host: i32, changes: u64) {
        let last = *self.changes.entry(host).or_default() + changes;
        self.run_until(12, |bed| bed.changes[&host] >= last);
        self.kill(host);
        self.disks[&host].lose_power();
    }

    fn take_process(&mut self, host: i32) -> Option<Process> {
        self.disturb(host);
        let process = self.processes.remove(&host)?;
        let shared = &mut *self.workload.shared.borrow_mut();
        shared
            .network
            .process_ended(process.number, &mut shared.queue);
        Some(process)
    }

    pub(crate) fn monitor(&self) -> RefMut<'_, Monitor> {
        RefMut::map(self.workload.shared.borrow_mut(), |it| &mut it.monitor)
    }

    /// The shard of a host that runs a member, and not a copy.
    fn monitored_shard(&self, host: i32) -> Option<usize> {
        let node = self.processes.get(&host)?.id.node;
        (!self.exits.contains_key(&host)).then(|| self.plan.topology.shard_of(node))
    }

    fn disturb(&self, host: i32) {
        if let Some(shard) = self.monitored_shard(host) {
            self.monitor()
                .disturb(shard, self.clock().now.as_millis() + 1);
        }
    }

    /// See [`Monitor::rewind`].
    pub(crate) fn rewind(&self, shard: usize, history: History, last: Position) {
        let shared = &mut *self.workload.shared.borrow_mut();
        shared
            .leaders
            .iter_mut()
            .for_each(|leaders| leaders.rewind(shard));
        shared.monitor.rewind(shard, history, last);
    }

    pub(crate) fn pause(&mut self, host: i32) {
        self.paused.insert(host, Vec::new());
    }

    /// The member's timer is overdue, so its thread runs before any connection's.
    pub(crate) fn resume(&mut self, host: i32) {
        self.disturb(host);
        let turns = self.paused.remove(&host).unwrap_or_default();
        self.run(host, Turn::Member(Input::Client(Event::Wake)));
        for turn in turns {
            self.schedule(self.now, host, turn);
        }
    }

    fn exit(&mut self, host: i32, error: &Fatal) {
        match self.exits.get_mut(&host) {
            Some(last) => *last = Some(error.to_string()),
            None => panic!("the process on host {host} exits: {error}"),
        }
        self.kill(host);
    }

    /// Cuts the links in both directions between two sets of hosts.
    pub(crate) fn separate(&mut self, left: &[i32], right: &[i32]) {
        for (a, b) in itertools::iproduct!(left, right) {
            self.cut.extend([(*a, *b), (*b, *a)]);
        }
    }

    pub(crate) fn clock(&self) -> Clock {
        Clock {
            now: BEGIN.plus_millis(self.now.as_millis() as i64),
            elapsed: self.now,
        }
    }

    fn schedule(&mut self, at: Duration, host: i32, turn: Turn) {
        self.counter += 1;
        self.turns.insert(self.counter, (host, turn));
        self.workload
            .shared
            .borrow_mut()
            .queue
            .at(at, ScheduledEvent::Cluster(self.counter));
    }

    pub(crate) fn input(&mut self, host: i32, input: Input) {
        self.schedule(self.now, host, Turn::Member(input));
    }

    /// Runs for at most this many election timeouts. Returns whether the condition holds.
    pub(crate) fn run_until(&mut self, timeouts: u32, is_done: impl Fn(&Self) -> bool) -> bool {
        self.run_at_most(ELECTION_TIMEOUT * timeouts, is_done)
    }

    pub(crate) fn run_for(&mut self, timeouts: u32) {
        self.run_until(timeouts, |_| false);
    }

    /// Evaluates the condition after every turn of any thread.
    pub(crate) fn run_at_most(&mut self, time: Duration, is_done: impl Fn(&Self) -> bool) -> bool {
        let deadline = self.now + time;
        while !is_done(self) {
            let mut shared = self.workload.shared.borrow_mut();
            let of_leaders = shared.leaders.as_ref().and_then(|it| it.violation.as_ref());
            if let Some((property, evidence)) = of_leaders.or(shared.monitor.violation.as_ref()) {
                panic!("{property}: {evidence}");
            }
            let next = shared.queue.next_time().filter(|at| *at <= deadline);
            self.now = next.unwrap_or(deadline);
            shared.queue.advance_to(self.now);
            drop(shared);
            if next.is_none() {
                return false;
            }
            if let Some((host, turn)) = self.next_turn() {
                self.run(host, turn);
            }
        }
        true
    }

    fn next_turn(&mut self) -> Option<(i32, Turn)> {
        match self.workload.step()? {
            ScheduledEvent::Cluster(number) => self.turns.remove(&number),
            what @ (ScheduledEvent::Opened(connection)
            | ScheduledEvent::Request(connection, _)
            | ScheduledEvent::ClosedByClient(connection)) => {
                let mut shared = self.workload.shared.borrow_mut();
                let node = shared.network.node_of(connection);
                let host = *self.moved.get(&node).unwrap_or(&node);
                let process = self.monitored_shard(host).and(self.processes.get(&host));
                let event = shared.arrive(
                    what,
                    process.map(|it| (it.number, it.member.node())),
                    self.clock(),
                )?;
                Some((host, Turn::Member(Input::Client(event))))
            }
            other => unreachable!("no client schedules {other:?}"),
        }
    }

    fn run(&mut self, host: i32, turn: Turn) {
        if let Some(waiting) = self.paused.get_mut(&host) {
            return waiting.push(turn);
        }
        match &turn {
            Turn::Member(Input::Engine(engine::Event::Elected(term, _))) => {
                self.leader = host;
                self.highest_term = self.highest_term.max(*term);
            }
            Turn::Member(Input::Engine(engine::Event::Status(status))) => {
                self.is_in_sync.insert(host, status.is_in_sync);
            }
            Turn::Member(Input::Engine(
                engine::Event::Applied(_) | engine::Event::Installed(_),
            )) => {
                *self.changes.entry(host).or_default() += 1;
            }
            _ => {}
        }
        let clock = self.clock();
        let effects = match self
            .processes
            .get_mut(&host)
            .map(|process| process.turn(turn, clock))
        {
            Some(Ok(effects)) => effects,
            Some(Err(error)) => return self.exit(host, &error),
            None => return,
        };
        for effect in effects {
            match effect {
                Effect::Schedule(at, turn) => {
                    if let Some(process) = self
                        .monitored_shard(host)
                        .and(self.processes.get_mut(&host))
                    {
                        process.report(&turn, &mut self.workload.shared.borrow_mut());
                    }
                    self.schedule(at, host, turn);
                }
                Effect::Send(to, ..) if self.cut.contains(&(host, to)) => {}
                Effect::Send(to, lane, message)
                    if self.loses_response((host, to, lane), &message) => {}
                Effect::Send(to, lane, message) => {
                    let mut delay = soon(&mut self.random, self.latency.as_micros() as u64 + 1);
                    if lane == engine::Lane::ShardBulk {
                        delay += self.update_delay;
                    }
                    let shard = self.monitored_shard(host);
                    let late = self.late_message.take_if(|it| it.selects(shard, &message));
                    delay += late.map_or(Duration::ZERO, |_| LateMessage::DELAY);
                    let last = self.arrivals.entry((host, to, lane)).or_default();
                    *last = (self.now + delay).max(*last);
                    let at = *last;
                    for copy in std::iter::repeat_n(message, 1 + usize::from(self.repeats_messages))
                    {
                        self.schedule(at, to, Turn::Engine(engine::Input::Message(copy)));
                    }
                }
                Effect::Reply(connection, reply) if connection.0 < FIRST_SCRIPTED => {
                    self.workload.shared.borrow_mut().reply(connection, reply)
                }
                Effect::Reply(connection, reply) => {
                    self.monitor()
                        .reply(connection, &reply, clock.now.as_millis());
                    self.responses.insert(connection, reply);
                }
            }
        }
    }

    /// How long a step may take. A lost response to a snapshot chunk costs a timeout, because the receiver ignores the chunk's copy.
    pub(super) fn time_limit(&self) -> Duration {
        match self.repeats_messages && self.plan.topology.replicas > 1 {
            // Snapshots grow with the run.
            true => 10 * DEADLINE + self.now,
            false => DEADLINE,
        }
    }

    /// Most requests get a response to both copies, so every second response is lost.
    fn loses_response(&mut self, connection: (i32, i32, engine::Lane), message: &Bytes) -> bool {
        const RESPONSE: u8 = 1;
        self.repeats_messages
            && matches!(engine::message_kind(message.clone()), Some([RESPONSE, _]))
            && !self.lost_responses.remove(&connection)
            && self.lost_responses.insert(connection)
    }

    pub(crate) fn connect(&mut self, host: i32) -> (i32, ConnectionId) {
        let connection = ConnectionId(self.counter);
        let opened = Event::Opened {
            connection,
            host: Ipv4Addr::LOCALHOST.into(),
        };
        self.input(host, Input::Client(opened));
        (host, connection)
    }

    /// `None` if the node closes the connection, or does not run.
    #[track_caller]
    pub(crate) fn call<R: Request>(
        &mut self,
        connection: (i32, ConnectionId),
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        self.send(connection, version, request);
        self.receive::<R>(connection, version)
    }

    pub(crate) fn send<R: Request>(
        &mut self,
        connection: (i32, ConnectionId),
        version: i16,
        request: &R,
    ) {
        let frame = Encoder("testbed")
            .encode(version, request)
            .expect("a valid request");
        if let Some(shard) = self.monitored_shard(connection.0) {
            self.monitor().request(
                shard,
                connection.1,
                frame.clone(),
                self.clock().now.as_millis(),
            );
        }
        self.submit(connection, frame.into());
    }

    pub(super) fn submit(
        &mut self,
        (host, connection): (i32, ConnectionId),
        request: node::Request,
    ) {
        self.input(
            host,
            Input::Client(Event::Request {
                connection,
                request,
            }),
        );
    }

    #[track_caller]
    pub(crate) fn receive<R: Request>(
        &mut self,
        connection: (i32, ConnectionId),
        version: i16,
    ) -> Option<R::Response> {
        let frame = self.receive_frame(connection)?;
        Some(decode::<R>(version, frame).expect("a valid response"))
    }

    /// Whether a response has arrived, or the connection was closed.
    pub(crate) fn has_response(&self, (_, connection): (i32, ConnectionId)) -> bool {
        self.responses.contains_key(&connection)
    }

    /// Without its length.
    #[track_caller]
    pub(super) fn receive_frame(
        &mut self,
        (host, connection): (i32, ConnectionId),
    ) -> Option<Bytes> {
        let has_ended = |bed: &Self| {
            bed.responses.contains_key(&connection) || !bed.processes.contains_key(&host)
        };
        assert!(
            self.run_until(30, has_ended),
            "host {host} does not respond"
        );
        let Reply::Frame(frame) = self.responses.remove(&connection)? else {
            return None;
        };
        Some(frame.slice(4..))
    }

    /// As [`Self::call`], on a connection of its own.
    #[track_caller]
    pub(crate) fn request<R: Request>(
        &mut self,
        host: i32,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let (_, connection) = self.connect(host);
        let response = self.call((host, connection), version, request);
        self.input(host, Input::Client(Event::Closed { connection }));
        response
    }
}
