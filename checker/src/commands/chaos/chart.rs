//! A run as a sequence chart: an excerpt for the terminal, and an SVG file.

use std::fmt::Write;

use fencepost_chaos::{Event, Run};

use fencepost_model::export::{self, Chart, Note, Response, Step};

/// Up to `length` events around the last fault, each with its index in the run.
fn excerpt(run: &Run, length: usize) -> impl Iterator<Item = (usize, &Event)> + Clone {
    let fault = run.events.iter().rposition(|it| it.is_fault).unwrap_or(0);
    run.events
        .iter()
        .enumerate()
        .skip(fault.saturating_sub(length / 4))
        .take(length)
}

fn response(event: &Event) -> Option<String> {
    let suffix = if event.is_withheld { " (withheld)" } else { "" };
    event.response.as_ref().map(|it| format!("{it}{suffix}"))
}

pub(super) fn text(run: &Run) -> String {
    let events = excerpt(run, 28);
    let requests = events.clone().filter(|(_, it)| it.response.is_some());
    let width = requests.map(|(_, it)| it.text.len() + 1).max().unwrap_or(0);
    let mut chart = String::new();
    for (index, event) in events {
        let Event { instance, text, .. } = event;
        let line = match response(event) {
            Some(response) => format!(
                "app {instance} -- {:-<width$}-> {response}",
                format!("{text} ")
            ),
            None if event.is_fault => format!("FAULT: {text}"),
            None => format!("app {instance} {text}"),
        };
        let _ = writeln!(chart, "  {:>3}  {line}", index + 1);
    }
    chart
}

/// `id` must be unique within a page.
pub(super) fn svg(run: &Run, length: usize, id: &str) -> String {
    let events = excerpt(run, length);
    let broker = events.clone().map(|(_, it)| it.instance).max().unwrap_or(0);
    let step = |(index, event): (usize, &Event)| {
        let lane = event.instance - 1;
        let sender = event.response.as_ref().map(|_| lane);
        let arrow = |label: String| Response {
            lane,
            is_error: label != "ok",
            label,
        };
        let (label, notes) = match event.is_fault {
            true => ("Fault".to_owned(), vec![(Note::Fault, event.text.clone())]),
            false => (event.text.clone(), Vec::new()),
        };
        Step {
            number: index + 1,
            lane: sender.map_or(lane, |_| broker),
            label,
            sender,
            sent_at: None,
            responses: response(event).into_iter().map(arrow).collect(),
            notes,
            is_marker: false,
            is_error: false,
        }
    };
    let mut steps: Vec<_> = events.map(step).collect();
    if let Some(last) = steps.last_mut() {
        last.notes.extend(
            run.violations
                .iter()
                .map(|it| (Note::Violation, it.message.clone())),
        );
    }
    let lanes = (1..=broker)
        .map(|it| format!("app {it}"))
        .chain(["broker".to_owned()]);
    let chart = Chart {
        lanes: lanes.collect(),
        at_end: vec![Vec::new(); broker + 1],
        steps,
    };
    export::svg(&chart, run.description, id)
}
