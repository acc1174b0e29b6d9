//! The single procedures, as the guides describe them, and the backups that they leave.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_storage::Random;

use super::calls;
use super::clients::{Clients, Expected};
use super::deployment::{Deployment, Files};
use super::load::{self, Load, Records};
use super::rivals;
use crate::cluster::plan::Plan;
use crate::cluster::testbed::Testbed;
use crate::history::Kind;
use crate::monitor::History;
use crate::swarm::{Expiry, Role, pick};
use crate::topology::CONTROLLER;

/// In election timeouts: long enough for a fail-over, and for a recovered shard to replace a silent one.
pub(super) const LONG: u32 = 20;

#[derive(Clone)]
pub(super) struct Backup {
    pub node: i32,
    pub host: i32,
    pub files: Files,
    pub history: History,
    pub contents: Expected,
    received: Records,
}

pub(super) struct Operator {
    pub cluster: Deployment,
    pub clients: Clients,
    pub load: Load,
    /// The backups of each shard that are newer than the last new shard or address.
    backups: BTreeMap<usize, Vec<Backup>>,
    steps: Vec<String>,
}

impl Operator {
    pub(super) fn new(plan: &Plan, mut random: Random) -> Self {
        let mut own = Plan::basic(random.number(), 3);
        own.topology = plan.topology;
        own.migrates_after = None;
        own.workload = plan.workload.clone();
        own.swarm = plan.swarm.clone();
        // The script takes an expired offset for a lost one.
        if let Some(expiry) = &mut own.swarm.expiry {
            expiry.offsets_ms = Expiry::DEFAULT.offsets_ms;
        }
        // That administrator's random ACLs would lock the clients out.
        own.enforces_acls = !plan.swarm.has(Role::SecurityAdministrator);
        own.has_default_schedule = random.chance(50);
        // Each journal entry is then a Raft entry, so a crash can keep any part of a step.
        if plan.topology.replicas == 1 && random.chance(30) {
            own.engine.message_bytes = 1;
        }
        let mut bed = Testbed::new(own, &mut random);
        bed.latency = Duration::from_millis(pick(&mut random, &[0, 2, 40]));
        Self {
            cluster: Deployment::new(bed, random),
            clients: Clients::default(),
            load: Load::default(),
            backups: BTreeMap::new(),
            steps: Vec::new(),
        }
    }

    pub(super) fn steps(&self) -> &[String] {
        &self.steps
    }

    pub(super) fn note(&mut self, step: String) {
        self.steps.push(format!(
            "{:>8.3} s  {step}",
            self.cluster.bed.now.as_secs_f64()
        ));
    }

    pub(super) fn chance(&mut self, percent: u64) -> bool {
        self.cluster.random.chance(percent)
    }

    pub(super) fn found_idle(&mut self) {
        for _ in 0..self.cluster.bed.plan.topology.shards {
            self.cluster.found_shard();
        }
        self.cluster.await_health();
        self.clients.start(&mut self.cluster);
    }

    pub(super) fn found(&mut self) {
        self.found_idle();
        if self.chance(65) {
            self.note("start the workload".to_owned());
            self.load.enable(&mut self.cluster);
        }
        self.work();
    }

    /// What the clients do between two procedures.
    pub(super) fn work(&mut self) {
        let Self {
            cluster, clients, ..
        } = self;
        let hosts = cluster.all_hosts();
        for topic in clients.topics() {
            for _ in 0..cluster.random.below(5) {
                clients.write(cluster, &topic, &hosts);
            }
            if cluster.random.chance(15) {
                rivals::race(cluster, &topic);
            }
            clients.consume(cluster, &topic, 50);
        }
        if cluster.random.chance(50) {
            clients.end_transactions(cluster);
        }
        for topic in clients.topics() {
            if cluster.random.chance(40) {
                clients.begin_transaction(cluster, &topic);
            }
        }
        cluster.await_health();
    }

