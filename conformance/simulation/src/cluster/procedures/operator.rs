//! The procedures, as the guides describe them, and the mistakes that they warn of.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_cluster as engine;
use fencepost_storage::Random;

use super::clients::{self, Clients, Expected, USER};
use super::deployment::{Deployment, Files};
use super::load::{self, Load, Records};
use super::rivals;
use crate::cluster::plan::Plan;
use crate::cluster::testbed::Testbed;
use crate::history::Kind;
use crate::swarm::{Expiry, Role, pick};
use crate::topology::CONTROLLER;

/// In election timeouts: long enough for a fail-over, and for a recovered shard to replace a silent one.
pub(super) const LONG: u32 = 20;

#[derive(Clone, Copy, Debug)]
enum Outage {
    Down,
    Paused,
    /// Only the leader runs, so its term continues afterwards.
    WithoutQuorum,
    /// From the controller.
    CutOff {
        inbound: bool,
        outbound: bool,
    },
}

impl Outage {
    const ALL: [Self; 8] = [
        Self::Down,
        Self::Down,
        Self::Paused,
        Self::WithoutQuorum,
        Self::WithoutQuorum,
        Self::CutOff {
            inbound: true,
            outbound: true,
        },
        Self::CutOff {
            inbound: true,
            outbound: false,
        },
        Self::CutOff {
            inbound: false,
            outbound: true,
        },
    ];
}

#[derive(Clone)]
pub(super) struct Backup {
    node: i32,
    host: i32,
    files: Files,
    contents: Expected,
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

    fn chance(&mut self, percent: u64) -> bool {
        self.cluster.random.chance(percent)
    }

