//! An SVG sequence chart: lanes from left to right, time from top to bottom.
//!
//! It stands alone; a page that shows it may give its classes other colours.

use super::chart::{Chart, Note, Step};
use fencepost_junit::escape;
use std::fmt::Write;

/// The lane spacing, the left margin and the minimum right margin.
const LANE: usize = 136;
const LEFT: usize = 176;
const RIGHT: usize = 150;
/// The height of the lanes' names, and of a line.
const TOP: usize = 62;
const ROW: usize = 18;
/// The width of the step number column on the left.
const NUMBERS: usize = 36;
/// The gap between a dot and its label.
const GAP: usize = 9;
const BLUE: &str = "#1a4b8c";
const RED: &str = "#b3261e";
/// Keeps labels readable where an arrow passes below them.
const HALO: &str = "stroke=\"#fff\" stroke-width=\"3\" paint-order=\"stroke\"";

/// The chart. `id` must be unique among the charts of a page.
pub fn svg(chart: &Chart, story: &str, id: &str) -> String {
    let rows = rows(chart);
    let last = rows.last().map_or(TOP, |(y, lines)| y + lines * ROW);
    let height = last + ROW;
    let width = width(chart);
    let mut text = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" font-family=\"sans-serif\" font-size=\"11\">\n\
         <title>{}</title>\n\
         <defs><marker id=\"{id}-head\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"8\" \
         markerHeight=\"8\" orient=\"auto\" fill=\"context-stroke\">\
         <path d=\"M0,0 L8,4 L0,8 z\"/></marker></defs>\n\
         <rect class=\"ground\" width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n",
        escape(story)
    );
    for (step, (y, lines)) in chart.steps.iter().zip(&rows) {
        if step.notes.iter().any(|(note, _)| *note == Note::Fault) {
            let _ = writeln!(
                text,
                "<rect class=\"fault-band\" y=\"{}\" width=\"100%\" height=\"{}\" fill=\"#fff3cf\"/>",
                y - ROW / 2 - 2,
                lines * ROW + 4
            );
        }
    }
    for i in 0..chart.lanes.len() {
        let x = lane_x(i);
        let _ = writeln!(
            text,
            "<line class=\"lane\" x1=\"{x}\" y1=\"{TOP}\" x2=\"{x}\" y2=\"{height}\" stroke=\"#bbb\"/>"
        );
    }
    // Arrows are drawn beneath all text, including that of later steps.
    let _ = writeln!(
        text,
        "<g marker-end=\"url(#{id}-head)\" stroke-opacity=\"0.7\">"
    );
    for i in 0..rows.len() {
        draw_arrows(&mut text, chart, i, &rows);
    }
    text.push_str("</g>\n");
    for (i, (y, _)) in rows.iter().enumerate() {
        draw_step(&mut text, chart, i, *y);
    }
    draw_names(&mut text, chart, width);
    text.push_str("</svg>\n");
    text
}

/// The lane names are drawn last, so that a page can keep them on top while it scrolls.
fn draw_names(text: &mut String, chart: &Chart, width: usize) {
    let _ = writeln!(
        text,
        "<g class=\"names\"><rect class=\"ground\" width=\"{width}\" height=\"{TOP}\" fill=\"#fff\"/>"
    );
    for (i, lane) in chart.lanes.iter().enumerate() {
        let x = lane_x(i).saturating_sub(8);
        let _ = writeln!(
            text,
            "<text x=\"{x}\" y=\"20\" font-weight=\"bold\" font-size=\"12\">{}</text>",
            escape(lane)
        );
        for (line, offsets) in chart.at_end.get(i).into_iter().flatten().enumerate() {
            let _ = writeln!(
                text,
                "<text class=\"stable\" x=\"{x}\" y=\"{}\" fill=\"#1b6e2c\">{}</text>",
                35 + line * 14,
                escape(offsets)
            );
        }
    }
    text.push_str("</g>\n");
}

/// The total width: all lanes, and the rightmost label.
fn width(chart: &Chart) -> usize {
    let lanes = lane_x(chart.lanes.len().max(2) - 1) + RIGHT;
    let steps = chart.steps.iter().enumerate().flat_map(|(i, step)| {
        let (x, left) = (lane_x(step.lane), is_free_on_the_left(chart, i));
        let notes = notes(step).into_iter().map(|(_, _, note)| note);
        let words = notes.chain([step.label.clone()]);
        words.map(move |words| match beside(x, &words, left) {
            (_, END) => x,
            (from, _) => from + letters(&words) + GAP,
        })
    });
    steps.fold(lanes, usize::max)
}

/// The position and line count of each step.
fn rows(chart: &Chart) -> Vec<(usize, usize)> {
    let mut y = TOP + ROW;
    chart
        .steps
        .iter()
        .map(|step| {
            // An arrow from an omitted step starts a line higher.
            if step.sender.is_some() && step.sent_at.is_none() {
                y += ROW / 2;
            }
            let lines = 1 + notes(step).len();
            let at = y;
            y += lines * ROW + 6;
            (at, lines)
        })
        .collect()
}

