//! Requests that an infrastructure fault hit, in a recording that shows only client traffic.

use std::slice;

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::world::{State, World};

use super::moves::{uncorrelated, without};
use super::search::Reached;
use super::{Cause, MOST_OPEN, Mismatch, OTHERS, Track, unique};
use crate::oracle::take_response;

/// A request without a response may take effect this many messages late. Model correlation numbers repeat after 256.
const MAX_DELAY: u8 = 128;

impl Track {
    /// A request failed with an error that describes the broker, not the transaction.
    pub(super) fn failed(
        &mut self,
        world: &World,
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
    pub(super) fn forget(&mut self, world: &World, request: &Message) -> Result<(), Mismatch> {
        if self.states.len() > MOST_OPEN {
            return Err(Mismatch::Abandoned(Cause::Unanswered));
        }
        let mut states = std::mem::take(&mut self.states);
        if self.is_external() {
            self.drop_copies(&mut states, request);
            self.in_flight.push((self.number, *request));
            let moves = self.moves(world);
            states.iter_mut().for_each(|it| moves.discard_responses(it));
        } else {
            let undelivered = states.iter().filter_map(|it| without(it, request));
            states.extend(undelivered.collect::<Vec<_>>());
        }
        self.states = unique(states);
        Ok(())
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
        world: &World,
        request: &Message,
    ) -> Result<bool, Mismatch> {
        let mut goal = Reached(|state: &mut State| {
            Some(take_response(state, request)?.error == ErrorCode::None)
        });
        let mut found = self.advance(world, &mut goal)?;
        if found.is_empty() {
            return self.settle(world, request, true).map(|()| false);
        }
        self.drop_copies(&mut found, request);
        self.states = found;
        self.trim(world).map(|()| true)
    }

    /// Settles the requests that have been in flight for too long.
    pub(super) fn settle_overdue(&mut self, world: &World) -> Result<(), Mismatch> {
        while let Some(&(since, request)) = self.in_flight.first()
            && self.number.wrapping_sub(since) >= MAX_DELAY
        {
            self.settle(world, &request, true)?;
        }
        Ok(())
    }

    /// The request is no longer in flight: it never arrived, was rejected, or, if `may_succeed`, took effect.
    pub(super) fn settle(
        &mut self,
        world: &World,
        request: &Message,
        may_succeed: bool,
    ) -> Result<(), Mismatch> {
        self.in_flight.retain(|(_, it)| it != request);
        self.last_failed.take_if(|it| it == request);
        let mut states = Vec::new();
        for state in &self.states {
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
                states.extend(self.search(world, slice::from_ref(state), &[], &mut goal)?);
            }
            if !responds || state.network.contains(request) {
                let mut never_arrived = state.clone();
                never_arrived.network.retain(|it| it != request);
                states.push(never_arrived);
            }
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
    for message in &mut state.network {
        if let Message::VerifyAnswer { error, .. } = message {
            *error = ErrorCode::CoordinatorNotAvailable;
        }
    }
}
