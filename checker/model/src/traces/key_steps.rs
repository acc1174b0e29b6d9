//! Selects the few steps that explain a violation or a condition, by their place in the run's [`CausalGraph`].

use super::causality::CausalGraph;
use super::execution::Execution;
use fencepost_spec::properties::{Id, Kind};
use std::cmp::Reverse;

/// How many overtaken messages are preferred to observable steps.
const RACES: usize = 2;

/// The steps of an ordinary round trip. A message that arrives sooner is not late.
const ROUND_TRIP: usize = 5;

/// How a step is related to the result, most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relation {
    /// The last step, one that satisfies part of the condition, or a commit that a duplicate repeats. Never omitted.
    Result,
    /// It introduces what the result comes from: a fault, a changed rule's first effect, or a record that the property blames.
    Origin,
    /// The last step to determine the outcome of the violating step.
    Decides,
    /// One of the overtaken messages that were in flight longest.
    Race,
    /// A cause that a client can see, or that a changed rule affects.
    ObservableCause,
    /// A cause that handles a request.
    RequestCause,
    InternalCause,
    /// No causal chain leads from it to the result.
    Unrelated,
}

/// The indexes of the `count` most important steps, in order. Within a relation, steps nearer to the result or an origin come first.
pub fn key_steps(run: &Execution, property: Option<Id>, count: usize) -> Vec<usize> {
    let steps = 0..run.steps.len();
    let graph = CausalGraph::of(run);
    let is_result = |at: usize| {
        at + 1 == steps.end
            || !run.steps[at].satisfies.is_empty()
            || property == Some(Id::S6) && commits_input(run, at)
    };
    let to_result = graph.distances_to(steps.clone().filter(|at| is_result(*at)));
    // A liveness property is violated by the whole last state, not by the step that happens to come last.
    let is_liveness = property.is_some_and(|id| id.row().kind == Kind::Liveness);
    let is_cause = |at: usize| is_liveness || to_result[at].is_some();
    let first_divergence = run.steps.iter().position(|it| it.divergence.is_some());
    let is_origin = |at: usize| {
        first_divergence == Some(at)
            || writes_blamed_record(run, at, property)
            || run.steps[at].is_fault
    };
    let from_origin = graph.distances_from(steps.clone().filter(|at| is_origin(*at)));
    let is_race = |at: &usize| run.steps[*at].is_overtaken && is_cause(*at) && !is_result(*at);
    let mut races = Vec::from_iter(steps.clone().filter(is_race));
    let delay = |at: &usize| run.sending_step(*at).map_or(0, |sent| at - sent);
    races.retain(|at| delay(at) > ROUND_TRIP);
    races.sort_by_key(|at| Reverse(delay(at)));
    races.truncate(RACES);
    let relation = |at: usize| {
        let step = &run.steps[at];
        let violates = |it: usize| property.is_none_or(|id| run.steps[it].violates.contains(&id));
        let relations = [
            (Relation::Result, is_result(at)),
            (Relation::Origin, is_origin(at)),
            (Relation::Decides, step.decides.is_some_and(violates)),
            (Relation::Unrelated, !is_cause(at)),
            (Relation::Race, races.contains(&at)),
            (
                Relation::ObservableCause,
                step.is_observable() || step.divergence.is_some(),
            ),
            (Relation::RequestCause, step.result.is_some()),
        ];
        let found = relations.into_iter().find(|(_, applies)| *applies);
        found.map_or(Relation::InternalCause, |(relation, _)| relation)
    };
    let distance = |at: usize| {
        let both = [to_result[at].filter(|_| !is_liveness), from_origin[at]];
        both.into_iter().flatten().min().unwrap_or(usize::MAX)
    };
    // Among equals, later steps are closer to the violation.
    let mut ranked: Vec<_> = steps.clone().rev().map(|at| (relation(at), at)).collect();
    ranked.sort_by_key(|(relation, at)| (*relation, distance(*at)));
    ranked.truncate(count.max(ranked.partition_point(|(it, _)| *it == Relation::Result)));
    let mut chosen: Vec<_> = ranked.into_iter().map(|(_, at)| at).collect();
    let rejoins = Vec::from_iter(chosen.iter().filter_map(|at| rejoin_before(run, *at)));
    chosen.extend(rejoins);
    chosen.sort_unstable();
    chosen.dedup();
    chosen
}

/// The step in which a replica that step `at` elects rejoined the ISR. Without it, an offline replica would seem to be elected.
fn rejoin_before(run: &Execution, at: usize) -> Option<usize> {
    let election = Some(&run.steps[at].line).filter(|it| it.verb == "elect")?;
    let mut earlier = run.steps[..at].iter();
    earlier.rposition(|it| it.line.verb == "join_isr" && it.line.actor == election.actor)
}

/// Whether a member of a consumer group commits an offset. A duplicate needs two commits, and neither causes the other.
fn commits_input(run: &Execution, at: usize) -> bool {
    let mut changes = run.steps[at].changes.iter();
    changes.any(|it| it.field.starts_with("committed offset of p"))
}

fn writes_blamed_record(run: &Execution, at: usize, property: Option<Id>) -> bool {
    let mut blamed = run.blamed.iter().filter(|it| Some(it.0) == property);
    blamed.any(|(_, partition, offset)| {
        let field = format!("offset {offset}");
        let mut new = run.steps[at]
            .changes
            .iter()
            .filter(|it| it.before.is_none());
        new.any(|it| it.actor == *partition && it.field == field)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traces::{Trace, replay, text};

    #[test]
    fn the_step_that_clears_the_pending_transition_explains_the_fencing() {
        let trace = Trace::read("S7_bump_retry_tv2.trace".as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        // The two faults, the failed append's result, and the EndTxn.
        assert_eq!(key_steps(&run, Some(Id::S7), 4), [17, 18, 20, 21]);
        let brief = text::brief(&run, Some(Id::S7));
        let note = "pending: removed (was appending CompleteAbort); this determines the outcome of step 22";
        assert!(brief.contains(note), "{brief}");
    }

    fn key_lines(name: &str, property: Id, count: usize) -> Vec<String> {
        let trace = Trace::read(name.as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let steps = key_steps(&run, Some(property), count).into_iter();
        steps.map(|at| run.steps[at].line.to_string()).collect()
    }

    #[test]
    fn a_duplicate_in_a_consumer_group_shows_both_commits() {
        for count in [5, 7] {
            let lines = key_lines("S6_consumer_two_revocations_tv2.trace", Id::S6, count);
            let commits = lines.iter().filter(|it| it.ends_with("end result=commit"));
            assert_eq!(commits.count(), 2, "{lines:?}");
        }
    }

    #[test]
    fn an_elected_replica_is_seen_to_rejoin_the_isr() {
        let lines = key_lines("S2_replicas_compaction_tv2.trace", Id::S2, 7);
        assert!(lines.iter().any(|it| it.ends_with("join_isr")), "{lines:?}");
    }

    #[test]
    fn a_late_request_is_a_key_step_because_its_outcome_depends_on_the_delay() {
        let trace = Trace::read("S7_late_bump_tv1.trace".as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let is_bump = |at: &usize| run.steps[*at].line.field("expected").is_some();
        let bump = key_steps(&run, Some(Id::S7), 4).into_iter().find(is_bump);
        assert!(bump.is_some_and(|at| run.steps[at].is_overtaken));
    }
}
