//! Injects a plan's faults into the running cluster.

use std::time::Duration;

use fencepost_broker::cluster::Input;

use super::nodes::{Event, Nodes};
use super::plan::{Fault, FaultKind, Trigger};
use super::process::Turn;
use crate::broker::{CrashKind, soon};
use crate::coverage::Category;
use crate::event_queue::ScheduledEvent;
use crate::workload::Brokers;

pub(super) struct Injector {
    pub nodes: Nodes,
    /// The faults that wait for their trigger.
    armed: Vec<Fault>,
    latest_clock_ms: i64,
}

impl Brokers for Injector {
    fn happen(&mut self, what: ScheduledEvent) {
        if let ScheduledEvent::Fault(index) = what {
            let fault = self.nodes.plan.faults[index];
            match fault.trigger {
                Trigger::Leader(shard) => {
                    let (_, leader) = self.nodes.leaders().newest(shard);
                    self.inject(fault, leader);
                }
                Trigger::Node(node) => self.inject(fault, node),
                _ => self.armed.push(fault),
            }
        } else {
            self.nodes.happen(what);
        }
        while let Some((trigger, node)) = self.nodes.triggers.pop() {
            if let Some(index) = self.armed.iter().position(|it| it.trigger == trigger) {
                let fault = self.armed.remove(index);
                self.inject(fault, node);
            }
        }
    }

    fn has_failed(&self) -> bool {
        self.nodes.leaders().violation.is_some()
    }
}

impl Injector {
    pub(super) fn new(nodes: Nodes) -> Self {
        Self {
            nodes,
            armed: Vec::new(),
            latest_clock_ms: 0,
        }
    }

    pub(super) fn start(&mut self) {
        let (topology, (first, delay)) = (self.nodes.plan.topology, self.nodes.plan.late_shards);
        for node in (first..topology.shards).flat_map(|it| topology.members(it)) {
            self.nodes
                .schedule(self.nodes.now() + delay, node, Event::Start);
        }
        for (index, fault) in self.nodes.plan.faults.iter().enumerate() {
            self.nodes
                .shared
                .borrow_mut()
                .queue
                .after(fault.at, ScheduledEvent::Fault(index));
        }
    }

    /// Injects nothing more. Faults in progress run out, and all clocks move to the latest time that any has shown.
    pub(super) fn stop(&mut self) {
        self.armed.clear();
        for machine in &mut self.nodes.machines {
            machine.clock_offset_ms = self.latest_clock_ms;
        }
    }

    /// Ends the slow links and the disk faults before their time.
    pub(super) fn lift(&mut self) {
        let nodes = &mut self.nodes;
        nodes.peers.slow_down(Duration::ZERO, Duration::ZERO, 1);
        for node in nodes.plan.topology.nodes() {
            nodes.machine(node).stall.0 = Duration::ZERO;
            nodes.machine(node).limit_space(None);
            nodes.schedule(nodes.now(), node, Event::Unblock);
        }
    }

