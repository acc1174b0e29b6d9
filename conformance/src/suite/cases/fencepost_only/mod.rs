//! Fencepost-specific cases, which advance the clock, fail the disk or restart the broker. They are unlisted and run in the
//! mutation profile. Those that need no such control run on any broker when selected by name.

mod absent_members;
mod authorization;
mod consumer;
mod disk;
mod epoch;
mod group;
mod leadership;
mod multi_member;
mod pending_markers;
mod recovery;
mod size;
mod time;

use fencepost_client::GroupMember;

use super::{Case, Level, Need, Outcome, TestContext, core};
use crate::suite::managed_broker::Configuration;

/// Every one of them, in the order of the areas and of the IDs.
pub(in crate::suite) fn all() -> Vec<Case> {
    let mut cases = [
        time::CASES,
        recovery::CASES,
        disk::CASES,
        size::CASES,
        group::CASES,
        multi_member::CASES,
        absent_members::CASES,
        epoch::CASES,
        leadership::CASES,
        authorization::CASES,
        pending_markers::CASES,
    ]
    .concat();
    cases.extend(consumer::cases());
    cases
}

const NEEDS_ONE_NODE: &[Need] = &[Need::Judge(Configuration::OneNode)];

const fn fencepost_case(
    id: &'static str,
    name: &'static str,
    source: &'static str,
    title: &'static str,
    body: fn(&mut TestContext) -> Outcome,
) -> Case {
    core(id, name, NEEDS_ONE_NODE, source, title, body).at(Level::Fault)
}

/// Another epoch than the member's.
fn of_generation(member: &GroupMember, by: i32) -> GroupMember {
    GroupMember {
        generation_id: member.generation_id + by,
        ..member.clone()
    }
}
