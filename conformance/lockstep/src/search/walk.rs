//! Long random walks through scenarios that are too large to search, comparing both sides at each step.
//!
//! A walk is a list of numbers, each of which selects one of the actions enabled at its step. A diverging walk is minimized
//! action by action and reported as an ordinary trace. Unlike in a search, the clocks advance with every step.

use crate::actors::{Excluded, Production};
use crate::step::Comparison;
use crate::{Counters, Edge, Exclusion, Mismatch};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Actors, Fault, State, System};
use stateright::Model;
use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

/// The number of consecutive choices without a usable action after which a walk ends.
const MAX_MISSES: usize = 16;

pub(crate) fn choices(seed: u64) -> Vec<u32> {
    let mut random = fencepost_search::Random::from_seed(seed);
    let mut next = || {
        let high = (random.number() >> 32) as u32;
        // Undoes SplitMix64's last shift, so that a seed selects the same walk in every release.
        high ^ high >> 31
    };
    (0..6_000).map(|_| next()).collect()
}

/// The result of a walk.
#[derive(Clone, Debug)]
pub struct Walk {
    /// The steps that both sides took; after a divergence, the step on which they differ is the last.
    pub actions: Vec<Action>,
    /// Requests that the model left waiting, and to which production responded as predicted.
    pub refused: u64,
    /// Crashes during a durable write, after each of which recovery matched the model's.
    pub crashes: u64,
    /// The exclusions that applied.
    pub exclusions: BTreeMap<Exclusion, u64>,
    /// The model's state at the end.
    pub last: State,
    /// How the sides differ after the last step.
    pub mismatch: Option<Mismatch>,
    /// The request on which they differ, if it is one that the model leaves waiting.
    pub waiting: Option<Action>,
    /// Both sides after a diverging step in normal form, if production's state can be abstracted.
    pub sides: Option<Box<(Actors, Actors)>>,
}

impl Walk {
    pub(super) fn new(last: State) -> Self {
        Self {
            actions: Vec::new(),
            refused: 0,
            crashes: 0,
            exclusions: BTreeMap::new(),
            last,
            mismatch: None,
            waiting: None,
            sides: None,
        }
    }
}

/// What became of an action that a walk tried.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stride {
    Taken,
    NotEnabled,
    Excluded(Excluded),
}

impl Comparison {
    /// Runs a walk in which each number selects among the actions enabled at its step. It ends when the numbers run out, no
    /// action is enabled, or the sides diverge.
    pub fn walk(&self, choices: &[u32]) -> Walk {
        let mut choices = choices.iter();
        let choose = |state: &_| Some(in_order(&self.model, state, *choices.next()?));
        self.go(MAX_MISSES, choose).0
    }

    /// A walk in which arbitrary clients only add partitions to open transactions. The model's producers use at most three.
    pub(crate) fn widening_walk(&self, choices: &[u32]) -> Walk {
        let mut choices = choices.iter();
        let choose = |state: &State| {
            let choice = *choices.next()?;
            let mut candidates = Vec::new();
            if choice >> 30 == 0 {
                self.model.actions(state, &mut candidates);
                candidates.retain(|action| widens(&state.world, action));
            }
            candidates.extend(in_order(
                &self.model,
                &without_arbitrary_clients(state),
                choice,
            ));
            Some(candidates)
        };
        self.go(MAX_MISSES, choose).0
    }

    /// Also returns the final production state, unless the initial states differ.
    pub(crate) fn follow(&self, actions: &[Action]) -> (Walk, Option<Production>) {
        let mut actions = actions.iter();
        let mut candidates = Vec::new();
        self.go(usize::MAX, |state| {
            let action = actions.next()?;
            candidates.clear();
            match class(action) {
                Class::ArbitraryClient => self.model.actions(state, &mut candidates),
                Class::Progress | Class::Fault => {
                    self.model
                        .actions(&without_arbitrary_clients(state), &mut candidates);
                }
            }
            // The model can apply actions that it does not offer as steps, so only offered ones count.
            candidates.retain(|candidate| candidate == action);
            Some(candidates.clone())
        })
    }

