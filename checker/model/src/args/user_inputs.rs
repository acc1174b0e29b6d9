//! User-supplied inputs: scenario files and rule overrides.

use crate::exit::Failure;
use crate::{input, program};
use clap::Args;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{self, Entry};
use fencepost_spec_models::scenarios;
use std::path::{Path, PathBuf};

/// Scenarios and rules that are not built in.
#[derive(Clone, Debug, Default, Args)]
pub struct UserInputs {
    #[arg(long = "scenario", value_name = "FILE")]
    #[arg(help = format!("Read a scenario from a file; `{} scenarios NAME` prints a template", program::name()))]
    pub files: Vec<PathBuf>,
    #[arg(long = "rule", value_name = "KEY=VALUE")]
    #[arg(help = format!("Change a rule, as in end_txn.bump_epoch_at_prepare=off; `{} rules` lists them", program::name()))]
    pub changes: Vec<String>,
}

impl UserInputs {
    /// The rule overrides.
    ///
    /// # Errors
    /// [`Failure::Usage`] for an unknown rule, an invalid value, or conflicting overrides.
    pub fn settings(&self) -> Result<Vec<Setting>, Failure> {
        let read = |text: &String| {
            let setting = Setting::read(text).map_err(Failure::usage)?;
            match setting.rule.key {
                key @ ("transaction_version" | "upgrade") => Err(Failure::Usage(format!(
                    "{key} is determined by the rule set; expected --rules tv1, tv2 or upgrade"
                ))),
                _ => Ok(setting),
            }
        };
        let settings: Vec<_> = self.changes.iter().map(read).collect::<Result<_, _>>()?;
        Setting::agree(&settings).map_err(Failure::usage)?;
        Ok(settings)
    }

    /// The scenarios in the files.
    ///
    /// # Errors
    /// If a file cannot be read, or is not a valid scenario; the error then includes the line.
    pub fn entries(&self) -> Result<Vec<Entry>, Failure> {
        self.files.iter().map(|path| entry(path)).collect()
    }

    /// The overrides, formatted for a title; `None` if there are none.
    pub fn title(&self) -> Option<String> {
        (!self.changes.is_empty()).then(|| self.changes.join(", "))
    }
}

/// The scenario in a file.
pub(crate) fn entry(path: &Path) -> Result<Entry, Failure> {
    let text = input::small_text(path)?;
    // The appended newline makes even a one-line file parse as a file.
    scenarios::named(&format!("{text}\n")).map_err(|error| Failure::in_file(path, error))
}

/// The command-line argument for a scenario: its name, its name with rule overrides, or its full definition.
pub fn argument(entry: &Entry) -> String {
    if entry.is_built_in() {
        return entry.name.to_owned();
    }
    let word = entry.word();
    let changed = || {
        let mut lines = word.split(';').filter(|line| {
            !matches!(
                line.strip_prefix("rules: "),
                Some(scenario::TV2_FIXED | scenario::TRUNK)
            )
        });
        let name = lines.next()?.strip_prefix("like: ")?;
        let rules = lines.map(|line| {
            line.strip_prefix("rule: ")
                .map(|it| format!(" --rule {it}"))
        });
        Some(name.to_owned() + &rules.collect::<Option<String>>()?)
    };
    changed().unwrap_or_else(|| format!("'{}'", word.replace('\'', "")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scenario_argument_uses_the_shortest_form() {
        let late = scenario::find("late").expect("the catalogue has it");
        let rule = Setting::read("log.timer_bumps_epoch=off").expect("a rule");
        let changed = late.with_settings(std::slice::from_ref(&rule));
        assert_eq!(argument(late), "late");
        assert_eq!(argument(&changed), "late --rule log.timer_bumps_epoch=off");
        assert_eq!(changed.word(), late.with_settings(&[rule]).word());
        let own = scenarios::named("P: id 0, send p0;faults: timer 1").expect("a scenario");
        assert_eq!(argument(&own), "'P: id 0, send p0;faults: timer 1'");
    }
}
