//! Resolves the names of properties and of scenarios of the protocol model. `model` resolves those of all models.

use crate::args::RulesArg;
use crate::exit::Failure;
use crate::file_kind::{is_scenario, scenario_hint};
use crate::input;
use fencepost_spec::properties::{Id, PROPERTIES};
use fencepost_spec::scenario::{self, Entry, Invariant, RuleSet, overflow};
use fencepost_spec_models::scenarios::{self, pairs};
use fencepost_spec_models::{
    cluster, connections, consumer_group, journal, offsets, replicas, shards,
};
use std::path::Path;

/// One run: a scenario under rules.
pub type Run = (Entry, RuleSet);

/// The scenario with this name or inline definition, such as `like: late;faults: timer 2`.
pub fn scenario(name: &str) -> Result<Entry, Failure> {
    if is_address(name) {
        return Err(Failure::Usage(format!(
            "`{name}` is an address, not a scenario. To test that broker, run:\n  fencepost conform --bootstrap {name}"
        )));
    }
    if name.contains(':') {
        return scenarios::named(name).map_err(Failure::usage);
    }
    if overflow::is_selected_by(name) {
        let message = "`overflow` stands for several scenarios; name one, such as `rotation` or `zombie-overflow`";
        return Err(Failure::Usage(message.to_owned()));
    }
    if journal::catalogue::find(name).is_some()
        || offsets::catalogue::find(name).is_some()
        || cluster::Entry::find(name).is_some()
        || replicas::Entry::find(name).is_some()
        || shards::Entry::find(name).is_some()
        || consumer_group::Entry::find(name).is_some()
        || connections::Entry::find(name).is_some()
    {
        return Err(Failure::Usage(format!(
            "this command needs a scenario of the protocol model, which `{name}` is not"
        )));
    }
    scenarios::built_in(name)
        .ok_or_else(|| no_scenario(name, scenario::CATALOGUE.iter().map(|e| e.name.as_str())))
}

/// Whether it is `HOST:PORT`, unlike the scenario line `partitions:2`.
fn is_address(name: &str) -> bool {
    name.rsplit_once(':').is_some_and(|(host, port)| {
        let is_key = scenario::KEYS
            .iter()
            .any(|(key, _)| key.eq_ignore_ascii_case(host));
        port.parse::<u16>().is_ok() && !is_key && !host.contains([' ', ';', '\n'])
    })
}

/// The error for an invalid scenario name: either it is unknown, or it is a file, which must be passed differently.
pub fn no_scenario<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Failure {
    let path = Path::new(name);
    if path.is_file() && input::small_text(path).is_ok_and(|text| is_scenario(&text)) {
        return Failure::Usage(scenario_hint(path));
    }
    if name.ends_with(".scenario") && !path.exists() {
        return Failure::Usage(format!(
            "no scenario or file `{name}`; a file is passed with --scenario"
        ));
    }
    Failure::unlisted("scenario", name, known, "scenarios")
}

/// The error for a scenario that runs only under `sets`.
pub fn not_under_these(name: &str, sets: impl Iterator<Item = RuleSet>) -> Failure {
    let sets: Vec<_> = sets.map(RuleSet::name).collect();
    Failure::Usage(format!(
        "scenario `{name}` does not run under these rules; expected one of {}, or a scenario whose `rules:` line names them",
        sets.join(", ")
    ))
}

/// The built-in property with this ID or name.
pub fn property(name: &str) -> Result<Id, Failure> {
    property_among(&[], name)
}

/// The built-in property, or the one of these invariants, with this ID or name.
pub(crate) fn property_among(invariants: &[Invariant], name: &str) -> Result<Id, Failure> {
    let built_in = PROPERTIES.iter().flat_map(|row| [row.id.name(), row.name]);
    let known = built_in.chain(invariants.iter().flat_map(|it| [it.id().name(), it.name()]));
    Id::among(invariants, name)
        .ok_or_else(|| Failure::unlisted("property", name, known, "properties"))
}

/// The runs of the named scenarios under the selected rule sets. A scenario that is named alone must support every rule set that
/// is named.
pub fn runs(names: &[String], rules: RulesArg) -> Result<Vec<Run>, Failure> {
    let mut runs = Vec::new();
    for name in names {
        if overflow::is_selected_by(name) {
            runs.extend(overflow::all().flat_map(|entry| runs_of(entry, rules)));
            continue;
        }
        // Some scenarios have the same name as a fault.
        let combinations = match scenarios::built_in(name) {
            Some(_) => Vec::new(),
            None => pairs::named(name),
        };
        if combinations.is_empty() {
            runs.extend(some_runs_of(&scenario(name)?, rules)?);
        }
        for entry in combinations {
            runs.extend(some_runs_of(&entry, rules)?);
        }
    }
    Ok(runs)
}

/// Whether the name matches a scenario or several: a fault has one scenario for each cast that it applies to.
pub fn is_known(name: &str) -> bool {
    overflow::is_selected_by(name)
        || scenarios::built_in(name).is_some()
        || !pairs::named(name).is_empty()
}

/// The runs of one scenario under the selected rule sets. Fails if there are none.
pub fn some_runs_of(entry: &Entry, rules: RulesArg) -> Result<Vec<Run>, Failure> {
    let runs = runs_of(entry, rules);
    if runs.is_empty() {
        let sets = entry.runs.iter().map(|(set, _)| *set);
        return Err(not_under_these(&entry.name, sets));
    }
    Ok(runs)
}

/// The runs of one scenario under the selected rule sets.
pub fn runs_of(entry: &Entry, rules: RulesArg) -> Vec<Run> {
    let sets = entry.runs.iter().map(|(set, _)| *set);
    let selected = sets.filter(|set| rules.sets().contains(set));
    selected.map(|set| (rules.applied_to(entry), set)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_name_takes_precedence_over_a_fault_name() {
        for entry in scenario::CATALOGUE.iter() {
            let runs = runs(std::slice::from_ref(&entry.name), RulesArg::All).expect("it runs");
            let names = runs.iter().map(|(run, _)| &run.name);
            assert!(
                names.into_iter().all(|name| *name == entry.name),
                "{}",
                entry.name
            );
        }
        assert!(runs(&["timer.election".to_owned()], RulesArg::All).is_ok_and(|it| it.len() > 1));
    }
}
