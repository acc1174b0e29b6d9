//! Whether the faults of a run met, and whether they were to.

use crate::select::Run;
use fencepost_runs::Met;
use fencepost_spec::scenario::pairs::found;
use fencepost_spec::trace::Line;
use serde::Serialize;

/// Whether the faults of a pair met.
#[derive(Debug, Serialize)]
pub struct Meeting {
    /// States that no run reaches without one of them.
    pub states: u64,
    /// Whether there are to be any.
    pub expected: bool,
    /// The shortest way to one, where the scenario was asked for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub way: Vec<String>,
}

impl Meeting {
    /// With other rules than Kafka's, nobody knows.
    pub fn of((entry, rules): Run, changed: bool, met: &Met) -> Option<Self> {
        let known = found::of(entry.strike()?, rules);
        let states = met.mattered;
        let expected = match known.filter(|_| !changed) {
            Some(known) => known.meet,
            None => states > 0,
        };
        let actions = met.way.iter().flat_map(|way| &way.actions);
        let way = actions.map(|it| Line::from(it).to_string()).collect();
        Some(Self {
            states,
            expected,
            way,
        })
    }

    /// Whether it is as expected.
    pub fn is_ok(&self) -> bool {
        (self.states > 0) == self.expected
    }
}
