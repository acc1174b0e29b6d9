//! Searches all orders of the broker's internal steps since the last event.

use std::collections::HashSet;

use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecordResponse, Message};
use fencepost_spec::system::{Action, Fault, State, System};
use fencepost_spec::types::BrokerId;

use super::moves::Moves;
use super::{Cause, ID, Mismatch, Track, unique};

/// The bounds of the search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    /// States per event; beyond it the result for the ID is inconclusive.
    pub max_states: usize,
    /// Whether idle transactional IDs and producers, committed offsets and compacted batches may disappear unobserved.
    pub expiry: bool,
}

impl Options {
    pub(crate) const DEFAULT: Self = Self {
        max_states: 100_000,
        expiry: false,
    };
}

/// A step's effect that an internal recording would show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Did {
    /// A record of the transaction log became durable.
    Log,
    /// A partition appended to its log.
    Append(usize),
}

/// How an observable step relates to the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// It is the recorded event.
    Seen,
    /// It is part of the recorded event.
    Part,
    /// It is missing from the recording.
    Unseen,
}

/// The condition that an event places on the search.
pub(super) trait Goal {
    /// Whether a state matches the event (true) or contradicts it (false).
    fn reached(&mut self, _state: &mut State) -> Option<bool> {
        None
    }

    /// Classifies an observable step.
    fn step(&mut self, _did: Did, _before: &State, _after: &State) -> Step {
        Step::Unseen
    }
}

/// A goal of states alone.
pub(super) struct Reached<F>(pub(super) F);

impl<F: FnMut(&mut State) -> Option<bool>> Goal for Reached<F> {
    fn reached(&mut self, state: &mut State) -> Option<bool> {
        (self.0)(state)
    }
}

impl Track {
    /// The states that `goal` ends in. Except in a replay, unobserved faults are tried only if nothing simpler explains the event.
    pub(super) fn advance(
        &self,
        world: &System,
        goal: &mut impl Goal,
    ) -> Result<Vec<State>, Mismatch> {
        use Unseen::*;
        let attempts: [(&[Unseen], bool); 10] = [
            (&[], true),
            (&[Timer], true),
            (&[Reload], true),
            (&[FailedAppend], self.is_external()),
            (&[Reordering], self.is_external()),
            (&[Timer, IdleReload], self.is_external()),
            // Internal events omit a failed append, and no client sees that of a timeout.
            (&[Timer, FailedAppend, Reload], !self.is_external()),
            (&[Timer, IdExpiry, OffsetExpiry], self.options.expiry),
            (&[Timer, ProducerExpiry], self.options.expiry),
            (&[Timer, SequenceExpiry], self.options.expiry),
        ];
        let every = self.every_fault();
        let attempts: &[_] = match self.is_exhaustive {
            true => &[
                (&every[..], true),
                (&[&every[..], &[Reordering]].concat(), true),
            ],
            false => &attempts,
        };
        for (unseen, _) in attempts.iter().filter(|(_, applies)| *applies) {
            let found = self.search(world, &self.states, unseen, goal)?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Ok(Vec::new())
    }

    /// Advances to a response that shows no fault. If no other request can interfere, a fault before it has the same
    /// effect as one after it, so a replay leaves that to the next search.
    pub(super) fn advance_routinely(
        &self,
        world: &System,
        request: &Message,
        goal: &mut impl Goal,
    ) -> Result<Vec<State>, Mismatch> {
        let mut found = Vec::new();
        for state in &self.states {
            let count = found.len();
            if self.is_exhaustive && self.is_undisturbed(state, request) {
                found.extend(self.search(world, std::slice::from_ref(state), &[], goal)?);
            }
            if found.len() == count {
                return self.advance(world, goal);
            }
        }
        Ok(unique(found))
    }

    pub(super) fn every_fault(&self) -> Vec<Unseen> {
        use Unseen::*;
        let mut faults = vec![Timer, FailedAppend, Reload];
        if self.options.expiry {
            faults.extend([IdExpiry, OffsetExpiry, ProducerExpiry, SequenceExpiry]);
        }
        faults
    }

    /// Model producer IDs index the recorded ones, so one that was allocated for a lost record must be allocated again.
    fn reuse_producer_ids(&self, mut state: State) -> State {
        let logged = state.log.committed[0].map(|it| it.next.unwrap_or(it.identity()).producer_id);
        let used = logged
            .max(state.coordinators[0].slots[0].created)
            .map_or(0, |id| id.0);
        state.coordinators[0].next_producer_id.0 =
            used.max(self.producer_ids.len() as u8).wrapping_add(1);
        state
    }

    pub(super) fn moves<'a>(&'a self, world: &'a System) -> Moves<'a> {
        Moves {
            world,
            is_external: self.is_external(),
            abandoned: &self.in_flight,
            may_reorder: false,
        }
    }

    pub(super) fn search(
        &self,
        world: &System,
        from: &[State],
        unseen: &[Unseen],
        goal: &mut impl Goal,
    ) -> Result<Vec<State>, Mismatch> {
        let moves = Moves {
            may_reorder: unseen.contains(&Unseen::Reordering),
            ..self.moves(world)
        };
        let mut found = Vec::new();
        let mut seen = HashSet::new();
        // Unless the search is exhaustive, each unseen step happens at most once and in the given order.
        let mut open: Vec<(State, usize)> = from.iter().map(|it| (it.clone(), 0)).collect();
        while let Some((mut state, passed)) = open.pop() {
            match goal.reached(&mut state) {
                Some(true) => {
                    found.push(state);
                    continue;
                }
                Some(false) => continue,
                None => {}
            }
            if seen.len() >= self.options.max_states {
                return Err(Mismatch::Abandoned(Cause::Orders(self.options.max_states)));
            }
            if !seen.insert((state.digest_without_budgets(), passed)) {
                continue;
            }
            let state = &state;
            for next in moves.successors(state) {
                let shown = did(state, &next).filter(|did| self.shows(*did));
                match shown.map(|did| goal.step(did, state, &next)) {
                    None | Some(Step::Part) => open.push((next, passed)),
                    Some(Step::Seen) => found.push(next),
                    Some(Step::Unseen) => {}
                }
            }
            for (index, step) in unseen.iter().enumerate().skip(passed) {
                if let Some(mut next) = step.after(world, state, self) {
                    moves.discard_unread(&mut next);
                    open.push((next, if self.is_exhaustive { 0 } else { index + 1 }));
                }
            }
        }
        Ok(unique(found))
    }
}

/// An unobserved fault.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unseen {
    Timer,
    IdExpiry,
    OffsetExpiry,
    /// The partitions evict the producer where it has no open transaction (`producer.id.expiration.ms`).
    ProducerExpiry,
    /// Producer state expires, and a marker then creates entries that have an epoch but no sequence number.
    SequenceExpiry,
    FailedAppend,
    Reload,
    /// A reload with no transition pending, which adds few states to a search.
    IdleReload,
    /// Batches overtake each other. This is no step of its own.
    Reordering,
}

