//! What lockstep does not reach: the last epoch, fatal errors and invalid calls.

use super::*;

fn ready(epoch: i16) -> IdempotentProducer {
    let mut producer = IdempotentProducer::new(TransactionVersion::V2);
    producer.step(Input::Call(Call::InitTransactions));
    producer.step(Input::Answered(Response::Identity(identity(7, epoch))));
    producer
}

fn send(producer: &mut IdempotentProducer, batch: u64) -> Vec<Effect> {
    producer.step(Input::Call(Call::Send {
        partition: partition(0),
        batch: BatchId(batch),
        count: 1,
    }))
}

fn respond(producer: &mut IdempotentProducer, batch: u64, code: ErrorCode) -> Vec<Effect> {
    producer.step(Input::BatchAnswered {
        partition: partition(0),
        batch: BatchId(batch),
        code,
    })
}

/// The producer ID, epoch and sequence of each batch that is sent.
fn produced(effects: &[Effect]) -> Vec<(ProducerIdAndEpoch, i32)> {
    let batches = effects.iter().filter_map(|effect| match effect {
        Effect::Produce(it) => Some((it.producer, it.base_sequence.get())),
        _ => None,
    });
    batches.collect()
}

#[test]
fn a_rejected_batch_bumps_the_epoch_once_the_others_have_completed() {
    let mut producer = ready(0);
    send(&mut producer, 1);
    send(&mut producer, 2);
    respond(&mut producer, 2, ErrorCode::InvalidRecord);
    assert_eq!(send(&mut producer, 3), []);
    let retried = respond(&mut producer, 1, ErrorCode::NotLeaderOrFollower);
    assert_eq!(produced(&retried), [(identity(7, 0), 0)]);
    let drained = respond(&mut producer, 1, ErrorCode::None);
    assert_eq!(produced(&drained), [(identity(7, 1), 0)]);
}

#[test]
fn a_bump_at_the_last_epoch_requests_a_new_producer_id() {
    let mut producer = ready(i16::MAX);
    send(&mut producer, 1);
    respond(&mut producer, 1, ErrorCode::InvalidRecord);
    let init = Request::InitProducerId { expected: None };
    assert_eq!(producer.in_flight(), Some(&init));
    assert_eq!(send(&mut producer, 2), []);
    let effects = producer.step(Input::Answered(Response::Identity(identity(8, 0))));
    assert_eq!(
        (effects.len(), produced(&effects)),
        (1, vec![(identity(8, 0), 0)])
    );
}

#[test]
fn a_fatal_error_fails_every_batch_and_every_later_call() {
    let mut producer = ready(0);
    let begun = producer.step(Input::Call(Call::BeginTransaction));
    assert_eq!(begun, [Effect::Refused(CallError::State(State::Ready))]);
    send(&mut producer, 1);
    send(&mut producer, 2);
    let (api, code) = (Api::Produce, ErrorCode::ClusterAuthorizationFailed);
    let cause = Cause::Answered { api, code };
    let failed = [1, 2].map(|batch| Effect::BatchFinished {
        partition: partition(0),
        batch: BatchId(batch),
        outcome: Err(cause),
    });
    assert_eq!(respond(&mut producer, 1, code), failed);
    assert_eq!(
        send(&mut producer, 3),
        [Effect::Refused(CallError::Fatal(cause))]
    );
}
