//! The user's own scenarios in `fencepost conform`.

use crate::args::{Conform, ConformProfile};
use fencepost_lockstep::deviations;
use fencepost_model::args::{Limits, UserInputs};
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, Target};
use fencepost_model::select::Run;
use fencepost_model::{idle, run, select, warnings};
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec_models::scenarios::Edit;
use std::path::Path;

/// The arguments with each scenario file replaced by its one-line form, and the warnings about the user's scenarios.
pub(super) fn resolve(args: &Conform) -> Result<(Conform, Vec<String>), Failure> {
    let (mut names, mut entries, mut files) = (Vec::new(), Vec::new(), Vec::new());
    for name in &args.names {
        if model::built_in(name).is_some() || select::is_known(name) {
            names.push(name.clone());
        } else if Path::new(name).is_file() {
            files.push(name.into());
        } else if name.contains(':') {
            entries.push(select::scenario(name)?);
        } else {
            names.push(name.clone());
        }
    }
    files.extend(args.files.iter().cloned());
    let changes = Vec::new();
    entries.extend(UserInputs { files, changes }.entries()?);
    let targets = entries
        .iter()
        .map(|it| Target::from((it.clone(), RuleSet::Tv2)));
    let mut warnings = warnings::of_scenarios(targets);
    if args.profile != ConformProfile::Default && !(names.is_empty() && entries.is_empty()) {
        warnings.push("--profile has no effect on named scenarios".to_owned());
    }
    for entry in &entries {
        let runs = select::runs_of(entry, args.own_rules());
        warnings.extend(rule_change_warnings(entry, &runs));
    }
    for run in entries
        .iter()
        .flat_map(|entry| select::runs_of(entry, args.own_rules()))
    {
        let options = run::options(&run.0.name, &Limits::default(), 1, false);
        let idle = idle::search(&run.clone().into(), &options)
            .into_iter()
            .flatten();
        let (name, rules) = (&run.0.name, run.0.rules_name(run.1));
        warnings.extend(idle.map(|it| format!("in {name} ({rules}), {}", it.description)));
    }
    // A report identifies a run by its scenario's name.
    let mut taken = names.clone();
    for mut entry in entries {
        if taken.iter().any(|it| it.eq_ignore_ascii_case(&entry.name)) {
            entry = entry.with_line(&format!("scenario: {}-{}", entry.name, taken.len() + 1));
        }
        taken.push(entry.name.clone());
        names.push(entry.word().to_owned());
    }
    let resolved = Conform {
        names,
        ..args.clone()
    };
    Ok((resolved, warnings))
}

fn rule_change_warnings(entry: &Entry, runs: &[Run]) -> Vec<String> {
    let ours = runs
        .iter()
        .flat_map(|(entry, rules)| deviations(entry, *rules));
    let ours = Vec::from_iter(ours.map(|deviation| deviation.rule));
    let (mut warnings, mut changes) = (Vec::new(), Vec::new());
    for setting in entry.settings() {
        let key = setting.rule.key;
        // Kafka and Fencepost both have the first two as settings, and both sides share the environment.
        if matches!(key, "verification" | "two_phase")
            || matches!(key.split_once('.'), Some(("assume" | "allow", _)))
        {
            continue;
        }
        // A decision table has one key for all its cells.
        let is_same_rule =
            |rule: &&&str| key != "end_txn.cell" && rule.starts_with(&format!("{key}="));
        match ours.iter().find(is_same_rule) {
            Some(rule) => warnings.push(format!(
                "in {}, `{setting}` is not compared: the model runs with the implementation's `{rule}`; `check` tests a rule change",
                entry.name
            )),
            None => changes.push(format!("`{setting}`")),
        }
    }
    if !changes.is_empty() {
        warnings.push(format!(
            "in {}, {} changes the model but not Fencepost's implementation, so a divergence is expected \
             wherever it has an effect; `check` tests a rule change",
            entry.name,
            changes.join(", ")
        ));
    }
    warnings
}
