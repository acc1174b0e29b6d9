//! The geometry of a sequence chart: lanes from left to right, time from top to bottom.
//!
//! Every arrow is horizontal, at the step that receives its message, and every arrow and label has its own vertical space.
//! An arrow therefore crosses no label, and lies below all that caused it.

use super::chart::{Chart, Note, Step};

/// The lane spacing, the left margin and the minimum right margin.
const LANE: usize = 136;
const LEFT: usize = 56;
const RIGHT: usize = 150;
/// The height of the lanes' names.
pub(super) const TOP: usize = 62;
/// The height of a line of text, and the part of it above the baseline.
const LINE: usize = 15;
const ASCENT: usize = 11;
/// The height of an arrow with its head, and of a dot.
const ARROW: usize = 8;
/// The space above and below the contents of a step.
const PADDING: usize = 3;
/// The gap between a lane and a label.
const GAP: usize = 9;
/// The width at which a note wraps. A page scales a wide chart down, and its text with it.
const NOTE: usize = 420;

pub(super) struct Layout {
    pub width: usize,
    pub height: usize,
    /// One for each step of the chart.
    pub rows: Vec<Row>,
}

pub(super) struct Row {
    pub top: usize,
    pub bottom: usize,
    /// The centre of the step's dot.
    pub dot: (usize, usize),
    /// The step's label, then those of its responses and notes.
    pub labels: Vec<Label>,
    /// The message that it receives, then its responses.
    pub arrows: Vec<Arrow>,
}

pub(super) struct Label {
    pub text: String,
    pub kind: LabelKind,
    /// The x of its start, or of its end if it is right-aligned.
    pub x: usize,
    pub baseline: usize,
    pub is_right_aligned: bool,
}

#[derive(Clone, Copy)]
pub(super) enum LabelKind {
    Step,
    Response { is_error: bool },
    Note(Note),
}

pub(super) struct Arrow {
    pub from: usize,
    pub to: usize,
    pub y: usize,
    pub kind: LabelKind,
}

pub(super) fn lane_x(lane: usize) -> usize {
    LEFT + LANE * lane
}

impl Layout {
    pub(super) fn of(chart: &Chart) -> Self {
        let (mut rows, mut bottom) = (Vec::new(), TOP);
        for step in &chart.steps {
            let row = Row::of(step, bottom);
            bottom = row.bottom;
            rows.push(row);
        }
        let lanes = lane_x(chart.lanes.len().max(2) - 1) + RIGHT;
        let labels = rows.iter().flat_map(|row| &row.labels);
        let ends = labels
            .filter(|it| !it.is_right_aligned)
            .map(|it| it.x + text_width(&it.text) + GAP);
        Self {
            width: ends.fold(lanes, usize::max),
            height: bottom + LINE,
            rows,
        }
    }
}

impl Row {
    fn of(step: &Step, top: usize) -> Self {
        let x = lane_x(step.lane);
        let mut row = Self {
            top,
            bottom: top + PADDING,
            dot: (x, top + PADDING + LINE / 2),
            labels: Vec::new(),
            arrows: Vec::new(),
        };
        let label = step.label_with_origin();
        // Text beside the lane goes to its left if all of it fits there, which keeps the chart narrow.
        let fits = |text: &str| x > LEFT + GAP + text_width(text);
        let sender = step.sender.filter(|it| *it != step.lane);
        let lines = |(note, text): &(Note, String)| {
            let note = *note;
            wrap(text).into_iter().map(move |it| (note, it))
        };
        let notes = Vec::from_iter(step.notes.iter().flat_map(lines));
        let left = notes.iter().all(|(_, it)| fits(it)) && (sender.is_some() || fits(&label));
        let beside = if left { x - GAP } else { x + GAP };
        match sender {
            Some(sender) => row.dot.1 = row.add_arrow(lane_x(sender), x, label, LabelKind::Step),
            None => row.add_label(label, LabelKind::Step, beside, left),
        }
        for it in &step.responses {
            let kind = LabelKind::Response {
                is_error: it.is_error,
            };
            row.add_arrow(x, lane_x(it.lane), it.label.clone(), kind);
        }
        for (note, text) in notes {
            row.add_label(text, LabelKind::Note(note), beside, left);
        }
        row.bottom += PADDING;
        row
    }

    /// Adds an arrow below its label, and returns its y.
    fn add_arrow(&mut self, from: usize, to: usize, text: String, kind: LabelKind) -> usize {
        self.add_label(text, kind, from.min(to) + GAP, false);
        let y = self.bottom + ARROW / 2;
        self.arrows.push(Arrow { from, to, y, kind });
        self.bottom += ARROW;
        y
    }

    fn add_label(&mut self, text: String, kind: LabelKind, x: usize, is_right_aligned: bool) {
        self.labels.push(Label {
            text,
            kind,
            x,
            baseline: self.bottom + ASCENT,
            is_right_aligned,
        });
        self.bottom += LINE;
    }
}

fn wrap(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if text_width(&format!("{line} {word}")) <= NOTE => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// An upper bound, since the viewer's font is unknown.
fn text_width(text: &str) -> usize {
    let halves = text.chars().map(|letter| match letter {
        'A'..='Z' => 16,
        ' ' | '/' | ':' | ',' | '.' | 'i' | 'l' => 8,
        _ => 14,
    });
    halves.sum::<usize>() / 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::builtin_traces;
    use crate::traces::{Trace, key_steps, replay};

    #[test]
    fn in_every_saved_trace_arrows_follow_their_causes_and_cross_no_label() {
        let mut caused = 0;
        for name in builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let run = replay(&trace).expect("it replays").execution;
            let excerpt = Chart::excerpt(&run, &key_steps(&run, trace.violates(), 7));
            for chart in [Chart::of(&run), excerpt] {
                let Layout { rows, width, .. } = Layout::of(&chart);
                let widest = lane_x(chart.lanes.len()) + NOTE;
                assert!(
                    width <= widest,
                    "{name}: a label widens the chart to {width}"
                );
                for arrow in rows.iter().flat_map(|row| &row.arrows) {
                    for label in rows.iter().flat_map(|row| &row.labels) {
                        let top = label.baseline - ASCENT;
                        let is_clear =
                            arrow.y + ARROW / 2 <= top || top + LINE + ARROW / 2 <= arrow.y;
                        assert!(is_clear, "{name}: an arrow crosses `{}`", label.text);
                    }
                }
                for (step, row) in chart.steps.iter().zip(&rows) {
                    let sending = chart
                        .steps
                        .iter()
                        .position(|it| Some(it.number) == step.sent_at);
                    // These include the response that gave a producer the epoch of its next request.
                    for cause in sending.iter().flat_map(|at| &rows[*at].arrows) {
                        assert!(
                            row.arrows.iter().all(|it| it.y > cause.y),
                            "{name}: step {}",
                            step.number
                        );
                        caused += 1;
                    }
                }
            }
        }
        assert!(caused > 1_000, "{caused}");
    }
}