    pub(super) fn found(&mut self) {
        for _ in 0..self.cluster.bed.plan.topology.shards {
            self.cluster.found_shard();
        }
        self.cluster.await_health();
        self.clients.start(&mut self.cluster);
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
        self.restart_shards_except(CONTROLLER);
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

    fn restart_shards_except(&mut self, spared: usize) {
        self.load.apply(&mut self.cluster);
        self.note(format!("restart every shard but {spared}"));
        for shard in (0..self.cluster.shards.len()).filter(|shard| *shard != spared) {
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
        let received = load::received(&self.cluster);
        // Every member gets time to receive all entries, also by a snapshot.
        self.cluster.bed.run_for(4);
        self.load.apply_until(&mut self.cluster, Kind::Fail);
        let members = Vec::from_iter(self.cluster.shards[shard].clone());
        let (node, host) = pick(&mut self.cluster.random, &members);
        self.note(format!("back up node {node} of shard {shard}"));
        self.cluster.bed.stop(host);
        let backup = Backup {
            node,
            host,
            files: self.cluster.read_files(host),
            contents: self.clients.expected.clone(),
            received,
        };
        self.backups.entry(shard).or_default().push(backup.clone());
        self.cluster.bed.start(host);
        self.cluster.bed.run_for(8);
        self.cluster.await_health();
        backup
    }

    /// A backup that lacks some records, and perhaps a topic's deletion or creation.
    fn outdated_backup(&mut self, shard: usize) -> Backup {
        if !self.backups.contains_key(&shard) || self.chance(20) {
            self.back_up_shard(shard);
        }
        self.work();
        if self.chance(50) {
            // A store treats the logs that it has found at its start differently from later ones.
            if self.chance(50) {
                self.restart_shards_except(CONTROLLER);
                self.cluster.await_health();
            }
            self.recreate_topic();
            self.work();
        }
        pick(&mut self.cluster.random, &self.backups[&shard])
    }

    /// A backup from between two recoveries of a shard, which an older backup of the controller does not know of.
    fn forgotten_backup(&mut self, shard: usize) -> Backup {
        let controller = self.back_up_shard(CONTROLLER);
        let older = self.back_up_shard(shard);
        self.restore_in_place(shard, older.clone());
        let forgotten = self.back_up_shard(shard);
        if shard != CONTROLLER {
            self.restore_in_place(shard, older);
        }
        self.restore_in_place(CONTROLLER, controller);
        forgotten
    }

    pub(super) fn restore_in_place(&mut self, shard: usize, backup: Backup) {
        self.lose_and_recover(&[(shard, backup)], false);
        self.work();
    }

    pub(super) fn restore(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
        let backup = self.outdated_backup(shard);
        let moves = self.chance(30);
        self.lose_and_recover(&[(shard, backup)], moves);
        if moves {
            self.backups.retain(|other, _| *other == shard);
        }
        Some(())
    }

    /// In half of the cases, the operator overlooks a consumer.
    fn lose_and_recover(&mut self, backups: &[(usize, Backup)], moves: bool) {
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

    pub(super) fn restore_several(&mut self) -> Option<()> {
        let shards = [self.cluster.any_shard(), self.cluster.any_shard()];
        (shards[0] != shards[1]).then_some(())?;
        let backups = shards.map(|shard| (shard, self.outdated_backup(shard)));
        self.lose_and_recover(&backups, false);
        Some(())
    }

    /// The second backup is newer than the first, and older than the first recovery.
    pub(super) fn restore_twice(&mut self) -> Option<()> {
        let backups = [(); 2].map(|()| {
            let shard = self.cluster.any_shard();
            // It is open in this backup, and has ended in the next.
            if let Some(topic) = self.topic_on(shard) {
                self.clients.begin_transaction(&mut self.cluster, &topic);
            }
            let backup = self.back_up_shard(shard);
            self.work();
            self.clients.end_transactions(&mut self.cluster);
            (shard, backup)
        });
        for (shard, backup) in backups {
            self.restore_in_place(shard, backup);
        }
        Some(())
    }

    /// Returns its host.
    pub(super) fn start_recovered(&mut self, shard: usize, backup: &Backup) -> i32 {
        let host = self.cluster.shards[shard][&backup.node];
        self.note(format!("recover shard {shard} on host {host}"));
        self.cluster.write_files(host, &backup.files);
        self.cluster.recover(backup.node, host);
        self.cluster.bed.start(host);
        host
    }

    /// Recovers stopped shards, and adds their other members again.
    pub(super) fn recover(&mut self, backups: &[(usize, Backup)]) {
        for (shard, backup) in backups {
            self.start_recovered(*shard, backup);
        }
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
        clients::await_no_open_transaction(&mut self.cluster);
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

    /// A supervisor restarts a backup that was put back without `cluster recover`.
    pub(super) fn restore_without_recovery(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
        // One backup of several voters has no majority.
        let &[host] = &self.cluster.hosts(shard)[..] else {
            return None;
        };
        self.topic_on(shard)?;
        // No other shard reaches a member that listens elsewhere than its peer address.
        if let Some(backups) = self.backups.get_mut(&shard) {
            backups.retain(|backup| backup.host == host);
        }
        self.backups.retain(|_, backups| !backups.is_empty());
        let backup = match self.chance(25) {
            true => self.forgotten_backup(shard),
            false => self.outdated_backup(shard),
        };
        if let Some(topic) = self.topic_on(shard) {
            self.clients.write(&mut self.cluster, &topic, &[host]);
        }
        self.load.check(&mut self.cluster);
        self.load.stop(&mut self.cluster);
        let restarts_all = self.chance(50);
        let others = (0..self.cluster.shards.len()).filter(|other| *other != shard);
        self.cluster.bed.run_for(2);
        let runs_alone = restarts_all && self.chance(50);
        if runs_alone {
            others.clone().for_each(|other| self.stop_shard(other));
        } else if restarts_all {
            self.restart_shards_except(shard);
        }
        self.note(format!(
            "start the backup of shard {shard} without a recovery"
        ));
        self.cluster.write_files(host, &backup.files);
        self.cluster.bed.exits.insert(host, None);
        let topics = backup
            .contents
            .topics
            .iter()
            .filter(|(_, topic)| topic.shard == shard);
        if runs_alone {
            self.note("it accepts writes and restarts, before the other shards return".to_owned());
            self.run_supervised(host, LONG / 2);
            for (name, _) in topics.clone().cycle().take(100) {
                self.clients.try_write(&mut self.cluster, name, host);
            }
            self.stop_shard(shard);
            others.for_each(|other| self.start_shard(other));
            self.cluster.bed.run_for(4);
        }
        for _ in 0..LONG {
            self.supervise(host);
            for (name, _) in topics.clone() {
                let is_acknowledged = self.clients.try_write(&mut self.cluster, name, host);
                assert!(
                    !is_acknowledged,
                    "a backup that was not recovered acknowledges a write"
                );
            }
            self.cluster.bed.run_for(1);
        }
        let exit = self.cluster.bed.exits.remove(&host).flatten();
        assert!(
            exit.is_some(),
            "a backup that was not recovered keeps running"
        );
        self.recover(&[(shard, backup)]);
        Some(())
    }

    fn supervise(&mut self, host: i32) {
        if !self.cluster.bed.processes.contains_key(&host) {
            self.cluster.bed.start(host);
        }
    }

    fn run_supervised(&mut self, host: i32, timeouts: u32) {
        for _ in 0..timeouts {
            self.supervise(host);
            self.cluster.bed.run_for(1);
        }
    }

    /// A copy runs on another host, also during an outage of the original. An exit of any original would be a panic.
    pub(super) fn drill(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
        let backup = self.outdated_backup(shard);
        let host = self.cluster.spare_host();
        let (is_recovered, is_renamed) = pick(
            &mut self.cluster.random,
            &[(true, true), (true, false), (true, false), (false, false)],
        );
        self.note(format!("start a copy of shard {shard} on host {host}; recovered: {is_recovered}, other cluster ID: {is_renamed}"));
        let disk = self.cluster.write_files(host, &backup.files);
        if is_renamed {
            engine::set_cluster_id(&disk, "drill").expect("the backup is intact");
        }
        if is_recovered {
            self.cluster.recover(backup.node, host);
        }
        self.cluster.bed.exits.insert(host, None);
        self.load.apply(&mut self.cluster);
        self.run_supervised(host, LONG);
        let topics = backup.contents.topics.iter();
        for (name, topic) in topics.filter(|(_, topic)| is_renamed && topic.shard == shard) {
            let (values, _) = clients::read_from(&mut self.cluster, name, 0, false, |_| host);
            assert!(
                values.is_superset(&topic.values),
                "the copy lacks records of {name}"
            );
        }
        self.note(format!("shard {shard} is down"));
        self.stop_shard(shard);
        self.run_supervised(host, LONG);
        self.start_shard(shard);
        self.run_supervised(host, LONG / 2);
        self.cluster.bed.kill(host);
        Some(())
    }

    /// A shard returns from an outage or a cut, and clients use it from the first moment.
    pub(super) fn change_during_outage(&mut self) -> Option<()> {
        let founders = self.cluster.bed.plan.topology.shards;
        let shard = 1 + self.cluster.random.below(founders as u64 - 1) as usize;
        let topic = self.topic_on(shard)?;
        let (hosts, controller) = (self.cluster.hosts(shard), self.cluster.hosts(CONTROLLER));
        self.load.apply(&mut self.cluster);
        let outage = pick(&mut self.cluster.random, &Outage::ALL);
        self.note(format!(
            "{topic} and the access rights change while shard {shard} is {outage:?}"
        ));
        let leader = self
            .cluster
            .retry("finding a leader", |cluster| cluster.healthy_leader(shard));
        let mut stopped = hosts.clone();
        let bed = &mut self.cluster.bed;
        match outage {
            Outage::Down | Outage::Paused => {}
            Outage::WithoutQuorum => stopped.retain(|host| *host != leader || hosts.len() == 1),
            Outage::CutOff { inbound, outbound } => {
                stopped.clear();
                for (own, other) in itertools::iproduct!(&hosts, &controller) {
                    bed.cut.extend(inbound.then_some((*other, *own)));
                    bed.cut.extend(outbound.then_some((*own, *other)));
                }
            }
        }
        let [stop, start]: [fn(&mut Testbed, i32); 2] = match outage {
            Outage::Paused => [Testbed::pause, Testbed::resume],
            _ => [Testbed::kill, Testbed::start],
        };
        stopped.iter().for_each(|host| stop(bed, *host));
        let Self {
            cluster, clients, ..
        } = self;
        if stopped.is_empty() && cluster.random.chance(50) {
            // The controller stops sending updates, even over a link that still works in that direction.
            cluster.bed.run_for(LONG / 2);
        }
        clients.delete_topic(cluster, &topic);
        clients.create_topic(cluster, &topic, Some(shard));
        clients.change_access(cluster);
        if stopped.is_empty() {
            // The shard serves its own clients meanwhile, but the controller must not send it any before it has the changes.
            cluster.bed.run_for(2);
            clients.locate(cluster, shard);
            if cluster.random.chance(50) {
                // The shard's heartbeats return first, and the update that they cause is lost.
                cluster.bed.cut = itertools::iproduct!(controller.clone(), hosts).collect();
                cluster.bed.run_for(1);
            }
            cluster.bed.cut.clear();
            clients.write(cluster, &topic, &controller);
            return Some(());
        }
        stopped
            .iter()
            .for_each(|host| start(&mut cluster.bed, *host));
        match cluster.random.below(3) {
            0 => clients.write(cluster, &topic, &hosts),
            1 if cluster.bed.plan.enforces_acls => clients.check_access(cluster, shard),
            _ => {
                let has_user = clients.expected.has_user;
                let login = |bed: &Testbed, host| bed.processes[host].member.has_credentials(USER);
                // A member may need a snapshot first.
                let admit = cluster.bed.run_at_most(cluster.bed.time_limit(), |bed| {
                    let is_stale = hosts.iter().any(|host| login(bed, host) == Some(!has_user));
                    assert!(
                        !is_stale,
                        "shard {shard} authenticates from outdated credentials"
                    );
                    hosts.iter().all(|host| login(bed, host).is_some())
                });
                assert!(admit, "shard {shard} authenticates nobody");
            }
        }
        Some(())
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
        let (_, before) = clients::leader(cluster, &topic, &controller);
        clients.delete_topic(cluster, &topic);
        clients.create_topic(cluster, &topic, None);
        let (_, after) = clients::leader(cluster, &topic, &controller);
        assert!(
            after >= before,
            "the leader epoch of {topic} goes back from {before} to {after} with its recreation"
        );
        Some(())
    }

    pub(super) fn move_member(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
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

    /// Only a shard's leader loses its links to the other shards, so it must hand over.
    pub(super) fn isolate_leader(&mut self) -> Option<()> {
        let shard = self.cluster.any_shard();
        (self.cluster.shards[shard].len() > 1).then_some(())?;
        self.load.apply(&mut self.cluster);
        let leader = self
            .cluster
            .retry("finding a leader", |cluster| cluster.healthy_leader(shard));
        let (inbound, outbound) = pick(
            &mut self.cluster.random,
            &[(true, true), (true, false), (false, true)],
        );
        self.note(format!(
            "cut host {leader} off from the other shards; inbound: {inbound}, outbound: {outbound}"
        ));
        for other in self.cluster.other_hosts(shard) {
            self.cluster
                .bed
                .cut
                .extend(inbound.then_some((other, leader)));
            self.cluster
                .bed
                .cut
                .extend(outbound.then_some((leader, other)));
        }
        clients::await_incomplete_lists(&mut self.cluster, leader);
        self.cluster.bed.run_for(LONG);
        self.cluster.await_health();
        self.cluster.bed.cut.clear();
        Some(())
    }
}
