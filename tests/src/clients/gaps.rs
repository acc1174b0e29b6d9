//! Known client failures on our broker. A fixed one must be removed.

use super::{Outcome, Row, STEPS};

/// A step that fails.
#[derive(Debug)]
pub struct Gap {
    /// The client's name.
    pub client: &'static str,
    /// The step, or `*` for every step.
    pub step: &'static str,
    /// How our broker differs from Kafka.
    pub reason: &'static str,
}

/// The gaps of our own broker.
pub const KNOWN_GAPS: &[Gap] = &[];

/// One line for each unlisted failure and each listed one that passes.
#[must_use]
pub fn unexpected(rows: &[Row], gaps: &[Gap]) -> Vec<String> {
    let mut lines = Vec::new();
    for row in rows {
        for (step, outcome) in STEPS.iter().zip(&row.outcomes) {
            let known = gaps
                .iter()
                .any(|gap| gap.client == row.client && ["*", step].contains(&gap.step));
            match (outcome, known) {
                (Outcome::Failed(reason), false) => {
                    lines.push(format!("{}: {step} failed: {reason}", row.client));
                }
                (Outcome::Passed | Outcome::Cannot(_), true) => {
                    lines.push(format!("{}: {step} is a known gap, and passes", row.client));
                }
                (Outcome::Failed(_), true) | (Outcome::Passed | Outcome::Cannot(_), false) => {}
            }
        }
    }
    lines
}
