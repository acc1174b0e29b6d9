//! A sequence chart as SVG.
//!
//! It stands alone; a page that shows it may give its classes other colours.

use super::chart::{Chart, Step, Style};
use super::layout::{Layout, Row, TOP, lane_x};
use fencepost_junit::escape;
use std::fmt::Write;

const BLUE: &str = "#1a4b8c";
const RED: &str = "#b3261e";
/// Keeps labels readable where a lane passes below them.
const HALO: &str = "stroke=\"#fff\" stroke-width=\"3\" paint-order=\"stroke\"";

/// The chart. `id` must be unique among the charts of a page.
pub fn svg(chart: &Chart, description: &str, id: &str) -> String {
    let Layout {
        width,
        height,
        rows,
    } = Layout::of(chart);
    let mut text = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" font-family=\"sans-serif\" font-size=\"11\">\n\
         <title>{}</title>\n\
         <defs><marker id=\"{id}-head\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" markerWidth=\"8\" \
         markerHeight=\"8\" orient=\"auto\" fill=\"context-stroke\">\
         <path d=\"M0,0 L8,4 L0,8 z\"/></marker></defs>\n\
         <rect class=\"ground\" width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n",
        escape(description)
    );
    for (step, row) in chart.steps.iter().zip(&rows) {
        if step.items.iter().any(|item| item.style == Style::Fault) {
            let _ = writeln!(
                text,
                "<rect class=\"fault-band\" y=\"{}\" width=\"100%\" height=\"{}\" fill=\"#fff3cf\"/>",
                row.top,
                row.bottom - row.top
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
    let _ = writeln!(
        text,
        "<g marker-end=\"url(#{id}-head)\" stroke-opacity=\"0.7\">"
    );
    for row in &rows {
        draw_arrows(&mut text, row);
    }
    if let Some(first) = chart.cycle {
        draw_cycle(&mut text, &rows[first..]);
    }
    text.push_str("</g>\n");
    for (step, row) in chart.steps.iter().zip(&rows) {
        draw_step(&mut text, step, row);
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

/// The class of a dot or an arrow, and its colour.
fn look(style: Style) -> (&'static str, &'static str) {
    match style {
        Style::ErrorResponse => (" error", RED),
        Style::Marker => (" marker", "#8a3ffc"),
        _ => ("", BLUE),
    }
}

/// Responses are dashed.
fn draw_arrows(text: &mut String, row: &Row) {
    for arrow in &row.arrows {
        let (class, colour) = look(arrow.style);
        let dashes = match arrow.style {
            Style::Response | Style::ErrorResponse | Style::LostResponse => "4 3",
            _ => "none",
        };
        let (x1, x2, y) = (arrow.from, arrow.to, arrow.y);
        let _ = writeln!(
            text,
            "<line class=\"arrow{class}\" x1=\"{x1}\" y1=\"{y}\" x2=\"{x2}\" y2=\"{y}\" \
             stroke=\"{colour}\" stroke-dasharray=\"{dashes}\"/>"
        );
    }
}

/// An arrow from the last of the repeating steps back to the first, between the step numbers and the lanes.
fn draw_cycle(text: &mut String, rows: &[Row]) {
    let (top, bottom, x) = (rows[0].top, rows[rows.len() - 1].bottom, lane_x(0));
    let _ = writeln!(
        text,
        "<path class=\"cycle\" d=\"M{x},{bottom} h-22 V{top} H{x}\" fill=\"none\" stroke=\"{RED}\" stroke-width=\"1.5\"/>"
    );
}

fn draw_step(text: &mut String, step: &Step, row: &Row) {
    let ((x, y), (class, colour), number) = (row.dot, look(step.items[0].style), step.number);
    let _ = writeln!(
        text,
        "<g class=\"step{class}\" data-step=\"{number}\">\n\
         <circle class=\"dot\" cx=\"{x}\" cy=\"{y}\" r=\"4\" fill=\"{colour}\"/>\
         <text class=\"number\" x=\"8\" y=\"{}\" fill=\"#777\">{number}.</text>",
        y + 4
    );
    for label in &row.labels {
        let (class, fill) = match label.style {
            Style::Plain | Style::Marker => ("label", "#000"),
            Style::Response => ("response", BLUE),
            Style::ErrorResponse | Style::Violation => ("broken", RED),
            Style::LostResponse => ("note", "#666"),
            Style::StableOffset => ("stable", "#1b6e2c"),
            Style::Fault => ("fault", "#7a4b00"),
        };
        let anchor = if label.is_right_aligned {
            " text-anchor=\"end\""
        } else {
            ""
        };
        let _ = writeln!(
            text,
            "<text class=\"{class}\" x=\"{}\" y=\"{}\"{anchor} fill=\"{fill}\" {HALO}>{}</text>",
            label.x,
            label.baseline,
            escape(&label.text)
        );
    }
    text.push_str("</g>\n");
}
