//! Checks a history written by a simulation or an external test.

use std::path::Path;

use fencepost_simulation::history::{What, check, read};
use serde::Serialize;

use fencepost_model::exit::{Exit, Failure};
use fencepost_model::input;
use fencepost_model::numbers::several;
use fencepost_model::output::{bold, print_report};

#[derive(Serialize)]
struct Report {
    history: String,
    events: usize,
    transactions: usize,
    violations: Vec<Violation>,
}

#[derive(Serialize)]
struct Violation {
    property: &'static str,
    #[serde(rename = "says")]
    description: String,
}

/// Reports the anomalies in a history.
pub(super) fn run(path: &Path, json: bool) -> Result<Exit, Failure> {
    let history = read(&input::text(path)?).map_err(|error| Failure::in_file(path, error))?;
    let count = |is_it: fn(&What) -> bool| history.iter().filter(|it| is_it(&it.what)).count();
    // Each transaction has one start event and one end event.
    let transactions = count(|it| matches!(it, What::Txn(_))).div_ceil(2);
    if transactions == 0 || count(|it| matches!(it, What::Poll(_))) == 0 {
        let error = "no verdict: expected transactions, and a consumer that read every partition to its end";
        return Err(Failure::in_file(path, error));
    }
    let violations: Vec<Violation> = check(&history)
        .into_iter()
        .map(|it| Violation {
            property: it.property.name(),
            description: it.description,
        })
        .collect();
    let ok = violations.is_empty();
    let report = Report {
        history: path.display().to_string(),
        events: history.len(),
        transactions,
        violations,
    };
    print_report(json, ok, &report, text)
}

fn text(report: &Report) -> String {
    let mut text = String::new();
    for it in &report.violations {
        text += &format!("{}: {}\n", bold(it.property), it.description);
    }
    text += &format!(
        "{}, {}: {}\n",
        several(report.events, "event"),
        several(report.transactions, "transaction"),
        several(report.violations.len(), "violation")
    );
    text
}
