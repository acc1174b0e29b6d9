//! A run as a sequence chart: a lane per actor, an arrow per message, and notes on what each step changed.

use crate::traces::{self, Execution, ProducerIds};
use fencepost_spec::trace::Line;
use fencepost_spec::trace::vocabulary::ActorKind;

pub struct Chart {
    /// The actors, from left to right.
    pub lanes: Vec<String>,
    /// The final offsets of each lane that is a partition.
    pub at_end: Vec<Vec<String>>,
    pub steps: Vec<Step>,
}

pub struct Step {
    /// Its number in the whole run, from 1.
    pub number: usize,
    pub lane: usize,
    pub label: String,
    /// The lane that sent the message received here.
    pub sender: Option<usize>,
    /// The number of the step that sent it.
    pub sent_at: Option<usize>,
    /// Responses sent here whose delivery is not a step of the chart.
    pub responses: Vec<Response>,
    pub notes: Vec<(Note, String)>,
    pub is_marker: bool,
    pub is_error: bool,
}

impl Step {
    /// The label, and the step that sent the message unless that is the previous one.
    pub(super) fn label_with_origin(&self) -> String {
        match self.sent_at {
            Some(number) if number + 1 < self.number => {
                format!("{}, sent in step {number}", self.label)
            }
            _ => self.label.clone(),
        }
    }
}

pub struct Response {
    pub lane: usize,
    pub label: String,
    pub is_error: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Note {
    Change,
    StableOffset,
    /// An injected fault, or the effect of a mutant.
    Fault,
    Violation,
}

impl Chart {
    /// Every step of a run.
    pub fn of(run: &Execution) -> Self {
        Self::excerpt(run, &Vec::from_iter(0..run.steps.len()))
    }

