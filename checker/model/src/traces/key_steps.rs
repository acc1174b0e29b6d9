//! Selects the few steps that explain a violation or a condition, by their place in the run's [`CausalGraph`].
//!
//! They are the faults, the step that determines the violating step's outcome, late messages whose delay changed their outcome, the
//! marker that decides an affected record, and the nearest causes that a client can see.

use super::causality::CausalGraph;
use super::evidence::{
    arrivals, commits_input, defective_steps, end_txn_before, first_attempt, marker_before,
    outcome_of_blamed_record, ownership_before, rejoin_before, writes_blamed_record,
};
use super::execution::Execution;
use fencepost_spec::extended::Id;
use fencepost_spec::properties::Kind;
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
/// Origins may double the count, and the steps of `evidence` are added to it.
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
    let up_to = |relation| ranked.partition_point(|(it, _)| *it <= relation);
    let count = up_to(Relation::Origin).clamp(count, 2 * count);
    ranked.truncate(count.max(up_to(Relation::Result)));
    let mut chosen: Vec<_> = ranked.into_iter().map(|(_, at)| at).collect();
    let mut evidence = outcome_of_blamed_record(run, property);
    evidence.extend(arrivals(run).filter(|at| is_cause(*at)));
    chosen.extend(defective_steps(run));
    for at in &chosen {
        evidence.extend(first_attempt(run, *at));
        evidence.extend(end_txn_before(run, *at).filter(|_| is_result(*at)));
        evidence.extend(marker_before(run, *at));
        evidence.extend(rejoin_before(run, *at));
        evidence.extend(ownership_before(run, *at));
    }
    chosen.extend(evidence);
    chosen.sort_unstable();
    chosen.dedup();
    chosen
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
    fn a_duplicate_in_a_consumer_group_shows_both_polls_and_the_move_of_the_partition() {
        let lines = key_lines("S6_consumer_two_revocations_tv2.trace", Id::S6, 5);
        for line in [
            "R process partition=p0",
            "R revoke",
            "P heartbeat",
            "P process partition=p0",
        ] {
            assert!(lines.iter().any(|it| it == line), "{line}: {lines:?}");
        }
    }

    #[test]
    fn a_lost_commit_shows_the_abort_and_the_request_that_caused_it() {
        let lines = key_lines("S1_replicas_tombstone_tv2.trace", Id::S1, 5);
        for part in ["init_producer_id from=Q", "write_txn_markers", "leave_isr"] {
            assert!(
                lines.iter().any(|it| it.contains(part)),
                "{part}: {lines:?}"
            );
        }
    }

    #[test]
    fn the_other_side_of_a_race_is_a_key_step() {
        for (name, property, part, times) in [
            (
                "S7_bump_retry_tv1.trace",
                Id::S7,
                "init_producer_id from=P number=4",
                2,
            ),
            (
                "S7_late_bump_tv1.trace",
                Id::S7,
                "init_producer_id from=Q",
                1,
            ),
            (
                "S2_stale_coordinator_tv1.trace",
                Id::S2,
                "write_txn_markers",
                2,
            ),
            (
                "S1_replicas_tombstone_tv2.trace",
                Id::S1,
                "end_txn from=P",
                1,
            ),
            (
                "S6_consumer_two_revocations_tv2.trace",
                Id::S6,
                "Q heartbeat",
                1,
            ),
        ] {
            let lines = key_lines(name, property, 5);
            let found = lines.iter().filter(|it| it.contains(part));
            assert_eq!(found.count(), times, "{name}: {lines:?}");
        }
    }

    #[test]
    fn the_arrival_of_one_copy_does_not_send_the_other() {
        let mut repeated = 0;
        for name in crate::builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let run = replay(&trace).expect("it replays").execution;
            for (at, step) in run.steps.iter().enumerate() {
                if step.line.verb == "write_txn_markers" && step.rejection().is_none() {
                    let is_copy = |it: usize| {
                        run.steps[it].line == step.line && run.steps[it].rejection().is_none()
                    };
                    assert!(!run.sending_step(at).is_some_and(is_copy), "{name}: {at}");
                    repeated += usize::from((0..at).any(is_copy));
                }
            }
        }
        assert!(repeated > 0);
    }

    #[test]
    fn every_blamed_record_is_shown_with_a_marker() {
        let mut blamed = 0;
        for name in crate::builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let (run, id) = (
                replay(&trace).expect("it replays").execution,
                trace.violates(),
            );
            if run.blamed.iter().any(|it| Some(it.0) == id) {
                let mut changes = key_steps(&run, id, 5)
                    .into_iter()
                    .flat_map(|at| &run.steps[at].changes);
                let is_marker = |it: &String| it.contains(" marker ");
                assert!(changes.any(|it| it.after.iter().any(is_marker)), "{name}");
                blamed += 1;
            }
        }
        assert!(blamed > 10, "{blamed}");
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
