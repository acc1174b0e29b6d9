//! The child process of one search. It reads the form from stdin as a line of JSON, reports progress on stderr, and prints the
//! verdict's HTML on stdout as a JSON string.

use super::form::Form;
use super::verdict;
use crate::child::exit_with_parent;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_text;
use fencepost_model::reachability::{applies, find, reject_reduced};
use fencepost_model::run;
use fencepost_model::search::search;
use maud::Markup;
use serde_json::Value;
use std::io;

pub(crate) fn run() -> Result<Exit, Failure> {
    let mut line = String::new();
    let read = io::stdin().read_line(&mut line);
    read.map_err(|error| Failure::Usage(format!("cannot read the form: {error}")))?;
    let form = serde_json::from_str(&line)
        .map_err(|error| Failure::Usage(format!("invalid form: {error}")))?;
    exit_with_parent();
    let verdict = evaluate(&form).unwrap_or_else(|failure| verdict::error(&failure));
    print_text(&format!("{}\n", Value::from(verdict.into_string())))?;
    Ok(Exit::AsExpected)
}

fn evaluate(form: &Form) -> Result<Markup, Failure> {
    let (target, limits) = (form.target()?, form.limits()?);
    let Some(condition) = form.condition()? else {
        let options = run::options(&target.title(), &limits, limits.thread_count(), true);
        return verdict::of_check(target, &search(target, None, &options)?);
    };
    reject_reduced(&condition, &[target])?;
    if !applies(&condition, target) {
        return Err(Failure::Usage(format!(
            "the scenario lacks an actor or fault that `{condition:#}` refers to"
        )));
    }
    let (report, found) = find(&condition, &[target], &limits, true)?;
    Ok(match found {
        Some(found) => verdict::found(&report, &found),
        None => verdict::not_found(target, &condition, &report),
    })
}
