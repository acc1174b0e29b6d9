//! `fencepost txn abort`: fences the producer of a transactional ID with InitProducerId, which aborts an undecided transaction.

use fencepost_conformance::suite::wire::{Connection, InitProducerId, Producer};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::InitProducerIdRequest;
use serde::Serialize;

use super::cluster::Cluster;
use super::coordinators::describe;
use super::error::{Result, check};
use super::text::printable;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{say, say_json};

/// The outcome of the open transaction. The producer can still commit until it is fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    NothingOpen,
    Aborted,
    Committed,
    /// It was open, and the coordinator's decision was not observed.
    Unknown,
}

impl Outcome {
    fn after(self, state: &str) -> Self {
        match (self, state) {
            (_, "Empty") | (Self::NothingOpen, "CompleteCommit" | "CompleteAbort") => self,
            (_, "PrepareCommit" | "CompleteCommit") => Self::Committed,
            (_, "PrepareAbort" | "CompleteAbort") => Self::Aborted,
            _ => Self::Unknown,
        }
    }

    const fn text(self) -> &'static str {
        match self {
            Self::NothingOpen => {
                "The coordinator had no open transaction. `fencepost txn hanging` finds those that only a partition holds."
            }
            Self::Aborted => "Its open transaction was aborted.",
            Self::Committed => {
                "Its transaction was COMMITTED: the coordinator had already decided to commit it."
            }
            Self::Unknown => "Its transaction ended meanwhile; whether it committed is unknown.",
        }
    }
}

#[derive(Serialize)]
struct Report<'a> {
    transactional_id: &'a str,
    producer_id: i64,
    producer_epoch: i16,
    outcome: Outcome,
}

pub fn run(cluster: &mut Cluster, id: &str, json: bool) -> Result<Exit, Failure> {
    let mut outcome = Outcome::NothingOpen;
    let producer = cluster.on_coordinator(id, |coordinator| {
        // Describing first also keeps InitProducerId from creating a misspelt ID.
        let current = describe(coordinator, id)?;
        outcome = outcome.after(&current.state);
        let fenced = match fence(coordinator, id, current.timeout_ms) {
            // Two-phase commit, or a lowered transaction.max.timeout.ms. The next producer sets its own timeout.
            Err(error) if error.is(ResponseError::InvalidTransactionTimeout) => {
                fence(coordinator, id, 1)
            }
            result => result,
        };
        let is_busy = matches!(&fenced, Err(it) if it.is(ResponseError::ConcurrentTransactions));
        if is_busy && outcome == Outcome::NothingOpen {
            // A transaction began after the description.
            outcome = Outcome::Unknown;
        }
        fenced
    });
    let shown = printable(id);
    let producer = producer.map_err(|error| match outcome {
        Outcome::Committed => error.about(&format!("{shown} is committing and cannot be aborted")),
        Outcome::Aborted => error.about(&format!("{shown} is still aborting")),
        Outcome::NothingOpen | Outcome::Unknown => error.about(&shown),
    })?;
    if json {
        let report = Report {
            transactional_id: id,
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            outcome,
        };
        say_json(true, &report)?;
    } else {
        let (epoch, outcome) = (producer.epoch, outcome.text());
        say(&format!(
            "Fenced the producer of {shown}; the epoch is now {epoch}.\n{outcome}\n"
        ))?;
    }
    Ok(Exit::AsExpected)
}

fn fence(coordinator: &mut Connection, id: &str, timeout_ms: i32) -> Result<Producer> {
    let request = InitProducerId {
        timeout_ms,
        ..InitProducerId::plain(id)
    };
    let version = coordinator.version::<InitProducerIdRequest>(0..=4)?;
    let response = coordinator.init_producer_id(version, request)?;
    check("InitProducerId", response.error.0).map(|()| response.producer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_observed_abort_is_reported_as_one() {
        for (states, expected) in [
            ("CompleteCommit", Outcome::NothingOpen),
            ("Ongoing PrepareAbort CompleteAbort Empty", Outcome::Aborted),
            ("Ongoing CompleteCommit", Outcome::Committed),
            ("PrepareCommit", Outcome::Committed),
            ("PrepareCommit Ongoing CompleteAbort", Outcome::Aborted),
            ("Ongoing", Outcome::Unknown),
        ] {
            let outcome = states.split(' ').fold(Outcome::NothingOpen, Outcome::after);
            assert_eq!(outcome, expected, "{states}");
        }
    }
}
