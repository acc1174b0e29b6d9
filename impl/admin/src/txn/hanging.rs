//! Transactions that a partition holds open, and that no coordinator will end (KIP-664) or that are past their deadline.
//!
//! The order of the requests is the argument: partitions, coordinators, partitions again. A transaction that is open at the
//! same offset both times was open while its coordinator responded, so a healthy one is in that response.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_client::{Cluster, RequestError, TopicPartition};
use serde::Serialize;

use super::producers::{self, OpenTransaction};
use super::verdict::{Evidence, Verdict, decide};
use super::{PendingGroups, Result, TRANSACTION_STATE, age_ms, coordinators, partition_name};

/// Lets in-flight markers arrive, and reveals a producer that is still writing, regardless of its timestamps.
const SETTLE: Duration = Duration::from_secs(1);

const UNRECORDED: &str = "no coordinator has a record of its outcome; if it is an older commit whose marker was lost (KAFKA-20734), \
                          an abort discards committed records";

/// Which hanging transactions to abort.
pub struct Options {
    /// Whether to write abort markers, or only to report which would be written.
    pub abort: bool,
    /// The minimum time since a transaction's last write.
    pub min_age: Duration,
    /// The producer IDs whose transactions are aborted even if they may have committed, or their coordinator's state is unknown.
    pub force: Vec<i64>,
}

/// An open transaction that its coordinator did not confirm as healthy.
struct Suspect {
    partition: TopicPartition,
    open: OpenTransaction,
    verdict: Verdict,
    /// The transactional ID and its state.
    owner: Option<(String, String)>,
}

#[derive(Default, Serialize)]
pub struct Report {
    pub hanging: Vec<Transaction>,
    /// Open transactions whose coordinator state is unknown.
    pub inconclusive: Vec<Transaction>,
    /// Partitions that could not be described, with the cause.
    pub not_checked: BTreeMap<String, String>,
    /// The number of partitions that were described.
    pub checked: usize,
    /// Metadata omits the topics that the caller may not describe.
    pub topics_may_be_hidden: bool,
    /// The first failed request.
    #[serde(skip)]
    pub failure: Option<RequestError>,
}

#[derive(Serialize)]
pub struct Transaction {
    pub partition: String,
    /// In a partition of `__consumer_offsets`, the groups whose offsets it holds pending.
    pub groups: Vec<String>,
    pub start_offset: i64,
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub transactional_id: Option<String>,
    pub state: Option<String>,
    /// Age of the last batch's timestamp.
    pub idle_ms: Option<i64>,
    pub aborted: bool,
    /// Why `--abort` did not, or would not, abort it.
    pub reason: Option<String>,
    /// Why an abort that needs no `--force` may still discard a commit.
    pub warning: Option<&'static str>,
}

/// Finds the hanging transactions, and aborts those that `options` allow.
pub fn find(cluster: &mut Cluster, options: &Options) -> Result<Report> {
    let is_secured = cluster.is_secured();
    let has_authorizer = cluster.on_any(|it| coordinators::has_authorizer(it, is_secured));
    let mut report = Report {
        topics_may_be_hidden: has_authorizer.unwrap_or(is_secured),
        ..Report::default()
    };
    let partitions = cluster.partitions();
    let partitions = partitions.filter(|it| it.topic != TRANSACTION_STATE);
    let partitions = partitions.cloned().collect();
    let open = report.describe(cluster, partitions);
    report.checked = open.len();
    let suspects = suspects(cluster, open);
    let groups = PendingGroups::read(cluster, suspects.iter().map(|it| &it.partition));
    if !suspects.is_empty() {
        std::thread::sleep(SETTLE);
        // Kafka's followers serve DescribeProducers too, so a former leader would respond with old state.
        cluster.refresh()?;
    }
    let partitions: BTreeSet<_> = suspects.iter().map(|it| it.partition.clone()).collect();
    let later = report.describe(cluster, partitions.into_iter().collect());
    for suspect in suspects {
        let later = later.get(&suspect.partition);
        let Some(current) = later.and_then(|it| suspect.open.find_in(it)) else {
            continue;
        };
        let mut row = Transaction::new(&suspect, &current, &groups, options);
        if options.abort && row.reason.is_none() {
            match producers::abort(cluster, &suspect.partition, &current) {
                Ok(()) => row.aborted = true,
                Err(error) => {
                    row.reason = Some(format!("the abort is unconfirmed: {error}"));
                    report.failure.get_or_insert(error);
                }
            }
        }
        match suspect.verdict {
            Verdict::Inconclusive(_) if !row.aborted => report.inconclusive.push(row),
            _ => report.hanging.push(row),
        }
    }
    Ok(report)
}

type Open = BTreeMap<TopicPartition, Vec<OpenTransaction>>;

