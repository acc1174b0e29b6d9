//! Scenario files on a command line.

use super::{Target, built_in};
use crate::args::UserInputs;
use crate::file_kind::is_scenario;
use crate::{input, select};
use std::path::{Path, PathBuf};

/// Moves the positional arguments that are scenario files to `inputs`, as if each followed `--scenario`.
pub(crate) fn take_files(names: &mut Vec<String>, inputs: &mut UserInputs) {
    let files = names.extract_if(.., |name| is_scenario_file(name));
    inputs.files.extend(files.map(PathBuf::from));
}

/// Whether a positional argument is a scenario file. A built-in name takes precedence.
pub fn is_scenario_file(name: &str) -> bool {
    let path = Path::new(name);
    if built_in(name).is_some() || select::is_known(name) || !path.is_file() {
        return false;
    }
    input::small_text(path).is_ok_and(|text| is_scenario(&text))
}

/// The arguments that select a target in another command. They name its file if it has one, instead of quoting its text.
pub(crate) fn arguments(inputs: &UserInputs, target: &Target) -> String {
    let settings = inputs.settings().unwrap_or_default();
    let is_source = |path: &&PathBuf| {
        // A pipe cannot be read again, and /dev/stdin means something else to the next command.
        if !path.is_file() || path.starts_with("/dev") {
            return false;
        }
        let file = UserInputs {
            files: vec![path.to_path_buf()],
            changes: Vec::new(),
        };
        let mut entries = file.entries().into_iter().flatten();
        entries.any(|entry| entry.with_settings(&settings).word() == target.scenario.key())
    };
    let path = inputs.files.iter().find(is_source);
    let Some(path) = path.and_then(|path| shlex::try_quote(path.to_str()?).ok()) else {
        return target.arguments();
    };
    let rules = String::from_iter(settings.iter().map(|setting| format!(" --rule {setting}")));
    format!("--scenario {path}{rules} {}", target.options())
}
