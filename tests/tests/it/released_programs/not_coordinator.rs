//! The example in the guide "Test an application".

use fencepost_broker::testing::{Api, Error, ErrorCode, TestBroker};

#[test]
fn a_commit_survives_not_coordinator() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("orders", 1)?;
    let mut producer = broker.producer("shop")?;
    producer.begin()?;
    producer.send("orders", 0, "one")?;
    broker.refuse_next(Api::EndTxn, ErrorCode::NotCoordinator)?;
    producer.commit()?; // finds the coordinator again and retries
    assert_eq!(broker.read_committed("orders", 0)?, ["one"]);
    Ok(())
}
