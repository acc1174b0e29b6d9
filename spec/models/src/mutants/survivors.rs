//! Alternative rule values that cause no violation in any scenario, each with the reason. `fencepost mutants --values`
//! tries them all.

use std::fmt;

/// Values that survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Survivor {
    /// A setting, or a prefix shared by several: `end_txn.cell=tv1:empty:`.
    pub value: &'static str,
    /// Why no property is violated.
    pub why: &'static str,
}

impl Survivor {
    /// Whether this entry covers the value: a [setting](fencepost_spec::rules::Setting) or a [swap](fencepost_spec::rules::precedence::Swap).
    pub fn covers(&self, value: &impl fmt::Display) -> bool {
        value.to_string().starts_with(self.value)
    }
}

/// docs/results/kafka-violations.md lists the defects.
const REPAIR: &str = "it fixes a defect in Kafka's rules";

const FEW_IN_FLIGHT: &str =
    "no scenario has four batches in flight; a window of one shows the violation";

const ANY_GUARD: &str = "either guard gives a stale producer a fatal error, immediately or after the pending transition";

/// `current_epoch` rejects all other requests, and no request is a retry in Ongoing or Empty.
const NO_SUCH_CELL: &str = "unreachable: in Prepare* only a retry passes the epoch check, and in Empty or Ongoing no request is a retry";

/// For cells that the current coordinator never reaches: another broker has opened or completed the transaction.
const DEPOSED: &str = "reachable only on a deposed coordinator, which cannot append, so the client retries at the new one";

const EITHER_ERROR: &str = "both errors are fatal; at worst the client does not learn the outcome";

const DECIDED: &str =
    "the outcome is already in the log, and the transaction completes whatever the response";

const EITHER_ABORTS: &str = "the client aborts after either error, immediately or after a retry";

const EITHER_REJOINS: &str =
    "after either error the member aborts, rejoins the group and continues";

const EMPTY_ABORT: &str = "an abort without partitions writes no marker";

const BROKEN_BEFORE: &str = "reachable only after a late EndTxn has ended the transaction with the opposite result (KAFKA-17754)";

const ABORTED_BEFORE: &str =
    "the sender is a fenced instance whose transaction was aborted, so the response is correct";

