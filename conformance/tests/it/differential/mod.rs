//! Differential test: Fencepost and Apache Kafka receive the same seeded request sequences, and every response field must be
//! equal or be covered by the allow-list. `README.md` lists what is not compared. Nor does it send the
//! requests that Kafka never responds to (Produce with null records, some repeated entries, AddPartitionsToTxn without a transaction),
//! or AddRaftVoter with an empty listener name, after which Kafka 4.4.0 stopped accepting connections.
//!
//! Kafka finishes some work after it responds, such as writing markers and applying metadata, so the test waits for that work after
//! each request.
//!
//! | Value | Comparison |
//! |---|---|
//! | Topic, producer, member, fetch session, node, directory and cluster IDs; leader and coordinator epochs; the log directory | They must correspond one to one throughout a sequence |
//! | Times from a broker's clock | Both must lie between the start of the sequence and the response; a delete horizon one day later |
//! | The port | Each broker must report its own |
//! | Array order | Ignored, except for batches, records, headers and config synonyms |
//! | Record batches | Compared after decompression. Kafka's truncated last batch is dropped; Fencepost sends none |
//!
//! | Variable | Effect |
//! |---|---|
//! | `DIFFERENTIAL_SCALE=6` | The long run: six times as many seeds |
//! | `DIFFERENTIAL_ONLY=groups,log:7` | Selects [`workloads`], or one seed of a workload |
//! | `DIFFERENTIAL_TRACE=1` | Prints every request and both responses |
//! | `DIFFERENTIAL_KAFKA=IP:PORT` | Uses a running, disposable Kafka with `both.properties` and `kafka.properties`. Skips restarts |
//! | `DIFFERENTIAL_SECURED_KAFKA=IP:PORT,IP:PORT` | The same for the authorization test: a PLAINTEXT and a SASL listener, with `secured.properties` |
//! | `FENCEPOST_RECORD=1` | Regenerates the table in `README.md` from the allow-list |

mod allowed;
mod boundary;
mod brokers;
mod client;
mod compare;
mod configs;
mod records;
mod schema;
mod session;
mod value;
mod workloads;

use std::env;
use std::ops::Range;

use crate::cluster;
use allowed::ALLOWED;
use brokers::{Fencepost, Kafka};
use session::{Outcome, Session, advertised};
use workloads::{SECURED, WORKLOADS, Workload};

/// A difference counts if it occurs in this many consecutive runs of its sequence, or if Fencepost's responses vary between them.
const ATTEMPTS: usize = 3;

#[test]
fn responses_match_apache_kafka() {
    compare(WORKLOADS, "DIFFERENTIAL_KAFKA", false);
}

#[test]
#[ignore = "nightly"]
fn authorization_matches_apache_kafka() {
    compare(SECURED, "DIFFERENTIAL_SECURED_KAFKA", true);
}

fn compare(workloads: &[Workload], running_at: &str, is_secured: bool) {
    let only = env::var("DIFFERENTIAL_ONLY").ok();
    let is_selected = |it: &Workload| !seeds(it, only.as_deref()).is_empty();
    assert!(
        WORKLOADS.iter().chain(SECURED).any(is_selected),
        "no sequence was selected"
    );
    if !workloads.iter().any(is_selected) {
        return;
    }
    let _permit = cluster::Permit::wait();
    let Some(mut kafka) = cluster::started(Kafka::start(env::var(running_at).ok(), is_secured))
    else {
        return;
    };
    let mut total = Outcome::default();
    for workload in workloads {
        if workload.name == "restart" && !kafka.can_restart() {
            println!("skipped: restart, because the test did not start this Kafka");
            continue;
        }
        for seed in seeds(workload, only.as_deref()) {
            run(&mut kafka, workload, seed, &mut total);
        }
    }
    println!(
        "compared {} responses in {} API versions",
        total.compared.values().sum::<usize>(),
        total.compared.len()
    );
    assert!(!total.compared.is_empty(), "no sequence was selected");
    assert!(
        total.unexpected.is_empty(),
        "{} kinds of difference, printed above",
        total.unexpected.len()
    );
    if only.is_none() && !is_secured {
        for (api, versions) in advertised(&kafka, &mut Fencepost::start(&kafka, true)) {
            for version in versions {
                assert!(
                    total.compared.contains_key(&(api.clone(), version)),
                    "{api} v{version} is advertised, but no workload sends it"
                );
            }
        }
        for (_, entry) in ALLOWED
            .iter()
            .enumerate()
            .filter(|(index, _)| !total.allowed.contains(index))
        {
            println!("allow-list entry not needed in this run: {}", entry.case);
        }
    }
}

/// `only` lists workloads, or single sequences as `WORKLOAD:SEED`.
fn seeds(workload: &Workload, only: Option<&str>) -> Range<u64> {
    let number = |text: &str| text.parse::<u64>().expect("a number");
    let mut selected = only.unwrap_or(workload.name).split(',');
    match selected
        .find_map(|it| it.strip_prefix(workload.name))
        .map(|it| it.strip_prefix(':'))
    {
        None => 0..0,
        Some(Some(seed)) => number(seed)..number(seed) + 1,
        Some(None) => {
            0..workload.sequences * env::var("DIFFERENTIAL_SCALE").map_or(1, |it| number(&it))
        }
    }
}

/// Runs one sequence, repeating it while it shows a new difference: the barriers cannot rule out every race inside Kafka.
fn run(kafka: &mut Kafka, workload: &Workload, seed: u64, total: &mut Outcome) {
    let sequence = format!("{}:{seed}", workload.name);
    let mut attempt = || {
        let mut session = Session::new(kafka, seed, workload.is_member);
        if (workload.run)(&mut session, seed).is_err() {
            println!("{sequence} ended early, because the brokers' states may have diverged");
        }
        session.finish()
    };
    let mut outcome = attempt();
    let mut new = std::mem::take(&mut outcome.unexpected);
    new.retain(|summary, _| !total.unexpected.contains_key(summary));
    for _ in 1..ATTEMPTS {
        if new.is_empty() {
            break;
        }
        let previous = std::mem::replace(&mut outcome, attempt());
        if let Some(change) = previous.nondeterminism(&outcome) {
            println!("INTERMITTENT {sequence}: Fencepost returned {change}");
            break;
        }
        for (summary, details) in new.extract_if(.., |it, _| !outcome.unexpected.contains_key(it)) {
            println!("INCONCLUSIVE {sequence} did not repeat {summary} {details}");
        }
    }
    for (summary, details) in &new {
        println!("DIFFERENCE {sequence} {summary} {details}");
    }
    total.unexpected.extend(new);
    total.allowed.extend(outcome.allowed);
    for (version, count) in outcome.compared {
        *total.compared.entry(version).or_default() += count;
    }
}
