//! What a passing `conform` assumes, and what it leaves to other checks.

use super::conform_summary::{Coverage, Row};
use fencepost_model::model;
use fencepost_model::numbers::several;
use fencepost_spec_models::scenarios::fencepost::{DIFFERENCES, Evidence, Scope};

/// What a comparison under Kafka's rules lacks, so that both sides can violate a property that the whole broker keeps.
pub(super) const WITHOUT_NODE: &str = "
Under these rules, both sides lack what our broker does around its state
machines, such as the connection fence. Without --rules, they have it.
";

pub(super) const LEFT_TO_OTHER_CHECKS: &str = "
\"Equivalent\" covers what the coordinators and partitions decide, store and
recover. It leaves Raft, disk faults, retention and admin requests to
`fencepost simulate`, and sockets and threads to the end-to-end tests.
";

/// What the protocol model assumes of the node, each with the runs that check it.
pub(super) fn assumptions(rows: &[Row<'_>]) -> String {
    let mut text =
        "\nThe protocol model assumes this of the broker, and these runs check it:\n".to_owned();
    for difference in DIFFERENCES {
        let Scope::Node(name, evidence) = difference.scope else {
            continue;
        };
        let checked = match evidence {
            Evidence::Lockstep => continue,
            Evidence::Replay(scenario) => replays(rows, scenario),
            Evidence::Tests => "left to the broker's own tests".to_owned(),
        };
        text += &format!("  {name:<38}{checked}\n");
    }
    text
}

/// Counts the replays of this scenario's model.
fn replays(rows: &[Row<'_>], scenario: &str) -> String {
    let kind = model::built_in(scenario).expect("a built-in scenario").kind;
    let replays = Vec::from_iter(rows.iter().filter(|row| row.kind == kind && row.is_replay));
    if replays.is_empty() {
        return format!("not in these runs: {scenario}");
    }
    let runs = several(replays.len(), &format!("{} run", kind.name()));
    let sampled = replays
        .iter()
        .filter(|row| row.coverage != Coverage::Complete);
    format!("{runs}, {} sampled", sampled.count())
}
