//! `--orders`: fault-injection commands on stdin, one per line, each with one response line on stdout.

use std::io;

use crate::output::say;

/// Executes commands until stdin closes. `coordinate` moves the transaction coordinator away (`false`) or back.
pub fn obey(coordinate: impl Fn(bool) -> io::Result<()>) {
    for line in io::stdin().lines().map_while(Result::ok) {
        let done = match line.trim() {
            "coordinator away" => coordinate(false),
            "coordinator back" => coordinate(true),
            other => {
                let known = "coordinator away, coordinator back";
                Err(io::Error::other(format!(
                    "unknown order {other:?}; expected one of: {known}"
                )))
            }
        };
        let said = match done {
            Ok(()) => "done\n".to_owned(),
            Err(error) => format!("refused: {error}\n"),
        };
        if say(&said).is_err() {
            return;
        }
    }
}
