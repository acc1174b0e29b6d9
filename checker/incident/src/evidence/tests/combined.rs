//! Combining and reporting several tool outputs in one file.

use super::{condition_of, incident, parse, query};
use crate::evidence::summary;

const LIST: &str = "TransactionalId\tCoordinator\tProducerId\tTransactionState\t\n\
                    nightly        \t1          \t7         \tCompleteAbort   \t\n\
                    cart           \t1          \t8         \tOngoing         \t\n";
const PRODUCERS: &str = "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\t\n\
                         7         \t3            \t0                     \t0           \t1798032984309\t41                           \t\n";
const HANGING: &str = "Topic \tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t\n\
                       orders\t2        \t7         \t3            \t0               \t41         \t1798032984309\t12           \t\n";
const DUMP: &str = "Dumping /data/orders-2/00000000000000000000.log\nLog starting offset: 0\n\
                    baseOffset: 41 lastOffset: 41 count: 1 baseSequence: 0 lastSequence: 0 producerId: 7 producerEpoch: 3 \
                    isTransactional: true isControl: false CreateTime: 1798032984309 isvalid: true\n\
                    | offset: 41 CreateTime: 1798032984309 keySize: 1 valueSize: 1 sequence: 0 headerKeys: [] key: a payload: 1\n";

fn format_evidence(text: &str) -> String {
    summary::format_evidence(&summary::open(&incident(text)), &[])
}

#[test]
fn only_the_open_transaction_of_a_completed_id_is_reported_as_hanging() {
    for text in [format!("{LIST}{PRODUCERS}"), format!("{PRODUCERS}\n{LIST}")] {
        assert_eq!(
            condition_of(&text),
            "p0 has an open transaction forever and L1 broken"
        );
        let rendered = format_evidence(&text);
        let first = "the described partition is held open by producer 7 (nightly, epoch 3) from offset 41, last written \
                     2026-12-23 13:36:24 UTC.\n  No coordinator will end it: nightly is CompleteAbort, and";
        assert!(rendered.starts_with(first), "{rendered}");
        assert!(rendered.contains("fencepost txn abort cart "), "{rendered}");
        assert!(
            !rendered.contains("fencepost txn abort nightly"),
            "{rendered}"
        );
    }
}

#[test]
fn no_prefix_of_a_healthy_dump_or_table_shows_a_hanging_transaction() {
    let marker = "baseOffset: 42 producerId: 7 producerEpoch: 4 isTransactional: true isControl: true isvalid: true\n";
    let command = "$ kafka-transactions.sh describe-producers --topic orders --partition 2\n";
    let described = "TransactionalId\tProducerId\tTransactionState\tTopicPartitions\ncart\t7\tOngoing\tstock-0,";
    let logged = |state, partitions| {
        format!(
            "cart::TransactionMetadata(transactionalId=cart, producerId=7, producerEpoch=3, state={state}, topicPartitions=Set({partitions}))\n"
        )
    };
    let log = logged("Ongoing", "stock-0") + &logged("Ongoing", "stock-0, orders-2");
    for (head, tail) in [
        (
            format!("{command}{PRODUCERS}{}", logged("CompleteCommit", "")),
            log.as_str(),
        ),
        (format!("{LIST}{DUMP}"), marker),
        (format!("{command}{PRODUCERS}{described}"), "orders-2"),
    ] {
        for end in 0..=tail.len() {
            let parsed = parse(&(head.clone() + &tail[..end])).expect("it is parsed");
            let open = summary::open(&parsed.incident);
            assert!(
                !open.is_empty() && open.iter().all(|it| it.hangs != Some(true)),
                "{open:?}"
            );
        }
    }
}

#[test]
fn the_command_line_names_the_partition_of_a_table() {
    let command = "$ kafka-transactions.sh --bootstrap-server b:9092 describe-producers --topic orders --partition=2\n";
    let text = format!("$ kafka-transactions.sh list\n{LIST}{command}{PRODUCERS}");
    assert_eq!(query(&text).names()[0], "p0 is orders-2");
    let abort = "kafka-transactions.sh --bootstrap-server HOST:PORT abort --topic orders --partition 2 --start-offset 41";
    assert!(
        format_evidence(&text).contains(abort),
        "{}",
        format_evidence(&text)
    );
}

