//! The example on the front page of `fencepost`.

#[test]
fn main() {
    use fencepost::coordinator::*;
    use fencepost::types::{
        CoordinatorEpoch, ProducerId, Timestamp, TransactionVersion, TransactionalId,
    };

    let config = Config {
        transaction_log_partitions: 1,
        ..Config::default()
    };
    let mut coordinator = Coordinator::new(config, TransactionVersion::V2);
    let mut step = |input| Vec::from_iter(coordinator.step(input, Timestamp::from_millis(0)));

    // It becomes the leader of an empty transaction log, and gets producer IDs to assign.
    let (partition, coordinator_epoch) = (0, CoordinatorEpoch::new(0));
    step(Input::Leadership(Leadership::Elected {
        partition,
        coordinator_epoch,
    }));
    step(Input::Leadership(Leadership::Loaded {
        partition,
        coordinator_epoch,
    }));
    step(Input::ProducerIdBlockArrived(Some(ProducerIdBlock {
        first: ProducerId::new(42),
        len: 1000,
    })));

    let request = Request::InitProducerId(InitProducerId {
        version: 5,
        transactional_id: Some(TransactionalId::new("shop")),
        transaction_timeout_ms: 60_000,
        expected_producer_id: None,
        expected_producer_epoch: None,
        enable_2pc: false,
        keep_prepared_txn: false,
        authorization: Authorization::Allowed,
        two_phase_commit_authorization: Authorization::Allowed,
    });
    let effects = step(Input::Request(Correlation(0), request));
    let [Effect::Append { ticket, .. }] = &effects[..] else {
        panic!("{effects:?}")
    };

    let effects = step(Input::AppendFinished(
        ticket.clone(),
        AppendOutcome::Written,
    ));
    let [Effect::Reply(_, Response::InitProducerId(Ok(response)))] = &effects[..] else {
        panic!("{effects:?}")
    };
    assert_eq!(response.producer.producer_id, ProducerId::new(42));
}
