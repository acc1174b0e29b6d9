//! Every condition prints as text that parses back to it.

use super::*;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::PROPERTIES;
use fencepost_spec::trace::vocabulary::VERBS;
use fencepost_spec::types::{PartitionIndex, ProducerIndex};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

fn numbers() -> impl Strategy<Value = Term> {
    let p = || (0..4u8).prop_map(PartitionIndex);
    prop_oneof![
        any::<i32>().prop_map(Term::Literal),
        p().prop_map(Term::LastStableOffset),
        p().prop_map(Term::HighWatermark),
        p().prop_map(Term::LogEnd),
        (0..3u8).prop_map(Term::IdEpoch),
        (0..4u8).prop_map(|p| Term::ProducerEpoch(ProducerIndex(p))),
        (0..3u8).prop_map(Term::Position),
        Just(Term::CommittedOffset),
        Just(Term::Generation),
        (0..4u8).prop_map(|p| Term::ProducerId(ProducerIndex(p))),
        (0..3u8, select(MetadataField::ALL.to_vec()))
            .prop_map(|(id, field)| Term::Logged(id, field)),
    ]
}

fn facts() -> impl Strategy<Value = Fact> {
    let p = || proptest::option::of((0..4u8).prop_map(PartitionIndex));
    let who = || (0..4u8).prop_map(ProducerIndex);
    let txn = || {
        prop_oneof![
            Just(Txn::It),
            (who(), 0..3u8).prop_map(|(who, n)| Txn::Of(who, n))
        ]
    };
    let state = || select(TransactionState::ALL.to_vec());
    let consumer = || proptest::option::of(0..3u8);
    let kind = select(vec![Kind::Data, Kind::CommitMarker, Kind::AbortMarker]);
    let requested = (
        proptest::option::of(who()),
        proptest::option::of(select(parse::REQUESTS.to_vec())),
    );
    prop_oneof![
        (numbers(), select(Order::ALL.to_vec()), numbers())
            .prop_map(|(left, (_, order), right)| Fact::Compare(left, order, right)),
        (0..3u8, state()).prop_map(|(id, state)| Fact::Id(id, state)),
        (0..3u8, 0..3u8, state()).prop_map(|(b, id, state)| Fact::Cached(b, id, state)),
        (proptest::option::of(who()), select(Stage::ALL.to_vec()))
            .prop_map(|(who, it)| Fact::Producer(who, it)),
        (txn(), select(Fate::ALL.to_vec())).prop_map(|(txn, (_, fate))| Fact::Outcome(txn, fate)),
        (p(), kind, proptest::option::of(txn()))
            .prop_map(|(p, kind, txn)| Fact::Holds(p, kind, txn)),
        p().prop_map(Fact::Open),
        (consumer(), txn()).prop_map(|(consumer, txn)| Fact::Skipped(consumer, txn)),
        (consumer(), txn()).prop_map(|(consumer, txn)| Fact::Received(consumer, txn)),
        select(PROPERTIES.to_vec()).prop_map(|row| Fact::Violated(row.id)),
        (requested, select(ErrorCode::ALL.to_vec()))
            .prop_map(|((who, what), error)| Fact::Response(who, what, error)),
        select(VERBS.to_vec()).prop_map(|verb| Fact::Happened(verb.word)),
    ]
}

fn conditions() -> impl Strategy<Value = Condition> {
    facts()
        .prop_map(Condition::Is)
        .prop_recursive(4, 24, 3, |inner| {
            let one = || inner.clone().prop_map(Box::new);
            let some = || proptest::collection::vec(inner.clone(), 2..4);
            prop_oneof![
                some().prop_map(Condition::All),
                some().prop_map(Condition::Any),
                one().prop_map(Condition::Not),
                one().prop_map(Condition::Ever),
                one().prop_map(Condition::Always),
                one().prop_map(Condition::End),
            ]
        })
}

#[test]
fn conditions_round_trip_through_text() {
    let config = Config {
        cases: 2_000,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let reads_back = |condition: Condition| {
        let text = condition.to_string();
        prop_assert_eq!(text.parse(), Ok(condition), "{}", text);
        Ok(())
    };
    if let Err(error) = runner.run(&conditions(), reads_back) {
        panic!("{error}");
    }
}