    pub(super) fn conclude(&mut self) {
        // The records must be on disk, not only in a leader's memory.
        self.restart_shards_except(&[CONTROLLER]);
        self.cluster.await_health();
        self.note("the clients read everything".to_owned());
        self.load.check(&mut self.cluster);
        self.clients.conclude(&mut self.cluster);
    }

    pub(super) fn topic_on(&self, shard: usize) -> Option<String> {
        let mut topics = self.clients.expected.topics.iter();
        topics
            .find(|(_, topic)| topic.shard == shard)
            .map(|(name, _)| name.clone())
    }

    pub(super) fn stop_shard(&mut self, shard: usize) {
        for host in self.cluster.hosts(shard) {
            match self.chance(70) {
                true => self.cluster.bed.stop(host),
                false => self.cluster.bed.kill(host),
            }
        }
    }

    /// The shards fail under load, and the operator stops the clients.
    pub(super) fn lose_shards(&mut self, shards: &[usize]) {
        self.load.check(&mut self.cluster);
        self.load.apply_until(&mut self.cluster, Kind::Ok);
        shards.iter().for_each(|shard| self.stop_shard(*shard));
        let delay = Duration::from_millis(self.cluster.random.below(300));
        self.cluster.bed.run_at_most(delay, |_| false);
        self.load.stop(&mut self.cluster);
    }

    pub(super) fn start_shard(&mut self, shard: usize) {
        for host in self.cluster.hosts(shard) {
            self.cluster.bed.start(host);
        }
    }

    pub(super) fn restart_shards_except(&mut self, spared: &[usize]) {
        self.load.apply(&mut self.cluster);
        for shard in (0..self.cluster.shards.len()).filter(|shard| !spared.contains(shard)) {
            self.note(format!("restart shard {shard}"));
            self.stop_shard(shard);
            self.start_shard(shard);
        }
    }

    pub(super) fn back_up(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
        self.back_up_shard(shard);
        Some(())
    }

    pub(super) fn back_up_shard(&mut self, shard: usize) -> Backup {
        let backup = self.stop_and_copy_member(shard);
        self.cluster.bed.start(backup.host);
        self.cluster.bed.run_for(8);
        self.cluster.await_health();
        backup
    }

    pub(super) fn stop_and_copy_member(&mut self, shard: usize) -> Backup {
        let received = load::received(&self.cluster);
        // After this, a member that is in sync has all that the clients expect.
        self.cluster.bed.run_for(4);
        self.load.apply_until(&mut self.cluster, Kind::Fail);
        let members = Vec::from_iter(self.cluster.shards[shard].clone());
        let (node, host) = pick(&mut self.cluster.random, &members);
        // One that has just returned from an outage may need a snapshot first.
        self.cluster
            .retry("catching up before a backup", |cluster| {
                cluster.bed.is_in_sync[&host].then_some(())
            });
        self.note(format!("back up node {node} of shard {shard}"));
        self.cluster.bed.stop(host);
        let backup = Backup {
            node,
            host,
            files: self.cluster.read_files(host),
            history: self.cluster.bed.monitor().history(shard),
            contents: self.clients.expected.clone(),
            received,
        };
        self.backups.entry(shard).or_default().push(backup.clone());
        backup
    }

    /// Keeps only those backups of a shard that were taken on this host.
    pub(super) fn keep_backups_of(&mut self, shard: usize, host: i32) {
        if let Some(backups) = self.backups.get_mut(&shard) {
            backups.retain(|backup| backup.host == host);
        }
        self.backups.retain(|_, backups| !backups.is_empty());
    }

