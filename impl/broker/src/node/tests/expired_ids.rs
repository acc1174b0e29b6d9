//! Producers that return after their transactional ID has expired.

use super::*;

const OVER_A_WEEK_MS: i64 = 8 * 24 * 3_600_000;

fn bump(id: &str, producer: i64, epoch: i16) -> InitProducerIdRequest {
    let request = init_producer(id).with_producer_id(producer.into());
    request.with_producer_epoch(epoch)
}

/// A broker on which the ID `app` has expired, and the producer ID of its two instances. That with epoch 0 is fenced.
fn after_expiry(configure: fn(&mut NodeConfig)) -> (Fixture, i64) {
    let mut broker = Fixture::new(configure);
    broker.create_topic("t", 1);
    let [_, producer] = [(); 2].map(|()| broker.init_producer("app").0);
    broker.skip(OVER_A_WEEK_MS);
    (broker, producer)
}

#[test]
fn an_idle_producer_resumes_and_a_fenced_one_does_not() {
    for restarts in 0..3 {
        let (mut broker, producer) = after_expiry(|_| {});
        for _ in 0..restarts {
            broker.checkpoint();
            broker.restart();
        }
        let describe = describe_transaction("app");
        broker.expect(0, &describe, Some(TransactionalIdNotFound));
        let write = |epoch| {
            let records = transactional(producer, epoch).write().unwrap();
            produce("t", 0, &records).with_transactional_id(Some(name("app")))
        };
        broker.expect(12, &write(0), Some(InvalidProducerEpoch));
        broker.expect(4, &bump("app", producer, 0), Some(ProducerFenced));
        broker.succeed(12, &write(1));
        let commit = abort("app", producer.into()).with_committed(true);
        broker.succeed(5, &commit.with_producer_epoch(1));
        broker.succeed(0, &describe);
    }
}

#[test]
fn no_producer_resumes_once_the_id_is_deleted() {
    let (mut broker, producer) = after_expiry(|it| it.coordinator.expired_id_bytes = 0);
    for epoch in [0, 1] {
        broker.expect(4, &bump("app", producer, epoch), Some(ProducerFenced));
    }
    assert_ne!(broker.init_producer("app").0, producer);
}

/// @platformatic/kafka claims producer ID 0 and epoch 0 in its first InitProducerId.
#[test]
fn a_new_instance_may_claim_producer_zero_for_an_expired_id() {
    let (mut broker, _) = after_expiry(|_| {});
    assert_eq!(broker.succeed(4, &bump("app", 0, 0)).producer_epoch, 2);
}
