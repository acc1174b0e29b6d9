//! The output of Kafka's own tools, of several releases, for the same files: `cart` has aborted a transaction on orders-0, and
//! `billing` (producer 1) has one open from offset 2.

use super::saved::wrapped;
use super::{incident, parse, summary};

const DUMPS: [&str; 4] = [
    include_str!("dumps/kafka-2.0.1.txt"),
    include_str!("dumps/kafka-2.8.2.txt"),
    include_str!("dumps/kafka-3.7.2.txt"),
    include_str!("dumps/kafka-4.4.0.txt"),
];
const LAST_WRITE: i64 = 1_767_261_720_000;

/// Batches, records, snapshot, transaction index, transaction log and, for some releases, the formatter.
fn sections(dump: &str) -> Vec<&str> {
    let sections = dump.split("$ kafka-").filter_map(|it| it.split_once('\n'));
    sections.map(|(_, output)| output).collect()
}

#[test]
fn each_output_of_each_release_shows_the_open_transaction() {
    for (index, text) in DUMPS
        .iter()
        .flat_map(|it| sections(it).into_iter().enumerate())
    {
        let parsed = parse(text).expect("it is parsed");
        assert!(parsed.skipped.is_empty(), "{:?}: {text}", parsed.skipped);
        match (index, &summary::open(&parsed.incident)[..]) {
            (0..3, [open]) => {
                assert_eq!(open.partitions[0].start_offset, Some(2), "{text}");
                assert_eq!(open.last_written_ms, Some(LAST_WRITE), "{text}");
            }
            (3, []) => {
                assert_eq!(parsed.all_clear, None, "an index proves nothing");
                continue;
            }
            (4.., [open]) => {
                assert_eq!(open.transactional_id.as_deref(), Some("billing"));
                assert_eq!(open.partitions[0].partition, "orders-0", "{text}");
            }
            (_, open) => panic!("{open:?}: {text}"),
        }
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        for width in (70..200).step_by(5) {
            let text = wrapped(&lines, width, width % 2 == 0);
            let again = parse(&text).expect("it is parsed");
            assert_eq!(again.incident, parsed.incident, "{text}");
            assert!(again.skipped.is_empty(), "{:?}: {text}", again.skipped);
        }
        let failed = parse(&format!("{text}Exception in thread \"main\"\n")).expect("it is parsed");
        assert_eq!(failed.skipped, [lines.len()], "{text}");
    }
}

#[test]
fn a_healthy_transaction_is_not_reported_as_hanging_for_any_segment_path() {
    let fencepost_path = "topics/e1fe385a-4738-45bc-a8fe-36ea2645fe70-0/";
    for dump in DUMPS {
        for directory in ["orders-0/", "", "./", "/tmp/", "C:\\logs\\", fencepost_path] {
            let open = summary::open(&incident(&dump.replace("orders-0/", directory)));
            assert_eq!((open.len(), open[0].hangs), (1, Some(false)), "{directory}");
            assert_eq!(open[0].partitions[0].start_offset, Some(2), "{directory}");
            assert_eq!(open[0].last_written_ms, Some(LAST_WRITE));
        }
        let open = summary::open(&incident(&dump.replace("orders-0/", "ticket-4711/")));
        assert!(open.iter().all(|it| it.hangs != Some(true)), "{open:?}");
    }
}

#[test]
fn a_snapshot_may_be_older_than_the_other_outputs() {
    let snapshot = sections(DUMPS[3])[2];
    let marker = "Dumping orders-0/00000000000000000004.log\n\
                  baseOffset: 4 producerId: 1 isTransactional: true isControl: true isvalid: true\n";
    for text in [[snapshot, marker], [marker, snapshot]] {
        assert_eq!(incident(&text.concat()).held, []);
    }
    let list = "TransactionalId\tProducerId\tTransactionState\nbilling\t1\tCompleteCommit\n";
    assert_eq!(
        summary::open(&incident(&[snapshot, list].concat()))[0].hangs,
        None
    );
}

#[test]
fn the_formatters_json_records_need_no_separator() {
    let record = |id: &str, value: &str| {
        format!(r#"{{"key":{{"type":0,"data":{{"transactionalId":"{id}"}}}},"value":{value}}}"#)
    };
    let ongoing = r#"{"version":1,"data":{"producerId":4,"transactionStatus":"Ongoing"}}"#;
    let records = [
        record("a", ongoing),
        record("b", ongoing),
        record("a", "null"),
    ];
    for separator in ["", "\n"] {
        let text = records.join(separator) + "Processed a total of 3 messages\n";
        let parsed = parse(&text).expect("it is parsed");
        assert!(parsed.incident.transactions.keys().eq(["b"]));
        assert!(parsed.skipped.is_empty());
    }
    assert_eq!(parse(&records[0][..80]).expect("it is parsed").skipped, [0]);
}
