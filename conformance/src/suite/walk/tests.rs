use std::collections::BTreeSet;
use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_client::Connection;

use crate::suite::context::{RunConfig, rules_of};
use crate::suite::loopback::{Loopback, LoopbackConfig};
use crate::suite::managed_broker::{Configuration, ManagedBroker};
use crate::suite::run_case::run_case;

const TIMEOUT: Duration = Duration::from_secs(60);

fn in_process(level: TransactionVersion) -> RunConfig {
    let loopback = Loopback::start(LoopbackConfig::new(level)).expect("a free port");
    let broker = ManagedBroker::of_our_own(Configuration::OneNode, loopback);
    let mut connection = Connection::open(broker.bootstrap(), TIMEOUT).expect("a connection");
    RunConfig {
        bootstrap: broker.bootstrap().into(),
        timeout: TIMEOUT,
        case_limit: TIMEOUT,
        outcome_limit: TIMEOUT,
        prefix: "test".to_owned(),
        apis: connection.api_versions().expect("a response").apis,
        transaction_version: level.level(),
        rules: rules_of(level.level()),
        judge: Some(broker),
        restart: None,
        verdicts: None,
        verifications: Default::default(),
    }
}

#[test]
fn the_first_walks_pass_and_reach_every_version_and_kind_of_request() {
    let versions = [
        ("Produce", 3..=13),
        ("Fetch", 4..=18),
        ("ListOffsets", 1..=10),
        ("DeleteRecords", 0..=2),
        ("InitProducerId", 0..=5),
        ("AddPartitionsToTxn", 0..=5),
        ("AddOffsetsToTxn", 0..=4),
        ("EndTxn", 0..=5),
        ("TxnOffsetCommit", 0..=5),
    ];
    let versions = versions
        .into_iter()
        .flat_map(|(api, versions)| versions.map(move |it| format!("{api} v{it} ")));
    let others = [
        "results for partitions [0, 1, 999]",
        "OPERATION_NOT_ATTEMPTED",
        "of several IDs",
        "of both IDs",
        "DescribeProducers v0 of partitions",
        "session epoch 5,",
        "CreatePartitions",
        "OffsetDelete",
        "DeleteGroups",
        "at its deadline",
        "after its deadline",
    ];
    let mut missed = BTreeSet::from_iter(versions.chain(others.map(str::to_owned)));
    let brokers = [TransactionVersion::V1, TransactionVersion::V2].map(in_process);
    for seed in 1..=300 {
        let run = run_case(
            super::case(seed),
            false,
            &brokers[seed as usize / 2 % 2],
            TIMEOUT,
        );
        assert_eq!(run.stop, None, "walk/{seed}: {:#?}", run.exchanges.last());
        for exchange in run.exchanges {
            let text = format!("{} {}", exchange.request, exchange.answer);
            missed.retain(|it| !text.contains(it));
        }
        if missed.is_empty() {
            return;
        }
    }
    panic!("no walk reaches {missed:?}");
}
