//! A broker's recovery time after a kill, for a given amount of stored data.

use std::time::Instant;

use super::client::Program;
use super::figure::Figure;
use super::measured::Broker;
use super::records::Moved;
use fencepost_model::exit::Failure;

const SIZE: u64 = 10_000;

/// Fills the broker, kills it, and waits until it responds again.
pub(super) fn measure(
    broker: &mut Broker,
    program: &Program,
    gigabytes: u16,
) -> Result<Vec<Figure>, Failure> {
    let records = u64::from(gigabytes) * 1_000_000_000 / SIZE;
    let mut client = program.start("Records", &[broker.address().to_string()])?;
    client.run::<Moved, _>(&format!("fill stored {SIZE} none {records}"), || ())?;
    drop(client);
    let killed = Instant::now();
    broker.kill(0)?;
    broker.restart(0)?;
    let time = killed.elapsed().as_secs_f64() * 1e3;
    let name = format!("restart_after_{gigabytes}gb");
    Ok(vec![Figure::of(broker, name, time, "ms")])
}