    /// At each step, takes the first action that is enabled and not excluded. Stops after `max_misses` consecutive choices
    /// without one.
    fn go(
        &self,
        max_misses: usize,
        mut choose: impl FnMut(&State) -> Option<Vec<Action>>,
    ) -> (Walk, Option<Production>) {
        let mut counters = Counters::default();
        let (mut walk, production) = self.begin(&mut counters);
        let Some(production) = production else {
            return (walk, None);
        };
        let mut production = production.with_running_clocks(&walk.last.world);
        let mut stays = 0;
        while let Some(candidates) = choose(&walk.last) {
            let mut candidates = candidates.into_iter();
            let moved = candidates.any(|action| {
                self.stride(&mut walk, &mut production, &action, &mut counters) == Stride::Taken
            });
            stays = if moved { 0 } else { stays + 1 };
            if walk.mismatch.is_some() || stays == max_misses {
                break;
            }
        }
        walk.crashes = counters.crash_points.values().sum();
        walk.exclusions = counters.exclusions;
        (walk, Some(production))
    }

    /// A walk without steps, and production's initial state, unless the sides already differ.
    pub(super) fn begin(&self, counters: &mut Counters) -> (Walk, Option<Production>) {
        let mut walk = Walk::new(self.model.initial());
        let started = self.start(counters).map_err(|it| walk.mismatch = Some(it));
        let production = started.ok().map(|(_, after)| after.production);
        if let Some(production) = &production {
            self.check_waiting(&mut walk, production, counters);
        }
        (walk, production)
    }

    /// Takes one step and checks every request left waiting after it.
    pub(crate) fn stride(
        &self,
        walk: &mut Walk,
        production: &mut Production,
        action: &Action,
        counters: &mut Counters,
    ) -> Stride {
        let Some(after) = self.model.take(&walk.last, action) else {
            return Stride::NotEnabled;
        };
        match self.step((&walk.last, action, &after), production, counters) {
            Ok(Edge::Excluded(step)) => return Stride::Excluded(step),
            Ok(Edge::Taken(next)) => {
                self.count_excluded_fields(&after.world, counters);
                *production = next.production;
            }
            Err(mismatch) => {
                let sides = self.sides(&walk.last, action, production);
                walk.sides = sides.map(Box::new);
                walk.mismatch = Some(mismatch);
            }
        }
        walk.actions.push(*action);
        walk.last = after;
        if walk.mismatch.is_none() {
            self.check_waiting(walk, production, counters);
        }
        Stride::Taken
    }

    fn check_waiting(&self, walk: &mut Walk, production: &Production, counters: &mut Counters) {
        match self.compare_rejections(&walk.last, production, counters) {
            Ok(count) => walk.refused += count,
            Err((waiting, mismatch)) => {
                walk.waiting = Some(waiting);
                walk.mismatch = Some(mismatch);
            }
        }
    }

    /// Minimizes a diverging walk until no single action can be removed without losing the divergence.
    pub fn shorten(&self, walk: Walk) -> Walk {
        let mut best = walk;
        let mut chunk = best.actions.len();
        while chunk > 0 {
            let shorter = (0..best.actions.len())
                .step_by(chunk)
                .rev()
                .find_map(|from| {
                    let mut actions = best.actions.clone();
                    actions.drain(from..(from + chunk).min(actions.len()));
                    let (found, _) = self.follow(&actions);
                    let shorter = found.actions.len() < best.actions.len();
                    (found.mismatch.is_some() && shorter).then_some(found)
                });
            match shorter {
                Some(shorter) => best = shorter,
                None => chunk /= 2,
            }
            chunk = chunk.min(best.actions.len());
        }
        best
    }
}

