//! KIP-848 cases, for any broker that supports the protocol.
//!
//! Kafka computes at most one assignment per second, so the cases poll, and allow either assignment where there is a race.

mod groups;
mod members;
mod migration;
mod offsets;
mod rejoin;
mod topics;

use super::{Case, Level, Need, Outcome, TestContext, core};
use crate::suite::case::api;
use crate::suite::context::Stop;
use crate::suite::steps::consumer::{self, Consumer, JOIN};

pub(super) fn cases() -> Vec<Case> {
    [
        members::CASES,
        rejoin::CASES,
        topics::CASES,
        offsets::CASES,
        groups::CASES,
        migration::CASES,
    ]
    .concat()
}

const NEEDS_KIP_848: &[Need] = &[api!(ConsumerGroupHeartbeat, 1)];

const fn consumer_case(
    id: &'static str,
    name: &'static str,
    source: &'static str,
    title: &'static str,
    body: fn(&mut TestContext) -> Outcome,
) -> Case {
    core(id, name, NEEDS_KIP_848, source, title, body).at(Level::Fault)
}

/// Two members of the third epoch: the first one has had partition 0 since the second, the other one has partition 1.
fn pair(s: &mut TestContext) -> Result<(Consumer, Consumer), Stop> {
    let (mut a, mut b) = (consumer::new_member(s, "a"), consumer::new_member(s, "b"));
    consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
    let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
    consumer::heartbeat(s, &mut b, JOIN, &early)?;
    consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
    consumer::converges_to(s, &mut a, "epoch 3 with 0")?;
    consumer::converges_to(s, &mut b, "epoch 3 with 1")?;
    Ok((a, b))
}
