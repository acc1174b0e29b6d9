use kafka_protocol::messages::CreateTopicsRequest;
use kafka_protocol::messages::create_topics_request::CreatableTopic;

use super::*;
use crate::testing::connection::Connection;
use crate::{Broker, Settings};

fn with_broker(on_disk: bool, pairs: &[&str], test: impl FnOnce(&mut Orders)) {
    let directory = tempfile::tempdir().unwrap();
    let mut settings = Settings::default();
    let small = [
        "listeners=127.0.0.1:0",
        "offsets.topic.num.partitions=1",
        "transaction.state.log.num.partitions=1",
    ];
    for pair in small.iter().chain(pairs) {
        settings.set_pair(pair, "test").unwrap();
    }
    settings.data_dir = on_disk.then(|| directory.path().to_owned());
    settings.is_scratch = true;
    let broker = Broker::start(&settings).unwrap();
    test(&mut Orders::new(Control::of(&broker)));
}

/// Each line is an order, with ` => ` and the start of the response unless that is `done`.
fn run_script(orders: &mut Orders, script: &str) {
    for line in script.lines() {
        let (order, expected) = line.split_once(" => ").unwrap_or((line, "done"));
        let response = orders.execute(order);
        assert!(response.starts_with(expected), "{line}: {response}");
    }
}

const OPEN: &str = "create-topic t 1\nproducer p init\nproducer p begin\nproducer p send t 0 a  b";

#[test]
fn faults_take_effect_with_and_without_a_data_directory() {
    let aborted = r#"producer p commit => refused
        read-committed t 0 => done []
        read-uncommitted t 0 => done ["a  b"]"#;
    let committed = r#"producer p commit
        pending => done 0
        read-committed t 0 => done ["a  b"]"#;
    for (faults, outcome) in [
        ("expire transactions", aborted),
        ("pass 61000", aborted),
        ("deny all", aborted),
        ("reject EndTxn PRODUCER_FENCED", aborted),
        (
            "reject EndTxn NOT_COORDINATOR times 2\nlose-response EndTxn\npending => done 2",
            committed,
        ),
        ("coordinator move\nexpire sessions", committed),
    ] {
        for on_disk in [false, true] {
            with_broker(on_disk, &[], |it| {
                run_script(it, &[OPEN, faults, outcome].join("\n"))
            });
        }
    }
    with_broker(true, &[], |it| {
        run_script(it, "restart => refused: this order needs")
    });
}

#[test]
fn every_listed_order_exists_and_no_argument_stops_the_broker() {
    for usage in USAGE {
        let usage = usage.replace(['[', ']'], "");
        let choices = usage.split(' ').map(|word| match word {
            "API" => "Produce|é",
            "ERROR" => "NOT_COORDINATOR|NONE",
            "N" | "MS" | "PARTITION" => "0|1|-1|32767|18446744073709551615",
            "TOPIC" => "t",
            "ID" => "q",
            literal => literal,
        });
        with_broker(false, &[], |orders| {
            run_script(orders, OPEN);
            for words in choices.map(|it| it.split('|')).multi_cartesian_product() {
                let response = orders.execute(&words.join(" "));
                assert!(
                    !response.contains("unknown order") && !response.contains('\n'),
                    "{response}"
                );
                assert!(orders.execute("pending").starts_with("done"), "{words:?}");
            }
        });
    }
}

#[test]
fn any_replication_factor_is_an_opt_in() {
    let is_created = |orders: &Orders, factor| {
        let topic = CreatableTopic::default()
            .with_name(crate::protocol::producer::topic_name("t"))
            .with_num_partitions(1)
            .with_replication_factor(factor);
        let request = CreateTopicsRequest::default().with_topics(vec![topic]);
        let mut connection = Connection::open(orders.control.address).unwrap();
        connection.call(7, &request).unwrap().topics[0].error_code == 0
    };
    with_broker(false, &[], |orders| {
        assert!(!is_created(orders, 3));
        run_script(orders, "accept-any-replication-factor");
        assert!(is_created(orders, 3));
    });
    with_broker(false, &["accept.any.replication.factor=true"], |orders| {
        assert!(!is_created(orders, 0));
        assert!(is_created(orders, 3));
    });
}

#[test]
fn binary_values_and_tombstones_are_read_faithfully() {
    with_broker(false, &[], |orders| {
        run_script(orders, OPEN);
        let values = [Some(&b"\xfe"[..]), Some(b"\xff"), Some(b""), None];
        let records = values.map(|value| fencepost::batch::NewRecord {
            timestamp: fencepost::types::Timestamp::from_millis(1),
            key: None,
            value: value.map(bytes::Bytes::from_static),
            headers: Vec::new(),
        });
        let producer = orders.producer("p").unwrap();
        producer.send_records("t", 0, records.into()).unwrap();
        let script = r#"producer p commit
            read-committed t 0 => done ["a  b",{"base64":"/g=="},{"base64":"/w=="},"",null]"#;
        run_script(orders, script);
    });
}