    /// The steps with these indexes.
    pub fn excerpt(run: &Execution, shown: &[usize]) -> Self {
        let sent: Vec<_> = (0..run.steps.len())
            .map(|at| run.sending_step(at))
            .collect();
        let line = |at: usize| &run.steps[at].line;
        let actor = |at: usize| match is_group_request(line(at)) {
            true => GROUP,
            false => line(at).actor.as_str(),
        };
        let sender = |at: usize| match is_group_request(line(at)) {
            true => Some(line(at).actor.clone()),
            false => {
                sent[at].map(|from| named_sender(line(at)).unwrap_or(line(from).actor.clone()))
            }
        };
        let responses = |at: usize| {
            let is_drawn = |it: &Line| {
                shown
                    .iter()
                    .any(|to| sent[*to] == Some(at) && line(*to) == it)
            };
            Vec::from_iter(run.steps[at].responses.iter().filter(|it| !is_drawn(it)))
        };
        let mut lanes = Vec::new();
        for at in shown {
            lanes.push(actor(*at).to_owned());
            lanes.extend(sender(*at));
            lanes.extend(responses(*at).iter().map(|it| it.actor.clone()));
        }
        if lanes.is_empty() {
            lanes.extend(run.last_state().iter().map(|it| it.actor.clone()));
        }
        lanes.sort_by_key(|it| (ActorKind::of(it).unwrap_or(ActorKind::Network), it.clone()));
        lanes.dedup();
        let lane = |actor: &str| lanes.iter().position(|it| it == actor).unwrap_or(0);
        let response = |it: &Line| Response {
            lane: lane(&it.actor),
            label: label(it),
            is_error: is_error(it),
        };
        let history = ProducerIds::history(run);
        let producer_ids = |at: usize| {
            let entries = history.iter().filter(move |(number, _)| *number == at + 1);
            entries.map(|(_, it)| (Note::Change, it.summary()))
        };
        let steps = shown.iter().map(|&at| Step {
            number: at + 1,
            lane: lane(actor(at)),
            label: label(line(at)),
            sender: sender(at).as_deref().map(lane),
            sent_at: sent[at].map(|it| it + 1),
            responses: (responses(at)
                .into_iter()
                .chain(&group_response(&run.steps[at])))
            .map(response)
            .collect(),
            notes: producer_ids(at).chain(notes(&run.steps[at])).collect(),
            is_marker: line(at).verb.contains("marker"),
            is_error: is_error(line(at)),
        });
        Self {
            steps: steps.collect(),
            at_end: lanes.iter().map(|it| offsets(run, it)).collect(),
            lanes,
        }
    }
}

const GROUP: &str = "group";

/// In the group models, a member's request and the group coordinator's response are one step of the member.
fn is_group_request(line: &Line) -> bool {
    ActorKind::of(&line.actor) == Some(ActorKind::Producer)
        && matches!(
            line.verb.as_str(),
            "heartbeat" | "txn_offset_commit" | "offset_fetch"
        )
}

fn group_response(step: &traces::Step) -> Option<Line> {
    let line = &step.line;
    let mut values = step.changes.iter().filter_map(|it| it.after.as_ref());
    let error = values.find_map(|it| Some(it.split_once(" rejected with ")?.1));
    (is_group_request(line) && line.field("response") != Some("lost")).then(|| Line {
        actor: line.actor.clone(),
        verb: format!("{}_answer", line.verb),
        fields: Vec::from_iter(error.map(|it| ("error".to_owned(), it.to_owned()))),
    })
}

fn offsets(run: &Execution, lane: &str) -> Vec<String> {
    let offset = |(name, field)| {
        // A recovering partition has no last stable offset.
        let offset: u8 = run.final_value(lane, field)?.parse().ok()?;
        Some(format!("{name} {offset}"))
    };
    let fields = [
        ("last stable", "last_stable_offset"),
        ("high watermark", "high_watermark"),
    ];
    fields.into_iter().filter_map(offset).collect()
}

fn is_error(line: &Line) -> bool {
    line.field("error").is_some_and(|error| error != "NONE")
}

fn label(line: &Line) -> String {
    line.label_with(&["error", "identity", "result", "partition", "state"])
}

/// The sender, if the line names it. It can differ from the actor of the sending step: a client whose response is
/// delivered immediately sends its next request within that step.
fn named_sender(line: &Line) -> Option<String> {
    match line.verb.as_str() {
        "write_txn_markers" | "append_txn_record" => {
            Some(format!("coordinator/{}", line.field("broker")?))
        }
        "verify_partition" | "add_partition_by_broker" => {
            line.field("partition").map(str::to_owned)
        }
        _ => line.field("from").map(str::to_owned),
    }
}

fn notes(step: &traces::Step) -> Vec<(Note, String)> {
    let event = step.summary.split_once(": ").map_or("", |(_, it)| it);
    let event = event.split(['(', ';']).next().unwrap_or(event).trim_end();
    // In an extended fault, the step itself is ordinary.
    let variation = step.summary.split_once(", but ");
    let fault = step.is_fault.then(|| match variation {
        Some((_, effect)) => format!("Fault: {effect}"),
        None if event.starts_with("is ") => format!("Fault: {} {event}", step.line.actor),
        None => format!("Fault: {event}"),
    });
    let faults = fault.into_iter().chain(step.divergence.clone());
    let changes = step.major_changes().map(|it| match it.field.as_str() {
        "last_stable_offset" => (Note::StableOffset, it.to_string()),
        _ => (Note::Change, traces::readable(it)),
    });
    let violations = step
        .violates
        .iter()
        .map(|id| (Note::Violation, crate::output::violation_title(*id)));
    faults
        .map(|it| (Note::Fault, it))
        .chain(changes)
        .chain(step.causal_note().map(|it| (Note::Change, it)))
        .chain(violations)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traces::{Trace, replay};

    #[test]
    fn a_member_exchanges_messages_with_the_group_coordinator() {
        let trace = Trace::read("S6_consumer_two_revocations_tv2.trace".as_ref());
        let run = replay(&trace.expect("a built-in trace")).expect("it replays");
        let chart = Chart::of(&run.execution);
        let first = &chart.steps[0];
        let lanes = [
            first.sender.expect("a sender"),
            first.lane,
            first.responses[0].lane,
        ];
        assert_eq!(
            lanes.map(|it| chart.lanes[it].as_str()),
            ["R", "group", "R"]
        );
    }
}
