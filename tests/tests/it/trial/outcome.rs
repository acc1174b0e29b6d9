//! The results of the trial's runs, and the manual's table of them.

use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use fencepost_simulation::history::Polled;
use fencepost_simulation::history::Property::{AbortedRead, Duplicate, UnseenMessage};
use fencepost_tests::clients::Client;
use serde::{Deserialize, Serialize};

use super::application::Application;
use super::ledger::Ledger;

/// One application's part in a run.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct Outcome {
    pub client: String,
    pub commits: u64,
    lost: usize,
    aborted_reads: usize,
    duplicates: usize,
    /// Those three kinds, and any other.
    violations: Vec<String>,
    pub fatal_errors: Vec<String>,
    pub longest_stall: Duration,
}

impl Outcome {
    /// `polled` has every committed record of the application's topic.
    pub(super) fn new(application: &Application, ledger: &Ledger, polled: Polled) -> Self {
        let violations = ledger.violations(polled);
        let count = |property| {
            violations
                .iter()
                .filter(|it| it.property == property)
                .count()
        };
        Self {
            client: application.client.name.to_owned(),
            commits: application.commits(),
            lost: count(UnseenMessage),
            aborted_reads: count(AbortedRead),
            duplicates: count(Duplicate),
            violations: violations.iter().map(ToString::to_string).collect(),
            fatal_errors: ledger.fatal_errors.clone(),
            longest_stall: ledger.longest_stall,
        }
    }
}

/// Performs a run, and prints its outcomes. If `TRIAL_RESULTS` names a directory, they are kept there, and a run that it has is
/// not repeated.
pub(super) fn resumable(name: &str, run: impl FnOnce() -> Vec<Outcome>) -> Vec<Outcome> {
    let file = env::var_os("TRIAL_RESULTS").map(|it| Path::new(&it).join(format!("{name}.json")));
    let outcomes = match file.as_ref().map(fs::read) {
        Some(Ok(saved)) => serde_json::from_slice(&saved).unwrap(),
        Some(Err(_)) | None => run(),
    };
    if let Some(file) = file {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, serde_json::to_vec_pretty(&outcomes).unwrap()).unwrap();
    }
    report(name, &outcomes);
    outcomes
}

pub(super) fn report(run: &str, outcomes: &[Outcome]) {
    for outcome in outcomes {
        let Outcome {
            client,
            commits,
            longest_stall,
            ..
        } = outcome;
        let errors = outcome.fatal_errors.len();
        println!(
            "{run}: {client}: {commits} commits, {errors} fatal errors, longest stall {longest_stall:.1?}"
        );
        for problem in outcome.violations.iter().chain(&outcome.fatal_errors) {
            println!("  {problem}");
        }
    }
}

pub(super) fn assert_safe(outcomes: &[Outcome]) {
    for outcome in outcomes {
        // KafkaJS can repeat a record under a new sequence number, which no broker can detect.
        let is_kafkajs = outcome.client.starts_with("kafkajs");
        let tolerated = if is_kafkajs { outcome.duplicates } else { 0 };
        assert_eq!(outcome.violations.len(), tolerated, "{outcome:?}");
    }
}

pub(super) fn assert_unharmed(outcomes: &[Outcome]) {
    assert_safe(outcomes);
    for outcome in outcomes {
        assert!(outcome.fatal_errors.is_empty(), "{outcome:?}");
    }
}

/// A row for each client, from the runs without a fault, with the fence and without it.
pub(super) fn table(clients: &[&Client], runs: [&[Outcome]; 3]) -> String {
    let mut table = String::from(
        "| Client | Commits | Lost records | Aborted reads | Duplicates | Fatal errors: healthy / fence on / fence off | Longest stall: fence on / off (s) |\n\
         |---|--:|--:|--:|--:|--:|--:|\n",
    );
    for Client { name, .. } in clients {
        let own = runs.map(|run| Vec::from_iter(run.iter().filter(|it| it.client == *name)));
        let total = |count: fn(&Outcome) -> usize| -> usize {
            own.iter().flatten().map(|it| count(it)).sum()
        };
        let commits = total(|it| it.commits as usize);
        let lost = total(|it| it.lost);
        let aborted = total(|it| it.aborted_reads);
        let duplicates = total(|it| it.duplicates);
        let fatal = own.each_ref().map(|run| {
            let errors = run.iter().flat_map(|it| &it.fatal_errors);
            errors.count().to_string()
        });
        let [_, on, off] = own.map(|run| {
            let longest = run.iter().map(|it| it.longest_stall).max();
            longest.unwrap_or_default().as_secs_f64()
        });
        let fatal = fatal.join(" / ");
        table += &format!(
            "| {name} | {commits} | {lost} | {aborted} | {duplicates} | {fatal} | {on:.0} / {off:.0} |\n"
        );
    }
    table
}
