//! What a broker did while it replayed a trace, in the model's terms.

use std::sync::OnceLock;

use fencepost_spec::actors::partition::Partition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::types::Identity;

use super::case::Script;
use super::context::{Outcome, TestContext};
use crate::oracle::Suspicion;

/// The responses and logs of a replay that agreed with the model.
#[derive(Clone, Debug)]
pub struct Observation {
    /// The error code of each response, and the producer ID and epoch that it assigned.
    pub responses: Vec<(ErrorCode, Option<Identity>)>,
    /// The data partitions, then the offsets partition.
    pub partitions: Vec<Partition>,
    /// The first request whose response is impossible under the trace's rules, in any order of the broker's internal steps.
    pub refutation: Option<String>,
}

/// A script that keeps its observation.
#[derive(Debug)]
pub(super) struct Observed {
    pub script: Box<dyn Script>,
    pub observation: OnceLock<Observation>,
}

impl Script for Observed {
    fn execute(&self, s: &mut TestContext) -> Outcome {
        self.script.execute(s)?;
        // The script has compared the logs, so all the states that remain possible have the broker's.
        let partitions = s
            .oracle
            .any_state()
            .into_iter()
            .flat_map(|state| &state.partitions);
        self.observation.get_or_init(|| Observation {
            responses: s
                .responses
                .iter()
                .map(|response| (response.error, response.identity))
                .collect(),
            partitions: partitions
                .map(|partition| Partition::clone(partition))
                .collect(),
            refutation: match &s.suspicion {
                Suspicion::Refuted(exchange) => Some(exchange.clone()),
                Suspicion::Open(_) | Suspicion::Untestable => None,
            },
        });
        Ok(())
    }
}
