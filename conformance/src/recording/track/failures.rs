//! Requests that an infrastructure fault hit, in a recording that shows only client traffic.

use std::slice;

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::{Identity, ProducerId};

use super::moves::{uncorrelated, without};
use super::search::Reached;
use super::{Cause, MOST_OPEN, Mismatch, OTHERS, Track, unique};
use crate::oracle::take_response;

/// In the simplest explanation, a request without a response is at most this many messages late. Model correlation numbers repeat after 256.
const MAX_DELAY: u8 = 128;

impl Track {
    /// A request failed with an error that describes the broker, not the transaction.
    pub(super) fn failed(
        &mut self,
        world: &System,
        request: &Message,
        error: i16,
    ) -> Result<(), Mismatch> {
        let without_effect = [
            ErrorCode::NotEnoughReplicas,
            ErrorCode::CoordinatorLoadInProgress,
            ErrorCode::ConcurrentTransactions,
        ];
        if without_effect.iter().any(|it| it.number() == error) {
            return self.settle(world, request, false);
        }
        if self.merge_retry(request) {
            return Ok(());
        }
        // An append that timed out may still commit. Keeping every retry in flight would double the states each time.
        if let Some(earlier) = self.last_failed.replace(*request) {
            self.settle(world, &earlier, true)?;
        }
        self.forget(world, request)
    }

    /// No response will arrive. The request may take effect at any time, or never.
    ///
    /// # Errors
    /// If too many requests are unresolved.
    pub(super) fn forget(&mut self, world: &System, request: &Message) -> Result<(), Mismatch> {
        if self.states.len() > MOST_OPEN {
            return Err(Mismatch::Abandoned(Cause::Unanswered));
        }
        if let Message::TxnOffsetCommit(commit) = request {
            self.stagings.reject(commit.offset);
        }
        // Under TV1, each lost copy may act on another transaction.
        if !self.is_exhaustive && self.merge_retry(request) {
            return Ok(());
        }
        let mut states = std::mem::take(&mut self.states);
        if self.is_external() {
            self.drop_copies(&mut states, request);
            self.in_flight.push((self.number, *request));
            let moves = self.moves(world);
            states.iter_mut().for_each(|it| moves.discard_unread(it));
        } else {
            let undelivered = states.iter().filter_map(|it| without(it, request));
            states.extend(undelivered.collect::<Vec<_>>());
        }
        self.states = unique(states);
        Ok(())
    }

    /// Lets an earlier attempt that is still in flight stand for this one, so that a long outage costs no more than a short one.
    fn merge_retry(&mut self, request: &Message) -> bool {
        let is_undelivered = |message| self.states.iter().all(|it| it.network.contains(message));
        let earlier = self.in_flight.iter().rposition(|(since, earlier)| {
            uncorrelated(*earlier) == uncorrelated(*request)
                && (since.wrapping_add(1) == self.number || is_undelivered(earlier))
        });
        let is_distinct = match request {
            // Each may bump the epoch, although one that has failed rarely does.
            Message::InitProducerId(_) => {
                self.is_exhaustive || earlier.map(|at| self.in_flight[at].1) != self.last_failed
            }
            // Batches must keep their order.
            Message::Produce(_) => true,
            _ => false,
        };
        let Some(at) = earlier.filter(|_| !is_distinct && is_undelivered(request)) else {
            return false;
        };
        self.never_arrived(request);
        let (_, earlier) = self.in_flight.remove(at);
        self.in_flight.push((self.number, earlier));
        true
    }

    /// Removes the abandoned copies of an idempotent request, which can do nothing that it has not done or cannot do.
    pub(super) fn drop_copies(&self, states: &mut [State], request: &Message) {
        for (_, copy) in self.in_flight.iter().filter(|it| is_copy(&it.1, request)) {
            for state in states.iter_mut() {
                state.network.retain(|it| it != copy);
            }
        }
    }

    /// An operation on another partition has succeeded. Returns whether this addition of it can have.
    pub(super) fn others_added(
        &mut self,
        world: &System,
        request: &Message,
    ) -> Result<bool, Mismatch> {
        let mut goal = Reached(|state: &mut State| {
            Some(take_response(state, request)?.error == ErrorCode::None)
        });
        let mut found = self.advance_routinely(world, request, &mut goal)?;
        if found.is_empty() {
            return self.settle(world, request, true).map(|()| false);
        }
        self.drop_copies(&mut found, request);
        self.states = found;
        self.trim(world).map(|()| true)
    }

    /// Settles the requests that have been in flight for too long.
    pub(super) fn settle_overdue(&mut self, world: &System) -> Result<(), Mismatch> {
        while let Some(&(since, request)) = self.in_flight.first()
            && self.number.wrapping_sub(since) >= MAX_DELAY
        {
            if !self.is_exhaustive || !self.may_still_matter(&request) {
                self.settle(world, &request, true)?;
            } else if self.in_flight.len() > usize::from(MAX_DELAY) {
                return Err(Mismatch::Abandoned(Cause::Unanswered));
            } else {
                self.in_flight.remove(0);
                self.in_flight.push((self.number, request));
            }
        }
        Ok(())
    }