fn lane_x(lane: usize) -> usize {
    LEFT + LANE * lane
}

/// The class of a step, and its colour.
fn look(step: &Step) -> (&'static str, &'static str) {
    match (step.is_error, step.is_marker) {
        (true, _) => (" error", RED),
        (false, true) => (" marker", "#8a3ffc"),
        (false, false) => ("", BLUE),
    }
}

/// The message that a step receives, and its responses, which are dashed.
fn draw_arrows(text: &mut String, chart: &Chart, i: usize, rows: &[(usize, usize)]) {
    let (step, y) = (&chart.steps[i], rows[i].0);
    let mut arrow = |(from, y1), (to, y2), (class, colour), dashes| {
        let (x1, x2) = (lane_x(from), lane_x(to));
        let _ = writeln!(
            text,
            "<line class=\"arrow{class}\" x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\" \
             stroke=\"{colour}\" stroke-dasharray=\"{dashes}\"/>"
        );
    };
    if let Some(sender) = step.sender {
        let sent = step.sent_at.map_or(y - ROW, |at| rows[at].0);
        arrow((sender, sent), (step.lane, y), look(step), "none");
    }
    for (n, response) in (1..).zip(&step.responses) {
        let look = if response.is_error {
            (" error", RED)
        } else {
            ("", BLUE)
        };
        // Below its label, which may be on the same side.
        let y = y + n * ROW + 8;
        arrow((step.lane, y), (response.lane, y), look, "4 3");
    }
}

/// Whether the step's arrows are all on the right, leaving the left free for its label. A step without arrows uses the left if it
/// is far enough to the right, which keeps the chart narrow.
fn is_free_on_the_left(chart: &Chart, i: usize) -> bool {
    let lane = chart.steps[i].lane;
    let from = chart.steps[i].sender;
    let sent_here = |step: &&Step| step.sent_at == Some(i);
    let to = chart.steps.iter().filter(sent_here).map(|step| step.lane);
    let others = from
        .into_iter()
        .chain(to)
        .chain(chart.steps[i].responses.iter().map(|it| it.lane))
        .filter(|other| *other != lane);
    let others: Vec<_> = others.collect();
    (!others.is_empty() || lane > 2) && others.iter().all(|other| *other > lane)
}

/// An upper bound on the text's width, since the viewer's font is unknown.
fn letters(words: &str) -> usize {
    let halves = words.chars().map(|letter| match letter {
        'A'..='Z' => 16,
        ' ' | '/' | ':' | ',' | '.' | 'i' | 'l' => 8,
        _ => 14,
    });
    halves.sum::<usize>() / 2
}

/// Right-aligns a label.
const END: &str = " text-anchor=\"end\"";

/// The position and text anchor of a label next to a dot at `x`.
fn beside(x: usize, words: &str, left: bool) -> (usize, &'static str) {
    match left && x > NUMBERS + GAP + letters(words) {
        true => (x - GAP, END),
        false => (x + GAP, ""),
    }
}

/// The annotations below a step: the class, colour and text of each line.
fn notes(step: &Step) -> Vec<(&'static str, &'static str, String)> {
    let responses = step.responses.iter().map(|it| match it.is_error {
        true => ("broken", RED, it.label.clone()),
        false => ("response", BLUE, it.label.clone()),
    });
    let notes = step.notes.iter().cloned().map(|(note, text)| match note {
        Note::Change => ("note", "#666", text),
        Note::StableOffset => ("stable", "#1b6e2c", text),
        Note::Fault => ("fault", "#7a4b00", text),
        Note::Violation => ("broken", RED, text),
    });
    responses.chain(notes).collect()
}

fn draw_step(text: &mut String, chart: &Chart, i: usize, y: usize) {
    let step = &chart.steps[i];
    let x = lane_x(step.lane);
    let (class, colour) = look(step);
    let left = is_free_on_the_left(chart, i);
    let (label_x, anchor) = beside(x, &step.label, left);
    let _ = writeln!(
        text,
        "<g class=\"step{class}\" data-step=\"{}\">",
        step.number
    );
    let _ = writeln!(
        text,
        "<circle class=\"dot\" cx=\"{x}\" cy=\"{y}\" r=\"4\" fill=\"{colour}\"/>\
         <text class=\"number\" x=\"8\" y=\"{}\" fill=\"#777\">{}</text>\
         <text x=\"{label_x}\" y=\"{}\"{anchor} {HALO}>{}</text>",
        y + 4,
        step.number,
        y + 4,
        escape(&step.label)
    );
    for (n, (class, fill, note)) in (1..).zip(notes(step)) {
        let (note_x, anchor) = beside(x, &note, left);
        let _ = writeln!(
            text,
            "<text class=\"{class}\" x=\"{note_x}\" y=\"{}\"{anchor} fill=\"{fill}\" {HALO}>{}</text>",
            y + 4 + n * ROW,
            escape(&note)
        );
    }
    text.push_str("</g>\n");
}
