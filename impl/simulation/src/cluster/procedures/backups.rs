//! `fencepost backup` under load and with faults, then `fencepost restore`. Unlike a recovery, it must keep every guarantee.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_broker::backup::{self, API_KEY, API_VERSION, Error, Network, Options};
use fencepost_broker::cluster::Input;
use fencepost_broker::node::{ConnectionId, Event};
use fencepost_broker::test_support::request_as;
use fencepost_storage::{Disk, Position, SimDisk};

use super::deployment::Deployment;
use super::operator::Operator;
use super::{calls, load};
use crate::cluster::peers::address;
use crate::history::{self, Kind, What};
use crate::requests::init_producer;
use crate::swarm::pick;

/// The fewest requests of a backup of two shards.
pub(super) const REQUESTS: u64 = 19;
/// The reasons for which a leader makes a backup start again: a name for the coverage report, and a part of the response.
pub(super) const RETRIES: [(&str, &str); 4] = [
    ("backup retried after a lapsed hold", "did not all pause"),
    ("backup retried at a new leader", "leader has changed"),
    ("backup retried during an election", "has no leader"),
    ("backup retried during a restore", "is not complete"),
];
const LONGER_THAN_A_HOLD: Duration = Duration::from_millis(1200);

/// What happens to the command's requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Troubles {
    /// Requests are delayed, leaders crash, and the target loses power.
    Random,
    /// Only to the request after this many.
    One(u64, Trouble),
    None,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    /// The request arrives when any hold has lapsed, and clients have worked since.
    Late,
    #[cfg(test)]
    Crash,
    /// Its receiver is paused for longer than an election takes.
    #[cfg(test)]
    Pause,
}

/// The restored cluster replaces the original. Returns the troubles that have not happened.
pub(super) fn back_up_and_restore(operator: &mut Operator, mut troubles: Troubles) -> Troubles {
    operator.note("take consistent backups, and restore the last".to_owned());
    let Operator { cluster, load, .. } = operator;
    load.enable(cluster);
    let medium = SimDisk::new(cluster.random.number());
    let disk: Arc<dyn Disk> = Arc::new(medium.clone());
    let mut before = (0, load::Records::new());
    let is_random = troubles == Troubles::Random;
    let repeats = if is_random {
        cluster.random.below(3)
    } else {
        0
    };
    for number in 0..=repeats {
        let is_interrupted = number > 0 && cluster.random.chance(50);
        if is_interrupted {
            medium.cut_power_at(medium.operations() + 1 + cluster.random.below(150));
        }
        let began = (events(cluster).len(), load::received(cluster));
        let timeout = cluster.bed.time_limit();
        let crash_in = (is_random && cluster.random.chance(40)).then(|| cluster.random.below(60));
        let mut tool = Tool {
            cluster,
            crash_in,
            troubles,
            has_load: true,
        };
        // The third backup prunes the first.
        let keep = (number == 2).then_some(Duration::ZERO);
        let result = backup::take(&mut tool, &disk, Options { timeout, keep });
        troubles = tool.troubles;
        match result {
            Ok(summary) => {
                before = began;
                // It may meet the crash.
                let _ = backup::announce(&mut tool, &summary.manifest);
            }
            Err(error) => assert!(medium.is_off(), "a backup fails: {error}"),
        }
        medium.lose_power();
        cluster.bed.workload.shared.borrow_mut().until = cluster.bed.now;
        load.check(cluster);
    }
    let original = events(cluster);
    load.stop(cluster);
    // After a restart, the original issues producer IDs from a block that the backup does not know.
    cluster
        .hosts(0)
        .into_iter()
        .for_each(|host| cluster.bed.start(host));
    let issued = new_producer_id(cluster);
    restore(cluster, &disk);
    if !is_random {
        back_up_at_once(cluster);
    }
    cluster.await_health();
    assert!(
        new_producer_id(cluster) > issued,
        "a restore reissues the producer IDs up to {issued}"
    );
    load.restart(
        cluster,
        &(0..cluster.shards.len())
            .map(|shard| (shard, &before.1))
            .collect(),
    );
    check_transactions(cluster, &original, before.0);
    calls::await_recovery(cluster);
    load.apply(cluster);
    load.check(cluster);
    troubles
}

