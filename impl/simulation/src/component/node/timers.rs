//! The transaction timeout and the expiry timers fire in every pair of the states below. They delete exactly what is no longer
//! needed, and the transaction can still end afterwards.

use std::time::Duration;

use fencepost_broker::node::FaultCommand;
use fencepost_broker::test_support::{Client, Fixture, TICK_MS};
use fencepost_storage::Random;
use kafka_protocol::messages::*;

use super::offset_expiry::SUBSCRIPTION;
use crate::requests::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transaction {
    Empty,
    Ongoing,
    TimesOut,
    /// Its markers are not written yet.
    Preparing {
        commits: bool,
    },
    Complete {
        commits: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Group {
    Empty,
    CompletingRebalance,
    Stable,
    PreparingRebalance,
    Consumer,
    Reconciling,
}

pub(in crate::component) fn check(random: &mut Random) {
    use {Group as G, Transaction as T};
    let ending = [true, false].map(|commits| [T::Preparing { commits }, T::Complete { commits }]);
    let transactions = [T::Empty, T::Ongoing, T::TimesOut]
        .into_iter()
        .chain(ending.concat());
    let groups = [
        G::Empty,
        G::CompletingRebalance,
        G::Stable,
        G::PreparingRebalance,
        G::Consumer,
        G::Reconciling,
    ];
    for (transaction, group) in itertools::iproduct!(transactions, groups) {
        // The timers fire in any order.
        let broker = &mut Fixture::new(|it| {
            let mut lifetime = || TICK_MS * (1 + random.below(4) as i64);
            it.timeouts_every = Duration::from_millis(TICK_MS as u64);
            it.set_expiry_interval(it.timeouts_every);
            it.group.offsets_retention_ms = lifetime();
            it.coordinator.transactional_id_expiration_ms = lifetime();
            it.partition.producer_id_expiration_ms = lifetime();
        });
        for topic in ["s", "other"] {
            broker.create_topic(topic, 1);
            broker.succeed(8, &commit_offset("g", topic, 0));
        }
        let producer = begin(broker, transaction);
        join(broker, group);
        broker.run_for(10 * TICK_MS);

        let is_open = matches!(transaction, T::Ongoing | T::Preparing { .. });
        // Kafka expires no offset of a classic group during a rebalance.
        let is_rebalancing = matches!(group, G::CompletingRebalance | G::PreparingRebalance);
        let state = &broker
            .call(0, &describe_transaction("x"))
            .transaction_states[0];
        let producers = &broker.succeed(0, &describe_producers("s")).topics[0].partitions[0];
        let retained = [
            state.error_code == 0,
            !producers.active_producers.is_empty(),
            offset(broker, "s") >= 0,
            offset(broker, "other") >= 0,
        ];
        assert_eq!(
            retained,
            [
                is_open,
                is_open,
                group != G::Empty,
                is_open || is_rebalancing
            ],
            "the transactional ID, the producer, and a subscribed and another offset, in {transaction:?} and {group:?}"
        );

        if transaction == T::Ongoing {
            broker.succeed(3, &abort("x", producer).with_committed(true));
        }
        broker.operate(FaultCommand::LetGo);
        let log = &broker.succeed(12, &fetch("s", 0..1, 0)).responses[0].partitions[0];
        assert_eq!(
            log.last_stable_offset, log.high_watermark,
            "{transaction:?} does not end"
        );
        if is_open {
            let commits = transaction != T::Preparing { commits: false };
            assert_eq!(
                offset(broker, "other"),
                i64::from(commits),
                "after {transaction:?} in {group:?}"
            );
        }
    }
}

fn offset(broker: &mut Fixture, topic: &str) -> i64 {
    broker.call(7, &fetch_offset("g", topic)).topics[0].partitions[0].committed_offset
}

/// The transaction writes a record to `s`, and offset 1 of `other`.
fn begin(broker: &mut Fixture, state: Transaction) -> ProducerId {
    // A decided transaction must survive its timeout.
    let timeout = if state == Transaction::Ongoing {
        900_000
    } else {
        TICK_MS as i32
    };
    let producer = broker
        .succeed(4, &init_producer("x").with_transaction_timeout_ms(timeout))
        .producer_id;
    if state == Transaction::Empty {
        return producer;
    }
    broker.succeed(3, &add_partition("x", producer, "s", 0));
    let record = produce("s", 0, &first_batch(Some(producer.0), true));
    broker.succeed(9, &record.with_transactional_id(Some(name("x"))));
    broker.succeed(3, &add_offsets("x", producer, "g"));
    let mut commit = commit_txn_offset("x", producer, "g", "other");
    commit.topics[0].partitions[0].committed_offset = 1;
    broker.succeed(3, &commit);
    if let Transaction::Preparing { .. } = state {
        broker.operate(FaultCommand::HoldMarkers);
    }
    if let Transaction::Preparing { commits } | Transaction::Complete { commits } = state {
        broker.succeed(3, &abort("x", producer).with_committed(commits));
    }
    producer
}

/// The members subscribe to `s`.
fn join(broker: &mut Fixture, state: Group) {
    let classic = join_classic("g", &["range"], &SUBSCRIPTION.into());
    match state {
        Group::Empty => {}
        Group::CompletingRebalance => _ = broker.succeed(3, &classic),
        Group::Stable => {
            let joined = broker.succeed(3, &classic);
            broker.succeed(3, &sync_group("g", &joined.member_id, joined.generation_id));
        }
        Group::PreparingRebalance => {
            join(broker, Group::Stable);
            broker.send(3, &classic);
        }
        Group::Consumer => _ = broker.succeed(1, &join_consumer("g", "m", "s")),
        Group::Reconciling => {
            join(broker, Group::Consumer);
            broker.succeed(1, &join_consumer("g", "n", "s"));
        }
    }
}
