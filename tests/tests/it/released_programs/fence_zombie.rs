//! The example `fence_zombie`.

use fencepost_broker::testing::{Api, Error, TestBroker};

#[test]
fn main() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("orders", 1)?;
    println!("listening on {}", broker.address());

    let mut zombie = broker.producer("shop")?;
    zombie.begin()?;
    zombie.send("orders", 0, "from the zombie")?;

    // InitProducerId with the same transactional ID aborts the open transaction and bumps the epoch.
    let mut successor = broker.producer("shop")?;
    let fenced = zombie.commit().expect_err("the zombie is fenced");
    println!("the zombie's commit fails: {fenced}");

    successor.begin()?;
    successor.send("orders", 0, "from the successor")?;
    // The broker commits but drops the response, so the producer retries.
    broker.lose_next_answer(Api::EndTxn)?;
    successor.commit()?;

    let committed = broker.read_committed("orders", 0)?;
    println!(
        "read_uncommitted: {:?}",
        broker.read_uncommitted("orders", 0)?
    );
    println!("read_committed:   {committed:?}");
    assert_eq!(committed, ["from the successor"]);
    Ok(())
}