/// Every surviving value. If several entries cover a value, the first applies.
pub const SURVIVORS: &[Survivor] = &[
    Survivor {
        value: "init.ongoing_compares_epoch=on",
        why: REPAIR,
    },
    Survivor {
        value: "client.drain_before_bump=on",
        why: REPAIR,
    },
    Survivor {
        value: "add.shortcut_only_in_ongoing=off",
        why: "outside Ongoing only Prepare* has partitions, and its pending transition rejects the request first",
    },
    Survivor {
        value: "end_txn.guards_tv1=same_producer_id,mapping_exists,current_epoch,no_pending_transition",
        why: "for an unknown transactional ID both guards return the same error",
    },
    Survivor {
        value: "end_txn.guards_tv1=",
        why: ANY_GUARD,
    },
    Survivor {
        value: "end_txn.guards_tv2=no_pending_transition,mapping_exists,",
        why: "a transactional ID with a pending transition always has a producer ID",
    },
    Survivor {
        value: "end_txn.guards_tv2=mapping_exists,no_pending_transition,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "end_txn.epoch_rule=at_least",
        why: "no client has an epoch above the stored one, because it is logged before it is returned",
    },
    Survivor {
        value: "end_txn.cell=tv1:empty:",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:commit:current:already_done",
        why: DECIDED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_abort:abort:current:already_done",
        why: DECIDED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:abort:current:already_done",
        why: BROKEN_BEFORE,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:abort:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_abort:commit:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:abort:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:abort:current:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_abort:commit:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_abort:commit:current:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_commit:commit:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:prepare_abort:abort:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv1:complete_commit:abort:current:begin",
        why: BROKEN_BEFORE,
    },
    Survivor {
        value: "end_txn.cell=tv1:complete_commit:abort:current:already_done",
        why: BROKEN_BEFORE,
    },
    Survivor {
        value: "end_txn.cell=tv1:complete_commit:abort:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv1:complete_abort:commit:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv1:complete_abort:abort:current:begin",
        why: EMPTY_ABORT,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:abort:current:begin",
        why: EMPTY_ABORT,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:abort:current:begin",
        why: EMPTY_ABORT,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_abort:abort:current:begin",
        why: EMPTY_ABORT,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:commit:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:commit:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:commit:current:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:commit:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:commit:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:commit:current:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_abort:commit:current:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_abort:commit:current:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_abort:commit:current:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:abort:current:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:commit:current:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:abort:current:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:commit:current:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:abort:retry:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:empty:commit:retry:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:ongoing:abort:retry:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:ongoing:commit:retry:",
        why: NO_SUCH_CELL,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:commit:retry:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:abort:retry:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:commit:retry:already_done",
        why: DECIDED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:abort:retry:already_done",
        why: DECIDED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:commit:retry:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:commit:retry:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_abort:commit:retry:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:abort:retry:begin",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:abort:retry:CONCURRENT_TRANSACTIONS",
        why: DEPOSED,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:abort:retry:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:prepare_commit:abort:retry:already_done",
        why: ABORTED_BEFORE,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:abort:retry:already_done",
        why: ABORTED_BEFORE,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_commit:abort:retry:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "end_txn.cell=tv2:complete_abort:commit:retry:PRODUCER_FENCED",
        why: EITHER_ERROR,
    },
    Survivor {
        value: "init.guards=current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "init.guards=authorized,current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "init.guards=authorized,keeps_or_expects,current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "init.guards=authorized,keeps_or_expects,timeout_in_range,current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=nothing_decided,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=no_pending_transition,current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=no_pending_transition,nothing_decided,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=no_pending_transition,mapping_exists,current_epoch,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=no_pending_transition,mapping_exists,nothing_decided,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "add.guards=no_pending_transition,mapping_exists,not_taken_over,",
        why: ANY_GUARD,
    },
    Survivor {
        value: "produce.guards=not_written,current_epoch,",
        why: EITHER_ABORTS,
    },
    Survivor {
        value: "group.guards=known_member,",
        why: EITHER_REJOINS,
    },
    Survivor {
        value: "group.guards=current_generation,",
        why: EITHER_REJOINS,
    },
    Survivor {
        value: "group.guards=same_instance,current_generation,",
        why: EITHER_REJOINS,
    },
    Survivor {
        value: "markers.drop_leaderless=off",
        why: REPAIR,
    },
    Survivor {
        value: "log.refused_completion_clears_pending=off",
        why: REPAIR,
    },
    Survivor {
        value: "storage.compact_after_replicas=on",
        why: REPAIR,
    },
    Survivor {
        value: "log.log_last_epoch=on",
        why: REPAIR,
    },
    Survivor {
        value: "produce.window=4",
        why: FEW_IN_FLIGHT,
    },
    Survivor {
        value: "produce.window=6",
        why: FEW_IN_FLIGHT,
    },
    Survivor {
        value: "produce.refuse_plain_in_txn=off",
        why: "only the client of mutant M47 sends a non-transactional batch in a transaction",
    },
    Survivor {
        value: "group.staged_by_producer_id=off",
        why: "a marker is acknowledged only once its offsets are applied (M23b)",
    },
    Survivor {
        value: "group.check_member=off",
        why: "reassigning the partition bumps the generation (X14)",
    },
    Survivor {
        value: "group.check_instance=off",
        why: "a replaced static member loses its member ID (X15)",
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::rules::ProtocolRules;
    use fencepost_spec::rules::precedence::Precedence;
    use fencepost_spec::types::TransactionVersion::Tv2;

    #[test]
    fn every_survivor_matches_a_rule_value_or_guard_swap() {
        let right = ProtocolRules::with_kip_939(Tv2);
        let others = fencepost_spec::rules::Rule::all().flat_map(|rule| right.mutations(rule));
        let others: Vec<_> = others.map(|it| it.to_string()).collect();
        let swaps = Precedence::swaps();
        for survivor in SURVIVORS {
            let is_rule = others.iter().any(|it| survivor.covers(it));
            let is_order = swaps.iter().any(|it| survivor.covers(it));
            assert!(is_rule || is_order, "{}", survivor.value);
        }
    }
}
