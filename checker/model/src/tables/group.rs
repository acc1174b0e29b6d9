//! Tables of the group coordinator.

use super::partition::{appended, coordinators, verification_request, verification_response};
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
    let mut states = Vec::new();
    for group_state in [GroupState::Stable, GroupState::PreparingRebalance] {
        for open in [None, Some(Offset(0))] {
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
            let has = match open {
                Some(_) => "its open transaction",
                None => "nothing of the producer",
            };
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
    let given = [
        (
            "the group's generation",
            request(CURRENT, member(0, 1)),
            ErrorCode::None,
        ),
        (
            "an older generation",
            request(CURRENT, member(0, 0)),
            ErrorCode::None,
        ),
        (
            "a member that is not in the group",
            request(CURRENT, member(7, 1)),
            ErrorCode::None,
        ),
        (
            "a member whose instance id was taken over",
            request(CURRENT, member(REPLACED, 1)),
            ErrorCode::None,
        ),
        ("no member", request(CURRENT, None), ErrorCode::None),
        (
            "an older epoch",
            request(OLDER, member(0, 1)),
            ErrorCode::None,
        ),
        (
            "the coordinator says INVALID_TXN_STATE",
            request(CURRENT, member(0, 1)),
            ErrorCode::InvalidTxnState,
        ),
        (
            "the coordinator says PRODUCER_FENCED",
            request(CURRENT, member(0, 1)),
            ErrorCode::ProducerFenced,
        ),
        (
            "the coordinator does not answer",
            request(CURRENT, member(0, 1)),
            ErrorCode::CoordinatorLoadInProgress,
        ),
    ];
    let world = world(rules);
    let mut rows = Vec::new();
    for (name, request, error) in given {
        for (has, state) in prepared(&world.initial()) {
            let message = Message::TxnOffsetCommit(request);
            let Some((cell, next)) = deliver(&world, &state, message, None) else {
                continue;
            };
            let verdict = next.network.iter().find_map(|message| match message {
                Message::VerifyPartition(verification) if error == ErrorCode::None => Some(
                    verification_response(verification, coordinators(verification.identity)),
                ),
                Message::VerifyPartition(verification) => {
                    Some(verification_response(verification, error))
                }
                _ => None,
            });
            let last = verdict.and_then(|response| deliver(&world, &next, response, None));
            let (cell, effect) = match (cell, last) {
                (Some(cell), _) if error == ErrorCode::None => (cell, appended(&state, &next, AT)),
                (None, Some((Some(cell), last))) => {
                    (cell, verification_request(appended(&state, &last, AT)))
                }
                (Some(_), _) | (None, None | Some((None, _))) => continue,
            };
            rows.push(Row {
                partition: has,
                ..row(cell, name.to_owned(), effect)
            });
        }
    }
    rows
}

/// OffsetFetch: with and without a pending transactional offset.
pub(super) fn offset_fetch(rules: &ProtocolRules) -> Vec<Row> {
    let world = world(rules);
    let mut rows = Vec::new();
    for staged in [false, true] {
        let mut state = world.initial();
        if let Some(group) = state.group.as_mut().filter(|_| staged) {
            group.staged.push(Staged {
                identity: CURRENT,
                offset: Payload(1),
                decided: false,
                ghost: Ghost::NONE,
            });
        }
        let name = if staged {
            "an offset is staged"
        } else {
            "nothing is staged"
        };
        if let Some((Some(cell), _)) = deliver(&world, &state, Message::OffsetFetch(SENDER), None) {
            rows.push(row(cell, name.to_owned(), String::new()));
        }
    }
    rows
}
