//! User-supplied inputs: scenario files and rule overrides.

use crate::exit::Failure;
use crate::file_kind::is_scenario;
use crate::model::{self, Target};
use crate::{input, program, select};
use clap::Args;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{self, Entry, RuleSet};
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
            let setting = Setting::read(text).map_err(|error| Failure::Usage(error.to_string()))?;
            match setting.rule.key {
                key @ ("transaction_version" | "upgrade") => Err(Failure::Usage(format!(
                    "{key} is determined by the rule set; expected --rules tv1, tv2 or upgrade"
                ))),
                _ => Ok(setting),
            }
        };
        let settings: Vec<_> = self.changes.iter().map(read).collect::<Result<_, _>>()?;
        agree(&settings)?;
        Ok(settings)
    }

    /// The scenarios in the files.
    ///
    /// # Errors
    /// If a file cannot be read, or is not a valid scenario; the error then includes the line.
    pub fn entries(&self) -> Result<Vec<&'static Entry>, Failure> {
        self.files.iter().map(|path| entry(path)).collect()
    }

    /// Moves the positional arguments that are scenario files to `files`.
    pub(crate) fn take_files(&mut self, names: &mut Vec<String>) {
        let files = names.extract_if(.., |name| is_scenario_file(name));
        self.files.extend(files.map(PathBuf::from));
    }

    /// The same run with the rule overrides applied.
    pub fn changed(
        (entry, rules): (&'static Entry, RuleSet),
        settings: &[Setting],
    ) -> (&'static Entry, RuleSet) {
        (entry.with_settings(settings), rules)
    }

    /// The arguments that select a target in another command. They name its file if it has one, instead of quoting its text.
    pub(crate) fn arguments(&self, target: Target) -> String {
        let settings = self.settings().unwrap_or_default();
        // A pipe cannot be read again, and /dev/stdin means something else to the next command.
        let is_source = |path: &&PathBuf| {
            path.is_file()
                && !path.starts_with("/dev")
                && entry(path).is_ok_and(|entry| {
                    Some(entry.with_settings(&settings).word())
                        == target.scenario.entry().map(Entry::word)
                })
        };
        let path = self.files.iter().find(is_source).and_then(|it| it.to_str());
        let Some(path) = path.and_then(|path| shlex::try_quote(path).ok()) else {
            return target.arguments();
        };
        let rules = settings.iter().map(|setting| format!(" --rule {setting}"));
        format!(
            "--scenario {path}{} {}",
            String::from_iter(rules),
            target.options()
        )
    }

    /// The overrides, formatted for a title; `None` if there are none.
    pub fn title(&self) -> Option<String> {
        (!self.changes.is_empty()).then(|| self.changes.join(", "))
    }
}

/// Whether a positional argument is a scenario file. A built-in name takes precedence.
pub fn is_scenario_file(name: &str) -> bool {
    let path = Path::new(name);
    if model::built_in(name).is_some() || select::is_known(name) || !path.is_file() {
        return false;
    }
    input::small_text(path).is_ok_and(|text| is_scenario(&text))
}

/// Rejects conflicting rule overrides.
pub fn agree(settings: &[Setting]) -> Result<(), Failure> {
    Setting::agree(settings).map_err(|error| Failure::Usage(error.to_string()))
}

fn entry(path: &Path) -> Result<&'static Entry, Failure> {
    let text = input::small_text(path)?;
    // The appended newline makes even a one-line file parse as a file.
    scenario::named(&format!("{text}\n")).map_err(|source| Failure::Trace {
        path: path.display().to_string(),
        source,
    })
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
        assert_eq!(argument(changed), "late --rule log.timer_bumps_epoch=off");
        assert!(std::ptr::eq(changed, late.with_settings(&[rule])));
        let own = scenario::named("P: id 0, send p0;faults: timer 1").expect("a scenario");
        assert_eq!(argument(own), "'P: id 0, send p0;faults: timer 1'");
    }
}
