//! What our broker's column leaves out: the clients' own defects, and the settings that give up a guarantee.

use super::report::Report;
use crate::wrap;
use fencepost_spec_models::scenarios::limits::{LIMITS, Origin, Row};
use itertools::Itertools;

/// A line for the defects that these runs have met, and one for the settings. `is_verbose` explains each instead.
pub(super) fn text(report: &Report, is_verbose: bool) -> String {
    let is_met = |row: &Row| {
        let mut met = report.violations().filter_map(|it| it.limit);
        met.any(|it| it.limit == row.limit)
    };
    let defects = LIMITS.iter();
    let defects = Vec::from_iter(defects.filter(|it| it.origin == Origin::Client && is_met(it)));
    let settings = Vec::from_iter(LIMITS.iter().filter(|it| it.origin == Origin::Setting));
    list(
        "Clients' defects that no broker can see",
        &defects,
        is_verbose,
    ) + &list("Settings that give up a guarantee", &settings, is_verbose)
}

fn list(title: &str, rows: &[&Row], is_verbose: bool) -> String {
    if rows.is_empty() {
        return String::new();
    }
    if !is_verbose {
        let names = rows.iter().map(|row| row.name).join(", ");
        return wrap::lines(&format!("{title}: {names}.\n"));
    }
    let mut text = format!("{title}:\n");
    for row in rows {
        text += &format!("  {} ({})\n", row.name, row.scenario);
        text += &wrap::after("    ", &format!("{}.", row.cause));
    }
    text
}