/// Every candidate, the chosen one first.
///
/// Of every 16 choices, 12 select fault-free actions, 2 select arbitrary clients' requests and 2 select other faults. Within a
/// class, each kind of action is equally likely, however many instances it has.
fn in_order(world: &System, state: &State, choice: u32) -> Vec<Action> {
    let wanted = match choice % 16 {
        0..12 => Class::Progress,
        12..14 => Class::ArbitraryClient,
        _faults => Class::Fault,
    };
    let mut candidates = Vec::new();
    if wanted == Class::ArbitraryClient {
        world.actions(state, &mut candidates);
    } else {
        world.actions(&without_arbitrary_clients(state), &mut candidates);
    }
    let (mut first, rest): (Vec<_>, Vec<_>) = candidates
        .into_iter()
        .partition(|action| class(action) == wanted);
    let mut kinds: Vec<Kind> = Vec::new();
    for action in &first {
        if !kinds.contains(&kind(action)) {
            kinds.push(kind(action));
        }
    }
    if !kinds.is_empty() {
        let chosen = kinds[(choice >> 4) as usize % kinds.len()];
        first.sort_by_key(|action| kind(action) != chosen);
        let of_kind = first
            .iter()
            .take_while(|action| kind(action) == chosen)
            .count();
        first[..of_kind].rotate_left((choice >> 12) as usize % of_kind);
    }
    first.extend(rest);
    first
}

fn widens(state: &Actors, action: &Action) -> bool {
    let Action::ArbitraryRequest {
        message: Message::AddPartitionsToTxn(request),
        broker: Some(broker),
    } = action
    else {
        return false;
    };
    let slots = &state.coordinators[usize::from(broker.0)].slots;
    let slot = &slots[usize::from(request.transactional_id.0)];
    slot.pending.is_none()
        && slot.metadata.is_some_and(|metadata| {
            metadata.state == TransactionState::Ongoing
                && metadata.identity() == request.identity
                && !metadata.partitions.contains(request.partition)
        })
}

/// A copy of the state without a budget for arbitrary clients, to enumerate the enabled actions without their thousands of requests.
pub(crate) fn without_arbitrary_clients(state: &State) -> State {
    let mut state = state.clone();
    state.world.budgets = state.world.budgets.with(Fault::ArbitraryClient, 0).into();
    state
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Progress,
    ArbitraryClient,
    Fault,
}

fn class(action: &Action) -> Class {
    match action {
        Action::ArbitraryRequest { .. } => Class::ArbitraryClient,
        Action::Deliver { .. }
        | Action::CommitRecord
        | Action::Start(_)
        | Action::End(..)
        | Action::Prepare(_)
        | Action::ManagerDecides(..)
        | Action::Decided(_)
        | Action::SendMarker(..)
        | Action::LearnElected(_)
        | Action::Load(_)
        | Action::Resign(_)
        | Action::Replicate(_)
        | Action::ApplyRecord(_)
        | Action::Recover(_)
        | Action::Materialise
        | Action::CompleteRebalance(_)
        | Action::Consume(..) => Class::Progress,
        Action::FailAppend(_)
        | Action::FailVerification(_)
        | Action::LoseMarker(_)
        | Action::LoseMarkerResponse(_)
        | Action::FindNoLeader(_)
        | Action::SkipTest(_)
        | Action::ResendRequest(_)
        | Action::ResendBatch(..)
        | Action::GiveUp(..)
        | Action::CrashProducer(_)
        | Action::ResendMarker(..)
        | Action::Timeout(..)
        | Action::ExpireId(..)
        | Action::Elect(_)
        | Action::CrashCoordinator(_)
        | Action::StepClockBack(_)
        | Action::FailOver(_)
        | Action::Restart(_)
        | Action::TakeSnapshot(_)
        | Action::Evict(..)
        | Action::Compact(_)
        | Action::FollowerFetch(_)
        | Action::Promote(_)
        | Action::DeleteTopic(_)
        | Action::PrepareRebalance
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
        | Action::ExpireOffsets
        | Action::Upgrade
        | Action::OperatorMarker(_)
        | Action::Varied(_) => Class::Fault,
        // A callback that resumes as rarely as a fault occurs can outlive its epoch.
        Action::Resume(..) => Class::Fault,
    }
}

type Kind = (Discriminant<Action>, Option<Discriminant<Message>>);

fn kind(action: &Action) -> Kind {
    let action = action.ordinary();
    let message = match &action {
        Action::Deliver { message, .. } | Action::ArbitraryRequest { message, .. } => Some(message),
        _ => None,
    };
    (discriminant(&action), message.map(discriminant))
}
