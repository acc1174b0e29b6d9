//! A Mermaid sequence diagram.

use super::Chart;
use std::fmt::Write;

/// The diagram.
pub fn mermaid(chart: &Chart, description: &str) -> String {
    let mut text = String::from("sequenceDiagram\n");
    let _ = writeln!(text, "    %% {}", clean(description));
    for (i, lane) in chart.lanes.iter().enumerate() {
        let _ = writeln!(text, "    participant L{i} as {lane}");
    }
    for step in &chart.steps {
        let (from, to) = (step.sender.unwrap_or(step.lane), step.lane);
        let arrow = if step.is_marker { "-->>" } else { "->>" };
        let _ = writeln!(
            text,
            "    L{from}{arrow}L{to}: {}. {}",
            step.number,
            clean(&step.label_with_origin())
        );
        for it in &step.responses {
            let _ = writeln!(text, "    L{to}-->>L{}: {}", it.lane, clean(&it.label));
        }
        for (_, note) in &step.notes {
            let _ = writeln!(text, "    Note over L{to}: {}", clean(note));
        }
    }
    text
}

/// Without the characters that end a Mermaid statement.
fn clean(text: &str) -> String {
    text.replace(';', ",")
        .replace('#', "no. ")
        .replace('\n', " ")
}