impl Unseen {
    fn after(self, world: &System, state: &State, track: &Track) -> Option<State> {
        let actions: &[Action] = match self {
            Self::FailedAppend => return fail_append(state).map(|it| track.reuse_producer_ids(it)),
            Self::Reordering => return None,
            Self::ProducerExpiry | Self::SequenceExpiry => {
                return Some(expire_producers(state, self == Self::SequenceExpiry));
            }
            Self::Timer => &[Action::Timeout(BrokerId(0), ID)],
            Self::OffsetExpiry => &[Action::ExpireOffsets],
            Self::IdExpiry => &[Action::ExpireId(BrokerId(0), ID)],
            Self::IdleReload if state.coordinators[0].slots[0].pending.is_some() => return None,
            Self::Reload | Self::IdleReload if track.is_external() => {
                return reload(world, state).map(|it| track.reuse_producer_ids(it));
            }
            Self::Reload | Self::IdleReload => &[
                Action::CrashCoordinator(BrokerId(0)),
                Action::LearnElected(BrokerId(0)),
                Action::Load(BrokerId(0)),
            ],
        };
        if matches!(self, Self::Reload | Self::IdleReload) && state.log.epoch.0 > 200 {
            return None;
        }
        let mut due = state.clone();
        due.budgets = due
            .budgets
            .with(Fault::Timer, 1)
            .with(Fault::IdExpiry, 1)
            .with(Fault::OffsetExpiry, 1)
            .with(Fault::CoordinatorCrash, 1)
            .into();
        let mut after = actions
            .iter()
            .try_fold(due, |state, action| world.take(&state, action))?;
        // Model producer IDs index the recorded ones, so a reload must not skip to a new block.
        if self == Self::Reload {
            after.coordinators[0].next_producer_id = state.coordinators[0].next_producer_id;
        }
        after.coordinators[0].ghost_timed_out.clear();
        *after.budgets = *state.budgets;
        Some(after)
    }
}

/// Clients do not see the coordinator epoch. Keeping it makes any number of reloads a finite search.
fn reload(world: &System, state: &State) -> Option<State> {
    // Clients see the same if the reload comes just after the group has applied its marker.
    if state.group.iter().any(|it| !it.unapplied.is_empty()) {
        return None;
    }
    let ctx = Context::new(&world.rules, state.version, false);
    let (mut after, mut out) = (state.clone(), Out::default());
    after.log.appended.clear();
    after.network.retain(|message| {
        use Message::*;
        !matches!(
            message,
            AppendTxnRecord(_) | AppendTxnRecordResponse(_) | WriteTxnMarkersResponse(_)
        )
    });
    let world = &mut after.world;
    let coordinator = &mut world.coordinators[0];
    coordinator.on_resignation(&ctx, &mut out);
    coordinator.on_election(&ctx, world.log.epoch);
    coordinator.load_log(&ctx, &world.log, &mut out);
    after.network.extend(out.messages);
    after.network.sort_unstable();
    Some(after)
}

fn expire_producers(state: &State, keeps_epochs: bool) -> State {
    let mut after = state.clone();
    for partition in &mut after.partitions {
        let entries = &mut partition.producers;
        entries.retain(|it| keeps_epochs || it.open.is_some());
        let idle = entries.iter_mut().filter(|it| it.open.is_none());
        idle.for_each(|it| it.batches.clear());
    }
    after
}

/// The transaction log rejects an append with an error that the coordinator does not retry.
fn fail_append(state: &State) -> Option<State> {
    let mut after = state.clone();
    after.network.iter_mut().find_map(|message| {
        let Message::AppendTxnRecord(append) = *message else {
            return None;
        };
        *message = Message::AppendTxnRecordResponse(AppendTxnRecordResponse {
            broker: append.broker,
            coordinator_epoch: append.coordinator_epoch,
            transactional_id: append.transactional_id,
            value: append.value,
            error: ErrorCode::NotLeaderOrFollower,
        });
        Some(())
    })?;
    Some(after)
}

/// The step's observable effect.
fn did(before: &State, after: &State) -> Option<Did> {
    if after.log.appended.len() < before.log.appended.len() {
        return Some(Did::Log);
    }
    let partitions = before.partitions.iter().zip(&after.partitions);
    partitions
        .enumerate()
        .find(|(_, (before, after))| after.log_end > before.log_end)
        .map(|(at, _)| Did::Append(at))
}
