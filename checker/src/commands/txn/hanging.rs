//! `fencepost txn hanging`.

use fencepost_admin::txn::hanging::{Options, Report, Transaction, find};
use fencepost_client::Cluster;
use fencepost_incident::evidence::printable;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::several;
use fencepost_model::output::print_result;

use super::with_groups;
use crate::args::Hanging;
use crate::failure;

/// One unavailable broker can account for thousands of unchecked partitions.
const UNCHECKED_SHOWN: usize = 10;

pub(super) fn run(cluster: &mut Cluster, args: &Hanging, json: bool) -> Result<Exit, Failure> {
    let options = Options {
        abort: args.abort,
        min_age: args.min_age,
        force: args.force.clone(),
    };
    let report = find(cluster, &options).map_err(failure::of)?;
    let exit = exit(&report, args.abort);
    print_result(json, exit, &report, |report| text(report, args.abort))
}

fn exit(report: &Report, abort: bool) -> Exit {
    let remains = report.hanging.iter().any(|it| !it.aborted);
    match &report.failure {
        Some(error) if abort || !remains => failure::of(error.clone()).exit(),
        _ if remains => Exit::Finding,
        _ if report.inconclusive.is_empty() && !report.is_blind() => Exit::AsExpected,
        _ => Exit::Usage,
    }
}

fn text(report: &Report, abort: bool) -> String {
    let rows = report.hanging.iter().chain(&report.inconclusive);
    let mut text: String = rows.map(line).collect();
    for (partition, cause) in report.not_checked.iter().take(UNCHECKED_SHOWN) {
        text += &format!("{}: not checked: {cause}\n", printable(partition));
    }
    if !report.hanging.is_empty() {
        let found = several(report.hanging.len(), "hanging transaction");
        let eligible = report.hanging.iter().filter(|it| it.reason.is_none());
        let eligible = eligible.count();
        text += &match abort {
            true => format!("{found}, {eligible} aborted\n"),
            false => {
                format!("{found}; with --abort, this command would abort {eligible}\n")
            }
        };
    }
    if !report.inconclusive.is_empty() || !report.not_checked.is_empty() {
        text += &format!(
            "inconclusive: {} and {} could not be checked\n",
            several(report.inconclusive.len(), "open transaction"),
            several(report.not_checked.len(), "partition")
        );
    }
    if report.is_blind() {
        text += "inconclusive: this client sees no topic in the cluster\n";
    }
    if text.is_empty() {
        text += "no hanging transaction\n";
    }
    if report.topics_may_be_hidden {
        text += "note: only the topics that ACLs let this client describe were checked\n";
    }
    text
}

fn line(row: &Transaction) -> String {
    let owner = match (&row.transactional_id, &row.state) {
        (Some(id), Some(state)) => printable(&format!("{id} is {state}")),
        _ => "no coordinator that responded lists it".to_owned(),
    };
    let outcome = match &row.reason {
        Some(reason) => format!("\n  not aborted: {reason}"),
        None if row.aborted => "; aborted".to_owned(),
        None => String::new(),
    };
    let warning = row.warning.map(|it| format!("\n  warning: {it}"));
    let warning = warning.unwrap_or_default();
    format!(
        "{} from offset {}: producer {} at epoch {}; {owner}{outcome}{warning}\n",
        printable(&with_groups(&row.partition, &row.groups)),
        row.start_offset,
        row.producer_id,
        row.producer_epoch
    )
}
