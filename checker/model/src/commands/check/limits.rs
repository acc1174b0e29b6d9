//! What our broker's column leaves out: the clients' own defects, and the settings that give up a guarantee.

use crate::wrap;
use fencepost_spec_models::scenarios::limits::{LIMITS, Origin, Row};
use itertools::Itertools;

/// A line for the defects, and one for the settings. `is_verbose` explains each instead.
pub(super) fn text(is_verbose: bool) -> String {
    let of = |origin| Vec::from_iter(LIMITS.iter().filter(|it| it.origin == origin));
    let (defects, settings) = (of(Origin::Client), of(Origin::Setting));
    list(
        "Clients' defects that no broker can see",
        &defects,
        is_verbose,
    ) + &list("Settings that give up a guarantee", &settings, is_verbose)
}

fn list(title: &str, rows: &[&Row], is_verbose: bool) -> String {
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
