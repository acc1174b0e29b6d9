//! What holds for a transactional producer under any calls and any error codes, even those that no broker would send.

use std::collections::BTreeMap;

use fencepost::client::{
    Call, Effect, Input, ProducerConfig, Request, Response, TransactionManager,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::TransactionResult::Commit;
use fencepost::types::TransactionVersion::{V1, V2};
use fencepost::types::{ProducerIdAndEpoch, TopicPartition};
use fencepost_storage::Random;

use super::partitions::{Partitions, first_producer};
use super::transactional::send_offsets;
use crate::swarm::pick;

pub(super) fn check(random: &mut Random) {
    let config = ProducerConfig {
        features: pick(random, &[V1, V2]),
        coordinator_can_bump: random.chance(50),
    };
    let mut manager = TransactionManager::new(config);
    let mut application = Partitions::default();
    let mut producer = first_producer();
    let mut sequences = BTreeMap::new();
    let mut has_failed_batch = false;
    for _ in 0..150 {
        let code = match random.chance(15) {
            true => pick(random, &ErrorCode::ALL),
            false => ErrorCode::None,
        };
        let mut batches = manager.batches().iter().flat_map(|(partition, batches)| {
            batches
                .queue()
                .iter()
                .map(|batch| (partition.clone(), batch.id))
        });
        let input = match (
            random.below(23),
            batches.nth(random.below(3) as usize),
            manager.in_flight(),
        ) {
            (0..8, _, Some(request)) => Input::Answered(respond(request, code, &mut producer)),
            (8..14, Some((partition, batch)), _) => Input::BatchAnswered {
                partition,
                batch,
                code,
            },
            (14, Some((partition, batch)), _) => Input::BatchExpired { partition, batch },
            (15, ..) => Input::Disconnected,
            (16, ..) => Input::Features(pick(random, &[V1, V2])),
            _ => Input::Call(match random.below(8) {
                0 => Call::InitTransactions,
                1 => Call::BeginTransaction,
                2 => Call::CommitTransaction,
                3 => Call::AbortTransaction,
                4 => send_offsets(),
                _ => application.new_batch(random),
            }),
        };
        let is_call = matches!(input, Input::Call(_));
        let begins = input == Input::Call(Call::BeginTransaction);
        let effects = manager.step(input);
        let is_rejected = effects
            .iter()
            .any(|effect| matches!(effect, Effect::Refused(_)));
        assert!(is_call || !is_rejected, "{effects:?}");
        has_failed_batch &= !begins || is_rejected;
        has_failed_batch |= effects.iter().any(|effect| {
            matches!(
                effect,
                Effect::BatchFinished {
                    outcome: Err(_),
                    ..
                }
            )
        });
        let has_batches = manager
            .batches()
            .values()
            .any(|batches| !batches.queue().is_empty());
        for effect in effects {
            match effect {
                // Without an epoch bump, the sequence of a permanently rejected batch is free again.
                Effect::Produce(sent) if config.coordinator_can_bump => {
                    let sequence = (sent.partition, sent.producer, sent.base_sequence);
                    let owner = *sequences.entry(sequence).or_insert(sent.batch);
                    assert_eq!(owner, sent.batch, "a sequence is reused");
                }
                Effect::Send {
                    request: Request::EndTxn { result, .. },
                    ..
                } => {
                    assert!(!has_batches, "EndTxn overtakes a batch");
                    assert!(result != Commit || !has_failed_batch, "KAFKA-9279");
                }
                _ => {}
            }
        }
        assert!(
            manager.operation().is_none() || manager.in_flight().is_some() || has_batches,
            "the application waits for ever: {manager:?}"
        );
    }
}

fn respond(request: &Request, code: ErrorCode, producer: &mut ProducerIdAndEpoch) -> Response {
    let with_code = |partition: &TopicPartition| (partition.clone(), code);
    match request {
        Request::InitProducerId { .. } | Request::EndTxn { version: V2, .. }
            if code == ErrorCode::None =>
        {
            producer.producer_epoch = producer.producer_epoch.next().expect("a run is short");
            Response::Identity(*producer)
        }
        Request::AddPartitionsToTxn { partitions, .. } => {
            Response::Partitions(partitions.iter().map(with_code).collect())
        }
        Request::TxnOffsetCommit { offsets, .. } => {
            Response::Partitions(offsets.keys().map(with_code).collect())
        }
        _ => Response::Code(code),
    }
}
