//! An idempotent producer completes each batch once, and writes the acknowledged ones once and in order.

use fencepost::client::{BatchId, Call, Cause, Effect, IdempotentProducer, Input, Response, State};
use fencepost::error_code::ErrorCode::{
    self, ClusterAuthorizationFailed, InvalidRecord, NotLeaderOrFollower, RequestTimedOut,
};
use fencepost::types::{TopicPartition, TransactionVersion};
use fencepost_storage::Random;

use super::partitions::{Partitions, first_producer};
use crate::swarm::pick;

struct Run {
    producer: IdempotentProducer,
    partitions: Partitions,
}

pub(super) fn check(random: &mut Random) {
    let mut run = Run {
        producer: IdempotentProducer::new(TransactionVersion::V2),
        partitions: Partitions::default(),
    };
    run.initialize(random);
    let may_fail = random.chance(70);
    for _ in 0..80 {
        let input = match random.below(20) {
            0..8 => {
                let call = run.partitions.new_batch(random);
                run.partitions.accepted(&call);
                Some(Input::Call(call))
            }
            8 if may_fail => run.partitions.expire(random),
            9 if may_fail => run.partitions.respond(Some(InvalidRecord)),
            10..13 => run
                .partitions
                .respond(Some(pick(random, &[NotLeaderOrFollower, RequestTimedOut]))),
            _ => run.partitions.respond(None),
        };
        if let Some(input) = input {
            run.step(input);
        }
    }
    assert!(
        may_fail || run.producer.producer() == Some(first_producer()),
        "a needless epoch bump"
    );
    let fatal = random.chance(20).then_some(ClusterAuthorizationFailed);
    for _ in 0..500 {
        // Batches behind a gap are retried until they expire.
        let expires = run.producer.epoch_bump_required() && random.chance(20);
        let input = if expires {
            run.partitions.expire(random)
        } else {
            run.partitions.respond(fatal)
        };
        if let Some(input) = input {
            run.step(input);
        }
    }
    assert!(run.partitions.incomplete.is_empty(), "{:?}", run.producer);
    let effects = run
        .producer
        .step(Input::Call(run.partitions.new_batch(random)));
    match run.producer.state() {
        State::FatalError => {
            assert!(fatal.is_some() && matches!(effects[..], [Effect::Refused(_)]))
        }
        _ => assert!(matches!(effects[..], [Effect::Produce(_)]), "{effects:?}"),
    }
}

impl Run {
    fn initialize(&mut self, random: &mut Random) {
        let (producer, init) = (&mut self.producer, Input::Call(Call::InitTransactions));
        assert!(matches!(
            producer.step(Input::Call(self.partitions.new_batch(random)))[..],
            [Effect::Refused(_)]
        ));
        let retriable = Input::Answered(Response::Code(RequestTimedOut));
        for input in [&init, &Input::Disconnected, &retriable] {
            assert!(
                matches!(producer.step(input.clone())[..], [Effect::Send { .. }]),
                "{input:?}"
            );
        }
        let mut denied = producer.clone();
        let effects = denied.step(Input::Answered(Response::Code(ClusterAuthorizationFailed)));
        assert!(
            matches!(
                effects[..],
                [Effect::Finished {
                    outcome: Err(_),
                    ..
                }]
            ) && denied.state() == State::FatalError
        );
        let effects = producer.step(Input::Answered(Response::Identity(first_producer())));
        assert!(matches!(
            effects[..],
            [Effect::Finished {
                outcome: Ok(()),
                ..
            }]
        ));
        assert!(matches!(producer.step(init)[..], [Effect::Refused(_)]));
        for stale in [Input::Disconnected, retriable] {
            assert_eq!(producer.step(stale), []);
        }
        check_lost_state(producer.clone(), random);
    }

    fn step(&mut self, input: Input) {
        for effect in self.producer.step(input) {
            match effect {
                Effect::Produce(batch) => self.partitions.sent(batch),
                Effect::BatchFinished { batch, outcome, .. } => {
                    assert!(!matches!(
                        outcome,
                        Err(Cause::Answered {
                            code: ErrorCode::OutOfOrderSequenceNumber,
                            ..
                        })
                    ));
                    self.partitions.finished(batch, outcome.is_ok());
                }
                other => panic!("unexpected {other:?}"),
            }
        }
    }
}

/// KIP-360: if a leader has lost the producer's state, the oldest batch starts a new epoch. It fails instead if a later one is
/// acknowledged, because it may then be in the log.
fn check_lost_state(mut producer: IdempotentProducer, random: &mut Random) {
    let partition = TopicPartition::new("t", 0);
    let batches = [0, 1, 2].map(BatchId);
    for batch in batches {
        producer.step(Input::Call(Call::Send {
            partition: partition.clone(),
            batch,
            count: 1,
        }));
    }
    let mut respond = |index: usize, code| {
        producer.step(Input::BatchAnswered {
            partition: partition.clone(),
            batch: batches[index],
            code,
        })
    };
    respond(0, ErrorCode::None);
    let is_overtaken = random.chance(50);
    if is_overtaken {
        respond(2, ErrorCode::None);
    }
    match &respond(1, ErrorCode::OutOfOrderSequenceNumber)[..] {
        [
            Effect::BatchFinished {
                outcome: Err(_), ..
            },
        ] if is_overtaken => {}
        [Effect::Produce(it), Effect::Produce(_)] if !is_overtaken => assert_eq!(
            (it.producer.producer_epoch.get(), it.base_sequence.get()),
            (1, 0)
        ),
        effects => panic!("unexpected {effects:?}"),
    }
}
