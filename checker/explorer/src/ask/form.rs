//! The fields of the form, which are also the query parameters of its URL.

use fencepost_model::args::{Check, Limits, RulesArg};
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, SCENARIOS, Target};
use fencepost_model::names;
use fencepost_spec::condition::{Condition, ParseError};
use fencepost_spec::scenario::{Entry, SEPARATOR};
use fencepost_spec_models::scenarios;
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
    /// The name of a scenario, a defect or a ticket, or the text of a scenario file.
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
        let mut form = Self {
            scenario: target.scenario.name.clone(),
            rules: target.rules_name().to_owned(),
            mutant: target.mutant_id().unwrap_or_default().to_owned(),
            ..Self::default()
        };
        if let Some(entry) = target.scenario.entry() {
            let mut dropped = Vec::new();
            // The violations that a scenario declares belong to its own rule changes.
            if !entry.has_line("breaks") {
                form.changes = target.changed_rules().join("\n");
                dropped.push("rule");
            }
            // Such a line would override the form's own choice.
            if target.rules_name() != target.rules.name() {
                dropped.push("rules");
            }
            form.scenario = scenario_text(entry, &target, &dropped);
        }
        form
    }
}

/// A target's scenario without the lines that have these keys, as a user would edit it.
fn scenario_text(entry: &Entry, target: &Target, dropped: &[&str]) -> String {
    let text = entry.text_without(dropped);
    let runs_under_rules = |text: &String| {
        let entry = scenarios::named(text);
        entry.is_ok_and(|it| it.runs.iter().any(|(rules, _)| *rules == target.rules))
    };
    let with_rules = format!("{text}{SEPARATOR}rules: {}", target.rules.name());
    let text = [text, with_rules].into_iter().find(runs_under_rules);
    let text = text.unwrap_or_else(|| entry.word().to_owned());
    let name = match text.strip_prefix("like: ") {
        Some(name) if !name.contains(SEPARATOR) => name,
        Some(_) | None => return text.replace(SEPARATOR, "\n"),
    };
    // A generated scenario is known only by its name.
    let listed = model::built_in(name).and_then(|it| Some(it.entry()?.file()));
    listed.unwrap_or_else(|| name.to_owned())
}

impl Form {
    /// The form as the query of a URL.
    pub(crate) fn query(&self) -> String {
        serde_urlencoded::to_string(self).expect("every field is a string")
    }

    /// The arguments of the `fencepost check` that the form stands for.
    pub(super) fn arguments(&self) -> Result<Check, Failure> {
        let rules = RulesArg::named(&self.rules).ok_or_else(|| {
            let known = RulesArg::names();
            Failure::unknown("rule set", &self.rules, known.iter().map(String::as_str))
        })?;
        let mutant = non_empty(&self.mutant).filter(|it| !it.eq_ignore_ascii_case("none"));
        let mut args = Check {
            scenarios: vec![self.scenario_argument()],
            rules,
            mutant: mutant.map(str::to_owned),
            limits: self.limits()?,
            ..Check::default()
        };
        let changes = self.changes.lines().filter_map(non_empty);
        args.inputs.changes = changes.map(str::to_owned).collect();
        if args.is_of_all() {
            let error =
                "this name selects a whole set of scenarios; expected one, such as `rotation`";
            return Err(Failure::Usage(error.to_owned()));
        }
        Ok(args)
    }

    /// The targets in which a condition is sought. A defect stands for its scenario.
    pub(super) fn targets(&self) -> Result<Vec<Target>, Failure> {
        let args = self.arguments()?;
        let mut name = self.scenario_argument();
        if !names::is_scenario(&name)
            && let Some(example) = names::defects(&name)?.first()
        {
            name = example.target().scenario.key().to_owned();
        }
        let targets = model::named_targets(&[name], &[], args.rules)?;
        let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
        let settings = args.inputs.settings()?;
        let modify = |target: &Target| target.with_mutant(mutant)?.with_settings(&settings);
        targets.iter().map(modify).collect()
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

    fn limits(&self) -> Result<Limits, Failure> {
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

    fn selected(form: &Form) -> Vec<[String; 3]> {
        let targets = form.targets().expect("a valid form");
        targets.iter().map(segments).collect()
    }

    #[test]
    fn the_form_of_a_target_selects_that_target() {
        let built_in = SCENARIOS
            .iter()
            .flat_map(|it| Target::all(it, RulesArg::All));
        let modified = [
            ("like: late;rule: log.timer_bumps_epoch=off", "tv1", "M02"),
            ("like: leaderless;faults: operator-marker 1", "tv2", "none"),
            (
                "P: send p0;rule: produce.window=4;breaks: tv2 S1",
                "tv2",
                "none",
            ),
            ("alone.election", "tv2", "none"),
            ("zombie-overflow", "tv2", "none"),
        ];
        let modified = modified.map(|(a, b, c)| address::target(a, b, c).expect(a));
        for target in built_in.chain(modified) {
            assert_eq!(selected(&Form::from(target.clone())), [segments(&target)]);
        }
    }

    #[test]
    fn the_rule_set_of_the_form_replaces_that_of_the_page() {
        let name = ["P: send p0;faults: leaderless-partition 1".to_owned()];
        for variant in [RulesArg::Fencepost, RulesArg::Trunk, RulesArg::Tv2Fixed] {
            for target in model::named_targets(&name, &[], variant).expect("targets") {
                let mut form = Form::from(target.clone());
                let titles = form
                    .targets()
                    .expect("a valid form")
                    .into_iter()
                    .map(|it| it.title());
                assert!(Vec::from_iter(titles).contains(&target.title()));
                form.rules = "tv2".to_owned();
                assert_eq!(selected(&form)[0][..2], [&name[0], "tv2"]);
            }
        }
    }
}