    /// Whether the oldest request in flight has got no response, has no later copy, and is not fenced yet.
    fn may_still_matter(&self, request: &Message) -> bool {
        let has_copy = self.in_flight[1..]
            .iter()
            .any(|(_, it)| uncorrelated(*it) == uncorrelated(*request));
        let is_live = |state: &State| state.network.contains(request) && !is_fenced(state, request);
        self.last_failed != Some(*request) && !has_copy && self.states.iter().any(is_live)
    }

    /// Whether no decision is being logged, and the other requests in flight are awaited writes, or abandoned and fenced.
    pub(super) fn is_undisturbed(&self, state: &State, request: &Message) -> bool {
        let pending = state.coordinators[0].slots[0].pending.and_then(|it| it.to);
        let mut others = state.network.iter().filter(|it| *it != request);
        pending.is_none_or(|it| it.state.prepared().is_none())
            && others.all(
                |other| match self.in_flight.iter().any(|it| it.1 == *other) {
                    true => is_fenced(state, other),
                    false => {
                        !other.is_from_producer()
                            || matches!(other, Message::Produce(_) | Message::TxnOffsetCommit(_))
                    }
                },
            )
    }

    /// Whether a request that an exhaustive search keeps in flight has the current correlation number.
    pub(super) fn is_number_in_flight(&self) -> bool {
        // With every number taken, the next response abandons the ID.
        self.in_flight.len() < 256
            && self
                .in_flight
                .iter()
                .any(|(_, it)| header(it).0 == self.number)
    }

    /// The request is no longer in flight: it never arrived, was rejected, or, if `may_succeed`, took effect.
    pub(super) fn settle(
        &mut self,
        world: &System,
        request: &Message,
        may_succeed: bool,
    ) -> Result<(), Mismatch> {
        self.in_flight.retain(|(_, it)| it != request);
        self.last_failed.take_if(|it| it == request);
        let mut states = Vec::new();
        let resolve = |from: &[State], faults: &[_], states: &mut Vec<State>| {
            let mut responds = false;
            for verification_fails in [false, true] {
                let mut goal = Reached(|state: &mut State| {
                    if verification_fails {
                        fail_verifications(state);
                    }
                    let response = take_response(state, request)?;
                    responds = true;
                    Some(may_succeed || response.error != ErrorCode::None)
                });
                states.extend(self.search(world, from, faults, &mut goal)?);
            }
            Ok(responds)
        };
        if self.is_exhaustive {
            resolve(&self.states, &self.every_fault(), &mut states)?;
        }
        for state in &self.states {
            let responds = resolve(slice::from_ref(state), &[], &mut states)?;
            if !responds || state.network.contains(request) {
                let mut never_arrived = state.clone();
                never_arrived.network.retain(|it| it != request);
                states.push(never_arrived);
            }
        }
        // Epochs never decrease. Without this bound, each failed InitProducerId would add states.
        if let Some(ceiling) = self.foreseen_producer {
            let mut ceiling = self.identity(ceiling);
            let next_id = ProducerId(self.producer_ids.len() as u8 + 1);
            ceiling.producer_id = ceiling.producer_id.min(next_id);
            states.retain(|state| state.log.committed[0].map(|it| it.identity()) <= Some(ceiling));
        }
        let states = self.moves(world).earliest(unique(states));
        if states.is_empty() {
            return Err(Mismatch::Refused("the request has taken effect".to_owned()));
        }
        if states.len() > MOST_OPEN {
            return Err(Mismatch::Abandoned(Cause::Unanswered));
        }
        self.states = states;
        Ok(())
    }
}

/// A request's correlation number, and the producer ID and epoch that it needs to take effect.
fn header(request: &Message) -> (u8, Option<Identity>) {
    match request {
        Message::InitProducerId(it) => (it.correlation.number, None),
        Message::AddPartitionsToTxn(it) | Message::AddOffsetsToTxn(it) => {
            (it.correlation.number, Some(it.identity))
        }
        Message::EndTxn(it) => (it.correlation.number, Some(it.identity)),
        Message::Produce(it) => (it.correlation.number, Some(it.identity)),
        Message::TxnOffsetCommit(it) => (it.correlation.number, Some(it.identity)),
        Message::VerifyPartition(it) => (it.sequence.0 as u8, Some(it.identity)),
        _ => (0, None),
    }
}

fn is_fenced(state: &State, request: &Message) -> bool {
    let logged = state.log.committed[0].map(|it| it.identity());
    header(request).1.is_some_and(|sent| Some(sent) < logged)
}

fn is_copy(a: &Message, b: &Message) -> bool {
    let is_idempotent = match a {
        Message::Produce(_) => true,
        Message::VerifyPartition(it) => it.partition == OTHERS,
        _ => false,
    };
    is_idempotent && uncorrelated(*a) == uncorrelated(*b)
}

/// The coordinator may have added the partition (KIP-890) although its response never reached the leader.
fn fail_verifications(state: &mut State) {
    for message in state.network.iter_mut() {
        if let Message::VerifyResponse { error, .. } = message {
            *error = ErrorCode::CoordinatorNotAvailable;
        }
    }
}
