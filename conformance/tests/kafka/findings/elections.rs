//! Elections of the transaction coordinator: KAFKA-21349, and the counterparts on a Fencepost cluster of Kafka's stale coordinator.

use std::thread;

use fencepost_client::TransactionResult::{Abort, Commit};
use fencepost_client::{Batch, ErrorCode, TopicPartition, WireError};

use super::client::{Client, RETRIABLE, ok};
use super::experiment::{Experiment, experiments};
use super::node::{FIRST_LEADER, TRANSACTION_LOG};
use super::proxy::Traffic::{Markers, Replication};
use super::wait::wait_until;

/// These need three Kafka brokers.
pub(super) const EXPERIMENTS: &[Experiment] = experiments! {
    unreplicated_commit, TV 2: "atomic" => "committed on the first partition only";
    unreplicated_begin, TV 2: "INVALID_PRODUCER_EPOCH" => "NONE";
};

/// Runs `request`, which appends to the transaction log, and fails over. With the fault, the record is lost.
///
/// On Kafka it reaches broker 2 only, which is the coordinator until it `has_acted`, and broker 3 follows. Raft commits
/// a record that two of three voters have, so on Fencepost it reaches no follower.
fn lose_record(
    p: &Client<'_>,
    fault: bool,
    request: impl FnOnce() + Send,
    has_acted: impl FnMut() -> bool,
) {
    let kafka = p.kafka;
    if kafka.is_cluster() {
        let _cut = fault.then(|| kafka.proxy.delay_at(Replication, FIRST_LEADER));
        request();
        return kafka.await_successor(fault);
    }
    kafka.reassign(TRANSACTION_LOG, &[1, 2, 3]);
    let lag = fault.then(|| kafka.proxy.delay_at(Replication, 3));
    lag.iter().for_each(|lag| lag.wait());
    let log_end = kafka.transaction_log_end(1);
    thread::scope(|scope| {
        scope.spawn(request);
        wait_until("the record", || kafka.transaction_log_end(2) > log_end);
        kafka.elect_coordinator([2, 3, 1]);
        wait_until("broker 2 to act", has_acted);
    });
    kafka.elect_coordinator([3, 2, 1]);
}

fn unreplicated_commit(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    let second = Client {
        partition: TopicPartition::new(&p.kafka.unique_name(), 0),
        leader: 1,
        ..p.clone()
    };
    p.kafka.create_topic_at(&second.partition, 1);
    ok(second.produce(0));
    let is_committed =
        |client: &Client<'_>| Some(client.fetch().batches.get(1)?.control?.committed);
    // Fencepost's coordinator writes this marker itself.
    let markers = (!p.kafka.is_cluster()).then(|| p.kafka.proxy.delay_at(Markers, 1));
    let mut coordinator = p.kafka.coordinator();
    // The application dies instead of retrying.
    let commit = || drop(coordinator.end_txn(5, &p.id, p.producer, Commit));
    lose_record(&p, fault, commit, || is_committed(&p).is_some());
    markers.iter().for_each(|markers| markers.force_retry());
    p.successor();
    println!(
        "  first partition: {}\n  second partition: {}",
        p.outcome(),
        second.outcome()
    );
    match [&p, &second].map(|client| is_committed(client).expect("a marker")) {
        [true, true] | [false, false] => "atomic",
        [true, false] => "committed on the first partition only",
        [false, true] => "committed on the second partition only",
    }
    .to_owned()
}

fn unreplicated_begin(mut p: Client<'_>, fault: bool) -> String {
    ok(p.init());
    let has_record = || p.fetch().high_watermark > 0;
    lose_record(&p, fault, || ok(p.produce(0)), has_record);
    p.successor();
    p.produce(1)
}

/// A deposed leader of shard 0 is the partition's leader too, and receives the first batch.
pub(super) fn produce_at_deposed_leader(
    p: &mut Client<'_>,
    fault: bool,
    meanwhile: fn(&mut Client<'_>),
) -> String {
    let _cut = fault.then(|| p.kafka.proxy.delay_at(Replication, FIRST_LEADER));
    p.kafka.await_successor(fault);
    p.leader = 1;
    meanwhile(p);
    let version = if p.is_tv2 { 12 } else { 11 };
    let batch = Batch::transactional(p.producer, 0, "value");
    let response =
        p.kafka
            .connect(FIRST_LEADER)
            .produce(version, Some(&p.id), &p.partition, &batch);
    final_error(response.map(|response| response.error)).unwrap_or_else(|| p.produce(0))
}

/// The experiment `violations::abort_during_completion`, with a leader of shard 0 that loses its quorum.
pub(super) fn abort_during_completion(mut p: Client<'_>, fault: bool) -> String {
    p.open_transaction();
    let markers = p.kafka.proxy.delay(Markers);
    ok(p.end(Commit));
    markers.wait();
    let mut coordinator = p.kafka.coordinator();
    let _cut = fault.then(|| p.kafka.proxy.delay_at(Replication, FIRST_LEADER));
    drop(markers);
    let mut error = None;
    wait_until("the completion or its failure", || {
        let response = coordinator
            .end_txn(5, &p.id, p.producer, Abort)
            .map(|response| response.error);
        let is_pending = response
            .as_ref()
            .is_ok_and(|error| *error == ErrorCode::CONCURRENT_TRANSACTIONS);
        error = final_error(response);
        !is_pending
    });
    error.unwrap_or_else(|| {
        p.kafka.await_successor(fault);
        p.end(Abort)
    })
}

/// `None` if a client would retry at the current leader.
fn final_error(response: Result<ErrorCode, WireError>) -> Option<String> {
    let error = response.map(|error| error.to_string());
    println!("  node {FIRST_LEADER}: {error:?}");
    let is_retriable =
        |error: &str| RETRIABLE.contains(&error) || error == "NOT_LEADER_OR_FOLLOWER";
    error.ok().filter(|error| !is_retriable(error))
}
