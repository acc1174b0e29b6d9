//! Compares stateright's search of one run's actor model with our engine's verdict.

use crate::actor_model;
use crate::output::property_names;
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::properties::Id;
use serde::Serialize;

/// What stateright found in one run.
#[derive(Debug, Serialize)]
pub(super) struct CrossCheck {
    pub verdict: Verdict,
    distinct: u64,
    /// The safety properties whose violation only one of the engines found.
    only_fencepost: Vec<&'static str>,
    only_stateright: Vec<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Verdict {
    /// Both engines visited every state, and found the same safety properties violated.
    Agrees,
    Disagrees,
    /// stateright reached its limit before it disagreed.
    Inconclusive,
}

impl CrossCheck {
    /// Searches the actors, whose run violates these properties according to our engine.
    pub(super) fn of(system: &ActorSystem, ours: &[Id], max_generated: u64) -> Self {
        let report = system.search(1, Some(max_generated.try_into().unwrap_or(usize::MAX)));
        let theirs = report.violated();
        let lacking = |found: &[Id], other: &[Id]| {
            let checked = found.iter().filter(|id| actor_model::is_checked(**id));
            Vec::from_iter(checked.filter(|id| !other.contains(id)).map(|id| id.name()))
        };
        let only_stateright = lacking(&theirs, ours);
        let only_fencepost = match report.is_complete {
            true => lacking(ours, &theirs),
            false => Vec::new(),
        };
        let verdict = if !only_stateright.is_empty() || !only_fencepost.is_empty() {
            Verdict::Disagrees
        } else if report.is_complete {
            Verdict::Agrees
        } else {
            Verdict::Inconclusive
        };
        Self {
            verdict,
            distinct: report.distinct,
            only_fencepost,
            only_stateright,
        }
    }

    /// A sentence for each direction in which the engines disagree.
    pub(super) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for (engine, ids) in [
            ("stateright", &self.only_stateright),
            ("Fencepost's engine", &self.only_fencepost),
        ] {
            if !ids.is_empty() {
                problems.push(format!(
                    "the engines disagree: only {engine} finds a violation of {}",
                    property_names(ids)
                ));
            }
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::address;

    fn cross_check(scenario: &str, ours: &[Id], limit: u64) -> CrossCheck {
        let target = address::target(scenario, "tv2", "none").expect("a target");
        CrossCheck::of(&actor_model::system(&target).expect("actors"), ours, limit)
    }

    #[test]
    fn a_violation_that_only_one_engine_finds_is_a_disagreement() {
        // The operator's abort violates S1 and S3. stateright checks no liveness.
        let same = cross_check("operator", &[Id::S1, Id::S3, Id::L1], u64::MAX);
        assert_eq!((same.verdict, same.problems()), (Verdict::Agrees, vec![]));
        let other = cross_check("operator", &[Id::S1, Id::S5], u64::MAX);
        assert_eq!(other.verdict, Verdict::Disagrees);
        assert_eq!(
            other.problems(),
            [
                "the engines disagree: only stateright finds a violation of atomicity (S3)",
                "the engines disagree: only Fencepost's engine finds a violation of fencing (S5)",
            ]
        );
    }

    #[test]
    fn a_search_that_reaches_its_limit_neither_agrees_nor_misses_a_violation() {
        for ours in [&[][..], &[Id::S5]] {
            assert_eq!(cross_check("timer", ours, 1).verdict, Verdict::Inconclusive);
        }
    }
}
