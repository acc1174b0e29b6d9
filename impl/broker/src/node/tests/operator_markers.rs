//! Whatever marker a client sends, a transaction has one outcome, and a hanging one can still be ended.

use fencepost::batch::ControlRecord;
use fencepost::coordinator::partition_for;
use fencepost::types::{Offset, TransactionResult};
use itertools::iproduct;

use super::*;

const ID: &str = "shop";
/// A new instance has this epoch, so that a marker can have a lower one.
const EPOCH: i16 = 1;

/// When the operator sends the marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Moment {
    Idle,
    Added,
    Written,
    /// The coordinator's markers are not written yet.
    Decided,
}

/// The transaction's partitions.
fn partitions(broker: &Fixture) -> [TopicPartition; 2] {
    let count = broker.node.state.config.coordinator.offsets_partitions;
    let offsets = TopicPartition::new(OFFSETS_TOPIC, partition_for(ID, count));
    [TopicPartition::new("t", 0), offsets]
}

fn marker(
    at: &TopicPartition,
    (producer, epoch): (ProducerId, i16),
    coordinator_epoch: i32,
    commits: bool,
) -> WriteTxnMarkersRequest {
    let mut request = abort_marker(producer.0, at.topic.as_str());
    let marker = &mut request.markers[0];
    marker.topics[0].partition_indexes = vec![at.partition];
    marker.producer_epoch = epoch;
    marker.coordinator_epoch = coordinator_epoch;
    marker.transaction_result = commits;
    request
}

/// Whether the marker after the partition's transactional batch commits it; `None` if there is none.
fn outcome(broker: &Fixture, at: &TopicPartition) -> Option<bool> {
    let log = broker.node.state.replicas.get(at).unwrap().log();
    let batches = log.batches_from(Offset::ZERO);
    let mut from_data = batches.skip_while(|batch| batch.header().is_control);
    from_data.find_map(|batch| match batch.control_record().unwrap()? {
        ControlRecord::EndTxn(marker) => Some(marker.result == TransactionResult::Commit),
        ControlRecord::Other(_) => None,
    })
}

fn write(broker: &mut Fixture, producer: ProducerId) {
    let batch = transactional(producer.0, EPOCH).write().unwrap();
    let request = produce("t", 0, &batch).with_transactional_id(Some(name(ID)));
    broker.succeed(9, &request);
    let request = commit_txn_offset(ID, producer, ID, "t");
    broker.succeed(3, &request.with_producer_epoch(EPOCH));
}

/// Runs a transaction, and lets `operate` act between its steps.
fn run(commits: bool, mut operate: impl FnMut(&mut Fixture, ProducerId, Moment)) -> Fixture {
    let mut broker = with_topic(1);
    broker.init_producer(ID);
    let producer = broker.init_producer(ID);
    operate(&mut broker, producer, Moment::Idle);
    let request = add_partition(ID, producer, "t", 0);
    broker.succeed(3, &request.with_v3_and_below_producer_epoch(EPOCH));
    broker.succeed(3, &add_offsets(ID, producer, ID).with_producer_epoch(EPOCH));
    operate(&mut broker, producer, Moment::Added);
    write(&mut broker, producer);
    operate(&mut broker, producer, Moment::Written);
    broker.operate(FaultCommand::HoldMarkers);
    let request = abort(ID, producer).with_producer_epoch(EPOCH);
    broker.succeed(3, &request.with_committed(commits));
    operate(&mut broker, producer, Moment::Decided);
    broker.operate(FaultCommand::LetGo);
    broker
}

#[test]
fn no_marker_splits_or_blocks_a_transaction() {
    use Moment::{Added, Decided, Idle, Written};
    let (both, moments) = ([false, true], [Idle, Added, Written, Decided]);
    let epochs = [EPOCH - 1, EPOCH, EPOCH + 1];
    for case in iproduct!(both, moments, [0, 1], epochs, [-1, 0, 1000], both) {
        let (commits, moment, target, epoch, coordinator_epoch, marker_commits) = case;
        let mut broker = run(commits, |broker, producer, now| {
            if now == moment {
                let at = &partitions(broker)[target];
                let request = marker(at, (producer, epoch), coordinator_epoch, marker_commits);
                broker.call(1, &request);
            }
        });
        let outcomes = partitions(&broker).map(|at| outcome(&broker, &at));
        assert_eq!(outcomes, [Some(commits); 2], "{case:?}");
        let described = broker.succeed(0, &describe_transaction(ID));
        let state = &described.transaction_states[0].transaction_state;
        assert!(state.starts_with("Complete"), "{case:?}: {state}");
    }
}

#[test]
fn a_marker_may_do_only_what_the_coordinator_has_decided() {
    for (commits, marker_commits) in iproduct!([false, true], [false, true]) {
        run(commits, |broker, producer, moment| {
            let is_allowed = match moment {
                Moment::Idle | Moment::Added => return,
                Moment::Written => false,
                Moment::Decided => marker_commits == commits,
            };
            for at in partitions(broker) {
                let request = marker(&at, (producer, EPOCH), 0, marker_commits);
                broker.expect(1, &request, (!is_allowed).then_some(InvalidTxnState));
                assert_eq!(outcome(broker, &at), is_allowed.then_some(commits));
            }
        });
    }
}

#[test]
fn a_hanging_transaction_is_aborted_once_its_coordinator_can_tell() {
    let mut broker = Fixture::in_memory(|config| config.partition.verification = false);
    broker.create_topic("t", 2);
    broker.init_producer(ID);
    let producer = broker.init_producer(ID);
    // The producer's live transaction has neither partition.
    let request = add_partition(ID, producer, "t", 1);
    broker.succeed(3, &request.with_v3_and_below_producer_epoch(EPOCH));
    write(&mut broker, producer);
    for at in partitions(&broker) {
        let request = marker(&at, (producer, EPOCH), 0, false);
        broker.operate(FaultCommand::Resign);
        broker.expect(1, &request, Some(CoordinatorNotAvailable));
        broker.operate(FaultCommand::Unload);
        broker.expect(1, &request, Some(CoordinatorLoadInProgress));
        broker.operate(FaultCommand::LetGo);
        assert_eq!(outcome(&broker, &at), None);
        broker.succeed(1, &request);
        assert_eq!(outcome(&broker, &at), Some(false));
    }
}
