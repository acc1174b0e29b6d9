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

/// What happens to the command's requests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delays {
    /// Leaders also crash, and the target loses power.
    Random,
    /// The request after this many arrives later than a hold lasts, and no other is delayed.
    #[cfg(test)]
    OneAfter(u64),
    #[cfg(test)]
    None,
}

/// The restored cluster replaces the original. Returns the delays that have not happened.
pub(super) fn back_up_and_restore(operator: &mut Operator, mut delays: Delays) -> Delays {
    operator.note("take consistent backups, and restore the last".to_owned());
    let Operator { cluster, load, .. } = operator;
    load.enable(cluster);
    let medium = SimDisk::new(cluster.random.number());
    let disk: Arc<dyn Disk> = Arc::new(medium.clone());
    let mut before = (0, load::Records::new());
    let is_random = delays == Delays::Random;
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
            delays,
        };
        // The third backup prunes the others.
        let keep = (number == 2).then_some(Duration::ZERO);
        let result = backup::take(&mut tool, &disk, Options { timeout, keep });
        delays = tool.delays;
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
    delays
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
    backup::restore(verified, &targets, cluster.bed.clock().now)
        .expect("an intact backup can be restored");
    for host in cluster.all_hosts() {
        cluster.bed.disks[&host].lose_power();
        cluster.bed.start(host);
    }
    let shard = cluster.any_shard();
    let (host, changes) = (cluster.any_host(shard), cluster.random.below(5));
    cluster.bed.lose_power_after(host, changes);
    cluster.bed.start(host);
    cluster.await_health();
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
    delays: Delays,
}

impl Tool<'_> {
    fn next_delay_ms(&mut self) -> u64 {
        const LONGER_THAN_A_HOLD: u64 = 1200;
        match self.delays {
            Delays::Random => match self.cluster.random.below(100) {
                0 => LONGER_THAN_A_HOLD,
                _ => pick(&mut self.cluster.random, &[0, 1, 20, 250]),
            },
            #[cfg(test)]
            Delays::OneAfter(0) => {
                self.delays = Delays::None;
                2 * LONGER_THAN_A_HOLD
            }
            #[cfg(test)]
            Delays::OneAfter(count) => {
                self.delays = Delays::OneAfter(count - 1);
                0
            }
            #[cfg(test)]
            Delays::None => 0,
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
        let delay = self.next_delay_ms();
        self.sleep(Duration::from_millis(delay));
        if self.crash_in == Some(0) {
            self.cluster.bed.start(connection.0);
        }
        self.crash_in = self.crash_in.and_then(|count| count.checked_sub(1));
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
        self.cluster
            .bed
            .receive_frame(*connection)
            .map(|frame| frame.slice(4..))
            .ok_or_else(closed)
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
        self.cluster
            .bed
            .workload
            .resume(time + Duration::from_secs(1));
        self.cluster.bed.run_at_most(time, |_| false);
    }
}
