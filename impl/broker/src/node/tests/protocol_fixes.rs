//! `transaction.protocol.fixes.enable`.

use fencepost::batch::{BatchProducer, NewBatch};
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    CoordinatorEpoch, ProducerEpoch, ProducerId, RequestId, Sequence, TopicPartition,
    TransactionResult, TransactionVersion,
};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{InitProducerIdRequest, ProduceRequest};
use kafka_protocol::protocol::StrBytes;

use super::support::{CLOCK, batch, config, frame, in_memory, response, step};
use crate::node::FaultCommand;
use crate::state::checks::Unchecked;
use crate::state::config::NodeConfig;
use crate::state::queue::Work;

/// The error of a Produce v12 at epoch 1 if a marker arrives while the coordinator adds its partition.
fn produce_error(protocol_fixes: bool, marker_epoch: i16) -> Option<ResponseError> {
    let mut node = in_memory(NodeConfig {
        protocol_fixes,
        ..config()
    });
    node.create("t");
    let id = || Some(StrBytes::from_static_str("id").into());
    let init = InitProducerIdRequest::default()
        .with_transactional_id(id())
        .with_transaction_timeout_ms(60_000);
    let mut init = || response::<InitProducerIdRequest>(4, step(&mut node, frame(4, &init)));
    let producer = (0..3)
        .map(|_| init())
        .find(|it| it.producer_epoch == 1)
        .unwrap();
    let producer_id = ProducerId::new(producer.producer_id.0);
    let batch = NewBatch {
        producer: Some(BatchProducer {
            producer_id,
            producer_epoch: ProducerEpoch::new(1),
            base_sequence: Some(Sequence::ZERO),
        }),
        is_transactional: true,
        ..batch("v")
    };
    let data =
        PartitionProduceData::default().with_records(Some(batch.write().unwrap().bytes().clone()));
    let data = TopicProduceData::default()
        .with_name(StrBytes::from_static_str("t").into())
        .with_partition_data(vec![data]);
    let produce = ProduceRequest::default()
        .with_transactional_id(id())
        .with_acks(-1)
        .with_topic_data(vec![data]);
    node.operate(FaultCommand::HoldLog, CLOCK);
    let produce = node
        .checks()
        .check(Unchecked::read(frame(12, &produce)).unwrap(), CLOCK.now);
    assert!(step(&mut node, produce).is_empty());
    let marker = WriteTxnMarker {
        request: RequestId(u64::MAX),
        producer_id,
        producer_epoch: ProducerEpoch::new(marker_epoch),
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(0),
        transaction_version: TransactionVersion::V2,
    };
    node.router()
        .run_with(Work::marker(TopicPartition::new("t", 0), marker));
    let response = response::<ProduceRequest>(12, node.operate(FaultCommand::LetGo, CLOCK));
    ResponseError::try_from_code(response.responses[0].partition_responses[0].error_code)
}

#[test]
fn an_earlier_marker_no_longer_fails_a_write_but_a_later_one_still_fences_it() {
    assert_eq!(
        produce_error(false, 0),
        Some(ResponseError::InvalidTxnState)
    );
    assert_eq!(produce_error(true, 0), None);
    assert_eq!(
        produce_error(true, 2),
        Some(ResponseError::InvalidProducerEpoch)
    );
}
