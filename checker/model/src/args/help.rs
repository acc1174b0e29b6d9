//! The top-level help, which groups the commands by use. clap has headings only for options.

use crate::program;
use clap::Subcommand;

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
            text += &format!("  {:<12} {about}\n", command.get_name());
        }
    }
    let program = program::name();
    text + &format!(
        "\nOptions:\n{{options}}\n\n`{program} help COMMAND` shows its options and an example.{{after-help}}"
    )
}

/// Whether `fencepost` has this command.
pub fn is_command(name: &str) -> bool {
    GROUPS.iter().any(|(_, names)| names.contains(&name))
}

/// The example at the end of a command's help.
pub fn example(arguments: &str) -> String {
    format!("Example:\n  {} {arguments}", program::name())
}
