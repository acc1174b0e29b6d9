//! The geometry of a sequence chart: lanes from left to right, time from top to bottom.
//!
//! Every arrow is horizontal, at the step that receives its message, and every arrow and label has its own vertical space.
//! An arrow therefore crosses no label, and lies below all that caused it.

use super::chart::{Chart, Step, Style};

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
const NOTE: usize = 380;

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
    pub labels: Vec<Label>,
    pub arrows: Vec<Arrow>,
}

pub(super) struct Label {
    pub text: String,
    pub style: Style,
    /// The x of its start, or of its end if it is right-aligned.
    pub x: usize,
    pub baseline: usize,
    pub is_right_aligned: bool,
}

pub(super) struct Arrow {
    pub from: usize,
    pub to: usize,
    pub y: usize,
    pub style: Style,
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
        let mut row = Self {
            top,
            bottom: top + PADDING,
            dot: (lane_x(step.items[0].lane), top + PADDING + LINE / 2),
            labels: Vec::new(),
            arrows: Vec::new(),
        };
        for (at, item) in step.items.iter().enumerate() {
            let x = lane_x(item.lane);
            if let Some(sender) = item.sender {
                let y = row.add_arrow(lane_x(sender), x, &item.text, item.style);
                if at == 0 {
                    row.dot.1 = y;
                }
                continue;
            }
            let lines = wrap(&item.text);
            // Text beside the lane goes to its left if all of it fits there, which keeps the chart narrow.
            let is_left = lines.iter().all(|line| x > LEFT + GAP + text_width(line));
            let x = if is_left { x - GAP } else { x + GAP };
            for line in lines {
                row.add_label(line, item.style, x, is_left);
            }
        }
        row.bottom += PADDING;
        row
    }

    /// Adds an arrow below its label, and returns its y.
    fn add_arrow(&mut self, from: usize, to: usize, text: &str, style: Style) -> usize {
        for line in wrap(text) {
            self.add_label(line, style, from.min(to) + GAP, false);
        }
        let y = self.bottom + ARROW / 2;
        self.arrows.push(Arrow { from, to, y, style });
        self.bottom += ARROW;
        y
    }

    fn add_label(&mut self, text: String, style: Style, x: usize, is_right_aligned: bool) {
        self.labels.push(Label {
            text,
            style,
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
            let excerpt = Chart::excerpt(&run, &key_steps(&run, trace.violates()));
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
                        .position(|it| Some(it.number - 1) == run.sending_step(step.number - 1));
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