    /// A backup that lacks some records, and perhaps a topic's deletion or creation.
    pub(super) fn outdated_backup(&mut self, shard: usize) -> Backup {
        if !self.backups.contains_key(&shard) || self.chance(20) {
            self.back_up_shard(shard);
        }
        self.work();
        if self.chance(50) {
            // A store treats the logs that it has found at its start differently from later ones.
            if self.chance(50) {
                self.restart_shards_except(&[CONTROLLER]);
                self.cluster.await_health();
            }
            self.recreate_topic();
            self.work();
        }
        pick(&mut self.cluster.random, &self.backups[&shard])
    }

    pub(super) fn restore_in_place(&mut self, shard: usize, backup: Backup) {
        self.lose_and_recover(&[(shard, backup)], false);
        self.work();
    }

    pub(super) fn restore(&mut self) -> Option<()> {
        let shard = self.cluster.variant_shard();
        let backup = self.outdated_backup(shard);
        let moves = self.cluster.either(30);
        self.lose_and_recover(&[(shard, backup)], moves);
        if moves {
            self.backups.retain(|other, _| *other == shard);
        }
        Some(())
    }

    /// In half of the cases, the operator overlooks a consumer.
    pub(super) fn lose_and_recover(&mut self, backups: &[(usize, Backup)], moves: bool) {
        let consumer = self
            .chance(50)
            .then(|| self.clients.start_consumer(&mut self.cluster));
        self.lose_shards(&Vec::from_iter(backups.iter().map(|(shard, _)| *shard)));
        for (_, backup) in backups.iter().filter(|_| moves) {
            self.cluster.relocate(backup.node);
        }
        self.recover(backups);
        if let Some(consumer) = consumer {
            self.note("a consumer that has kept running commits its positions".to_owned());
            self.clients.stop_consumer(&mut self.cluster, consumer);
        }
    }

    /// Returns its host.
    pub(super) fn start_recovered(&mut self, shard: usize, backup: &Backup) -> i32 {
        let host = self.cluster.shards[shard][&backup.node];
        self.note(format!("recover shard {shard} on host {host}"));
        self.cluster.write_files(host, &backup.files);
        let last = self.cluster.recover(backup.node, host);
        self.cluster.bed.rewind(shard, backup.history.clone(), last);
        self.cluster.bed.start(host);
        host
    }

    /// Recovers stopped shards, and adds their other members again.
    pub(super) fn recover(&mut self, backups: &[(usize, Backup)]) {
        for (shard, backup) in backups {
            self.start_recovered(*shard, backup);
        }
        self.finish_recovery(backups);
    }

    /// The rest of [`Self::recover`], once the recovered members have started.
    pub(super) fn finish_recovery(&mut self, backups: &[(usize, Backup)]) {
        // The controller's backup decides which topics exist, and those of other shards what is in them.
        let (controller, others): (Vec<_>, Vec<_>) =
            backups.iter().partition(|(shard, _)| *shard == CONTROLLER);
        for (shard, backup) in controller.into_iter().chain(others) {
            self.clients.roll_back(*shard, &backup.contents);
        }
        if self.chance(25) {
            self.load.overlook_clients(&mut self.cluster);
        }
        let shard = backups[0].0;
        if backups.len() == 1 && self.chance(40) {
            self.interrupt_recovery(shard);
        } else if self.chance(40) {
            self.crash_during_recovery(backups);
        }
        if let [(1.., backup)] = backups
            && let Some(topic) = self.topic_on(shard)
        {
            // This client does not wait for the end of the procedure.
            let host = self.cluster.shards[shard][&backup.node];
            self.clients.write(&mut self.cluster, &topic, &[host]);
        }
        for (shard, backup) in backups {
            let members = self.cluster.shards[*shard].clone();
            for node in members.keys().filter(|node| **node != backup.node) {
                self.cluster.init(*node, true);
                self.cluster.add(*node, members[&backup.node]);
            }
        }
        self.cluster.await_health();
        let restored = backups
            .iter()
            .map(|(shard, backup)| (*shard, &backup.received));
        self.load.restart(&mut self.cluster, &restored.collect());
        calls::await_recovery(&mut self.cluster);
    }

