//! An operator's marker, where the partition and the transaction's coordinator may be on different shards.

use fencepost_conformance::suite::wire::{
    ErrorCode, Marker, Producer, TopicPartition, TransactionResult,
};

use super::support::{client, ids, start};
use crate::txn::fixture::{Fixture, eventually};

/// The first response that is not due to a missing leader or coordinator.
fn abort_as_operator(client: Fixture, at: &TopicPartition, producer: Producer) -> ErrorCode {
    let marker = Marker {
        producer,
        result: TransactionResult::Abort,
        coordinator_epoch: 0,
        transaction_version: 0,
        partition: at.clone(),
    };
    eventually(|| {
        let mut leader = client.broker(client.leader_id(at)?)?;
        let error = leader.write_txn_markers(1, &marker).ok()?;
        [ErrorCode::NONE, ErrorCode::INVALID_TXN_STATE]
            .contains(&error)
            .then_some(error)
    })
}

#[test]
fn a_marker_ends_a_hanging_transaction_but_splits_no_live_one() {
    let unverified = "transaction.partition.verification.enable=false";
    let cluster = start(&[&[1], &[2]], &[unverified]);
    let client = client(&cluster, 1);
    for (number, id) in ids("shop").iter().enumerate() {
        let topic = |name| client.topic_on(&format!("{name}-{number}"), &[1, 2]);
        let (live, hanging) = (topic("live"), topic("hanging"));
        let producer = client.begin_on(id, &live);
        for at in &live {
            let error = abort_as_operator(client, at, producer);
            assert_eq!(error, ErrorCode::INVALID_TXN_STATE, "{id} in {at:?}");
        }
        for at in &hanging {
            client.write(id, producer, at);
            assert_eq!(abort_as_operator(client, at, producer), ErrorCode::NONE);
            assert_eq!(client.markers(at), [false]);
        }
        client.commit(id, producer);
        for at in &live {
            assert_eq!(client.markers(at), [true]);
        }
    }
}
