//! Fencepost-specific cases, which advance the clock, fail the disk or restart the broker. They are unlisted and run in the
//! mutation profile. Those that need no such control run on any broker when selected by name.

mod absent;
mod consumer;
mod disk;
mod epoch;
mod group;
mod lead;
mod load;
mod party;
mod rights;
mod size;
mod time;
mod undone;

use fencepost_wire::GroupMember;

use super::{Case, Level, Need, Outcome, TestContext, core};
use crate::suite::judge::Configuration;

/// Every one of them, in the order of the areas and of the IDs.
pub(in crate::suite) fn all() -> Vec<Case> {
    let mut cases = [
        time::CASES,
        load::CASES,
        disk::CASES,
        size::CASES,
        group::CASES,
        party::CASES,
        absent::CASES,
        epoch::CASES,
        lead::CASES,
        rights::CASES,
        undone::CASES,
    ]
    .concat();
    cases.extend(consumer::cases());
    cases
}

const OURS: &[Need] = &[Need::Judge(Configuration::OneNode)];

const fn ours(
    id: &'static str,
    name: &'static str,
    source: &'static str,
    title: &'static str,
    body: fn(&mut TestContext) -> Outcome,
) -> Case {
    core(id, name, OURS, source, title, body).at(Level::Fault)
}

/// Another epoch than the member's.
fn of_generation(member: &GroupMember, by: i32) -> GroupMember {
    GroupMember {
        generation_id: member.generation_id + by,
        ..member.clone()
    }
}
