//! The model as an oracle: tracks every state that is consistent with the broker's responses.
//!
//! Each request is applied to all those states, with the broker's internal steps (append, replicate, write markers, apply offsets)
//! in every order. That gives the allowed responses, and the actual response narrows the set. All rules come from the model.

mod events;
mod marker_race;
mod repairs;
mod response;
mod suspicion;

pub(crate) use events::Elapsed;
pub(crate) use repairs::repaired;
pub(crate) use response::{ModelResponse, take_response};
pub(crate) use suspicion::Suspicion;

use std::collections::{BTreeMap, HashSet};

use fencepost_spec::actors::coordinator::{Role, Stage};
use fencepost_spec::coverage::Cell;
use fencepost_spec::message::{Correlation, Message};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::*;

/// Data partitions of a case.
pub(crate) const DATA_PARTITIONS: u8 = 2;
/// The offsets partition of a case.
pub(crate) const OFFSETS: PartitionIndex = PartitionIndex(DATA_PARTITIONS);
/// Transactional IDs of a case.
const IDS: usize = 2;
/// A request of the case itself, never of the model's own coordinator.
pub(crate) const OUR_ROUND: u8 = u8::MAX;
/// Bounds memory use. No case comes close.
const MAX_STATES: usize = 20_000;

/// A response that the model allows, and the state that it leaves.
#[derive(Clone, Debug)]
pub(crate) struct Allowed {
    /// The response.
    pub answer: ModelResponse,
    /// The decision-table cell behind it.
    pub cell: Option<Cell>,
    after: State,
}

/// Internal steps that are blocked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Held {
    /// None.
    Nothing,
    /// No record of the transaction-state log is replicated.
    Log,
    /// No marker arrives.
    Markers,
}

/// The states that a broker may be in.
#[derive(Clone, Debug)]
pub(crate) struct Oracle {
    world: System,
    states: Vec<State>,
    bound: BTreeMap<ProducerId, i64>,
    number: u8,
    held: Held,
    /// Whether the group's offset has changed outside a transaction, which the model's log does not record.
    has_plain_commit: bool,
    /// Whether the broker may have repaired a defect of the rules.
    allows_repairs: bool,
}

impl Oracle {
    /// A fresh broker under `rules`.
    pub(crate) fn new(rules: ProtocolRules) -> Self {
        let scenario = Scenario {
            ids: IDS,
            offsets: true,
            prune: false,
            ..Scenario::plain(Vec::new(), DATA_PARTITIONS)
        };
        let world = System::new(scenario.sending_retriable_errors().stale_routing(), rules);
        let states = vec![world.initial()];
        Self {
            world,
            states,
            bound: BTreeMap::new(),
            number: 0,
            held: Held::Nothing,
            has_plain_commit: false,
            allows_repairs: true,
        }
    }

    /// Makes the oracle reject the repairs that it otherwise allows, for a broker that follows the rules exactly.
    #[cfg(test)]
    pub(crate) fn without_repairs(self) -> Self {
        Self {
            allows_repairs: false,
            ..self
        }
    }

    /// The next request's correlation.
    pub(crate) fn correlation(&mut self) -> Correlation {
        self.number = self.number.wrapping_add(1);
        Correlation {
            producer: ProducerIndex(3),
            number: self.number,
            attempt: 0,
        }
    }

    /// The broker's producer ID for `id`, if known.
    pub(crate) fn real(&self, id: ProducerId) -> Option<i64> {
        self.bound.get(&id).copied()
    }

    /// The model's name of a broker's producer ID.
    pub(crate) fn named(&self, real: i64) -> Option<ProducerId> {
        let found = self.bound.iter().find(|(_, bound)| **bound == real)?;
        Some(*found.0)
    }

    /// Maps a producer ID that no coordinator assigned.
    pub(crate) fn name(&mut self, id: ProducerId, real: i64) {
        self.bound.insert(id, real);
    }

    /// The name of a broker's producer ID, which is the next free one if it is new.
    pub(crate) fn name_freely(&mut self, real: i64) -> Option<ProducerId> {
        let mut names = (1..u8::MAX).map(ProducerId);
        let id = names.find(|id| self.agrees(*id, real))?;
        self.name(id, real);
        Some(id)
    }

    /// Whether the broker's producer ID can match the model's: they are mapped, or both are new.
    pub(crate) fn agrees(&self, id: ProducerId, real: i64) -> bool {
        match self.bound.get(&id) {
            Some(bound) => *bound == real,
            None => self.named(real).is_none(),
        }
    }

    /// Every response that the model allows to `request`, with the state after it.
    pub(crate) fn allowed_responses(&self, request: &Message) -> Vec<Allowed> {
        let mut allowed: Vec<Allowed> = Vec::new();
        let mut seen = HashSet::new();
        let mut open = self.delivered(request);
        while let Some((mut state, cell)) = open.pop() {
            if let Some(response) = take_response(&mut state, request) {
                allowed.push(Allowed {
                    answer: response,
                    cell,
                    after: state,
                });
                continue;
            }
            if seen.len() > MAX_STATES || !seen.insert(state.clone()) {
                continue;
            }
            for (next, further) in self.background(&state) {
                open.push((next, further.or(cell)));
            }
        }
        allowed.extend(self.overtaken(request));
        allowed
    }