fn new_producer_id(cluster: &mut Deployment) -> i64 {
    let request = init_producer("").with_transactional_id(None);
    cluster.retry("an idempotent producer's InitProducerId", |cluster| {
        let host = cluster.any_host(0);
        Some(cluster.succeed(host, 4, &request)?.producer_id.0)
    })
}

fn events(cluster: &Deployment) -> Vec<history::Event> {
    cluster.bed.workload.shared.borrow().history.clone()
}

fn restore(cluster: &mut Deployment, disk: &Arc<dyn Disk>) {
    cluster
        .all_hosts()
        .into_iter()
        .for_each(|host| cluster.bed.kill(host));
    let verified = backup::verify(disk, None, false).expect("the backup is intact");
    let targets = Vec::from_iter(verified.manifest.shards.iter().map(|point| {
        let shard = usize::from(point.shard);
        let history = cluster.bed.monitor().history(shard);
        cluster.bed.rewind(shard, history, Position(point.position));
        cluster.shards[shard].clear();
        let host = cluster.relocate(point.voters[0]);
        (cluster.bed.replace_disk(host), address(host))
    }));
    cluster
        .bed
        .monitor()
        .expect_consistency(cluster.bed.clock().now.as_millis());
    cluster.cluster_id = backup::restore(verified, &targets, cluster.bed.clock().now)
        .expect("an intact backup can be restored");
    for host in cluster.all_hosts() {
        cluster.bed.disks[&host].lose_power();
        cluster.bed.start(host);
    }
    let shard = cluster.any_shard();
    let (host, changes) = (cluster.any_host(shard), cluster.random.below(5));
    cluster.bed.lose_power_after(host, changes);
    cluster.bed.start(host);
}

/// The schedule takes a backup as soon as a restored cluster has leaders.
fn back_up_at_once(cluster: &mut Deployment) {
    let hosts = cluster.all_hosts();
    (cluster.bed).run_until(30, |bed| hosts.iter().all(|host| bed.is_in_sync[host]));
    let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
    let options = Options {
        timeout: cluster.bed.time_limit(),
        keep: None,
    };
    let mut tool = Tool {
        cluster,
        crash_in: None,
        troubles: Troubles::None,
        has_load: false,
    };
    backup::take(&mut tool, &disk, options).expect("a restored cluster can be backed up");
    backup::verify(&disk, None, false).expect("its backup is intact");
}

/// Compares the restored cluster with the original's history, of which the first `before_backup` events precede the backup.
fn check_transactions(cluster: &Deployment, original: &[history::Event], before_backup: usize) {
    let restored =
        BTreeSet::from_iter(load::received(cluster).into_iter().map(|(.., value)| value));
    let mut processed = BTreeMap::new();
    for (index, event) in original.iter().enumerate() {
        let What::Txn(transaction) = &event.what else {
            continue;
        };
        let present = transaction
            .sent
            .iter()
            .filter(|sent| restored.contains(&sent.value))
            .count();
        let (is_absent, is_whole) = (present == 0, present == transaction.sent.len());
        let is_right = match event.kind {
            Kind::Invoke => continue,
            Kind::Fail => is_absent,
            Kind::Ok if index < before_backup => is_whole,
            Kind::Ok | Kind::Info => is_absent || is_whole,
        };
        assert!(is_right, "a restore has {present} records of {event:?}");
        for (key, offset) in transaction.offsets.iter().filter(|_| !is_absent) {
            let last = processed.entry(key).or_insert(0);
            *last = (*offset).max(*last);
        }
    }
    let Some(What::Assign { offsets, .. }) = events(cluster).pop().map(|event| event.what) else {
        unreachable!("the committed offsets are read last");
    };
    for (key, offset) in offsets {
        assert_eq!(
            offset,
            processed.get(&key).copied().unwrap_or(0),
            "the restored offset of {key} disagrees with the output"
        );
    }
}

