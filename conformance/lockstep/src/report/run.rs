//! The results of lockstep runs.

use super::divergence::names;
use super::exclusion::counts_responses;
use crate::catalogue::keeps_one_state;
use crate::{Counters, Deviation, Divergence, PropertyVerdicts};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Invariant;
use serde::Serialize;

/// One row of the exclusions table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ExclusionRow {
    /// A description of what was excluded.
    pub what: String,
    /// How often the exclusion applied.
    pub count: u64,
    /// The reason for the exclusion.
    pub reason: String,
}

/// One row of the crash points table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CrashRow {
    /// The kind of write.
    pub write: &'static str,
    /// When the process crashed: `before`, `torn` or `after`.
    pub moment: &'static str,
    /// The number of crashes.
    pub count: u64,
}

/// The result of checking the model's properties on production's states.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Properties {
    /// Production states checked.
    pub states: u64,
    /// Steps checked.
    pub steps: u64,
    /// Terminal states checked.
    pub terminal_states: u64,
    /// The properties that production violates.
    pub violated: Vec<&'static str>,
    /// The properties that this rule set is known to violate in this scenario.
    pub expected: Vec<&'static str>,
    /// Whether the model violates the same properties at every step, and the violations match `expected`: exactly if every step
    /// was taken under those rules, or else as a subset.
    pub ok: bool,
}

impl Properties {
    pub(crate) fn new(verdicts: &PropertyVerdicts, expected: &[Id], complete: bool) -> Self {
        let mask = expected.iter().fold(0, |mask, id| mask | id.bit());
        let broken = verdicts.production;
        let as_expected = if complete {
            broken == mask
        } else {
            broken & !mask == 0
        };
        Self {
            states: verdicts.states,
            steps: verdicts.steps,
            terminal_states: verdicts.terminal_states,
            violated: names(broken),
            expected: names(mask),
            ok: as_expected && broken == verdicts.model,
        }
    }
}

/// Why model states paired with more than one production state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct HiddenRow {
    /// How the production states differ.
    pub what: String,
    /// The number of sampled model states with this difference.
    pub count: u64,
}

/// One scenario under one rule set.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Run {
    /// The scenario.
    pub scenario: String,
    /// The rule set: `tv1`, `tv2` or `upgrade`.
    pub rules: String,
    /// Distinct states of the model.
    pub model_states: u64,
    /// Steps that both sides took: the enabled actions of every pair.
    pub edges: u64,
    /// Requests that the model leaves waiting, and to which production responded as predicted.
    pub refused_actions: u64,
    /// Distinct states of production.
    pub impl_states: u64,
    /// Model states that paired with more than one production state. Every such pair was explored.
    pub hidden_states: u64,
    /// How those production states differ, for up to 100 model states sampled evenly across the run.
    pub hidden_reasons: Vec<HiddenRow>,
    /// Whether every pair was explored. False after a divergence, or if a bound was reached.
    pub complete: bool,
    /// The model's properties, checked on production.
    pub properties: Properties,
    /// The scenario's own invariants, which are among those properties.
    #[serde(skip)]
    pub invariants: Vec<Invariant>,
    /// The crash points tested, at each of which recovery matched the model's.
    pub crash_points: Vec<CrashRow>,
    /// What was excluded from the comparison.
    pub exclusions: Vec<ExclusionRow>,
    /// Wall time of the exploration.
    pub seconds: f64,
    /// The first step on which the sides differ.
    pub divergence: Option<Divergence>,
}

/// Every run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Report {
    /// Whether every run was complete and without a divergence.
    pub ok: bool,
    /// The runs.
    pub runs: Vec<Run>,
}

impl Report {
    /// The report of these runs.
    pub fn of(runs: Vec<Run>) -> Self {
        Self {
            ok: runs.iter().all(Run::is_ok),
            runs,
        }
    }

    /// One sentence that states what the runs establish.
    pub fn claim(&self) -> String {
        let edges: u64 = self.runs.iter().map(|run| run.edges).sum();
        let hidden: u64 = self.runs.iter().map(|run| run.hidden_states).sum();
        let agrees = |run: &Run| run.complete && run.divergence.is_none();
        if self.runs.iter().all(agrees) && self.runs.iter().any(|run| !run.properties.ok) {
            return "Conformance is not established: every step of these runs agrees, but both sides violate other properties than the scenario declares. `fencepost check` shows the violations, and a `breaks:` line declares them.".to_owned();
        }
        if !self.ok {
            return "Conformance is not established: a run diverged, was incomplete, had an unexpected verdict or had unexpected hidden state."
                .to_owned();
        }
        let proviso = if hidden == 0 {
            "each model state corresponds to one production state".to_owned()
        } else {
            format!(
                "{hidden} model states correspond to several production states, all of which were explored"
            )
        };
        format!(
            "Within the bounds of these scenarios, and apart from the exclusions, the model and the production state machines \
             agree: {edges} steps compared; {proviso}."
        )
    }
}

impl Run {
    /// Whether the run is complete, has no divergence, violates exactly the expected properties, and has one production state
    /// per model state where that is required.
    pub fn is_ok(&self) -> bool {
        self.complete && self.divergence.is_none() && self.properties.ok && !self.is_ambiguous()
    }

    /// How many responses the comparison accepted although they differed.
    #[doc(hidden)]
    pub fn differing_responses(&self) -> u64 {
        let rows = self
            .exclusions
            .iter()
            .filter(|row| counts_responses(&row.what));
        rows.map(|row| row.count).sum()
    }

    /// Whether production has hidden state in a run where the model's state should determine all of it.
    pub fn is_ambiguous(&self) -> bool {
        self.hidden_states > 0 && keeps_one_state(&self.scenario, &self.rules)
    }
}

/// The rows of the exclusions.
pub(crate) fn rows(counters: &Counters) -> Vec<ExclusionRow> {
    let rows = counters
        .exclusions
        .iter()
        .map(|(exclusion, &count)| ExclusionRow {
            what: exclusion.what().to_owned(),
            count,
            reason: exclusion.reason().to_owned(),
        });
    rows.collect()
}

/// The rows of the crash points.
pub(crate) fn crash_rows(counters: &Counters) -> Vec<CrashRow> {
    let points = counters.crash_points.iter();
    let rows = points.map(|((write, moment), &count)| CrashRow {
        write: write.name(),
        moment: moment.name(),
        count,
    });
    rows.collect()
}

impl Deviation {
    /// The deviations that have affected this run and that only a search reveals. The model has no rule for them.
    #[doc(hidden)]
    pub fn met_in(run: &Run) -> Vec<Self> {
        let rows = run.exclusions.iter();
        rows.filter_map(|row| Self::of_exclusion(&row.what))
            .collect()
    }
}
