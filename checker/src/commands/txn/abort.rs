//! `fencepost txn abort`.

use fencepost_admin::txn::{self, Abort, Outcome};
use fencepost_client::Cluster;
use fencepost_incident::evidence::printable;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_report;
use serde::Serialize;

use crate::failure;

#[derive(Serialize)]
struct Report<'a> {
    transactional_id: &'a str,
    producer_id: i64,
    producer_epoch: i16,
    outcome: Outcome,
}

pub(super) fn run(cluster: &mut Cluster, id: &str, json: bool) -> Result<Exit, Failure> {
    let Abort { outcome, producer } = txn::abort(cluster, id);
    let shown = printable(id);
    let producer = producer.map_err(|error| match outcome {
        Outcome::Committed => failure::about(
            &format!("{shown} is committing and cannot be aborted"),
            &error,
        ),
        Outcome::Aborted => failure::about(&format!("{shown} is still aborting"), &error),
        Outcome::NothingOpen | Outcome::Unknown => failure::about(&shown, &error),
    })?;
    let report = Report {
        transactional_id: id,
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        outcome,
    };
    print_report(json, true, &report, |_| {
        let (epoch, outcome) = (producer.epoch, text(outcome));
        format!("Fenced the producer of {shown}; the epoch is now {epoch}.\n{outcome}\n")
    })
}

const fn text(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::NothingOpen => {
            "The coordinator had no open transaction. `fencepost txn hanging` finds those that only a partition holds; the \
             new epoch has erased their outcome, so aborting one needs --force."
        }
        Outcome::Aborted => "Its open transaction was aborted.",
        Outcome::Committed => {
            "Its transaction was COMMITTED: the coordinator had already decided to commit it."
        }
        Outcome::Unknown => "Its transaction ended meanwhile; whether it committed is unknown.",
    }
}
