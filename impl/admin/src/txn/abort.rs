//! Fences the producer of a transactional ID with InitProducerId, which aborts an undecided transaction.

use fencepost_client::{Cluster, Connection, InitProducerId, Producer, RequestError};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::InitProducerIdRequest;
use serde::Serialize;

use super::Result;
use super::coordinators::describe_on;

/// The outcome of the open transaction. The producer can still commit until it is fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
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
}

/// The result of [`abort`].
pub struct Abort {
    /// What became of the open transaction, even if its producer could not be fenced.
    pub outcome: Outcome,
    /// The new producer ID and epoch.
    pub producer: Result<Producer>,
}

/// Fences the producer of a transactional ID.
pub fn abort(cluster: &mut Cluster, id: &str) -> Abort {
    let mut outcome = Outcome::NothingOpen;
    let producer = cluster.on_coordinator(id, |coordinator| {
        // Describing first also keeps InitProducerId from creating a misspelt ID.
        let current = describe_on(coordinator, id)?;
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
    Abort { outcome, producer }
}

fn fence(coordinator: &mut Connection, id: &str, timeout_ms: i32) -> Result<Producer> {
    let request = InitProducerId {
        timeout_ms,
        ..InitProducerId::plain(id)
    };
    let version = coordinator.version::<InitProducerIdRequest>(0..=4)?;
    let response = coordinator.init_producer_id(version, request)?;
    RequestError::check("InitProducerId", response.error.0).map(|()| response.producer)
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
