//! Whether a trace's violation occurred when a broker replayed it.
//!
//! That is not whether the broker agreed with the model: a broker that follows Kafka's rules also has Kafka's defects.
//! Nor does a replay that ends otherwise than the trace clear the broker, because no client controls the order of its internal steps.

use fencepost_conformance::suite::Observation;
use fencepost_junit::{Case, Verdict};
use fencepost_model::notation::Meaning;
use fencepost_model::traces::{Execution, Replay, Trace, text};
use fencepost_model::wrap;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::actors::producer::{ErrorClass, classify};
use fencepost_spec::message::Message;
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::system::World;
use serde::Serialize;

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Violation {
    NotInTrace,
    Occurred,
    /// The broker has done something that is impossible with the defect.
    DidNotOccur,
    /// It needs a mutant whose effect the trace's responses and logs do not show.
    NotObserved,
    Inconclusive,
}

/// What a replay shows about the trace's violation.
pub(super) struct Finding {
    pub violation: Violation,
    property: Option<Id>,
    /// Whole sentences.
    reason: String,
}

impl Violation {
    /// `observation` is absent if the broker differed from the model, or the replay did not finish.
    pub(super) fn find(
        trace: &Trace,
        replay: &Replay,
        observation: Option<&Observation>,
    ) -> Finding {
        let property = replay.violation(trace);
        let (violation, reason) = match property {
            Some(property) => Self::of(trace, &replay.execution, property, observation),
            None => (
                Self::NotInTrace,
                "This trace has no violation to look for.".to_owned(),
            ),
        };
        Finding {
            violation,
            property,
            reason,
        }
    }

    fn of(
        trace: &Trace,
        run: &Execution,
        property: Id,
        observation: Option<&Observation>,
    ) -> (Self, String) {
        let name = trace.target.labels([property.name()]);
        let Some(observation) = observation else {
            let reason =
                format!("The replay stopped before it could tell whether {name} is violated.");
            return (Self::Inconclusive, reason);
        };
        let is_in_logs = run.blamed.iter().any(|(id, ..)| *id == property);
        let has_same_logs = has_same_logs(run, property, observation);
        let is_same = has_same_logs && has_same_responses(run, observation);
        // A trace under Fencepost's or a later Kafka's rules has repairs, and a broker without them may still have the defect.
        let has_repairs = trace.target.rules_name() != trace.target.rules.name();
        // If the logs show the violation, another error code on the way to it clears nothing.
        if let Some(exchange) = &observation.refutation
            && !has_repairs
            && !(is_in_logs && has_same_logs)
        {
            let reason = format!(
                "The violation did not occur. With the rules under which the trace violates {name}, no order of a broker's internal steps leads to this response: {exchange}"
            );
            return (Self::DidNotOccur, reason);
        }
        if !is_same {
            let reason = format!(
                "Inconclusive: the replay could not force the trace's order of steps inside the broker. Its responses or logs are not those with which the trace violates {name}, but the broker may still have the defect."
            );
            return (Self::Inconclusive, reason);
        }
        // A mutant may change only a broker's memory, or a Fetch. One that changes the client has shaped the requests themselves.
        if let Some(change) = trace.target.modification()
            && property != Id::S7
            && !is_in_logs
        {
            let reason = format!(
                "The violation was not observed. The trace needs {change} to violate {name}, and the broker behaved like the model without it. A replay cannot control the timing inside a broker."
            );
            return (Self::NotObserved, reason);
        }
        let reason = format!(
            "The violation OCCURRED. The broker has the responses and logs with which the trace violates {name}."
        );
        (Self::Occurred, reason)
    }
}

impl Finding {
    /// The model has predicted a violation that occurs, so it is known.
    pub(super) fn case(&self) -> Case {
        let verdict = match self.violation {
            Violation::Occurred => Verdict::Known,
            Violation::DidNotOccur => Verdict::Held,
            Violation::NotInTrace | Violation::NotObserved => Verdict::Skipped,
            Violation::Inconclusive => Verdict::Inconclusive,
        };
        Case::new("the violation", verdict, &self.reason)
    }

    pub(super) fn text(&self, replay: &Replay) -> String {
        let mut text = wrap::after("", &self.reason);
        if let (Violation::Occurred, Some(property)) = (self.violation, self.property) {
            text += &text::harm(&replay.execution, property);
            text += "A replay keeps its connections, so it does not test a connection fence.\n";
        }
        text
    }
}

/// Retriable errors depend on timing, and do not count.
fn has_same_responses(run: &Execution, observation: &Observation) -> bool {
    let mut unmatched = observation.responses.clone();
    for meaning in run.steps.iter().flat_map(|step| step.event.meanings()) {
        let Meaning::Response(response) = meaning else {
            continue;
        };
        let assigned = match response.message {
            _ if classify(response.request, response.error) == ErrorClass::Retriable => continue,
            Message::OffsetFetchResponse { .. } => continue,
            Message::CoordinatorResponse(sent) => sent.identity,
            _ => None,
        };
        let Some(at) = unmatched
            .iter()
            .position(|seen| *seen == (response.error, assigned))
        else {
            return false;
        };
        unmatched.swap_remove(at);
    }
    true
}

fn has_same_logs(run: &Execution, property: Id, observation: &Observation) -> bool {
    let Some(state) = run.actors.last() else {
        return false;
    };
    let records = |partition: &Partition| {
        Vec::from_iter(
            partition
                .log
                .iter()
                .map(|record| (record.kind, record.identity)),
        )
    };
    // The broker also writes the markers that are in flight when the trace ends. That matters only if the harm is a missing record or marker.
    let is_lack =
        property.row().kind == Kind::Liveness || property == Id::S1 && run.blamed.is_empty();
    state.partitions.iter().all(|partition| {
        let is_offsets = state
            .offsets_partition()
            .is_some_and(|offsets| offsets.index == partition.index);
        let seen = match is_offsets {
            true => observation.partitions.last(),
            false => observation.partitions.get(usize::from(partition.index.0)),
        };
        let (expected, actual) = (records(partition), seen.map(records).unwrap_or_default());
        if is_lack {
            actual == expected
        } else {
            actual.starts_with(&expected)
        }
    })
}
