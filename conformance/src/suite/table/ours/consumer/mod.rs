//! The consumer group protocol of KIP-848, of which any broker that speaks it can be asked.
//!
//! A rebalance takes a second at Apache Kafka, which assigns no more often: what comes by and by is asked for until it is
//! there, and where the old or the new assignment may be met first both are allowed.

mod groups;
mod members;
mod migration;
mod offsets;
mod returns;
mod topics;

use super::{Case, Level, Need, Outcome, Stage, core};
use crate::suite::stage::{Consumer, JOIN, Stop};

pub(super) fn cases() -> Vec<Case> {
    [
        members::CASES,
        returns::CASES,
        topics::CASES,
        offsets::CASES,
        groups::CASES,
        migration::CASES,
    ]
    .concat()
}

const SPOKEN: &[Need] = &[Need::Api {
    key: 68,
    name: "ConsumerGroupHeartbeat",
    version: 1,
}];

const fn consumer(
    id: &'static str,
    name: &'static str,
    source: &'static str,
    title: &'static str,
    body: fn(&mut Stage) -> Outcome,
) -> Case {
    core(id, name, SPOKEN, source, title, body).at(Level::Fault)
}

/// Two members of the third epoch: the first one has had partition 0 since the second, the other one has partition 1.
fn pair(s: &mut Stage) -> Result<(Consumer, Consumer), Stop> {
    let (mut a, mut b) = (s.consumer("a"), s.consumer("b"));
    s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
    let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
    s.pulse(&mut b, JOIN, &early)?;
    s.comes_to(&mut b, "epoch 3 with nothing")?;
    s.comes_to(&mut a, "epoch 3 with 0")?;
    s.comes_to(&mut b, "epoch 3 with 1")?;
    Ok((a, b))
}
