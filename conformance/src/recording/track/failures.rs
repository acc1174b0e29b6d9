//! Requests that an infrastructure fault hit, in a recording that shows only client traffic.

use std::slice;

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::world::{State, World};

use super::search::Reached;
use super::{Cause, MOST_OPEN, Mismatch, Track, unique};
use crate::oracle::take_answer;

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
        self.forget(request)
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
    fn settle(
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
                    let response = take_answer(state, request)?;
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
        let states = unique(states);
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

/// The coordinator may have added the partition (KIP-890) although its response never reached the leader.
fn fail_verifications(state: &mut State) {
    for message in &mut state.network {
        if let Message::VerifyAnswer { error, .. } = message {
            *error = ErrorCode::CoordinatorNotAvailable;
        }
    }
}