#[test]
fn a_transaction_in_several_outputs_is_reported_once() {
    for text in [
        format!("{HANGING}{DUMP}"),
        format!("{DUMP}{HANGING}"),
        format!("{PRODUCERS}{HANGING}{DUMP}"),
    ] {
        let query = query(&text);
        assert_eq!(
            query.names(),
            [
                "p0 is orders-2",
                "L1 broken: assumed here, unless a coordinator still has that transaction"
            ],
            "{text}"
        );
        assert_eq!(summary::open(&incident(&text)).len(), 1, "{text}");
    }
}

#[test]
fn an_open_transaction_is_reported_with_its_timeout_deadline() {
    let record = |state: u8, partitions: &str| {
        format!(
            "| offset: 1 CreateTime: 5 keySize: 13 valueSize: 45 sequence: -1 headerKeys: [] key: \
             {{\"type\":\"0\",\"data\":{{\"transactionalId\":\"cart\"}}}} payload: {{\"version\":\"1\",\"data\":{{\"producerId\":7,\
             \"producerEpoch\":3,\"transactionTimeoutMs\":60000,\"transactionStatus\":{state},\"transactionPartitions\":\
             [{partitions}],\"transactionStartTimestampMs\":1798032984309}}}}\n"
        )
    };
    let partitions = "{\"topic\":\"orders\",\"partitionIds\":[2]}";
    let text = record(5, "") + &record(1, partitions);
    let expected = "cart is Ongoing since 2026-12-23 13:36:24 UTC: producer 7 (epoch 3) holds orders-2 open.\n  \
                    Its coordinator aborts it at 2026-12-23 13:37:24 UTC, after 60 s, if its producer does not end it. \
                    To inspect it, or to abort it now:\n    fencepost txn describe cart --bootstrap HOST:PORT\n    \
                    fencepost txn abort cart --bootstrap HOST:PORT\n";
    assert_eq!(format_evidence(&text), expected);
    // The partition's log provides the start offset.
    let both = format!("{text}{DUMP}");
    assert!(format_evidence(&both).contains("holds orders-2 from offset 41 open"));
    assert_eq!(
        condition_of(&both),
        "id 0 Ongoing and p0 has an open transaction"
    );
    // A later record may add the partition. Only the coordinator's own description shows that it will get no marker.
    let other = text.replace("[2]", "[3]") + DUMP;
    assert!(!format_evidence(&other).contains("No coordinator will end it"));
    let other = other
        + "TransactionalId\tProducerId\tTransactionState\tTopicPartitions\ncart\t7\tOngoing\torders-3\n";
    assert!(format_evidence(&other).contains("cart is Ongoing, but not on this partition"));
    assert_eq!(condition_of(&record(5, "")), "id 0 CompleteAbort");
}

#[test]
fn an_unparsable_row_is_not_ignored() {
    let read = |text: &str| parse(text).map_or((false, 0), |it| (true, it.skipped.len()));
    assert_eq!(read(HANGING), (true, 0));
    // An offset that a spreadsheet has rounded, a non-numeric ID, and a missing ID.
    assert_eq!(read(&HANGING.replace("41", "4.1E+07")), (false, 0));
    assert_eq!(read(&PRODUCERS.replace("7  ", "VII")), (false, 0));
    assert_eq!(read(&LIST.replace("nightly", "       ")), (true, 1));
    assert_eq!(read(&LIST.replace("Ongoing", "Undecided")), (true, 1));
    // A prompt below a table is not a row.
    let prompt = format!("{}$ kafka-topics.sh --list --max 5\n$ \n", HANGING);
    assert_eq!(read(&prompt), (true, 0));
}

#[test]
fn open_transactions_are_sorted_overdue_first_then_by_age() {
    let head = "TransactionalId\tProducerId\tTransactionState\tTransactionTimeoutMs\tCurrentTransactionStartTimeMs\tTransactionDurationMs\n";
    let rows = "young\t1\tOngoing\t900000\t1798032990000\t10\nold\t2\tOngoing\t900000\t1798032900000\t90010\n\
                overdue\t3\tOngoing\t5000\t1798032970000\t20010\n";
    let open = summary::open(&incident(&format!("{head}{rows}")));
    let ids: Vec<_> = open
        .iter()
        .flat_map(|it| it.transactional_id.as_deref())
        .collect();
    assert_eq!(ids, ["overdue", "old", "young"]);
}