    pub(super) fn inject(&mut self, Fault { kind, duration, .. }: Fault, node: i32) {
        let nodes = &mut self.nodes;
        let (until, topology, shard) = (
            nodes.now() + duration,
            nodes.plan.topology,
            nodes.shard_of(node),
        );
        let is_member = |other: i32| topology.shard_of(other) == shard;
        let is_in_minority = |other: i32| {
            other == node
                || is_member(other)
                    && (other - node).rem_euclid(topology.replicas) < (topology.replicas - 1) / 2
        };
        if kind.loses_node() && !nodes.can_lose_node(shard) {
            return;
        }
        nodes.monitor().reach(Category::Fault, kind.name());
        match kind {
            FaultKind::Crash(how, 0) => nodes.crash(node, how, duration),
            FaultKind::Crash(how, operation) => {
                nodes.machine(node).crash_during(operation, how, duration)
            }
            FaultKind::Blackout => {
                for other in topology.nodes() {
                    let downtime = if is_in_minority(other) {
                        duration
                    } else {
                        soon(&mut nodes.random, 50_000)
                    };
                    nodes.crash(other, CrashKind::PowerLoss, downtime);
                }
            }
            FaultKind::Restart => {
                nodes.record(node, "receives SIGTERM");
                nodes.turn(node, Turn::Member(Input::ShutDown));
            }
            FaultKind::Pause => {
                nodes.record(node, &format!("pauses for {duration:?}"));
                nodes.machine(node).paused.get_or_insert_default();
                nodes.schedule(until, node, Event::Resume);
                nodes.disturb(shard, until);
                nodes.outcome.replication.pauses += 1;
            }
            FaultKind::Partition => {
                self.partition(node, duration, "is in a minority partition", |from, to| {
                    is_in_minority(from) != is_in_minority(to)
                })
            }
            FaultKind::OneWay { inbound: true } => {
                self.partition(node, duration, "cannot receive from peers", |_, to| {
                    to == node
                })
            }
            FaultKind::OneWay { inbound: false } => {
                self.partition(node, duration, "cannot send to peers", |from, _| {
                    from == node
                })
            }
            FaultKind::PartialPartition => {
                let links = itertools::iproduct!(topology.nodes(), topology.nodes());
                let links = Vec::from_iter(
                    links.filter(|(from, to)| from != to && nodes.random.chance(35)),
                );
                self.partition(
                    node,
                    duration,
                    &format!("the links {links:?} fail"),
                    |from, to| links.contains(&(from, to)),
                );
            }
            FaultKind::LossyNetwork => {
                nodes.record(node, &format!("the peer network is lossy for {duration:?}"));
                nodes.peers.lossy_until = until;
            }
            FaultKind::UnreliableKinds(seed) => {
                nodes.record(
                    node,
                    &format!("some kinds of peer message are lost or repeated for {duration:?}"),
                );
                nodes.peers.unreliable_kinds = (until, seed);
            }
            FaultKind::SlowNetwork {
                delay,
                bytes_per_second,
            } => {
                nodes.record(node, &format!("peer links take {delay:?} and carry {bytes_per_second} bytes/s for {duration:?}"));
                nodes.peers.slow_down(until, delay, bytes_per_second);
            }
            FaultKind::DropConnection => {
                let shared = &mut *nodes.shared.borrow_mut();
                nodes.outcome.counts.cuts += u64::from(shared.network.cut(&mut shared.queue));
            }
            FaultKind::ClockStep(millis) => {
                nodes.record(node, &format!("the clock steps by {millis} ms"));
                nodes.machine(node).clock_offset_ms += millis;
                nodes.monitor().assume(|it| it.has_clock_stepped = true);
                self.latest_clock_ms = self
                    .latest_clock_ms
                    .max(nodes.machine(node).clock_offset_ms);
                nodes.outcome.counts.clock_steps += 1;
            }
            FaultKind::IoError(operation) => {
                nodes.record(node, "a disk operation will fail");
                nodes.machine(node).fail(operation);
                nodes.outcome.counts.io_errors += 1;
            }
            FaultKind::FullDisk(free) => {
                nodes.record(node, &format!("the disk is full for {duration:?}"));
                nodes.machine(node).limit_space(Some(free));
                nodes.schedule(until, node, Event::FreeSpace);
                nodes.outcome.counts.full_disks += 1;
            }
            FaultKind::FrozenDisk => {
                nodes.record(node, &format!("the disk is frozen for {duration:?}"));
                nodes.machine(node).stall = (until, duration);
            }
            FaultKind::SlowDisk(time) => {
                nodes.record(node, &format!("an fsync takes {time:?} for {duration:?}"));
                nodes.machine(node).stall = (until, time);
            }
            // After a crash, corruption of the last append is indistinguishable from a torn write.
            FaultKind::Corruption => {
                if nodes.shut_down(node, duration) {
                    let machine = &mut nodes.machines[node as usize - 1];
                    let location = machine.corrupt(
                        &nodes.shared.borrow().monitor.shards[shard].reference,
                        &mut nodes.random,
                        nodes.plan.swarm.is_enabled,
                    );
                    nodes.monitor().assume(|it| it.is_corrupt = true);
                    nodes.record(node, &format!("corruption in {location}"));
                    nodes.outcome.replication.corruptions += 1;
                }
            }
            FaultKind::Wipe => nodes.replace_disk(node, duration),
            FaultKind::Removal => {
                nodes.record(node, "is scheduled for removal");
                nodes.operators[shard].removing = Some(node);
            }
            FaultKind::TransferLeadership => {
                nodes.operators[shard].preferred_leader = Some(topology.member(shard, node))
            }
            FaultKind::ShardOutage => {
                for member in topology.members(shard) {
                    nodes.crash(member, CrashKind::PowerLoss, duration);
                }
            }
            FaultKind::ShardPartition { inbound, outbound } => {
                let what = match (inbound, outbound) {
                    (true, true) => "its shard is cut off from the others",
                    (true, false) => "its shard cannot receive from the others",
                    (false, _) => "its shard cannot send to the others",
                };
                self.partition(node, duration, what, |from, to| {
                    is_member(from) != is_member(to)
                        && if is_member(to) { inbound } else { outbound }
                })
            }
            FaultKind::PartitionWithinShard => self.partition(
                node,
                duration,
                "is cut off from its own shard",
                |from, to| is_member(from) && is_member(to) && (from == node || to == node),
            ),
            FaultKind::LossyShardLinks => {
                nodes.record(
                    node,
                    &format!("the links between shards are lossy for {duration:?}"),
                );
                nodes.peers.shards_lossy_until = until;
            }
            FaultKind::MetadataLag => {
                // The controller has no copy.
                let shard = shard.max(1);
                nodes.record(
                    node,
                    &format!("the metadata of shard {shard} lags for {duration:?}"),
                );
                nodes
                    .peers
                    .lagging_until
                    .extend(topology.members(shard).map(|it| (it, until)));
            }
        }
    }

    fn partition(
        &mut self,
        node: i32,
        duration: Duration,
        what: &str,
        is_blocked: impl Fn(i32, i32) -> bool,
    ) {
        let nodes = &mut self.nodes;
        nodes.record(node, &format!("{what} for {duration:?}"));
        nodes.peers.block(
            nodes.plan.topology.size(),
            nodes.now() + duration,
            is_blocked,
        );
        nodes.outcome.replication.network_partitions += 1;
    }
}
