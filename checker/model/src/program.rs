//! The command that hints and examples tell the user to run.

use std::path::Path;

/// The path by which `fencepost-model` was started, or else `fencepost`.
///
/// `fencepost-model` is usually run from a checkout, where neither binary is on the `PATH`.
pub fn name() -> String {
    let started_as = std::env::args_os().next().unwrap_or_default();
    name_of(&started_as.to_string_lossy())
}

fn name_of(path: &str) -> String {
    let file = Path::new(path).file_name().unwrap_or_default();
    if !file.to_string_lossy().starts_with("fencepost-model") {
        return "fencepost".to_owned();
    }
    shlex::try_quote(path).map_or_else(|_| path.to_owned(), String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_model_binary_is_named_by_its_path() {
        for (path, expected) in [
            ("target/release/fencepost", "fencepost"),
            ("fencepost-model/fencepost", "fencepost"),
            ("fencepost-model", "fencepost-model"),
            (
                "target/release/fencepost-model",
                "target/release/fencepost-model",
            ),
            ("/my tools/fencepost-model", "'/my tools/fencepost-model'"),
        ] {
            assert_eq!(name_of(path), expected);
        }
    }
}
