//! The user's own scenarios in `fencepost conform`.

use crate::args::{Conform, ConformProfile};
use fencepost_model::args::{Limits, UserInputs};
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, Target};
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
    warnings.extend(entries.iter().filter_map(rule_change_warning));
    for run in entries
        .iter()
        .flat_map(|entry| select::runs_of(entry, args.own_rules()))
    {
        let options = run::options(&run.0.name, &Limits::default(), 1, false);
        let idle = idle::search(&run.clone().into(), &options)?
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

fn rule_change_warning(entry: &Entry) -> Option<String> {
    // Kafka and Fencepost both have these as settings.
    let changes = entry.settings().iter();
    let changes = changes.filter(|it| !matches!(it.rule.key, "verification" | "two_phase"));
    // Both sides share the environment.
    let changes =
        changes.filter(|it| !matches!(it.rule.key.split_once('.'), Some(("assume" | "allow", _))));
    let changes = Vec::from_iter(changes.map(|it| format!("`{it}`"))).join(", ");
    (!changes.is_empty()).then(|| {
        format!(
            "in {}, {changes} changes the model but not Fencepost's implementation, so a divergence is expected \
             wherever it has an effect; `check` tests a rule change",
            entry.name
        )
    })
}
