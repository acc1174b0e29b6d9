//! `fencepost txn hanging`: transactions that a partition holds open and no coordinator will end (KIP-664).
//!
//! The order of the requests is the argument: partitions, coordinators, partitions again. A transaction that is open at the
//! same offset both times was open while its coordinator responded, so a healthy one is in that response.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_conformance::suite::wire::TopicPartition;
use serde::Serialize;

use super::cluster::{Cluster, TRANSACTION_STATE};
use super::coordinators;
use super::error::Error;
use super::producers::{self, OpenTransaction};
use super::text::{age_ms, named, printable};
use super::verdict::{Evidence, Verdict, decide};
use crate::args::Hanging;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::several;
use fencepost_model::output::{say, say_json};

/// Lets in-flight markers arrive, and reveals a producer that is still writing, regardless of its timestamps.
const SETTLE: Duration = Duration::from_secs(1);
/// One unavailable broker can account for thousands of unchecked partitions.
const UNCHECKED_SHOWN: usize = 10;

/// An open transaction that its coordinator did not confirm as healthy.
struct Suspect {
    partition: TopicPartition,
    open: OpenTransaction,
    verdict: Verdict,
    /// The transactional ID and its state.
    owner: Option<(String, String)>,
}

#[derive(Default, Serialize)]
struct Report {
    hanging: Vec<Row>,
    /// Open transactions whose coordinator state is unknown.
    inconclusive: Vec<Row>,
    /// Partitions that could not be described, with the cause.
    not_checked: BTreeMap<String, String>,
    /// Metadata omits the topics that the caller may not describe.
    topics_may_be_hidden: bool,
    /// The exit status of the first failed request.
    #[serde(skip)]
    failure: Option<Exit>,
}

#[derive(Serialize)]
struct Row {
    partition: String,
    start_offset: i64,
    producer_id: i64,
    producer_epoch: i16,
    transactional_id: Option<String>,
    state: Option<String>,
    /// Age of the last batch's timestamp.
    idle_ms: Option<i64>,
    aborted: bool,
    /// Why `--abort` did not, or would not, abort it.
    reason: Option<String>,
}

pub fn run(cluster: &mut Cluster, args: &Hanging, json: bool) -> Result<Exit, Failure> {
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
    let suspects = suspects(cluster, open);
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
        let mut row = Row::new(&suspect, &current, args);
        if args.abort && row.reason.is_none() {
            match producers::abort(cluster, &suspect.partition, &current) {
                Ok(()) => row.aborted = true,
                Err(error) => {
                    row.reason = Some(format!("the abort is unconfirmed: {error}"));
                    report.failed(error);
                }
            }
        }
        match suspect.verdict {
            Verdict::Inconclusive(_) if !row.aborted => report.inconclusive.push(row),
            _ => report.hanging.push(row),
        }
    }
    let exit = report.exit(args.abort);
    match json {
        true => say_json(exit == Exit::AsExpected, &report)?,
        false => say(&report.text(args.abort))?,
    }
    Ok(exit)
}

type Open = BTreeMap<TopicPartition, Vec<OpenTransaction>>;

