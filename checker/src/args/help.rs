//! The top-level help, which groups the commands by use. clap has headings only for options.

use clap::Subcommand;

const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Check the protocol",
        &["check", "find", "mutants", "coverage"],
    ),
    ("Inspect traces", &["explore", "replay", "export"]),
    ("Test an application", &["chaos"]),
    (
        "Run and test brokers",
        &["serve", "cluster", "conform", "simulate", "bench"],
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

pub fn template<C: Subcommand>() -> String {
    let program = C::augment_subcommands(clap::Command::new("fencepost"));
    let mut text = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        text += &format!("\n{heading}:\n");
        for command in names.iter().filter_map(|it| program.find_subcommand(it)) {
            let about = command.get_about().cloned().unwrap_or_default();
            text += &format!("  {:<12} {about}\n", command.get_name());
        }
    }
    text + "\nOptions:\n{options}\n\n`fencepost help COMMAND` shows its options and an example.{after-help}"
}
