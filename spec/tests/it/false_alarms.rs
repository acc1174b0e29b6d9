//! Scenarios in which Kafka violates nothing, and which are easy to model as if it did.

use super::search::{broken, search, world};
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};

fn violated(scenario: &str, rules: RuleSet) -> Vec<String> {
    broken(&search(&world(scenario, rules)))
}

#[test]
fn pipelined_batches_are_not_rejected_for_a_gap_that_has_closed() {
    for rules in [Tv1, Tv2] {
        assert_eq!(
            violated("P: id 0, send p0, send p0, 2 in flight", rules),
            [""; 0]
        );
    }
}

#[test]
fn records_of_two_idempotent_producers_are_not_duplicates() {
    assert_eq!(
        violated("P: no id, send p0;Q: no id, send p0", Tv2),
        [""; 0]
    );
}

#[test]
fn transaction_abortable_lets_a_late_commit_abort_and_continue() {
    let abortable =
        |cell| format!("like: timer;rule: end_txn.cell=tv2:{cell}:TRANSACTION_ABORTABLE");
    assert_eq!(
        violated(&abortable("complete_abort:commit:retry"), Tv2),
        [""; 0]
    );
    // Without a timeout, nothing justifies it.
    assert_eq!(violated(&abortable("ongoing:commit:current"), Tv2), ["S7"]);
}
