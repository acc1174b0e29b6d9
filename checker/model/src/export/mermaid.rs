//! A Mermaid sequence diagram.

use super::chart::{Chart, Style};
use std::fmt::Write;

/// The characters in a line of a label. Mermaid moves the lanes apart until the longest line fits.
const LABEL_WIDTH: usize = 34;

/// The diagram. A description becomes a comment.
pub fn mermaid(chart: &Chart, description: &str) -> String {
    let mut text = String::from("sequenceDiagram\n");
    if !description.is_empty() {
        let _ = writeln!(text, "    %% {}", clean(description));
    }
    let id = |lane: usize| chart.lanes[lane].replace(' ', "_");
    for (lane, name) in chart.lanes.iter().enumerate() {
        let _ = writeln!(text, "    participant {} as {name}", id(lane));
    }
    for (at, step) in chart.steps.iter().enumerate() {
        if chart.cycle == Some(at) {
            text.push_str("    loop forever\n");
        }
        let mut number = format!("{}. ", step.number);
        for item in &step.items {
            let mut label = std::mem::take(&mut number);
            label += &match item.style {
                // A search for the property's name must find it.
                Style::Violation => clean(&item.text),
                _ => lines(&clean(&item.text)),
            };
            let arrow = match item.style {
                Style::Response | Style::ErrorResponse => "-->>",
                Style::LostResponse => "--x",
                _ => "->>",
            };
            let _ = match item.sender {
                Some(sender) => {
                    writeln!(text, "    {}{arrow}{}: {label}", id(sender), id(item.lane))
                }
                None => writeln!(text, "    Note over {}: {label}", id(item.lane)),
            };
        }
    }
    if chart.cycle.is_some() {
        text.push_str("    end\n");
    }
    text
}

fn lines(label: &str) -> String {
    let options = textwrap::Options::new(LABEL_WIDTH).break_words(false);
    textwrap::wrap(label, options).join("<br>")
}

/// Without the characters that end a Mermaid statement, or that begin a directive, which Mermaid obeys even in a comment.
fn clean(text: &str) -> String {
    text.replace(';', ",")
        .replace('#', "no. ")
        .replace('\n', " ")
        .replace("%{", "% {")
}
