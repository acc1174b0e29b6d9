//! A run's trail as text, and all of its events as a sequence chart.

use std::fmt::Write;

use fencepost_chaos::{Event, Run};

use fencepost_model::export::{self, Chart, Item, Step, Style};

/// A longer chart ends with the trail.
const CHART_EVENTS: usize = 400;

fn response(event: &Event) -> Option<String> {
    let suffix = if event.is_withheld { " (withheld)" } else { "" };
    event.response.as_ref().map(|it| format!("{it}{suffix}"))
}

pub(super) fn text(run: &Run) -> String {
    let Some(trail) = &run.trail else {
        return String::new();
    };
    let mut chart = format!("  History of {}:\n", trail.subject);
    for (index, role) in &trail.steps {
        let event @ Event { instance, text, .. } = &run.events[*index];
        let line = match response(event) {
            Some(response) => format!("app {instance} {text} -> {response}"),
            None if event.is_fault => format!("FAULT {text}"),
            None => format!("app {instance} {text}"),
        };
        let _ = match *role {
            "" => writeln!(chart, "  {:>4}  {line}", index + 1),
            _ => writeln!(chart, "  {:>4}  {line:52}  # {role}", index + 1),
        };
    }
    chart
}

/// `id` must be unique within a page.
pub(super) fn svg(run: &Run, id: &str) -> String {
    let last = run.trail.as_ref().and_then(|it| it.steps.keys().last());
    let first = last.map_or(0, |it| (it + 1).saturating_sub(CHART_EVENTS));
    let events = run.events.iter().enumerate().skip(first).take(CHART_EVENTS);
    let broker = events.clone().map(|(_, it)| it.instance).max().unwrap_or(0);
    let step = |(index, event): (usize, &Event)| {
        let lane = event.instance - 1;
        let item = |sender, lane, text, style| Item {
            sender,
            lane,
            text,
            style,
        };
        let (text, style) = match event.is_fault {
            true => (format!("Fault: {}", event.text), Style::Fault),
            false => (event.text.clone(), Style::Plain),
        };
        let items = match response(event) {
            Some(response) => {
                let outcome = if response == "ok" {
                    Style::Response
                } else {
                    Style::ErrorResponse
                };
                vec![
                    item(Some(lane), broker, text, style),
                    item(Some(broker), lane, response, outcome),
                ]
            }
            None => vec![item(None, lane, text, style)],
        };
        Step {
            number: index + 1,
            items,
        }
    };
    let mut steps: Vec<_> = events.map(step).collect();
    if let Some(last) = steps.last_mut() {
        let lane = last.items[0].lane;
        last.items
            .extend(run.violations.iter().map(|violation| Item {
                sender: None,
                lane,
                text: violation.message.clone(),
                style: Style::Violation,
            }));
    }
    let lanes = (1..=broker)
        .map(|it| format!("app {it}"))
        .chain(["broker".to_owned()]);
    let chart = Chart {
        lanes: lanes.collect(),
        at_end: vec![Vec::new(); broker + 1],
        cycle: None,
        steps,
    };
    export::svg(&chart, run.description, id)
}
