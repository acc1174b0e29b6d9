//! Finds the counterexample that a user wants to open.
//!
//! It uses our engine, because the search of stateright's server is neither shortest nor sound for liveness.

use crate::ask::Form;
use fencepost_model::defects::Defect;
use fencepost_model::exit::Failure;
use fencepost_model::model::Target;
use fencepost_model::plan::condition::{Plan, Scope};
use fencepost_model::plan::properties::{omitted, violations};
use fencepost_model::traces::Trace;
use fencepost_model::{address, idle, program};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use itertools::Itertools;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(120);
const MAX_MEMORY: u64 = 4 << 30;

/// The shortest counterexample of a property, or a lasso if no state violates it.
///
/// # Errors
/// [`Failure::Usage`] if the property holds or the search reaches a limit.
pub(crate) fn counterexample(target: &Target, property: Id) -> Result<Trace, Failure> {
    let options = Options {
        time_limit: Some(TIMEOUT),
        max_memory: Some(MAX_MEMORY),
        ..Options::default()
    };
    // This rejects a property that the target's model does not check, as `find` does.
    let condition = format!("{} is violated", property.name()).parse();
    let condition = condition.expect("a valid condition");
    Plan::new(&condition, std::slice::from_ref(target), Scope::Named)?;
    let found = violations(target, Some(property), options.clone())?;
    if let Some(trace) = found.trace(property) {
        return Ok(trace.clone());
    }
    let (name, title) = (target.labels([property.name()]), target.title());
    if let Some(skipped) = omitted(target, Some(property)) {
        return Err(Failure::Usage(format!(
            "the search for a violation of {name} in {title} is inconclusive: it skips {skipped}"
        )));
    }
    if let Some(reason) = found.stats.incomplete {
        return Err(Failure::Usage(format!(
            "the search for a violation of {name} in {title} is inconclusive: {reason}; \
             run `{} check {} --traces DIR` and open its trace",
            program::name(),
            target.arguments()
        )));
    }
    let hint = hint(target, property);
    let mut message = format!("{name} is not violated in {title}; {hint}");
    if idle::is_possible(target) {
        for it in idle::search(target, &options).into_iter().flatten() {
            message += &format!("\nWarning: {}.", it.description);
        }
    }
    Err(Failure::Usage(message))
}

/// The query of the page for a counterexample of `searched`. A change's harm may show only in a variant of that target, with fewer
/// faults or without a known cause, and "Edit and search" must still lead to the target itself.
pub(crate) fn query(searched: &Target, trace: &Trace) -> String {
    let mut query = Vec::from_iter(trace.violates().map(|id| format!("at={}", id.name())));
    if trace.target.scenario.key() != searched.scenario.key() {
        let form = Form::from(searched.clone()).query();
        query.push(format!("searched={}", address::encode(&form)));
    }
    query.join("&")
}

/// The query of the page for the trace of a defect.
pub(crate) fn defect_query(defect: &Defect) -> String {
    format!("at={}&defect={}", defect.property.name(), defect.number)
}

fn hint(target: &Target, property: Id) -> String {
    let mut safety = target.clone();
    safety.fair = false;
    let mut known = safety.expected_violations();
    known.retain(|id| *id != property);
    let violates = |rules: &_| target.scenario.known_violations(*rules).contains(&property);
    match target.scenario.rule_sets().find(violates) {
        // `check` takes `fencepost` for every transaction version, and the Explorer opens one model.
        _ if target.rules_name() == "fencepost" => {
            "that is TV2, so try --rules fencepost-tv1".to_owned()
        }
        _ if !known.is_empty() => format!(
            "expected one of {}",
            known.iter().map(|id| id.name()).join(", ")
        ),
        Some(rules) if target.mutant.is_none() => format!("try --rules {}", rules.name()),
        _ => "it has no known violation".to_owned(),
    }
}
