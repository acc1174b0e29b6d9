//! Transactions whose partitions are added one at a time.

use fencepost::batch::RecordBatch;
use fencepost::records::transaction_log::TransactionLogKey;
use fencepost_cluster::{Identity, Sharding, Status};

use super::*;
use crate::state::txn_log::log_records;

/// `configure` runs just before the transaction.
fn add_one_at_a_time(broker: &mut Fixture, count: i32, configure: impl FnOnce(&mut NodeConfig)) {
    broker.create_topic("t", count);
    let producer = broker.init_producer("large");
    configure(&mut broker.node.state.config);
    for partition in 0..count {
        broker.succeed(3, &add_partition("large", producer, "t", partition));
    }
}

fn logged(broker: &Fixture) -> impl Iterator<Item = &RecordBatch> {
    let partitions = broker.node.state.replicas.txn_log.partitions().iter();
    partitions.flat_map(|it| it.log().batches_from(it.log().start_offset()))
}

#[test]
fn the_transaction_log_grows_linearly_and_survives_a_restart() {
    let [small, large] = [400, 1600].map(|count| {
        let mut broker = Fixture::in_memory(|_| {});
        add_one_at_a_time(&mut broker, count, |_| {});
        let bytes: usize = logged(&broker).map(|batch| batch.bytes().len()).sum();
        broker.operate(FaultCommand::Restart { gently: false });
        let described = broker.succeed(0, &describe_transaction("large"));
        let partitions = &described.transaction_states[0].topics[0].partitions;
        assert_eq!(*partitions, Vec::from_iter(0..count));
        bytes
    });
    assert!(large < 5 * small, "{small} bytes, then {large}");
}

#[test]
fn no_addition_is_logged_while_a_member_runs_an_earlier_release() {
    let mut broker = Fixture::in_memory(|_| {});
    let identity = Identity::of_sole_voter(1, String::new(), Sharding::default());
    let mut status = Status::of_sole_voter(&identity, 1);
    status.replicas[0].supports_additions = false;
    add_one_at_a_time(&mut broker, 300, |config| {
        config.join_empty_cluster();
        config.topology.cluster.as_mut().unwrap().status = status;
    });
    for record in log_records(logged(&broker)) {
        assert!(TransactionLogKey::decode(&record.key).is_ok());
    }
}