fn suspects(cluster: &mut Cluster, open: Open) -> Vec<Suspect> {
    let ids: BTreeSet<i64> = open.values().flatten().map(|it| it.producer.id).collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let listing = coordinators::list(cluster, &Vec::from_iter(ids));
    let why_incomplete = listing.why_incomplete();
    let unlisted = why_incomplete
        .as_deref()
        .map_or(Evidence::Absent, Evidence::Unknown);
    let owners = listing.transactions.iter();
    let owners: BTreeMap<_, _> = owners.map(|it| (it.1.producer.id, it)).collect();
    let mut suspects = Vec::new();
    for (partition, transactions) in open {
        for open in transactions {
            let owner = owners.get(&open.producer.id).copied();
            let evidence = owner.map_or(unlisted, |(_, it)| Evidence::Described(it));
            suspects.push(Suspect {
                partition: partition.clone(),
                open,
                verdict: decide(&partition, open.producer.epoch, evidence),
                owner: owner.map(|(id, it)| (id.clone(), it.state.clone())),
            });
        }
    }
    suspects.retain(|it| it.verdict != Verdict::Healthy);
    suspects
}

/// Why the transaction must not be aborted.
fn objection(suspect: &Suspect, current: &OpenTransaction, options: &Options) -> Option<String> {
    let id = current.producer.id;
    let is_forced = options.force.contains(&id);
    match &suspect.verdict {
        Verdict::Healthy | Verdict::ProducerActive => {
            let advice = "its producer has a transaction in progress; fence it first with `fencepost txn abort`";
            return Some(advice.to_owned());
        }
        Verdict::OverdueTimeout => {
            let advice =
                "it is past its timeout; abort it at its coordinator with `fencepost txn abort`";
            return Some(advice.to_owned());
        }
        Verdict::OverdueCommit if !is_forced => {
            return Some(format!(
                "it is committed, but its marker is overdue; a new coordinator sends that again, and --force {id} discards its records"
            ));
        }
        Verdict::PossiblyCommitted if !is_forced => {
            return Some(format!(
                "it may be a commit whose marker was lost (KAFKA-20734); --force {id} discards its records"
            ));
        }
        Verdict::Superseded if !is_forced => {
            return Some(format!(
                "the coordinator has moved to a later epoch and no longer knows whether it committed (KAFKA-20734); --force {id} discards its records"
            ));
        }
        Verdict::Inconclusive(reason) if !is_forced => {
            return Some(format!("its coordinator's state is unknown ({reason})"));
        }
        Verdict::Hanging
        | Verdict::OverdueCommit
        | Verdict::OverdueAbort
        | Verdict::Unrecorded
        | Verdict::Superseded
        | Verdict::PossiblyCommitted
        | Verdict::Inconclusive(_) => {}
    }
    if *current != suspect.open {
        return Some("its producer is still writing".to_owned());
    }
    let idle = age_ms(current.last_timestamp).map(|ms| Duration::from_millis(ms.unsigned_abs()));
    (idle.unwrap_or_default() < options.min_age).then(|| match idle {
        Some(idle) => format!(
            "its last write was {} s ago, and --min-age is {} s",
            idle.as_secs(),
            options.min_age.as_secs()
        ),
        None => "its records have no timestamp; --min-age 0 skips the age check".to_owned(),
    })
}

impl Transaction {
    fn new(
        suspect: &Suspect,
        current: &OpenTransaction,
        groups: &PendingGroups,
        options: &Options,
    ) -> Self {
        let (transactional_id, state) = suspect.owner.clone().unzip();
        Self {
            partition: partition_name(&suspect.partition),
            groups: groups.of(&suspect.partition, current.producer.id),
            start_offset: current.start_offset,
            producer_id: current.producer.id,
            producer_epoch: current.producer.epoch,
            transactional_id,
            state,
            idle_ms: age_ms(current.last_timestamp),
            aborted: false,
            reason: objection(suspect, current, options),
            warning: (suspect.verdict == Verdict::Unrecorded).then_some(UNRECORDED),
        }
    }
}

impl Report {
    /// Whether ACLs may have hidden every topic, so that finding nothing means nothing.
    pub fn is_blind(&self) -> bool {
        self.topics_may_be_hidden && self.checked == 0 && self.not_checked.is_empty()
    }

    /// Describes partitions, and records those that fail.
    fn describe(&mut self, cluster: &mut Cluster, partitions: Vec<TopicPartition>) -> Open {
        let mut open = Open::new();
        for (partition, result) in producers::open_transactions(cluster, partitions) {
            match result {
                Ok(transactions) => open.extend([(partition, transactions)]),
                Err(error) => {
                    self.not_checked
                        .insert(partition_name(&partition), error.to_string());
                    self.failure.get_or_insert(error);
                }
            }
        }
        open
    }
}