/// The command's connections. Its requests reach the shards at different times.
struct Tool<'a> {
    cluster: &'a mut Deployment,
    /// The number of requests until a leader crashes.
    crash_in: Option<u64>,
    troubles: Troubles,
    has_load: bool,
}

impl Tool<'_> {
    fn meet_trouble(&mut self, host: i32) {
        match self.troubles {
            Troubles::Random => {
                let random = &mut self.cluster.random;
                let delay = match random.below(100) {
                    0 => LONGER_THAN_A_HOLD,
                    _ => Duration::from_millis(pick(random, &[0, 1, 20, 250])),
                };
                self.sleep(delay);
                if self.crash_in == Some(0) {
                    self.cluster.bed.start(host);
                }
                self.crash_in = self.crash_in.and_then(|count| count.checked_sub(1));
            }
            Troubles::One(0, trouble) => {
                self.troubles = Troubles::None;
                match trouble {
                    Trouble::Late => self.sleep(3 * LONGER_THAN_A_HOLD),
                    #[cfg(test)]
                    Trouble::Crash => self.cluster.bed.start(host),
                    #[cfg(test)]
                    Trouble::Pause => {
                        self.cluster.bed.pause(host);
                        self.sleep(3 * LONGER_THAN_A_HOLD);
                        self.cluster.bed.resume(host);
                    }
                }
            }
            Troubles::One(count, trouble) => self.troubles = Troubles::One(count - 1, trouble),
            Troubles::None => {}
        }
    }

    fn process(&self, host: i32) -> Option<u64> {
        self.cluster
            .bed
            .processes
            .get(&host)
            .map(|process| process.number)
    }
}

fn closed() -> Error {
    Error::Unavailable("the connection is closed".to_owned())
}

impl Network for Tool<'_> {
    /// With the process that has accepted it.
    type Connection = ((i32, ConnectionId), Option<u64>);

    fn connect(&mut self, address: Option<(String, u16)>) -> Result<Self::Connection, Error> {
        let shard = self.cluster.any_shard();
        let host = match address {
            Some((name, _)) => name["node-".len()..].parse().expect("a simulated host"),
            None => self.cluster.any_host(shard),
        };
        Ok((self.cluster.bed.connect(host), self.process(host)))
    }

    fn send(
        &mut self,
        (connection, process): &mut Self::Connection,
        body: Bytes,
    ) -> Result<(), Error> {
        self.meet_trouble(connection.0);
        if self.process(connection.0) != *process {
            return Err(closed());
        }
        // The correlation ID is 0, and the client ID is empty.
        let frame = [
            &API_KEY.to_be_bytes()[..],
            &API_VERSION.to_be_bytes(),
            &[0; 6],
            &body,
        ]
        .concat();
        let super_user = if self.cluster.bed.plan.enforces_acls {
            "User:admin"
        } else {
            "User:ANONYMOUS"
        };
        self.cluster
            .bed
            .submit(*connection, request_as(super_user, frame.into()));
        Ok(())
    }

    fn receive(&mut self, (connection, _): &mut Self::Connection) -> Result<Bytes, Error> {
        let frame = self.cluster.bed.receive_frame(*connection);
        let body = frame.ok_or_else(closed)?.slice(4..);
        let text = String::from_utf8_lossy(&body[..body.len().min(100)]);
        let reasons = RETRIES.iter().filter(|(_, part)| text.contains(part));
        (self.cluster.backup_retries).extend(reasons.map(|(name, _)| name));
        Ok(body)
    }

    fn close(&mut self, ((host, connection), _): Self::Connection) {
        self.cluster
            .bed
            .input(host, Input::Client(Event::Closed { connection }));
    }

    /// Pruning fails when the target loses power.
    fn warn(&mut self, _: String) {}

    fn elapsed(&self) -> Duration {
        self.cluster.bed.now
    }

    fn sleep(&mut self, time: Duration) {
        if self.has_load {
            let workload = &mut self.cluster.bed.workload;
            workload.resume(time + Duration::from_secs(1));
        }
        self.cluster.bed.run_at_most(time, |_| false);
    }
}
