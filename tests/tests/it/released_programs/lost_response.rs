//! The example on the front page of `fencepost-broker`.

#[test]
fn main() -> Result<(), fencepost_broker::testing::Error> {
    use fencepost_broker::testing::{Api, TestBroker};

    let broker = TestBroker::start()?;
    broker.create_topic("orders", 1)?;

    // Any Kafka client can connect to `broker.address()` instead.
    let mut producer = broker.producer("shop")?;
    producer.begin()?;
    producer.send("orders", 0, "one")?;
    assert!(broker.read_committed("orders", 0)?.is_empty());

    // The broker commits but drops its response, so the producer retries.
    broker.lose_next_answer(Api::EndTxn)?;
    producer.commit()?;
    assert_eq!(broker.read_committed("orders", 0)?, ["one"]);
    Ok(())
}
