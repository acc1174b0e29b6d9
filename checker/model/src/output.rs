//! Writing results to stdout.

use crate::exit::{Exit, Failure};
use crate::{progress, wrap};
use fencepost_spec::properties::{Id, Kind};
use fencepost_spec::scenario::Invariant;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, IsTerminal, Write};

/// The version of every JSON report.
pub const SCHEMA_VERSION: u32 = 1;

/// The title of a violation, as in "Violated: atomicity (S3)".
pub fn violation_title(invariants: &[Invariant], id: Id) -> String {
    format!("Violated: {}", names_among(invariants, [id.name()]))
}

/// Properties by name and ID, as in "atomicity (S3), fencing (S5)".
pub fn property_names(ids: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    names_among(&[], ids)
}

/// [`property_names`] in a scenario that has these invariants.
pub fn names_among(
    invariants: &[Invariant],
    ids: impl IntoIterator<Item = impl AsRef<str>>,
) -> String {
    let label = |id: &str| match Id::parse(id) {
        Some(parsed) => format!("{} ({id})", property_name(invariants, parsed)),
        None => id.to_owned(),
    };
    Vec::from_iter(ids.into_iter().map(|it| label(it.as_ref()))).join(", ")
}

/// The name of a built-in property, or of one of these invariants.
pub fn property_name(invariants: &[Invariant], id: Id) -> &str {
    let invariant = invariants.iter().find(|it| it.id() == id);
    invariant.map_or(id.row().name, Invariant::name)
}

/// What a built-in property, or one of these invariants, states.
pub fn statement(invariants: &[Invariant], id: Id) -> String {
    match invariants.iter().find(|it| it.id() == id) {
        Some(invariant) => format!("In every state, {}.", invariant.condition()),
        None => id.row().description.to_owned(),
    }
}

/// The word for a kind of property in reports.
pub(crate) fn kind_name(kind: Kind) -> &'static str {
    match kind {
        Kind::Safety => "safety",
        Kind::Liveness => "liveness",
    }
}

/// Writes text for a person to stdout. In a terminal, it wraps long lines.
pub fn print_text(text: &str) -> Result<(), Failure> {
    print_verbatim(&wrap::for_stream(&io::stdout(), text))
}

/// Writes text that a program may read. A broken pipe is not an error: the exit code still reports the result.
pub fn print_verbatim(text: &str) -> Result<(), Failure> {
    progress::before_output();
    let mut stdout = io::stdout().lock();
    let written = stdout.write_all(text.as_bytes());
    match written.and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        other => other.map_err(Failure::Output),
    }
}

/// Writes a report as JSON, with `schema_version` and `ok` in front.
pub fn print_json(ok: bool, report: &impl Serialize) -> Result<(), Failure> {
    #[derive(Serialize)]
    struct Envelope<'a, T> {
        schema_version: u32,
        ok: bool,
        #[serde(flatten)]
        report: &'a T,
    }
    let envelope = Envelope {
        schema_version: SCHEMA_VERSION,
        ok,
        report,
    };
    let text = serde_json::to_string_pretty(&envelope).map_err(Failure::internal)?;
    print_verbatim(&format!("{text}\n"))
}

/// Prints a command's result as JSON or as text, and returns its exit status.
pub fn print_report<R: Serialize>(
    json: bool,
    ok: bool,
    report: &R,
    text: impl FnOnce(&R) -> String,
) -> Result<Exit, Failure> {
    print_result(json, Exit::of_report(ok), report, text)
}

/// Prints a command's result as JSON or as text, and returns `exit`, which may also say that it is inconclusive.
pub fn print_result<R: Serialize>(
    json: bool,
    exit: Exit,
    report: &R,
    text: impl FnOnce(&R) -> String,
) -> Result<Exit, Failure> {
    if json {
        print_json(exit == Exit::AsExpected, report)?;
    } else {
        print_text(&text(report))?;
    }
    Ok(exit)
}

/// Prints a command's result that is one list, whose JSON field has this name.
pub fn print_list<T: Serialize>(
    json: bool,
    ok: bool,
    name: &str,
    items: &[T],
    text: impl FnOnce(&[T]) -> String,
) -> Result<Exit, Failure> {
    print_report(json, ok, &BTreeMap::from([(name, items)]), |_| text(items))
}

/// Text in bold, if stdout is a terminal and NO_COLOR is not set.
pub fn bold(text: &str) -> String {
    let is_disabled = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    if is_disabled || !io::stdout().is_terminal() {
        return text.to_owned();
    }
    format!("\x1b[1m{text}\x1b[0m")
}
