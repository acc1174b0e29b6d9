//! A node's machine: its disk and clock, the faults that they have, and at most one process.

use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::node::Clock;
use fencepost_cluster::{Sharding, Status};
use fencepost_storage::replica::is_replica;
use fencepost_storage::{Disk, Random, SimDisk};

use super::peers::address;
use super::plan::Plan;
use super::process::{Fatal, Process, Turn};
use crate::broker::CrashKind;
use crate::event_queue::BEGIN;
use crate::reference::Reference;
use crate::swarm::pick;
use crate::topology::CONTROLLER;

pub(super) struct Machine {
    pub node: i32,
    pub disk: SimDisk,
    /// Whether its directory is initialised with `--join`.
    joins: bool,
    pub process: Option<Process>,
    /// The turns that wait while the process is paused.
    pub paused: Option<Vec<Turn>>,
    /// Until this time, an fsync blocks for this long.
    pub stall: (Duration, Duration),
    /// A blocked fsync, and the turns that wait for it.
    pub blocked: Option<Vec<Turn>>,
    pub down_until: Duration,
    pub clock_offset_ms: i64,
    /// How the process ends when the disk is cut off, and its downtime.
    pub armed: (CrashKind, Duration),
    pub is_corrupt: bool,
    /// The number of the disk operation that fails.
    fails_at: u64,
    is_full: bool,
    /// Whether the disk may have returned an error to this process.
    pub has_disk_fault: bool,
    /// The engine's last report.
    pub status: Status,
    /// The last term that it led or has fsynced a vote for.
    pub durable_term: u64,
    /// The term that the current process has reported.
    pub reported_term: u64,
}

impl Machine {
    pub(super) fn new(node: i32, disk: SimDisk, joins: bool) -> Self {
        Self {
            node,
            disk,
            joins,
            process: None,
            paused: None,
            stall: (Duration::ZERO, Duration::ZERO),
            blocked: None,
            down_until: Duration::ZERO,
            clock_offset_ms: 0,
            armed: (CrashKind::Killed, Duration::ZERO),
            is_corrupt: false,
            fails_at: 0,
            is_full: false,
            has_disk_fault: false,
            status: Status::default(),
            durable_term: 0,
            reported_term: 0,
        }
    }

    pub(super) fn clock(&self, now: Duration) -> Clock {
        Clock {
            now: BEGIN.plus_millis(now.as_millis() as i64 + self.clock_offset_ms),
            elapsed: now,
        }
    }

    pub(super) fn process_number(&self) -> Option<u64> {
        self.process.as_ref().map(|it| it.number)
    }

    /// Starts a process, after `cluster init` if that has not completed on this disk.
    pub(super) fn start(&mut self, plan: &Plan, number: u64, now: Duration) -> Result<(), Fatal> {
        self.has_disk_fault = self.is_full || self.fails_at > self.disk.operations();
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        if !is_replica(disk.as_ref())? {
            let shard = plan.topology.shard_of(self.node);
            let is_alone = self.joins || plan.migrates(shard);
            let voters = plan
                .topology
                .members(shard)
                .filter(|it| !is_alone || *it == self.node);
            let voters = voters.map(|it| (it, address(it))).collect();
            let mut sharding = Sharding::default();
            if shard == CONTROLLER {
                sharding.shards = plan.late_shards.0 as u16;
            } else {
                sharding.shard = shard as u16;
                sharding.controllers = plan
                    .topology
                    .members(CONTROLLER)
                    .map(|it| (it, address(it)))
                    .collect();
            }
            fencepost_cluster::init_shard(
                &disk,
                "simulated",
                self.node,
                &voters,
                self.joins,
                sharding,
            )?;
        }
        self.process = Some(Process::start(
            plan,
            self.node,
            disk,
            number,
            self.clock(now),
        )?);
        Ok(())
    }

    pub(super) fn stop(&mut self, how: CrashKind) {
        match how {
            CrashKind::Killed => self.disk.kill_instead(),
            CrashKind::PowerLoss => self.disk.lose_power(),
        }
        (self.process, self.paused, self.blocked) = (None, None, None);
        self.reported_term = 0;
    }

    pub(super) fn crash_during(&mut self, operation: u64, how: CrashKind, downtime: Duration) {
        self.armed = (how, downtime);
        self.disk.cut_power_at(self.disk.operations() + operation);
    }

    pub(super) fn fail(&mut self, operation: u64) {
        self.fails_at = self.disk.operations() + operation;
        self.disk.fail_at(self.fails_at);
        self.has_disk_fault = true;
    }

    /// Limits the disk's free space, or lifts the limit.
    pub(super) fn limit_space(&mut self, free: Option<u64>) {
        let used: u64 = self.disk.files().iter().map(|(_, length)| length).sum();
        self.disk
            .set_capacity(free.map_or(u64::MAX, |it| used + it));
        self.is_full = free.is_some();
        self.has_disk_fault |= self.is_full;
    }

    /// Changes a random byte, and returns where. With `by_kind`, each kind of file is equally likely.
    pub(super) fn corrupt(
        &mut self,
        reference: &Reference,
        random: &mut Random,
        by_kind: bool,
    ) -> String {
        self.is_corrupt = true;
        if by_kind {
            return crate::corruption::corrupt(&self.disk, reference, random).1;
        }
        let mut files = self.disk.files();
        files.retain(|(_, length)| *length > 0);
        let (path, length) = pick(random, &files);
        let offset = random.below(length);
        self.disk.corrupt(&path, offset);
        format!("{path} at byte {offset}")
    }
}
