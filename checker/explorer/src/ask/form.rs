//! The fields of the form, which are also the query parameters of its URL.

use fencepost_model::args::{Limits, RulesArg, UserInputs};
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, SCENARIOS, Target};
use fencepost_spec::condition::{Condition, ParseError};
use fencepost_spec_models::scenarios::Edit;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The highest limits that the form accepts. The command line has none.
pub(crate) const MAX_STATES: u64 = 100_000_000;
pub(crate) const MAX_SECONDS: u64 = 600;
const MAX_MEMORY: u64 = 4 << 30;

/// The user's text, not yet validated.
#[derive(Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Form {
    /// A name, or the text of a scenario file.
    pub scenario: String,
    pub rules: String,
    pub mutant: String,
    /// One `KEY=VALUE` per line.
    pub changes: String,
    /// If empty, the properties are checked.
    pub condition: String,
    pub states: String,
    pub seconds: String,
}

impl Default for Form {
    fn default() -> Self {
        Self {
            scenario: "P: id 0, send p0\nQ: id 0, send p0\nfaults: timer 1".to_owned(),
            rules: "tv2".to_owned(),
            mutant: String::new(),
            changes: String::new(),
            condition: String::new(),
            states: "5000000".to_owned(),
            seconds: "60".to_owned(),
        }
    }
}

impl From<Target> for Form {
    fn from(target: Target) -> Self {
        let entry = target.scenario.entry();
        let file = entry.map(|it| it.without_settings().file());
        Self {
            scenario: file.unwrap_or_else(|| target.scenario.name.to_owned()),
            rules: target.rules_name().to_owned(),
            mutant: target.mutant_id().unwrap_or_default().to_owned(),
            changes: target.changed_rules().join("\n"),
            ..Self::default()
        }
    }
}

impl Form {
    pub(crate) const RULE_SETS: [(&str, RulesArg); 8] = [
        ("tv1", RulesArg::Tv1),
        ("tv2", RulesArg::Tv2),
        ("tv2-fixed", RulesArg::Tv2Fixed),
        ("trunk", RulesArg::Trunk),
        ("upgrade", RulesArg::Upgrade),
        ("fencepost", RulesArg::Fencepost),
        ("fencepost-tv1", RulesArg::FencepostTv1),
        ("fencepost-upgrade", RulesArg::FencepostUpgrade),
    ];

    /// The scenario without the mutant and the rule changes of the other fields.
    pub(super) fn written(&self) -> Result<Target, Failure> {
        let known = Self::RULE_SETS.map(|(name, _)| name);
        let (_, rules) = (Self::RULE_SETS.into_iter())
            .find(|(name, _)| *name == self.rules)
            .ok_or_else(|| Failure::unknown("rule set", &self.rules, known))?;
        let mut targets = model::named_targets(&[self.scenario_argument()], &[], rules)?;
        // On the command line `fencepost` selects every transaction version, and here only TV2.
        if targets.iter().any(|it| it.rules_name() == self.rules) {
            targets.retain(|it| it.rules_name() == self.rules);
        }
        let [target] = &targets[..] else {
            let names = Vec::from_iter(targets.iter().map(|it| it.scenario.name.as_str()));
            return Err(Failure::Usage(format!(
                "this name selects several scenarios; expected one of {}",
                names.join(", ")
            )));
        };
        Ok(target.clone())
    }

    pub(super) fn target(&self) -> Result<Target, Failure> {
        let target = self.written()?;
        let changes = self.changes.lines().filter_map(non_empty);
        let inputs = UserInputs {
            changes: changes.map(str::to_owned).collect(),
            files: Vec::new(),
        };
        let mutant = non_empty(&self.mutant).map(model::mutant).transpose()?;
        target
            .with_mutant(mutant)?
            .with_settings(&inputs.settings()?)
    }

    /// An unedited built-in scenario is selected by name, so that its violations keep their known causes.
    fn scenario_argument(&self) -> String {
        let text = self.scenario.trim_end();
        let mut built_in = SCENARIOS.iter().filter_map(|it| it.entry());
        let unedited = built_in.find(|it| it.file().trim_end().lines().eq(text.lines()));
        unedited.map_or(text, |it| &it.name).to_owned()
    }

    pub(super) fn condition(&self) -> Result<Option<Condition>, Failure> {
        let condition = non_empty(&self.condition).map(str::parse).transpose();
        condition.map_err(|error: ParseError| Failure::Usage(error.to_string()))
    }

    pub(super) fn limits(&self) -> Result<Limits, Failure> {
        let seconds = limit("seconds", &self.seconds, MAX_SECONDS)?;
        Ok(Limits {
            threads: None,
            max_states: Some(limit("states", &self.states, MAX_STATES)?),
            max_memory: Some(MAX_MEMORY),
            time_limit: Some(Duration::from_secs(seconds)),
        })
    }
}

fn non_empty(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|it| !it.is_empty())
}

fn limit(unit: &str, text: &str, max: u64) -> Result<u64, Failure> {
    let value = text.trim().parse().ok().filter(|it| (1..=max).contains(it));
    value.ok_or_else(|| {
        Failure::Usage(format!(
            "invalid limit `{text}`; expected 1 to {max} {unit}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_model::address::{self, segments};

    #[test]
    fn the_form_of_a_target_selects_that_target() {
        let built_in = SCENARIOS
            .iter()
            .flat_map(|it| Target::all(it, RulesArg::All));
        let modified = address::target("like: late;rule: log.timer_bumps_epoch=off", "tv1", "M02");
        for target in built_in.chain([modified.expect("a target")]) {
            let selected = Form::from(target.clone()).target().expect("a valid form");
            assert_eq!(segments(&selected), segments(&target));
        }
    }
}
