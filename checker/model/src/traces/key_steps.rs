//! Selects the few steps that explain a violation or a condition.
//!
//! Steps are ranked by their role, and within a role by their causal distance from the result.

use super::causality::distances;
use super::execution::{Execution, Step, is_setback};
use fencepost_spec::properties::Id;
use fencepost_spec::trace::Change;

/// A message is delayed if it is in flight for more steps than an ordinary round trip takes.
const ROUND_TRIP: usize = 5;

/// Why a step matters, most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The last step, or one that satisfies part of the condition. Never omitted.
    Required,
    WritesBlamedRecord,
    FirstDivergence,
    Fault,
    /// The last step to determine the outcome of the violating step.
    DecidesViolation,
    DecidingMarker,
    Rejection,
    Divergence,
    /// Another instance resumes a prepared transaction.
    Takeover,
    Acknowledgement,
    Delayed,
    /// A record is written, or Produce or EndTxn is handled.
    Write,
    Transition,
    Other,
}

/// The indexes of the `count` most important steps, in order.
pub fn key_steps(run: &Execution, property: Option<Id>, count: usize) -> Vec<usize> {
    let steps = run.steps.len();
    let delays = (0..steps).filter_map(|at| Some((at - run.sending_step(at)?, at)));
    // A partition leader's request waits for the previous transaction even in a run without faults.
    let delays = delays.filter(|(_, at)| run.steps[*at].line.verb != "add_partition_by_broker");
    let delayed = delays.filter(|(delay, _)| *delay > ROUND_TRIP).max();
    let first_divergence = run.steps.iter().position(|it| it.divergence.is_some());
    let blamed = |partition: &str| -> Vec<u8> {
        let records = run
            .blamed
            .iter()
            .filter(|(id, it, _)| Some(*id) == property && it == partition);
        records.map(|(.., offset)| *offset).collect()
    };
    let hangs = |partition| {
        property == Some(Id::L1)
            && run.final_value(partition, "last_stable_offset")
                != run.final_value(partition, "high_watermark")
    };
    let rank = |at: usize| {
        let step = &run.steps[at];
        let any = |test: fn(&Change) -> bool| step.changes.iter().any(test);
        let writes_blamed = appended(step).any(|(p, offset)| blamed(p).contains(&offset));
        let decides =
            appended(step).any(|(p, offset)| hangs(p) || blamed(p).iter().any(|it| *it <= offset));
        let reasons = [
            (
                Rank::Required,
                at + 1 == steps || !step.satisfies.is_empty(),
            ),
            (Rank::WritesBlamedRecord, writes_blamed),
            (Rank::FirstDivergence, first_divergence == Some(at)),
            (Rank::Fault, step.is_fault),
            (
                Rank::DecidesViolation,
                step.decides.is_some_and(|it| {
                    property.is_none_or(|id| run.steps[it].violates.contains(&id))
                }),
            ),
            (
                Rank::DecidingMarker,
                decides && step.line.verb.contains("marker"),
            ),
            (Rank::Rejection, rejects(step) || any(is_setback)),
            (Rank::Divergence, step.divergence.is_some()),
            (
                Rank::Takeover,
                step.line.field("keep_prepared_txn").is_some(),
            ),
            (Rank::Acknowledgement, any(acknowledges)),
            (Rank::Delayed, delayed.is_some_and(|(_, it)| it == at)),
            (
                Rank::Write,
                appended(step).next().is_some()
                    || matches!(&*step.line.verb, "produce" | "end_txn"),
            ),
            (Rank::Transition, any(|it| it.field.contains("pending"))),
        ];
        let reason = reasons.into_iter().find(|(_, applies)| *applies);
        reason.map_or(Rank::Other, |(rank, _)| rank)
    };
    let distances = distances(run, (0..steps).filter(|at| rank(*at) == Rank::Required));
    // Among equals, later steps are closer to the violation.
    let mut ranked: Vec<_> = (0..steps).rev().map(|at| (rank(at), at)).collect();
    ranked.sort_by_key(|(rank, at)| (*rank, distances[*at].unwrap_or(usize::MAX)));
    ranked.truncate(count.max(ranked.partition_point(|(rank, _)| *rank == Rank::Required)));
    let mut chosen: Vec<_> = ranked.into_iter().map(|(_, at)| at).collect();
    chosen.sort_unstable();
    chosen
}

/// The partition and offset of each record that a step appends.
fn appended(step: &Step) -> impl Iterator<Item = (&str, u8)> {
    let new = step.changes.iter().filter(|change| change.before.is_none());
    new.filter_map(|it| Some((&*it.actor, it.field.strip_prefix("offset ")?.parse().ok()?)))
}

fn rejects(step: &Step) -> bool {
    let mut errors = step.responses.iter().filter_map(|it| it.field("error"));
    step.rejection().is_some() || errors.any(|error| error != "NONE")
}

/// Whether an application learns how its transaction ended.
fn acknowledges(change: &Change) -> bool {
    change.field.starts_with("transaction ")
        && change.after.as_ref().is_some_and(|it| it.ends_with("Told"))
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
}
