//! The seed's own workload, which is in flight at each of the operator's steps.
//!
//! Between two recoveries, its history must pass the history checker. A recovery starts a new history, in which one transaction
//! stands for everything that has survived.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost::types::TransactionVersion;

use super::deployment::Deployment;
use crate::client::{self, Context, records};
use crate::history::{self, Event, Key, Kind, Sent, Txn, Value, What};
use crate::requests::metadata;
use crate::topology::CONTROLLER;
use crate::workload::DEADLINE;

/// Records that `read_committed` consumers have received, with their offsets.
pub(super) type Records = BTreeSet<(Key, i64, Value)>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The script runs alone in this seed, so that it also meets idle leaders.
    #[default]
    Absent,
    Running,
    /// For a recovery, as the guide requires.
    Stopped,
}

#[derive(Default)]
pub(super) struct Load {
    phase: Phase,
    /// The records of every transaction whose producer never requested a commit. An old backup may bring any of them back.
    aborted: BTreeSet<Value>,
}

impl Load {
    pub(super) fn enable(&mut self, cluster: &mut Deployment) {
        if self.phase != Phase::Absent {
            return;
        }
        let is_compacted = cluster.random.chance(25);
        run(cluster, "creating the workload's topics", |context| {
            client::create_topics(context, is_compacted)
        });
        self.phase = Phase::Running;
    }

    /// Returns while the clients are at work.
    pub(super) fn apply(&self, cluster: &mut Deployment) {
        if self.phase == Phase::Running {
            let [before, after] =
                [(); 2].map(|()| Duration::from_millis(100 + cluster.random.below(1200)));
            cluster.bed.workload.resume(before + after);
            cluster.bed.run_at_most(before, |_| false);
        }
    }

    /// As [`Self::apply`], but mostly returns just as a transaction ends in this way, before its markers have arrived.
    pub(super) fn apply_until(&self, cluster: &mut Deployment, outcome: Kind) {
        const LONGEST: Duration = Duration::from_secs(3);
        if self.phase != Phase::Running || cluster.random.chance(25) {
            return self.apply(cluster);
        }
        let workload = &mut cluster.bed.workload;
        workload.resume(LONGEST);
        let shared = workload.shared.clone();
        let before = shared.borrow().history.len();
        cluster.bed.run_at_most(LONGEST, |_| {
            shared.borrow().history[before..]
                .last()
                .is_some_and(|event| event.kind == outcome && matches!(event.what, What::Txn(_)))
        });
        shared.borrow_mut().until = cluster.bed.now + LONGEST / 10;
    }

    /// Lets the clients finish, and checks their history.
    pub(super) fn check(&self, cluster: &mut Deployment) {
        if self.phase == Phase::Running {
            read_everything(cluster);
            let violations = history::check(&cluster.bed.workload.shared.borrow().history);
            assert!(violations.is_empty(), "{}", violations[0]);
        }
    }

    pub(super) fn stop(&mut self, cluster: &mut Deployment) {
        if self.phase == Phase::Running {
            cluster.bed.workload.kill();
            self.phase = Phase::Stopped;
        }
    }

    /// Some applications keep sending requests during a recovery. They are promised only that none of their transactions hangs.
    pub(super) fn overlook_clients(&self, cluster: &mut Deployment) {
        if self.phase == Phase::Stopped {
            cluster.bed.workload.start_swarm(Duration::from_secs(6));
        }
    }

