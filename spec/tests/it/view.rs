//! Every variable of the view has, in some state, the value that the protocol gives it there.

use crate::search::world;
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::condition::{Condition, Step, Test};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec::view::Kind;
use fencepost_spec_models::query::QueryModel;

/// P holds 42/6 in its first transaction, so that no two of its numbers are alike.
const TWO_WRITES: &str =
    "P: 2 transactions, send p0, send p0;partitions: 2;start: id 0 at 42/5, next producer id 73";
const OVERFLOW: &str = "P: send p0;start: id 0 at 42/32765, next producer id 73";
const ELECTION: &str = "P: send p0;start: id 0 at 42/5, next producer id 73;faults: election 1";
const GROUP: &str =
    "P: 1 input, fetch offset, send p0, commit offset;start: id 0 at 42/5, next producer id 73";
const TWO_PHASE: &str = "P: two-phase, send p0;start: id 0 at 42/5, next producer id 73";

/// Scenarios, each with a state that it reaches.
const REACHABLE: &[(&str, &str)] = &[
    (
        TWO_WRITES,
        "count(producers) = 1, count(transactions) = 2, count(ids) = 1, count(partitions) = 2, version = Tv2",
    ),
    (
        TWO_WRITES,
        "P Ending, P ProducerId = 42, P epoch = 7, P id = id 0, P current transaction = P1, P version = Tv2, P request = EndTxn",
    ),
    (
        TWO_WRITES,
        "P0 outcome = AbortAcknowledged and P1 Open, P1 producer = P",
    ),
    (
        TWO_WRITES,
        "some b in P batches: b partition = p0, b ProducerId = 42, b epoch = 6, b sequence = 1",
    ),
    (
        TWO_WRITES,
        "id 0 Ongoing, id 0 epoch = 7, p0 in id 0 partitions, p1 not in id 0 partitions, id 0 current transaction = P1",
    ),
    (
        TWO_WRITES,
        "some e in id 0 unreplicated: e PrepareCommit, e epoch = 7, id 0 epoch = 6, e version = Tv2, not e two-phase",
    ),
    (
        TWO_WRITES,
        "coordinator/0 id 0 pending CompleteAbort, coordinator/0 id 0 TransactionalId = id 0",
    ),
    (
        TWO_WRITES,
        "p0 in coordinator id 0 pending markers, p0 has an open transaction",
    ),
    (
        "P: send p0;replication: in steps",
        "p0 log end = 2, p0 high watermark = 1, p0 last stable offset = 0",
    ),
    (
        TWO_WRITES,
        "some r in p0 records: r Data, not r marker, r offset = 4, r ProducerId = 42, r epoch = 7, r sequence = 1, r transactional, \
         r transaction = P1, r result = Abort, r coordinator epoch is unset",
    ),
    (
        ELECTION,
        "p0 record 1 CommitMarker, p0 record 1 sequence is unset, p0 record 1 coordinator epoch = 1",
    ),
    (
        ELECTION,
        "count(coordinators) = 2, coordinator = coordinator/1, leader epoch = 1, coordinator/0 Leader, coordinator/0 epoch = 0",
    ),
    (
        ELECTION,
        "coordinator is unset, some c in coordinator/0 ids: c Ongoing",
    ),
    (ELECTION, "p0 producer 42 coordinator epoch = 1"),
    (
        TWO_WRITES,
        "some e in p0 producers: e ProducerId = 42, e epoch = 7, e last sequence = 1, e has an open transaction, e first offset = 3",
    ),
    (
        TWO_WRITES,
        "some t in p0 aborted transactions: t ProducerId = 42, t first offset = 3, t last offset = 5",
    ),
    (
        "P: send p0;faults: broker-restart 1",
        "p0 recovering, p0 LSO is unset, p0 producer P has an open transaction",
    ),
    (
        "P: send p0;faults: topic-deletion 1",
        "p0 deleted and not p0 deleted before",
    ),
    (
        OVERFLOW,
        "id 0 ProducerId = 42, id 0 epoch = 32767, id 0 NextProducerId = 73, id 0 NextProducerEpoch = 0",
    ),
    (
        OVERFLOW,
        "id 0 ProducerId = 73, id 0 PrevProducerId = 42, id 0 LastProducerEpoch = 32766",
    ),
    (
        GROUP,
        "group Stable, group member = P, P generation = group generation, group committed offset = 1",
    ),
    (
        GROUP,
        "group committed offset = 0, some o in group pending offsets: o offset = 1, o ProducerId = 42, o epoch = 6",
    ),
    (
        "P: send p1;reader: p1 read_uncommitted",
        "some c in consumers: c ReadUncommitted, c partition = p1, c position = 1, c fetching, c member is unset",
    ),
    (
        TWO_PHASE,
        "P0 decision = Commit, P0 in manager prepared transactions, id 0 two-phase",
    ),
    (
        TWO_WRITES,
        "some m in messages: m Produce, m client = P, m id = id 0, m ProducerId = 42, m epoch = 7, m partition = p0, m sequence = 1, \
         m version = Tv2, m transaction = P1, m error is unset",
    ),
    (
        ELECTION,
        "some m in messages: m WriteTxnMarkers, m result = Abort, m epoch = 7, m coordinator epoch = 1, m client is unset",
    ),
    (
        OVERFLOW,
        "some m in messages: m EndTxnResponse, m error = NONE, m ProducerId = 73, m epoch = 0",
    ),
    (
        OVERFLOW,
        "some m in messages: m AppendTxnRecord, m entry NextProducerId = 73",
    ),
    (
        GROUP,
        "some m in messages: m TxnOffsetCommit, m offset = 1, m generation = group generation",
    ),
];

fn parsed(text: &str) -> Condition {
    text.parse()
        .unwrap_or_else(|error| panic!("{text}: {error}"))
}

#[test]
fn each_expected_state_is_reachable() {
    let is_reachable = |(scenario, text): &&(&str, &str)| {
        let model = QueryModel::new(world(scenario, RuleSet::Tv2), &parsed(text)).expect(text);
        let holds = |model: &QueryModel<System>, state: &_| u64::from(model.holds(state));
        let checks = Checks::new(["condition"], holds, |_, _| 0).expect("one condition");
        let options = Options {
            stop_at_first: true,
            ..Options::default()
        };
        !run_bfs(&model, &checks, &options).violations.is_empty()
    };
    let unreachable = Vec::from_iter(REACHABLE.iter().filter(|it| !is_reachable(it)));
    assert!(unreachable.is_empty(), "{unreachable:#?}");
}

#[test]
fn those_states_cover_every_variable() {
    let conditions = Vec::from_iter(REACHABLE.iter().map(|(_, text)| parsed(text)));
    let paths = conditions
        .iter()
        .flat_map(Condition::tests)
        .flat_map(Test::paths);
    let steps = Vec::from_iter(paths.flat_map(|path| &path.steps));
    let all = Kind::ALL
        .into_iter()
        .flat_map(|kind| kind.fields().map(move |field| (kind, field)));
    let missing = Vec::from_iter(all.filter(|(_, field)| !steps.contains(&&Step::Field(field))));
    assert!(missing.is_empty(), "add a state with {missing:?}");
}