    /// The leader of any shard crashes between two of the entries that a recovery makes it write.
    fn crash_during_recovery(&mut self, backups: &[(usize, Backup)]) {
        let cluster = &mut self.cluster;
        let shard = cluster.any_shard();
        let host = match backups.iter().find(|(recovered, _)| *recovered == shard) {
            Some((_, backup)) => cluster.shards[shard][&backup.node],
            None => {
                cluster
                    .retry("finding a leader", |cluster| cluster.status(shard))
                    .0
            }
        };
        self.crash_between_changes(host);
    }

    pub(super) fn crash_between_changes(&mut self, host: i32) {
        let cluster = &mut self.cluster;
        // A recovered member first replays its log.
        cluster
            .bed
            .run_at_most(Duration::from_millis(50), |_| false);
        cluster
            .bed
            .lose_power_after(host, 1 + cluster.random.below(10));
        cluster.bed.start(host);
        self.note(format!("host {host} loses power and restarts"));
    }

    /// Another shard is down for a while, at any moment of a recovery.
    fn interrupt_recovery(&mut self, recovered: usize) {
        let shards = self.cluster.shards.len();
        let shard =
            (recovered + 1 + self.cluster.random.below(shards as u64 - 1) as usize) % shards;
        let delay = Duration::from_millis(self.cluster.random.below(6000));
        self.cluster.bed.run_at_most(delay, |_| false);
        self.note(format!("shard {shard} is down"));
        self.stop_shard(shard);
        self.cluster.bed.run_for(LONG);
        for healthy in (0..shards).filter(|other| ![shard, recovered].contains(other)) {
            self.clients
                .init_idempotent_producer(&mut self.cluster, healthy);
        }
        self.start_shard(shard);
    }

    /// A recreated partition keeps its leader epoch or gets a higher one, as librdkafka needs.
    pub(super) fn recreate_topic(&mut self) -> Option<()> {
        let topic = pick(
            &mut self.cluster.random,
            &Vec::from_iter(self.clients.expected.topics.keys()),
        )
        .clone();
        self.note(format!("recreate {topic}"));
        let Self {
            cluster, clients, ..
        } = self;
        let controller = cluster.hosts(CONTROLLER);
        let (_, before) = calls::leader(cluster, &topic, &controller);
        clients.delete_topic(cluster, &topic);
        clients.create_topic(cluster, &topic, None);
        // One member of the controller may learn of an election later than another.
        let what = format!("reaching leader epoch {before} in the recreated {topic}");
        cluster.retry(&what, |cluster| {
            (calls::leader(cluster, &topic, &controller).1 >= before).then_some(())
        });
        Some(())
    }

    pub(super) fn move_member(&mut self) -> Option<()> {
        let shard = self.cluster.variant_shard();
        let members = Vec::from_iter(self.cluster.shards[shard].clone());
        let (node, old) = pick(&mut self.cluster.random, &members);
        self.load.apply(&mut self.cluster);
        let new = self.cluster.relocate(node);
        self.note(format!("move node {node} to host {new}"));
        let bed = &mut self.cluster.bed;
        bed.kill(old);
        let disk = bed.disks.remove(&old)?;
        bed.disks.insert(new, disk);
        bed.start(new);
        let through = members.iter().find(|(other, _)| *other != node);
        self.cluster
            .add(node, through.map_or(new, |(_, host)| *host));
        self.backups.clear();
        Some(())
    }

    pub(super) fn add_shard(&mut self) -> Option<()> {
        let shard = self.cluster.shards.len();
        (shard == self.cluster.bed.plan.topology.shards).then_some(())?;
        self.load.apply(&mut self.cluster);
        self.note(format!("add shard {shard}"));
        self.cluster.found_shard();
        self.cluster.await_health();
        self.clients
            .create_topic(&mut self.cluster, &format!("topic-{shard}"), Some(shard));
        self.backups.clear();
        Some(())
    }
}
