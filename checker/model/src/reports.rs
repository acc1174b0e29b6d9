//! Publishes a command's outcome, and keeps report files in agreement with the exit code, because CI publishes them however a
//! command ends.

use std::path::{Path, PathBuf};
use std::{env, fs};

use fencepost_junit::{Case, Outcome, Verdict};
use serde::Serialize;

use crate::exit::{Exit, Failure};
use crate::output::{print_json, print_text};
use crate::{interrupt, traces};

/// Where an outcome goes.
#[derive(Clone, Copy)]
pub struct Destination<'a> {
    /// Whether stdout gets JSON instead of text.
    pub json: bool,
    pub junit: Option<&'a Path>,
}

impl Destination<'_> {
    /// For a command without `--junit`.
    pub fn stdout(json: bool) -> Self {
        Self { json, junit: None }
    }
}

/// Writes the JUnit report, prints the command's JSON `fields` or its `text`, and returns the exit code.
pub fn publish(
    outcome: &Outcome,
    destination: Destination<'_>,
    fields: &impl Serialize,
    text: impl FnOnce() -> Result<String, Failure>,
) -> Result<Exit, Failure> {
    if let Some(path) = destination.junit {
        traces::write(path, &outcome.junit())?;
    }
    match destination.json {
        true => print_json(outcome.is_ok(), &outcome.after(fields))?,
        false => print_text(&text()?)?,
    }
    Ok(outcome.into())
}

/// Runs a command. No report of an earlier run survives it, and an error replaces its JUnit reports.
pub fn replacing<'a>(
    command: &str,
    junit_reports: impl IntoIterator<Item = &'a PathBuf>,
    other_reports: impl IntoIterator<Item = &'a PathBuf>,
    run: impl FnOnce() -> Result<Exit, Failure>,
) -> Result<Exit, Failure> {
    let junit_reports = Vec::from_iter(junit_reports);
    for path in junit_reports.iter().copied().chain(other_reports) {
        if fs::symlink_metadata(path).is_ok_and(|metadata| metadata.is_file()) {
            // Writing the new report names any problem with the file.
            let _ = fs::remove_file(path);
        }
    }
    interrupt::write_junit_to(command, junit_reports.iter().copied());
    let result = run();
    // A command that returns an exit code has published its outcome.
    let reason = match &result {
        Ok(_) => return result,
        Err(failure) => failure.to_string(),
    };
    let case = Case::new("the run", Verdict::Inconclusive, &reason);
    let report = Outcome::new(command, vec![case]).junit();
    for path in junit_reports {
        // The command's own result determines the exit code.
        let _ = traces::write(path, &report);
    }
    result
}

/// Fails the JUnit reports that the process's arguments name, although those cannot be parsed.
pub fn fail_unparsed(message: String) {
    let words = Vec::from_iter(env::args_os().map(|it| it.to_string_lossy().into_owned()));
    let _ = replacing("arguments", &junit_paths(&words), [], || {
        Err(Failure::Usage(message))
    });
}

/// The option may itself be the mistake, so a file that is no report is left alone.
fn junit_paths(words: &[String]) -> Vec<PathBuf> {
    let own = words.iter().take_while(|word| *word != "--");
    let joined = own.clone().filter_map(|word| word.split_once('='));
    let separate = own
        .zip(&words[1..])
        .map(|(option, value)| (&**option, &**value));
    let paths = joined
        .chain(separate)
        .filter_map(|(option, value)| match option {
            "--junit" => Some(value),
            "--report" => value.strip_prefix("junit="),
            _ => None,
        });
    let is_report =
        |path: &Path| fs::read_to_string(path).is_ok_and(|it| it.contains("<testsuite"));
    let paths = paths
        .filter(|path| !path.starts_with('-'))
        .map(PathBuf::from);
    Vec::from_iter(paths.filter(|path| !path.exists() || path.is_file() && is_report(path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_fails_whenever_the_command_does() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("report.xml");
        let after = |verdict: Option<Verdict>| {
            fs::write(&path, "an earlier pass").unwrap();
            let result = replacing("check", [&path], [], || {
                let verdict = verdict.ok_or(Failure::Usage("no scenario\nat all".to_owned()))?;
                let outcome = Outcome::new("check", vec![Case::new("smoke", verdict, "why")]);
                let destination = Destination {
                    json: false,
                    junit: Some(&path),
                };
                publish(&outcome, destination, &(), || Ok(String::new()))
            });
            let exit = result.unwrap_or_else(|failure| failure.exit());
            (exit, fs::read_to_string(&path).unwrap())
        };
        for (verdict, exit, expected) in [
            (
                Some(Verdict::Held),
                Exit::AsExpected,
                r#"failures="0" errors="0""#,
            ),
            (
                Some(Verdict::Violated),
                Exit::Finding,
                r#"<failure message="why">"#,
            ),
            (Some(Verdict::Inconclusive), Exit::Usage, r#"name="smoke""#),
            (
                None,
                Exit::Usage,
                "<error message=\"no scenario\">no scenario\nat all",
            ),
        ] {
            let (actual, xml) = after(verdict);
            assert!(actual == exit && xml.contains(expected), "{actual:?} {xml}");
        }
    }
}
