//! Reports the runs in lockstep, for `fencepost conform`.

use super::conform_divergence;
use super::conform_summary::{Coverage, Row};
use fencepost_junit::{Case, Verdict};
use fencepost_lockstep::{Deviation, Run};
use fencepost_model::model::Kind;
use fencepost_model::output::bold;
use itertools::Itertools;
use serde::Serialize;
use std::collections::BTreeSet;
use std::fmt::Write;

/// A run, with the size of the model that its `model_states` are a share of.
#[derive(Serialize)]
pub(super) struct Compared {
    #[serde(flatten)]
    pub run: Run,
    reachable_states: u64,
    coverage: Coverage,
    /// The rules under which the model ran instead of Kafka's.
    deviations: Vec<Deviation>,
}

impl Compared {
    pub(super) fn new(run: Run, reachable_states: u64, mut deviations: Vec<Deviation>) -> Self {
        deviations.extend(Deviation::met_in(&run));
        let coverage = if run.complete && deviations.iter().any(Deviation::excludes_steps) {
            Coverage::Excluded
        } else if run.complete && run.model_states == reachable_states {
            Coverage::Complete
        } else {
            Coverage::Partial
        };
        Self {
            run,
            reachable_states,
            coverage,
            deviations,
        }
    }

    pub(super) fn row(&self, kind: Kind) -> Row<'_> {
        let run = &self.run;
        Row {
            kind,
            is_replay: false,
            scenario: &run.scenario,
            coverage: self.coverage,
            is_bisimilar: self.coverage == Coverage::Complete && run.differing_responses() == 0,
            states: run.model_states,
            reachable_states: self.reachable_states,
            transitions: run.edges,
            crashes: run.crash_points.iter().map(|row| row.count).sum(),
            deviations: &self.deviations,
            exclusions: run.exclusions.iter().map(|row| row.what.as_str()).collect(),
        }
    }

    /// The verdict on the run, and its reason. `must_be_whole` makes a run inconclusive if a limit of the harness ends a path.
    fn verdict(&self, must_be_whole: bool) -> (Verdict, String) {
        let run = &self.run;
        if let Some(divergence) = &run.divergence {
            let step = conform_divergence::reason(divergence);
            return match divergence.broken.is_empty() {
                true => (Verdict::Differs, step),
                false => (
                    Verdict::Violated,
                    format!("{step}, which violates {}", list(run, &divergence.broken)),
                ),
            };
        }
        if !run.complete {
            return (
                Verdict::Inconclusive,
                "not every state pair was explored".to_owned(),
            );
        }
        if !run.properties.ok {
            let (violated, expected) = (&run.properties.violated, &run.properties.expected);
            let has_undeclared = violated.iter().any(|id| !expected.contains(id));
            let reason = format!(
                "every step agrees, but both sides violate {}, and the scenario declares {}. `fencepost check` shows the \
                 violations, and a `breaks:` line declares them",
                list(run, violated),
                list(run, expected)
            );
            let verdict = if has_undeclared {
                Verdict::Violated
            } else {
                Verdict::Differs
            };
            return (verdict, reason);
        }
        if run.is_ambiguous() {
            return (
                Verdict::Differs,
                "the implementation has state that the model lacks".to_owned(),
            );
        }
        if must_be_whole && self.coverage == Coverage::Partial {
            return (Verdict::Inconclusive, "an exclusion ends a path".to_owned());
        }
        (Verdict::Held, String::new())
    }

    /// The run as a case of the outcome.
    pub(super) fn case(&self, must_be_whole: bool) -> Case {
        let run = &self.run;
        let (verdict, reason) = self.verdict(must_be_whole);
        let details = match (&run.divergence, verdict) {
            (Some(divergence), _) => conform_divergence::text(run, divergence, None),
            (None, Verdict::Held) => String::new(),
            (None, _) => format!("{reason}\n{}", text(self)),
        };
        let case = Case::new(format!("{} {}", run.scenario, run.rules), verdict, &reason);
        case.with_seconds(run.seconds).with_details(&details)
    }

    /// A skipped case for the states that were not compared.
    pub(super) fn remainder(&self) -> Option<Case> {
        let name = format!("{} {}, other states", self.run.scenario, self.run.rules);
        (self.coverage != Coverage::Complete)
            .then(|| Case::new(name, Verdict::Skipped, "not compared"))
    }
}

