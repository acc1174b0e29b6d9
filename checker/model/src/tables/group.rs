//! Tables of the group coordinator.

use super::partition::written;
use super::prepared::*;
use super::{Row, row};
use fencepost_spec::actors::group::{GroupState, Staged};
use fencepost_spec::actors::partition::ProducerEntry;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{GroupMember, Message, TxnOffsetCommit};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::system::State;
use fencepost_spec::types::*;

/// The index of the offsets partition.
const AT: usize = OFFSETS.0 as usize;

/// A member whose instance ID was taken over by another member.
const REPLACED: u8 = 6;

fn member(id: u8, generation: u8) -> Option<GroupMember> {
    Some(GroupMember {
        id: ProducerIndex(id),
        generation: Generation(generation),
    })
}

/// The initial states: stable or rebalancing, each with and without an open transaction, and the matching offsets partition.
fn prepared(initial: &State) -> Vec<(&'static str, State)> {
    let transactions = [
        ("nothing of the producer", None),
        ("its open transaction", Some(Offset(0))),
    ];
    let mut states = Vec::new();
    for group_state in [GroupState::Stable, GroupState::PreparingRebalance] {
        for (has, open) in transactions {
            let mut state = initial.clone();
            if let Some(group) = state.group.as_mut() {
                group.replaced = group.replaced.with(ProducerIndex(REPLACED));
                group.state = group_state;
            }
            if open.is_some() {
                state.partitions[AT].producers.push(ProducerEntry {
                    producer_id: CURRENT.producer_id,
                    epoch: CURRENT.producer_epoch,
                    coordinator_epoch: None,
                    batches: List::new(),
                    open,
                });
            }
            states.push((has, state));
        }
    }
    states
}

/// TxnOffsetCommit: first with successful verification, then with each verification error.
pub(super) fn txn_offset_commit(rules: &ProtocolRules) -> Vec<Row> {
    let version = rules.transaction_version;
    let request = |identity, member: Option<GroupMember>| TxnOffsetCommit {
        correlation: SENDER,
        transactional_id: ID,
        identity,
        member,
        offset: Payload(1),
        version,
        ghost: Ghost::NONE,
    };
    let own = member(0, 1);
    let verified = [
        ("the group's generation", CURRENT, own),
        ("an older generation", CURRENT, member(0, 0)),
        ("a member that is not in the group", CURRENT, member(7, 1)),
        (
            "a member whose instance id was taken over",
            CURRENT,
            member(REPLACED, 1),
        ),
        ("no member", CURRENT, None),
        ("an older epoch", OLDER, own),
    ];
    let rejected = [
        (
            "the coordinator says INVALID_TXN_STATE",
            ErrorCode::InvalidTxnState,
        ),
        (
            "the coordinator says PRODUCER_FENCED",
            ErrorCode::ProducerFenced,
        ),
        (
            "the coordinator does not answer",
            ErrorCode::CoordinatorLoadInProgress,
        ),
    ];
    let verified = verified.map(|(name, identity, member)| (name, request(identity, member), None));
    let rejected = rejected.map(|(name, error)| (name, request(CURRENT, own), Some(error)));
    let world = world(rules);
    let mut rows = Vec::new();
    for (name, request, error) in verified.into_iter().chain(rejected) {
        for (partition, state) in prepared(&world.initial()) {
            let request = Message::TxnOffsetCommit(request);
            let row = written(&world, &state, name, request, error);
            rows.extend(row.map(|row| Row { partition, ..row }));
        }
    }
    rows
}

/// OffsetFetch: with and without a pending transactional offset.
pub(super) fn offset_fetch(rules: &ProtocolRules) -> Vec<Row> {
    let world = world(rules);
    let mut rows = Vec::new();
    for (name, staged) in [("nothing is staged", false), ("an offset is staged", true)] {
        let mut state = world.initial();
        if let Some(group) = state.group.as_mut().filter(|_| staged) {
            group.staged.push(Staged {
                identity: CURRENT,
                offset: Payload(1),
                decided: false,
                ghost: Ghost::NONE,
            });
        }
        if let Some((Some(cell), _)) = deliver(&world, &state, Message::OffsetFetch(SENDER), None) {
            rows.push(row(cell, name.to_owned(), String::new()));
        }
    }
    rows
}
