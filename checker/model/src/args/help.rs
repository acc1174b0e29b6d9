//! The layout of help and of usage errors. Commands and flags are grouped by use.

use crate::{program, wrap};
use clap::{Arg, Subcommand};
use std::io::{self, Write};
use std::process;

const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Check the protocol",
        &["check", "prove", "find", "mutants", "coverage"],
    ),
    ("Inspect traces", &["explore", "replay", "export"]),
    ("Test an application", &["chaos"]),
    (
        "Run and test brokers",
        &[
            "serve", "cluster", "backup", "restore", "conform", "simulate", "bench",
        ],
    ),
    (
        "Diagnose a cluster",
        &["txn", "record", "validate", "explain"],
    ),
    (
        "Reference",
        &["scenarios", "properties", "rules", "table", "answers"],
    ),
    ("Shell", &["completions", "man"]),
];

/// The help template of a binary with the commands `C`. Groups without a command are omitted.
pub fn template<C: Subcommand>() -> String {
    let all = C::augment_subcommands(clap::Command::new("fencepost"));
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        let commands = Vec::from_iter(names.iter().filter_map(|it| all.find_subcommand(it)));
        if !commands.is_empty() {
            text += &format!("\n{heading}:\n");
        }
        for command in commands {
            let about = command.get_about().cloned().unwrap_or_default();
            text += &wrap::after(
                &format!("  {:<12} ", command.get_name()),
                &about.to_string(),
            );
        }
    }
    let program = program::name();
    text + &format!(
        "\nOptions:\n{{options}}\n\n`{program} help COMMAND` shows its options and an example.{{after-help}}"
    )
}

/// Headings, each with the long names of its flags, separated by spaces.
pub type Headings = &'static [(&'static str, &'static str)];

/// Puts each flag under its heading. Unlike `help_heading`, this lets a shared flag serve another job in each command.
pub fn grouped(headings: Headings) -> impl Fn(Arg) -> Arg {
    move |flag| {
        let is_among = |names: &str| names.split(' ').any(|name| Some(name) == flag.get_long());
        match headings.iter().find(|(_, names)| is_among(names)) {
            Some((heading, _)) => flag.help_heading(*heading),
            None => flag,
        }
    }
}

/// Prints the help or a usage error, and exits. clap wraps only its help.
pub fn exit(error: &clap::Error) -> ! {
    let text = error.to_string();
    let wrapped = wrap::for_stream(&io::stderr(), &text);
    if !error.use_stderr() || wrapped == text {
        error.exit();
    }
    // If stderr is closed, the exit code still reports the error.
    let _ = io::stderr().write_all(wrapped.as_bytes());
    process::exit(error.exit_code())
}

/// Whether `fencepost` has this command.
pub fn is_command(name: &str) -> bool {
    GROUPS.iter().any(|(_, names)| names.contains(&name))
}

/// The example at the end of a command's help.
pub fn example(arguments: &str) -> String {
    format!("Example:\n  {} {arguments}", program::name())
}
