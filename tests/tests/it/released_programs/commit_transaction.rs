//! The example `commit_transaction`.

use std::collections::VecDeque;

use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, AppendOutcome, Authorization, Claim, Config,
    Coordinator, Correlation, Effect, EndTxn, InitProducerId, Input, Leadership, MarkerOutcome,
    PartitionAccess, ProducerIdBlock, Request, Response,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{
    CoordinatorEpoch, ProducerId, Timestamp, TopicPartition, TransactionResult, TransactionVersion,
    TransactionalId,
};

#[test]
fn main() {
    let mut coordinator = elected_coordinator();
    let mut call = |name: &str, request| {
        println!("{name}");
        run(&mut coordinator, Input::Request(Correlation(0), request))
    };
    let transactional_id = TransactionalId::new("shop");

    let init = Request::InitProducerId(InitProducerId {
        version: 5,
        transactional_id: Some(transactional_id.clone()),
        transaction_timeout_ms: 60_000,
        expected_producer_id: None,
        expected_producer_epoch: None,
        enable_2pc: false,
        keep_prepared_txn: false,
        authorization: Authorization::Allowed,
        two_phase_commit_authorization: Authorization::Allowed,
    });
    let Some(Response::InitProducerId(Ok(initialized))) = call("InitProducerId", init) else {
        panic!("InitProducerId was rejected");
    };
    let claim = Claim {
        producer_id: Some(initialized.producer.producer_id),
        producer_epoch: Some(initialized.producer.producer_epoch),
    };

    // Under transaction version 2, the partition leader sends this when it receives the first batch.
    let add = Request::AddPartitionsToTxn(AddPartitionsToTxn {
        form: AddPartitionsToTxnForm::Broker,
        transactional_id: transactional_id.clone(),
        claim,
        partitions: vec![(TopicPartition::new("orders", 0), PartitionAccess::Allowed)],
        authorization: Authorization::Allowed,
    });
    call("AddPartitionsToTxn", add);

    let commit = Request::EndTxn(EndTxn {
        version: 5,
        transactional_id,
        claim,
        result: TransactionResult::Commit,
        authorization: Authorization::Allowed,
    });
    let Some(Response::EndTxn(Ok(Some(next)))) = call("EndTxn", commit) else {
        panic!("EndTxn was rejected");
    };
    // KIP-890: the next transaction has a new epoch, which fences late requests of this one.
    assert!(next.producer_epoch > initialized.producer.producer_epoch);
}

/// A coordinator that leads the only partition of an empty transaction log and has producer IDs to assign.
fn elected_coordinator() -> Coordinator {
    let config = Config {
        transaction_log_partitions: 1,
        ..Config::default()
    };
    let mut coordinator = Coordinator::new(config, TransactionVersion::V2);
    let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(0));
    let producer_ids = ProducerIdBlock {
        first: ProducerId::new(0),
        len: 1000,
    };
    for input in [
        Input::Leadership(Leadership::Elected {
            partition,
            coordinator_epoch,
        }),
        Input::Leadership(Leadership::Loaded {
            partition,
            coordinator_epoch,
        }),
        Input::ProducerIdBlockArrived(Some(producer_ids)),
    ] {
        run(&mut coordinator, input);
    }
    coordinator
}

/// A host in which every write succeeds at once. Returns the response to the client, if there is one.
fn run(coordinator: &mut Coordinator, input: Input) -> Option<Response> {
    let mut inputs = VecDeque::from([input]);
    let mut response = None;
    while let Some(input) = inputs.pop_front() {
        for effect in coordinator.step(input, Timestamp::from_millis(0)) {
            match effect {
                Effect::Append { ticket, .. } => {
                    println!("  append to __transaction_state-{}", ticket.partition());
                    inputs.push_back(Input::AppendFinished(ticket, AppendOutcome::Written));
                }
                Effect::SendMarkers { ticket, partitions } => {
                    println!("  write {:?} markers to {partitions:?}", ticket.result);
                    let written = MarkerOutcome::Answered(ErrorCode::None);
                    let outcomes = partitions.into_iter().map(|it| (it, written));
                    inputs.push_back(Input::MarkersAnswered(ticket, outcomes.collect()));
                }
                Effect::Reply(_, reply) => {
                    println!("  respond {reply:?}");
                    response = Some(reply);
                }
                Effect::Loaded { .. } => {}
                Effect::AllocateProducerIds
                | Effect::LoadFailed { .. }
                | Effect::MarkerAbandoned { .. } => {
                    unreachable!("producer IDs do not run out here, and nothing fails: {effect:?}")
                }
            }
        }
    }
    response
}