    /// The allowed responses from a broker that is not the coordinator. No state changes.
    pub(crate) fn allowed_elsewhere(&self, request: &Message) -> Vec<Allowed> {
        let mut follower = self.clone();
        for state in &mut follower.states {
            state.coordinators[0].role = Role::Follower;
        }
        let mut allowed = follower.allowed_responses(request);
        for one in &mut allowed {
            one.after.coordinators[0].role = Role::Leader;
        }
        allowed
    }

    /// Delivers `request` without awaiting its response.
    pub(crate) fn send_without_response(&mut self, request: &Message) {
        let mut seen = HashSet::new();
        self.states = self
            .delivered(request)
            .into_iter()
            .map(|(state, _)| state)
            .filter(|state| seen.insert(state.clone()))
            .collect();
    }

    /// Blocks these internal steps.
    pub(crate) fn hold(&mut self, held: Held) {
        self.held = held;
    }

    /// Whether no possible state has an internal step left.
    pub(crate) fn is_settled(&self) -> bool {
        self.states
            .iter()
            .all(|state| self.background(state).is_empty())
    }

    /// One of the states.
    pub(crate) fn any_state(&self) -> Option<&State> {
        self.states.first()
    }

    /// The states right after `request` has reached its actor.
    fn delivered(&self, request: &Message) -> Vec<(State, Option<Cell>)> {
        let to_coordinator = is_to_coordinator(request);
        let deliver = Action::Deliver {
            message: *request,
            broker: to_coordinator.then_some(BrokerId(0)),
        };
        let mut delivered = Vec::new();
        for mut state in self.reachable() {
            state.network.push(*request);
            delivered.extend(self.outcomes(&state, &deliver));
        }
        delivered
    }

    /// The state after `action`, and another if the broker may have a repair. Both count as Kafka's cell.
    fn outcomes(&self, state: &State, action: &Action) -> Vec<(State, Option<Cell>)> {
        let Some((after, cell)) = self.world.take_with_cell(state, action) else {
            return Vec::new();
        };
        let with_repair = match action {
            Action::Deliver { message, .. } if self.allows_repairs => {
                repaired(&self.world, state, message)
            }
            _ => None,
        };
        let other = with_repair.and_then(|world| world.take(state, action));
        let other = other.filter(|other| *other != after);
        let states = std::iter::once(after).chain(other);
        states.map(|state| (state, cell)).collect()
    }

    /// Keeps the states that could have given a response.
    pub(crate) fn observe<'a>(&mut self, matching: impl Iterator<Item = &'a Allowed>) {
        let mut seen = HashSet::new();
        self.states = matching
            .map(|allowed| allowed.after.clone())
            .filter(|state| seen.insert(state.clone()))
            .collect();
    }

    /// Adds the states after a request that the broker may or may not have applied.
    pub(crate) fn include(&mut self, applied: &[Allowed]) {
        let mut seen: HashSet<State> = self.states.iter().cloned().collect();
        let after = applied.iter().map(|allowed| allowed.after.clone());
        self.states
            .extend(after.filter(|state| seen.insert(state.clone())));
    }

    /// Every state reachable by internal steps.
    pub(crate) fn reachable(&self) -> Vec<State> {
        let mut seen: HashSet<State> = HashSet::new();
        let mut open = self.states.clone();
        while let Some(state) = open.pop() {
            if seen.len() > MAX_STATES || !seen.insert(state.clone()) {
                continue;
            }
            open.extend(self.background(&state).into_iter().map(|(next, _)| next));
        }
        seen.into_iter().collect()
    }

    /// Keeps the states that satisfy `fits`. If none does, returns false and changes nothing.
    pub(crate) fn keep(&mut self, fits: impl Fn(&State) -> bool) -> bool {
        let kept: Vec<State> = self.reachable().into_iter().filter(fits).collect();
        if kept.is_empty() {
            return false;
        }
        self.states = kept;
        true
    }

    /// Keeps the states with no internal step left.
    pub(crate) fn settle(&mut self) {
        self.states = self
            .reachable()
            .into_iter()
            .filter(|state| self.background(state).is_empty())
            .collect();
    }

    /// The internal steps enabled in `state`.
    fn background(&self, state: &State) -> Vec<(State, Option<Cell>)> {
        let mut actions = vec![Action::Materialise];
        if self.held != Held::Log {
            actions.push(Action::CommitRecord);
        }
        for message in &state.network {
            let own =
                !matches!(message, Message::WriteTxnMarkersResponse(m) if m.round == OUR_ROUND);
            let held = self.held == Held::Markers && matches!(message, Message::WriteTxnMarkers(_));
            if own && !held && !message.is_response_to_producer() {
                let is_verification = matches!(message, Message::VerifyPartition(_));
                actions.push(Action::Deliver {
                    message: *message,
                    broker: is_verification.then_some(BrokerId(0)),
                });
            }
        }
        for (index, slot) in (0..).zip(&state.coordinators[0].slots) {
            if let Some(Stage::WritingMarkers { queued, .. }) = slot.pending.map(|p| p.stage) {
                actions.extend(
                    queued
                        .iter()
                        .map(|p| Action::SendMarker(BrokerId(0), TransactionalId(index), p)),
                );
            }
        }
        actions
            .iter()
            .flat_map(|action| self.outcomes(state, action))
            .collect()
    }
}

/// Whether the request goes to the coordinator.
pub(crate) fn is_to_coordinator(request: &Message) -> bool {
    matches!(
        request,
        Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_)
    )
}
