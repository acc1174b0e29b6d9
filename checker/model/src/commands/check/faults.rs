//! Runs that combine faults: whether those interacted, and which combinations random walks have sampled.

use crate::numbers::several;
use crate::select::Run;
use fencepost_runs::FaultCoverage;
use fencepost_runs::protocol::FaultInteraction;
use fencepost_spec::properties::Id;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::pairs::{FaultCombination, Faults, found, reasons};
use itertools::Itertools;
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
        let expected = match known {
            Some(known) if !changed => known.meet,
            Some(_) | None => states > 0,
        };
        let actions = met.way.iter().flat_map(|path| &path.actions);
        Some(Self {
            states,
            expected,
            way: actions.map(|it| it.line().to_string()).collect(),
        })
    }

    /// Whether it is as expected.
    pub(super) fn is_ok(&self) -> bool {
        (self.states > 0) == self.expected
    }
}

/// The coverage of fault combinations of one size.
#[derive(Debug, Serialize)]
pub(super) struct CombinationCoverage {
    /// How many faults each has.
    pub faults: usize,
    /// The number of combinations injected within a single walk.
    pub struck: usize,
    /// How many there are.
    pub of: usize,
}

impl CombinationCoverage {
    /// The coverage of each combination size from two upwards.
    pub(super) fn of(coverage: &FaultCoverage) -> Vec<Self> {
        let of_size = |faults| {
            let (struck, of) = coverage.count(faults);
            Self { faults, struck, of }
        };
        (2..=fencepost_runs::AT_ONCE).map(of_size).collect()
    }
}

/// Formats the coverage as one line.
pub(super) fn summary(sets: &[CombinationCoverage]) -> String {
    if sets.is_empty() {
        return String::new();
    }
    let part = |it: &CombinationCoverage| {
        let sets = several(it.of, "set");
        format!("{} of {sets} of {} faults", it.struck, it.faults)
    };
    let parts = sets.iter().map(part).join(", ");
    format!("  Fault combinations injected in one walk: {parts}\n")
}

/// Whether the sampled faults are known to violate a property.
pub(super) fn is_known(run: &Run, faults: Faults, property: Id) -> bool {
    // In a scenario with arbitrary clients, those clients cause the known violations.
    let budgets = run.0.scenario(run.1).budgets;
    let inherits = budgets.left(Fault::ArbitraryClient) == 0 || faults.has(Fault::ArbitraryClient);
    reasons::known_violations(faults, run.1).contains(&property)
        || inherits && run.0.known_violations(run.1).contains(&property)
}
