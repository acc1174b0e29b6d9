//! Whether a trace's violation occurred when a broker replayed it.
//!
//! That is not whether the broker agreed with the model: a broker that follows Kafka's rules also has Kafka's defects.

use fencepost_conformance::suite::Observation;
use fencepost_model::notation::Meaning;
use fencepost_model::output::property_names;
use fencepost_model::traces::{Execution, Replay, Trace, text};
use fencepost_model::wrap;
use fencepost_spec::client::{ErrorClass, classify};
use fencepost_spec::extended::Id;
use fencepost_spec::message::Message;
use fencepost_spec::partition::Partition;
use fencepost_spec::properties::Kind;
use serde::Serialize;

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Violation {
    NotInTrace,
    Occurred,
    DidNotOccur,
    /// It needs a mutant whose effect the trace's responses and logs do not show.
    NotObserved,
    Inconclusive,
}

impl Violation {
    /// `observation` is absent if the broker differed from the model, or the replay did not finish.
    pub(super) fn of(trace: &Trace, replay: &Replay, observation: Option<&Observation>) -> Self {
        let run = &replay.execution;
        let Some(property) = replay.violation(trace) else {
            return Self::NotInTrace;
        };
        let Some(observation) = observation else {
            return Self::Inconclusive;
        };
        if !has_same_responses(run, observation) || !has_same_logs(run, property, observation) {
            return Self::DidNotOccur;
        }
        // A mutant may change only a broker's memory, or a Fetch. One that changes the client has shaped the requests themselves.
        let is_in_evidence =
            property == Id::S7 || run.blamed.iter().any(|(id, ..)| *id == property);
        if trace.target.modification().is_some() && !is_in_evidence {
            return Self::NotObserved;
        }
        Self::Occurred
    }

    pub(super) fn text(self, trace: &Trace, replay: &Replay) -> String {
        let property = replay.violation(trace);
        let name = property_names(property.map(Id::name));
        let change = trace.target.modification().unwrap_or_default();
        let verdict = match self {
            Self::NotInTrace => "This trace has no violation to look for.".to_owned(),
            Self::Inconclusive => format!(
                "Inconclusive: the replay stopped before it could tell whether {name} is violated."
            ),
            Self::DidNotOccur => format!(
                "The violation did not occur: the broker's responses or logs are not those with which the trace violates {name}. Either the broker lacks the bug, or its internal steps came in another order."
            ),
            Self::NotObserved => format!(
                "The violation was not observed. The trace needs {change} to violate {name}, and the broker behaved like the model without it. A replay cannot control the timing inside a broker."
            ),
            Self::Occurred => format!(
                "The violation OCCURRED. The broker has the responses and logs with which the trace violates {name}."
            ),
        };
        let mut text = wrap::after("", &verdict);
        if let (Self::Occurred, Some(property)) = (self, property) {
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
            Message::OffsetFetchAnswer { .. } => continue,
            Message::CoordinatorAnswer(sent) => sent.identity,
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