    /// Checks what has survived a recovery. `restored` has what consumers had received before each shard's backup.
    pub(super) fn restart(
        &mut self,
        cluster: &mut Deployment,
        restored: &BTreeMap<usize, &Records>,
    ) {
        if self.phase != Phase::Stopped {
            return;
        }
        self.phase = Phase::Running;
        let shared = cluster.bed.workload.shared.clone();
        let before = received(cluster);
        let mut history = std::mem::take(&mut shared.borrow_mut().history);
        // Under TV1, a marker does not show which transaction of its epoch it ends, so a session that also commits is ambiguous.
        let is_v2 = cluster.bed.plan.workload.transaction_version == TransactionVersion::V2;
        let count = |process, kind| {
            history
                .iter()
                .filter(|it| {
                    (it.process, it.kind) == (process, kind) && matches!(it.what, What::Txn(_))
                })
                .count()
        };
        for event in &history {
            if let (Kind::Fail, What::Txn(transaction)) = (event.kind, &event.what)
                && (is_v2 || count(event.process, Kind::Fail) == count(event.process, Kind::Invoke))
            {
                self.aborted
                    .extend(transaction.sent.iter().map(|sent| sent.value));
            }
        }
        read_everything(cluster);
        let survivors = received(cluster);
        for key in client::beginning().into_keys() {
            let required = restored
                .get(&shard_of(cluster, &key))
                .copied()
                .unwrap_or(&before);
            let lost = required
                .difference(&survivors)
                .find(|record| record.0 == key);
            assert_eq!(
                lost, None,
                "a recovery loses a record that its backup does not lack"
            );
        }

        let exposed = survivors
            .iter()
            .find(|(.., value)| self.aborted.contains(value));
        assert_eq!(exposed, None, "a recovery commits an aborted record");
        let mut shared = shared.borrow_mut();
        let transaction = summary(survivors, &shared.history);
        // No recovery may reissue a producer ID and epoch.
        history.retain(|event| matches!(event.what, What::Init { .. }));
        let reads = std::mem::replace(&mut shared.history, history);
        for kind in [Kind::Invoke, Kind::Ok] {
            shared.record(Some(0), kind, What::Txn(transaction.clone()));
        }
        shared.history.extend(reads);
    }
}

/// Since the last recovery.
pub(super) fn received(cluster: &Deployment) -> Records {
    let shared = cluster.bed.workload.shared.borrow();
    let polls = shared.history.iter().filter_map(history::polled).flatten();
    polls
        .flat_map(|(key, records)| {
            records
                .iter()
                .map(|(offset, value)| (key.clone(), *offset, *value))
        })
        .collect()
}

/// A transaction that has written these records, and has processed those below the offsets with which `reads` ends.
fn summary(survivors: Records, reads: &[Event]) -> Txn {
    let Some(What::Assign { offsets, .. }) = reads.last().map(|event| &event.what) else {
        unreachable!("the committed offsets are read last");
    };
    let mut transaction = Txn {
        offsets: offsets.clone(),
        ..Txn::default()
    };
    for (key, offset, value) in survivors {
        if offsets
            .get(&key)
            .is_some_and(|committed| offset < *committed)
        {
            transaction
                .polled
                .entry(key.clone())
                .or_default()
                .push((offset, value));
        }
        let offset = Some(offset);
        transaction.sent.push(Sent { key, value, offset });
    }
    transaction
}

fn shard_of(cluster: &mut Deployment, key: &str) -> usize {
    let (topic, partition) = records::parts(key);
    let response = cluster.retry("Metadata", |cluster| {
        let host = cluster.any_host(CONTROLLER);
        cluster.succeed(host, 12, &metadata(topic))
    });
    cluster.shard_of(
        response.topics[0].partitions[partition as usize]
            .leader_id
            .0,
    )
}

fn read_everything(cluster: &mut Deployment) {
    await_clients(cluster, "the workload");
    // A commit that a crashed producer has sent may still arrive, but the consumer waits for every open transaction.
    run(
        cluster,
        "reading the workload's topics and offsets",
        client::look_back,
    );
}

fn run<F: Future<Output = ()> + 'static>(
    cluster: &mut Deployment,
    what: &str,
    client: impl FnOnce(Context) -> F,
) {
    let workload = &mut cluster.bed.workload;
    workload.shared.borrow_mut().until = Duration::MAX;
    workload.spawn(client, 300);
    await_clients(cluster, what);
}

fn await_clients(cluster: &mut Deployment, what: &str) {
    let has_finished = cluster
        .bed
        .run_at_most(DEADLINE, |bed| bed.workload.is_idle());
    assert!(has_finished, "{what} does not finish");
}
