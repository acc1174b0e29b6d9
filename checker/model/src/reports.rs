//! Keeps report files in agreement with the exit code, because CI publishes them however a command ends.

use std::path::{Path, PathBuf};
use std::{env, fs};

use fencepost_junit::{self as junit, Case, Status};

use crate::exit::{Exit, Failure};
use crate::traces;

/// Runs a command. No report of an earlier run survives it, and its JUnit reports fail unless it exits with 0.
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
    let result = run();
    let message = match &result {
        Ok(Exit::AsExpected) => return result,
        Ok(_) => "the command failed outside its test cases; see its output".to_owned(),
        Err(failure) => failure.to_string(),
    };
    let case = Case {
        status: Status::Error,
        ..Case::new("the run".to_owned(), 0.0, Some(message))
    };
    let report = junit::report(command, &[case], None);
    for path in junit_reports {
        // A pipe or a terminal has received the command's report, and cannot be read back.
        let is_final = result.is_ok()
            && path.exists()
            && (!path.is_file()
                || fs::read_to_string(path).is_ok_and(|text| junit::is_failing(&text)));
        if !is_final {
            // The command's own result determines the exit code.
            let _ = traces::write(path, &report);
        }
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
        let report = |failure: Option<&str>| {
            junit::report(
                "check",
                &[Case::new(
                    "<error ".to_owned(),
                    0.0,
                    failure.map(str::to_owned),
                )],
                None,
            )
        };
        let after = |written: Option<String>, result| {
            fs::write(&path, report(None)).unwrap();
            let _ = replacing("check", [&path], [], || {
                written.inspect(|text| fs::write(&path, text).unwrap());
                result
            });
            fs::read_to_string(&path).unwrap()
        };
        assert_eq!(
            after(Some(report(None)), Ok(Exit::AsExpected)),
            report(None)
        );
        assert_eq!(
            after(Some(report(Some("S1"))), Ok(Exit::Finding)),
            report(Some("S1"))
        );
        assert!(after(Some(report(None)), Ok(Exit::Finding)).contains("errors=\"1\""));
        assert!(after(None, Ok(Exit::Usage)).contains("errors=\"1\""));
        assert!(after(None, Err(Failure::Usage("no scenario".to_owned()))).contains("no scenario"));
    }
}
