//! A run as a sequence chart: a lane per actor, an arrow per message, and notes on what each step changed.

use crate::notation::{Actor, Meaning, Row};
use crate::output::violation_title;
use crate::traces::{self, Execution, text};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use std::collections::BTreeSet;

pub struct Chart {
    /// The actors, from left to right.
    pub lanes: Vec<String>,
    /// The final offsets of each lane that is a partition.
    pub at_end: Vec<Vec<String>>,
    pub steps: Vec<Step>,
    /// The index of the first of the steps that repeat forever, if any do.
    pub cycle: Option<usize>,
}

pub struct Step {
    /// Its number in the whole run, from 1.
    pub number: usize,
    /// At least one.
    pub items: Vec<Item>,
}

/// An arrow to a lane, or a note on it.
pub struct Item {
    pub sender: Option<usize>,
    pub lane: usize,
    pub text: String,
    pub style: Style,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Plain,
    Marker,
    Response,
    ErrorResponse,
    /// A response for which the client no longer waits.
    LostResponse,
    StableOffset,
    /// An injected fault, or the effect of a mutant or a defect.
    Fault,
    Violation,
}

impl Item {
    fn note(lane: usize, text: String, style: Style) -> Self {
        Self {
            sender: None,
            lane,
            text,
            style,
        }
    }
}

impl Chart {
    /// Every step of a run.
    pub fn of(run: &Execution) -> Self {
        Self::excerpt(run, &Vec::from_iter(0..run.steps.len()))
    }

    /// Marks the cycle of a lasso, which begins after step `start`, in a chart of every step.
    pub fn with_cycle(mut self, start: Option<usize>) -> Self {
        let (count, Some(start)) = (self.steps.len(), start) else {
            return self;
        };
        if let Some(last) = self.steps.last_mut() {
            let (lane, text) = (last.items[0].lane, text::cycle(start, count));
            last.items.push(Item::note(lane, text, Style::Violation));
        }
        // A run that stays in its last state repeats no step.
        if start < count {
            self.cycle = Some(start);
        }
        self
    }

    /// The steps with these indexes.
    pub fn excerpt(run: &Execution, shown: &[usize]) -> Self {
        let rows = shown.iter().flat_map(|at| run.steps[*at].rows());
        let actors =
            BTreeSet::from_iter(rows.flat_map(|row| row.sender.iter().chain([&row.actor])));
        let lane = |actor: &Actor| actors.iter().take_while(|other| **other != actor).count();
        let steps = shown.iter().map(|&at| Step {
            number: at + 1,
            items: items(run, &run.steps[at], &lane),
        });
        Self {
            steps: steps.collect(),
            cycle: None,
            at_end: actors.iter().map(|actor| offsets(run, actor)).collect(),
            lanes: actors.iter().map(|actor| actor.title()).collect(),
        }
    }
}

fn items(run: &Execution, step: &traces::Step, lane: &dyn Fn(&Actor) -> usize) -> Vec<Item> {
    let mut items = Vec::from_iter(step.rows().into_iter().map(|row| Item {
        sender: row.sender.as_ref().map(lane),
        lane: lane(&row.actor),
        text: row.text.clone(),
        style: style(row),
    }));
    if step.is_fault {
        items[0].text += " [fault]";
        items[0].style = Style::Fault;
    }
    let lane = items[0].lane;
    for remark in step.remarks() {
        items.push(Item::note(lane, remark, Style::Fault));
    }
    for id in &step.violates {
        let title = violation_title(&run.invariants, *id);
        items.push(Item::note(lane, title, Style::Violation));
    }
    items
}

pub(super) fn style(row: &Row) -> Style {
    match row.meaning {
        Meaning::Request(Message::WriteTxnMarkers(_)) => Style::Marker,
        Meaning::Response(response) if !response.is_awaited => Style::LostResponse,
        Meaning::Response(response) if response.error != ErrorCode::None => Style::ErrorResponse,
        Meaning::OtherResponse { is_error: true } => Style::ErrorResponse,
        Meaning::Response(_) | Meaning::OtherResponse { .. } | Meaning::Fetched(..) => {
            Style::Response
        }
        Meaning::Internal if row.sender.is_some() => Style::Response,
        Meaning::StableOffset => Style::StableOffset,
        _ => Style::Plain,
    }
}

fn offsets(run: &Execution, actor: &Actor) -> Vec<String> {
    let (Actor::Partition(index), Some(state)) = (actor, run.actors.last()) else {
        return Vec::new();
    };
    let partition = &state.partitions[usize::from(index.0)];
    let mut offsets = Vec::new();
    if !partition.recovering {
        offsets.push(format!("last stable {}", partition.last_stable_offset().0));
    }
    offsets.push(format!("high watermark {}", partition.high_watermark.0));
    offsets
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
        let first = &chart.steps[0].items;
        let lanes = [
            first[0].sender.expect("a sender"),
            first[0].lane,
            first[1].lane,
        ];
        assert_eq!(
            lanes.map(|it| chart.lanes[it].as_str()),
            ["Producer R", "Group coordinator", "Producer R"]
        );
    }
}
