//! Random walks that each sample a few of a scenario's faults.

use crate::numbers::several;
use crate::select::Run;
use fencepost_runs::FaultCoverage;
use fencepost_spec::properties::Id;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::pairs::{Faults, reasons};
use itertools::Itertools;
use serde::Serialize;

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
        let sizes = 2..=fencepost_runs::AT_ONCE;
        let of_size = sizes.map(|faults| {
            let (injected, of) = coverage.count(faults);
            Self {
                faults,
                struck: injected,
                of,
            }
        });
        of_size.collect()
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
