//! The table client × step, as Markdown.

use super::{Outcome, Row, STEPS};

/// One row per client, followed by failures and unsupported steps.
#[must_use]
pub fn markdown(rows: &[Row]) -> String {
    let mut table = format!(
        "| client | {} |\n|{}\n",
        STEPS.join(" | "),
        "---|".repeat(STEPS.len() + 1)
    );
    let mut notes = String::new();
    for row in rows {
        table += &format!("| {} |", row.client);
        for (step, outcome) in STEPS.iter().zip(&row.outcomes) {
            let (cell, note) = match outcome {
                Outcome::Passed => ("yes", None),
                Outcome::Failed(reason) => ("**no**", Some(reason)),
                Outcome::Cannot(reason) => ("–", Some(reason)),
            };
            table += &format!(" {cell} |");
            if let Some(reason) = note {
                notes += &format!("- {}, {step}: {reason}\n", row.client);
            }
        }
        table.push('\n');
    }
    if !notes.is_empty() {
        table.push('\n');
    }
    table + &notes
}
