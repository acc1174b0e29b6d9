//! Tables of the transaction coordinator.

use super::prepared::*;
use super::{Row, row};
use fencepost_spec::actors::coordinator::{
    Pending, Role, Slot, Stage, Then, TransactionMetadata, TransactionState,
};
use fencepost_spec::message::{
    AddPartitionsToTxn, EndTxn, InitProducerId, Message, VerifyPartition,
};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::system::State;
use fencepost_spec::types::*;
use itertools::iproduct;
use std::iter::chain;

/// A request with a description of its parameters.
type Given = (&'static str, Message);

/// InitProducerId: without and with an expected producer ID and epoch, and keeping a prepared transaction.
pub(super) fn init_producer_id(rules: &ProtocolRules) -> Vec<Row> {
    let plain = InitProducerId {
        correlation: SENDER,
        transactional_id: Some(ID),
        expected: None,
        enable_2pc: false,
        keep_prepared_txn: false,
        timeout_in_range: true,
        authorized: true,
    };
    let expecting = |identity| InitProducerId {
        expected: Some(identity),
        ..plain
    };
    let keeping = InitProducerId {
        enable_2pc: true,
        keep_prepared_txn: true,
        ..plain
    };
    let too_long = InitProducerId {
        timeout_in_range: false,
        ..plain
    };
    let unauthorized = InitProducerId {
        authorized: false,
        ..plain
    };
    let given = [
        ("nothing", plain),
        ("a timeout out of range", too_long),
        ("an id that it may not use", unauthorized),
        ("the stored identity", expecting(CURRENT)),
        ("the identity before it", expecting(LAST)),
        ("an older epoch", expecting(OLDER)),
        ("a newer epoch", expecting(NEWER)),
        ("another producer id", expecting(OTHER)),
        ("nothing, two-phase", keeping),
    ];
    let given = given.map(|(name, request)| (name, Message::InitProducerId(request)));
    table(rules, given)
}

const ADD_CASES: [(&str, Identity, PartitionIndex); 4] = [
    (
        "the stored identity, a partition that is there",
        CURRENT,
        DATA,
    ),
    ("the stored identity, a new partition", CURRENT, OFFSETS),
    ("an older epoch", OLDER, DATA),
    ("another producer id", OTHER, DATA),
];

/// AddPartitionsToTxn from clients, then from brokers.
pub(super) fn add_partitions_to_txn(rules: &ProtocolRules) -> Vec<Row> {
    let version = rules.transaction_version;
    let verify_only = version == TransactionVersion::Tv1;
    let from_broker = |(name, identity, partition)| {
        let request = VerifyPartition {
            partition,
            transactional_id: ID,
            identity,
            sequence: Sequence::FIRST,
            verify_only,
            ghost: Ghost::NONE,
        };
        (name, Message::VerifyPartition(request))
    };
    let from_client =
        |(name, identity, partition)| (name, Message::AddPartitionsToTxn(add(identity, partition)));
    let given = chain(ADD_CASES.map(from_client), ADD_CASES.map(from_broker));
    table(rules, given)
}

/// AddOffsetsToTxn.
pub(super) fn add_offsets_to_txn(rules: &ProtocolRules) -> Vec<Row> {
    let given =
        |(name, identity, partition)| (name, Message::AddOffsetsToTxn(add(identity, partition)));
    table(rules, ADD_CASES.map(given))
}

/// EndTxn: commit, then abort.
pub(super) fn end_txn(rules: &ProtocolRules) -> Vec<Row> {
    let version = rules.transaction_version;
    let results = [TransactionResult::Commit, TransactionResult::Abort];
    let identities = [
        ("the stored identity", CURRENT),
        ("the identity before it", LAST),
        ("an older epoch", OLDER),
        ("a newer epoch", NEWER),
        ("another producer id", OTHER),
    ];
    let given = |(result, (name, identity))| {
        let request = EndTxn {
            correlation: SENDER,
            transactional_id: ID,
            identity,
            result,
            version,
            ghost: Ghost::NONE,
        };
        (name, Message::EndTxn(request))
    };
    table(rules, iproduct!(results, identities).map(given))
}

fn add(identity: Identity, partition: PartitionIndex) -> AddPartitionsToTxn {
    AddPartitionsToTxn {
        correlation: SENDER,
        transactional_id: ID,
        identity,
        partition,
        ghost: Ghost::NONE,
    }
}

/// Sends every request to every prepared coordinator state. A request's parameters are irrelevant if no state is stored.
fn table(rules: &ProtocolRules, given: impl IntoIterator<Item = Given>) -> Vec<Row> {
    let version = rules.transaction_version;
    let world = world(rules);
    let mut rows = Vec::new();
    for (name, message) in given {
        for state in prepared(&world.initial(), version) {
            let Some((Some(cell), next)) = deliver(&world, &state, message, Some(BrokerId(0)))
            else {
                continue;
            };
            let mut row = row(cell, name.to_owned(), effect(&state, &next));
            let slot = &state.coordinators[0].slots[0];
            if slot.metadata.is_none() && slot.pending.is_some() {
                // An ID that is being created is treated as Empty, but gets its own row.
                row.state = "Empty (being created)".to_owned();
            }
            rows.push(row);
        }
    }
    rows
}

/// Following, loading, without the id, and the id in each state, settled and pending.
fn prepared(initial: &State, version: TransactionVersion) -> Vec<State> {
    let role = |role| {
        let mut state = initial.clone();
        state.coordinators[0].role = role;
        state
    };
    let slot = |slot| {
        let mut state = initial.clone();
        state.coordinators[0].slots[0] = slot;
        state
    };
    let created = TransactionMetadata::created(CURRENT.producer_id, false);
    let mut states = vec![
        role(Role::Follower),
        role(Role::Loading),
        slot(Slot::default()),
        slot(Slot {
            created: Some(CURRENT.producer_id),
            pending: pending(created),
            ..Slot::default()
        }),
    ];
    for state in TransactionState::ALL {
        let stored = stored(state, version);
        let settled = Slot {
            metadata: Some(stored),
            ..Slot::default()
        };
        states.push(slot(settled));
        states.push(slot(Slot {
            pending: pending(stored),
            ..settled
        }));
    }
    states
}

fn pending(to: TransactionMetadata) -> Option<Pending> {
    Some(Pending {
        to: Some(to),
        stage: Stage::Appending(Then::Nothing),
    })
}

fn stored(state: TransactionState, version: TransactionVersion) -> TransactionMetadata {
    let open = match state {
        TransactionState::Ongoing
        | TransactionState::PrepareCommit
        | TransactionState::PrepareAbort => PartitionSet::one(DATA),
        TransactionState::Empty
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort => PartitionSet::EMPTY,
    };
    TransactionMetadata {
        state,
        producer_epoch: CURRENT.producer_epoch,
        last_producer_epoch: Some(LAST.producer_epoch),
        partitions: open,
        client_version: version,
        ..TransactionMetadata::created(CURRENT.producer_id, false)
    }
}

/// The transition that a decision begins.
fn effect(before: &State, after: &State) -> String {
    let [before, after] = [before, after].map(|state| &state.coordinators[0].slots[0]);
    match after.pending.filter(|_| after.pending != before.pending) {
        None => String::new(),
        Some(Pending { to: None, .. }) => "writes a tombstone".to_owned(),
        Some(Pending { to: Some(to), .. }) => {
            let next = to
                .next
                .map_or_else(String::new, |next| format!(", next {next}"));
            format!("writes {:?} {}{next}", to.state, to.identity())
        }
    }
}