/// How much of the model these runs have compared, as a sentence.
pub(super) fn share(runs: &[Compared]) -> String {
    let compared: u64 = runs.iter().map(|it| it.run.model_states).sum();
    let reachable: u64 = runs.iter().map(|it| it.reachable_states).sum();
    let rules = runs.iter().flat_map(|it| &it.deviations).map(|it| it.rule);
    let rules = BTreeSet::from_iter(rules);
    let differing: u64 = runs.iter().map(|it| it.run.differing_responses()).sum();
    let share = match runs
        .iter()
        .filter(|it| it.coverage != Coverage::Complete)
        .count()
    {
        0 if differing == 0 => {
            format!("All {reachable} reachable states were compared, so the two are bisimilar.")
        }
        0 => format!(
            "All {reachable} reachable states were compared, and {differing} responses differed as the exclusions describe."
        ),
        cut => format!(
            "Only {compared} of {reachable} reachable states were compared, because exclusions end paths in {cut} of {} runs.",
            runs.len()
        ),
    };
    if rules.is_empty() {
        return share;
    }
    let rules = Vec::from_iter(rules).join(", ");
    format!("{share} Where Fencepost deliberately differs from Kafka, the model ran with {rules}.")
}

/// Every figure of a run.
pub(super) fn text(
    Compared {
        run,
        reachable_states,
        coverage,
        deviations,
    }: &Compared,
) -> String {
    let mut text = format!(
        "{} under {}: {}. {} of {reachable_states} model states, {} steps compared, {} rejections as predicted, {} implementation states, {} \
         model states with more than one, {:.1} s\n",
        bold(&run.scenario),
        run.rules,
        match (&run.divergence, run.complete) {
            (Some(_), _) => "DIVERGED",
            (None, true) if *coverage == Coverage::Excluded =>
                "excluded by design, and agrees up to the fault",
            (None, true) => "agrees",
            (None, false) => "incomplete",
        },
        run.model_states,
        run.edges,
        run.refused_actions,
        run.impl_states,
        run.hidden_states,
        run.seconds
    );
    text += &Deviation::describe(deviations);
    let crashes: u64 = run.crash_points.iter().map(|row| row.count).sum();
    let _ = writeln!(
        text,
        "  {crashes} crash points recovered as in the model{}",
        of_kinds(run)
    );
    let properties = &run.properties;
    let _ = writeln!(
        text,
        "  properties checked on {} states and {} steps of the implementation: {} violated{}",
        properties.states,
        properties.steps,
        list(run, &properties.violated),
        if properties.ok && properties.violated.len() < properties.expected.len() {
            format!(
                ", as expected; Kafka's rules violate {} in the full scenario",
                list(run, &properties.expected)
            )
        } else if properties.ok {
            ", as expected".to_owned()
        } else {
            format!(
                ", but the scenario declares {}",
                list(run, &properties.expected)
            )
        }
    );
    for row in &run.hidden_reasons {
        let _ = writeln!(
            text,
            "  implementation states of one model state differ {} times: {}",
            row.count, row.what
        );
    }
    for row in &run.exclusions {
        let _ = writeln!(
            text,
            "  excluded {} times: {} ({})",
            row.count, row.what, row.reason
        );
    }
    if let Some(divergence) = &run.divergence {
        let _ = writeln!(text, "{divergence}");
    }
    text
}

/// The crash points by kind of write. Each was tested before, during (torn) and after the write.
fn of_kinds(run: &Run) -> String {
    if run.crash_points.is_empty() {
        return String::new();
    }
    let mut kinds = run
        .crash_points
        .chunk_by(|a, b| a.write == b.write)
        .map(|rows| {
            let count: u64 = rows.iter().map(|row| row.count).sum();
            format!("{count} {}", rows[0].write)
        });
    format!(" ({})", kinds.join(", "))
}

fn list(run: &Run, names: &[&str]) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        fencepost_model::output::names_among(&run.invariants, names)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_lockstep::{self as lockstep, Options};
    use fencepost_model::select;
    use fencepost_spec::scenario::RuleSet;

    #[test]
    fn bisimilarity_is_claimed_only_if_every_state_was_compared_and_no_response_differed() {
        for (scenario, max_pairs, expected) in [
            ("sequence-wrap", None, "bisimilar"),
            ("sequence-wrap", Some(3), "Only"),
            ("two-phase-rotation", None, "bisimilar"),
            ("rebalance", None, "bisimilar"),
            (
                "P: fetch offset, commit offset, 1 input;Q: id 1, fetch offset, commit offset, 1 input;\
                 answers: at once;faults: member-expiry, static-replacement",
                None,
                "responses differed",
            ),
            (
                "P: send p0;faults: paused-handler",
                None,
                "paused-handler=0",
            ),
        ] {
            let entry = select::scenario(scenario).expect("a scenario");
            let reachable_states = lockstep::reachable_states(&entry, RuleSet::Tv2);
            let options = Options {
                max_pairs,
                ..Options::default()
            };
            let run = lockstep::run_case(&entry, RuleSet::Tv2, options);
            let claim = share(&[Compared::new(run, reachable_states, Vec::new())]);
            assert!(claim.contains(expected), "{claim}");
            assert_eq!(
                claim.contains("bisimilar"),
                expected == "bisimilar",
                "{claim}"
            );
        }
    }
}
