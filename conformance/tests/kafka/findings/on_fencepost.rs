//! Runs the experiments on Fencepost, without and with `transaction.protocol.fixes.enable`. Their outcomes are the last column
//! of the page's tables.

use super::client::Client;
use super::experiment::Experiment;
use super::node::Node;
use super::testbed::Testbed;
use super::{GROUPS, Group, PAGE};

/// These delay messages between Kafka's brokers or stop one of two. Fencepost's nodes exchange other messages.
const NEED_TWO_BROKERS: [&str; 10] = [
    "leaderless",
    "stale_verification",
    "stale_rejection",
    "failed_completion",
    "mixed_versions",
    "duplicate_marker",
    "expired_batch",
    "compacted_marker",
    "compacted_tombstone",
    "unclean_election",
];

const UPDATE: &str = "FENCEPOST_UPDATE_DOCS";

#[test]
fn the_fencepost_column_is_current() {
    let testbeds = [false, true].map(|has_fixes| Testbed::on_fencepost(Node::start(has_fixes)));
    let page = std::fs::read_to_string(PAGE).unwrap();
    let mut has_column = false;
    let mut current = String::new();
    for line in page.lines() {
        let is_named =
            |experiment: &&Experiment| line.contains(&format!("`FINDING={}`", experiment.name));
        match GROUPS.iter().flat_map(Group::experiments).find(is_named) {
            Some(experiment) if has_column => {
                let (others, _) = line.trim_end_matches('|').rsplit_once('|').expect("a row");
                current += &format!("{others}| {} |", cell(experiment, &testbeds));
            }
            _ => current += line,
        }
        current.push('\n');
        has_column = line.ends_with("| Fencepost |") || has_column && line.starts_with('|');
    }
    assert!(current.contains("| Fencepost |"));
    if std::env::var_os(UPDATE).is_some() {
        return std::fs::write(PAGE, current).unwrap();
    }
    for (documented, current) in page.lines().zip(current.lines()) {
        assert_eq!(documented, current, "{UPDATE}=1 regenerates the column");
    }
}

fn cell(experiment: &Experiment, testbeds: &[Testbed; 2]) -> String {
    if NEED_TWO_BROKERS.contains(&experiment.name) {
        return "Not run".to_owned();
    }
    let [by_default, with_fixes] = testbeds.each_ref().map(|it| outcome(experiment, it));
    if by_default == with_fixes {
        return by_default;
    }
    format!("{by_default}<br>With the setting: {with_fixes}")
}

fn outcome(experiment: &Experiment, testbed: &Testbed) -> String {
    let version = experiment.transaction_version;
    println!("\n{}, transaction.version {version}", experiment.name);
    testbed.set_transaction_version(version);
    let run = |fault| (experiment.run)(Client::new(testbed, version == 2), fault);
    assert_eq!(run(false), experiment.without_fault, "the control");
    match run(true) {
        outcome if outcome == experiment.with_fault => "As Kafka".to_owned(),
        outcome if outcome == experiment.without_fault => "Unaffected".to_owned(),
        outcome => outcome,
    }
}