fn suspects(cluster: &mut Cluster, open: Open) -> Vec<Suspect> {
    let ids: BTreeSet<i64> = open.values().flatten().map(|it| it.producer.id).collect();
    if ids.is_empty() {
        return Vec::new();
    }
    let listing = coordinators::list(cluster, &Vec::from_iter(ids));
    let doubt = listing.doubt();
    let unlisted = doubt.as_deref().map_or(Evidence::Absent, Evidence::Unknown);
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
fn objection(suspect: &Suspect, current: &OpenTransaction, args: &Hanging) -> Option<String> {
    let id = current.producer.id;
    let is_forced = args.force.contains(&id);
    match &suspect.verdict {
        Verdict::Healthy | Verdict::ProducerActive => {
            let advice = "its producer has a transaction in progress; fence it first with `fencepost txn abort`";
            return Some(advice.to_owned());
        }
        Verdict::PossiblyCommitted if !is_forced => {
            return Some(format!(
                "it may be a commit whose marker was lost (KAFKA-20734); --force {id} discards its records"
            ));
        }
        Verdict::Inconclusive(reason) if !is_forced => {
            return Some(format!("its coordinator's state is unknown ({reason})"));
        }
        Verdict::Hanging | Verdict::PossiblyCommitted | Verdict::Inconclusive(_) => {}
    }
    if *current != suspect.open {
        return Some("its producer is still writing".to_owned());
    }
    let idle = age_ms(current.last_timestamp).map(|ms| Duration::from_millis(ms.unsigned_abs()));
    (idle.unwrap_or_default() < args.min_age).then(|| match idle {
        Some(idle) => format!(
            "its last write was {} s ago, and --min-age is {} s",
            idle.as_secs(),
            args.min_age.as_secs()
        ),
        None => "its records have no timestamp; --min-age 0 skips the age check".to_owned(),
    })
}

impl Row {
    fn new(suspect: &Suspect, current: &OpenTransaction, args: &Hanging) -> Self {
        let (transactional_id, state) = suspect.owner.clone().unzip();
        Self {
            partition: named(&suspect.partition),
            start_offset: current.start_offset,
            producer_id: current.producer.id,
            producer_epoch: current.producer.epoch,
            transactional_id,
            state,
            idle_ms: age_ms(current.last_timestamp),
            aborted: false,
            reason: objection(suspect, current, args),
        }
    }

    fn text(&self) -> String {
        let owner = match (&self.transactional_id, &self.state) {
            (Some(id), Some(state)) => printable(&format!("{id} is {state}")),
            _ => "no coordinator lists it".to_owned(),
        };
        let outcome = match &self.reason {
            Some(reason) => format!("\n  not aborted: {reason}"),
            None if self.aborted => "; aborted".to_owned(),
            None => String::new(),
        };
        format!(
            "{} from offset {}: producer {} at epoch {}; {owner}{outcome}\n",
            printable(&self.partition),
            self.start_offset,
            self.producer_id,
            self.producer_epoch
        )
    }
}

impl Report {
    /// Describes partitions, and records those that fail.
    fn describe(&mut self, cluster: &mut Cluster, partitions: Vec<TopicPartition>) -> Open {
        let mut open = Open::new();
        for (partition, result) in producers::open_transactions(cluster, partitions) {
            match result {
                Ok(transactions) => open.extend([(partition, transactions)]),
                Err(error) => {
                    self.not_checked
                        .insert(named(&partition), error.to_string());
                    self.failed(error);
                }
            }
        }
        open
    }

    fn failed(&mut self, error: Error) {
        self.failure.get_or_insert(Failure::from(error).exit());
    }

    fn exit(&self, abort: bool) -> Exit {
        let remains = self.hanging.iter().any(|it| !it.aborted);
        match self.failure {
            Some(exit) if abort || !remains => exit,
            _ if remains => Exit::Finding,
            _ if self.inconclusive.is_empty() => Exit::AsExpected,
            _ => Exit::Usage,
        }
    }

    fn text(&self, abort: bool) -> String {
        let rows = self.hanging.iter().chain(&self.inconclusive);
        let mut text: String = rows.map(Row::text).collect();
        for (partition, cause) in self.not_checked.iter().take(UNCHECKED_SHOWN) {
            text += &format!("{}: not checked: {cause}\n", printable(partition));
        }
        if !self.hanging.is_empty() {
            let found = several(self.hanging.len(), "hanging transaction");
            let eligible = self.hanging.iter().filter(|it| it.reason.is_none()).count();
            text += &match abort {
                true => format!("{found}, {eligible} aborted\n"),
                false => {
                    format!("{found}; `fencepost txn hanging --abort` would abort {eligible}\n")
                }
            };
        }
        if !self.inconclusive.is_empty() || !self.not_checked.is_empty() {
            text += &format!(
                "inconclusive: {} and {} could not be checked\n",
                several(self.inconclusive.len(), "open transaction"),
                several(self.not_checked.len(), "partition")
            );
        }
        if text.is_empty() {
            text += "no hanging transaction\n";
        }
        if self.topics_may_be_hidden {
            text += "note: only the topics that ACLs let this client describe were checked\n";
        }
        text
    }
}
