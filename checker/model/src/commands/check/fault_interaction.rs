//! Whether the faults of a run interacted, and whether that was expected.

use crate::select::Run;
use fencepost_runs::protocol::FaultInteraction;
use fencepost_spec_models::scenarios::pairs::FaultCombination;
use fencepost_spec_models::scenarios::pairs::found;
use serde::Serialize;

/// Whether the faults of a pair interacted.
#[derive(Debug, Serialize)]
pub(super) struct Interaction {
    /// The number of states that are reachable only with both faults.
    pub states: u64,
    /// Whether any such states are expected.
    pub expected: bool,
    /// The shortest path to one, if the scenario was selected by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub way: Vec<String>,
}

impl Interaction {
    /// There is no expectation under rules other than Kafka's.
    pub(super) fn of((entry, rules): &Run, changed: bool, met: &FaultInteraction) -> Option<Self> {
        let known = found::recorded(FaultCombination::of(entry)?, *rules);
        let states = met.mattered;
        let expected = match known.filter(|_| !changed) {
            Some(known) => known.meet,
            None => states > 0,
        };
        let actions = met.way.iter().flat_map(|path| &path.actions);
        let path = actions.map(|it| it.line().to_string()).collect();
        Some(Self {
            states,
            expected,
            way: path,
        })
    }

    /// Whether it is as expected.
    pub(super) fn is_ok(&self) -> bool {
        (self.states > 0) == self.expected
    }
}
