//! Tests of the conditions derived from a file.

use super::*;

mod combined;
mod recordings;
mod saved;
mod versions;

/// The evidence in a text.
fn incident(text: &str) -> Incident {
    parse(text)
        .unwrap_or_else(|why| panic!("{why}: {text}"))
        .incident
}

fn query(text: &str) -> Query {
    Query::of(&incident(text))
}

fn condition_of(text: &str) -> String {
    query(text).facts().join(" and ")
}

#[test]
fn a_transaction_past_its_timeout_is_treated_as_stuck() {
    let describe = "CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\tTransactionState\tTransactionTimeoutMs\t\
                    CurrentTransactionStartTimeMs\tTransactionDurationMs\tTopicPartitions     \t\n\
                    0            \tshop           \t3546      \t0            \tPrepareCommit   \t60000               \t\
                    1758202920271                \t5055486              \torders-0            \t\n";
    assert_eq!(condition_of(describe), "id 0 PrepareCommit forever");
    assert_eq!(
        condition_of(&describe.replace("5055486", "20     ")),
        "id 0 PrepareCommit"
    );
    let query = query(&describe.replace("PrepareCommit", "Ongoing      "));
    assert_eq!(query.facts(), ["id 0 Ongoing"]);
    assert!(query.is_overdue());
    // Allow for the interval of the timeout check, and for the time to write markers.
    for (state, open_for, overdue) in [
        ("PrepareAbort ", "60200  ", false),
        ("PrepareAbort ", "400000 ", true),
        ("Ongoing      ", "60200  ", false),
        ("Ongoing      ", "80000  ", true),
    ] {
        let text = describe.replace("PrepareCommit", state);
        let query = self::query(&text.replace("5055486", open_for));
        let actual = (query.is_overdue() || query.lasts(), query.facts());
        assert_eq!(actual.0, overdue, "{actual:?}");
    }
    let list = "TransactionalId\tCoordinator\tProducerId\tTransactionState\n\nshop\t1\t32\tCompleteCommit\ncart\t1\t33\tOngoing\n";
    assert_eq!(condition_of(list), "id 0 Ongoing");
}

#[test]
fn only_the_most_severe_transactions_of_a_listing_are_queried() {
    let row = |id: u8, state: &str, passed: u32| {
        format!("0\tid-{id}\t{id}\t0\t{state}\t60000\t{passed}\n")
    };
    let head = "CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\tTransactionState\tTransactionTimeoutMs\t\
                TransactionDurationMs\n";
    let states = ["CompleteCommit", "Ongoing", "Empty", "Ongoing"];
    let rows = (0u8..).zip(states).map(|(id, state)| row(id, state, 20));
    let well = rows.fold(head.to_owned(), |text, row| text + &row);
    assert_eq!(condition_of(&well), "id 0 Ongoing and id 1 Ongoing");
    let ill = well + &row(9, "PrepareAbort", 5_000_000);
    assert_eq!(condition_of(&ill), "id 0 PrepareAbort forever");
    let query = query(&ill);
    assert_eq!(query.names(), ["id 0 is id-9"]);
    assert_eq!((query.left_out(), query.lasts()), (4, true));
    // The transaction is open on a partition but complete on its coordinator, so it hangs.
    let producers = "ProducerId\tCurrentTransactionStartOffset\n7\t17\n";
    let beside = format!("{head}{}{producers}", row(7, "CompleteAbort", 20));
    assert_eq!(
        condition_of(&beside),
        "id 0 CompleteAbort and p0 has an open transaction forever and L1 broken"
    );
}

#[test]
fn describe_producers_and_find_hanging_show_open_transactions() {
    let producers = "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\n\
                     3546\t0\t-1\t0\t1758202920271\tNone\n";
    assert_eq!(condition_of(producers), "");
    assert_eq!(
        condition_of(&producers.replace("None", "17")),
        "p0 has an open transaction"
    );
    let hanging = "Topic \tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\n\
                   orders\t0        \t3546      \t0            \t-1              \t17         \t1758202920  \t84\n";
    assert_eq!(
        condition_of(hanging),
        "p0 has an open transaction forever and L1 broken"
    );
}

#[test]
fn a_log_dump_yields_its_markers_and_open_transactions() {
    let batch = |offset: u8, control: bool| {
        format!(
            "baseOffset: {offset} lastOffset: {offset} count: 1 baseSequence: 0 lastSequence: 0 producerId: 4000 \
             producerEpoch: 2 partitionLeaderEpoch: 10 isTransactional: true isControl: {control} position: 0\n"
        )
    };
    let marker = |kind: &str| {
        format!(
            "| offset: 1 keySize: 4 valueSize: 6 sequence: -1 headerKeys: [] endTxnMarker: {kind} coordinatorEpoch: 0\n"
        )
    };
    let head = "Dumping /data/orders-0/00000000000000000000.log\n";
    let decided = format!(
        "{head}{}{}{}",
        batch(0, false),
        batch(1, true),
        marker("COMMIT")
    );
    assert_eq!(condition_of(&decided), "p0 has a commit marker");
    let open = decided + &batch(2, false);
    assert_eq!(
        condition_of(&open),
        "p0 has a commit marker and p0 has an open transaction"
    );
    let log = "| offset: 0 keySize: 17 valueSize: 37 sequence: -1 headerKeys: [] key: transaction_metadata::transactionalId=shop \
               payload: producerId:0,producerEpoch:0,state=Ongoing,partitions=[orders-0],txnLastUpdateTimestamp=1,txnTimeoutMs=60000\n";
    let log = log.to_owned() + &log.replace("Ongoing", "CompleteAbort");
    assert_eq!(condition_of(&log), "id 0 CompleteAbort");
}
