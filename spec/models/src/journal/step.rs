//! The next-state relation of the journal model.

use super::{Action, Fsync, Node, ProducerIdRule, Record, ResponseRule, State, Waiting};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system;
use fencepost_spec::system::Actors;
use fencepost_spec::types::ProducerId;
use fencepost_spec::types::ShortList;

impl Node {
    /// Every candidate action in `state`, in a fixed order.
    pub fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::new();
        self.system.candidates(&state.world, &mut steps);
        steps.retain(|step| match step {
            system::Action::Consume(..) => false,
            system::Action::Deliver { message, .. } if message.is_response_to_producer() => {
                state.may_leave(message)
            }
            step => !self.follows_at_once(step),
        });
        actions.extend(steps.into_iter().map(Action::Step));
        actions.extend((0..state.world.consumers.len() as u8).map(Action::Fetch));
        let journal = &state.journal;
        if state.world.coordinators[0].next_producer_id >= journal.reserved {
            actions.push(Action::ReserveProducerIds);
        }
        if self.scenario.fsync == Fsync::Never {
            actions.extend((1..=journal.end() - journal.trusted).map(Action::Write));
        }
        actions.extend((1..=journal.end()).map(Action::Flush));
        if state.power_cuts > 0 {
            actions.push(Action::CutPower);
        }
        if state.kills > 0 {
            actions.extend((journal.trusted..=journal.end()).map(Action::Kill));
        }
    }

    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, action, &mut next).then_some(next)
    }

    /// The same, overwriting `next`, which is any state of this node. If the action is disabled, returns false and
    /// leaves `next` unspecified.
    pub fn take_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let taken = self.apply(state, action, next);
        if taken {
            self.settle(next);
        }
        taken
    }

    /// Takes an action without normalising the state or releasing responses.
    pub(crate) fn apply(&self, state: &State, action: &Action, next: &mut State) -> bool {
        match *action {
            Action::Step(step) => self.step(state, &step, next),
            Action::Fetch(consumer) => {
                next.clone_from(state);
                self.fetch(next, consumer)
            }
            Action::ReserveProducerIds
            | Action::Write(_)
            | Action::Flush(_)
            | Action::CutPower
            | Action::Kill(_) => {
                next.clone_from(state);
                self.happen(next, action);
                true
            }
        }
    }

    /// Applies a journal action or a machine failure.
    fn happen(&self, state: &mut State, action: &Action) {
        let journal = &mut state.journal;
        match *action {
            Action::ReserveProducerIds => {
                journal.reserved = ProducerId(journal.reserved.0 + self.scenario.producer_ids);
                journal.unflushed.push(Record::ProducerIds);
            }
            Action::Write(count) => journal.trusted += count,
            Action::Flush(count) => journal.flush(count),
            Action::CutPower => self.cut_power(state),
            Action::Kill(written) => self.kill(state, written),
            Action::Step(_) | Action::Fetch(_) => {}
        }
    }

    /// A step of an actor, and what follows it at once.
    fn step(&self, state: &State, step: &system::Action, next: &mut State) -> bool {
        if !self.may_take(state, step, &mut next.world) {
            return false;
        }
        next.journal.clone_from(&state.journal);
        (next.power_cuts, next.kills) = (state.power_cuts, state.kills);
        let from = state.journal.end();
        self.note(&state.world, next, from);
        self.go_on(next, from);
        true
    }

    /// Runs the node's internal steps until none is enabled. `from` is the number of unflushed records when the
    /// triggering step began.
    pub(super) fn go_on(&self, state: &mut State, from: u8) {
        let mut steps = Vec::new();
        let mut scratch = None;
        loop {
            steps.clear();
            self.system.candidates(&state.world, &mut steps);
            steps.retain(|step| self.follows_at_once(step));
            if steps.is_empty() {
                return;
            }
            let scratch = scratch.get_or_insert_with(|| state.world.clone());
            if !steps.iter().any(|step| self.may_take(state, step, scratch)) {
                return;
            }
            std::mem::swap(&mut state.world, scratch);
            self.note(scratch, state, from);
        }
    }

    /// Overwrites `next` with the world after an actor's step. Returns false if the step is disabled or would issue a
    /// producer ID too early.
    fn may_take(&self, state: &State, step: &system::Action, next: &mut system::State) -> bool {
        let free = match self.rules.producer_ids {
            ProducerIdRule::Durable => self.durable_ids(state),
            ProducerIdRule::Recorded => state.journal.reserved,
            ProducerIdRule::Unrecorded => ProducerId(u8::MAX),
        };
        self.system.take_unordered_into(&state.world, step, next)
            && next.coordinators[0].next_producer_id <= free
    }

    /// The first producer ID after the last durable block.
    fn durable_ids(&self, state: &State) -> ProducerId {
        let (journal, width) = (&state.journal, self.scenario.producer_ids);
        let blocks = journal.unflushed.iter();
        let blocks = blocks.filter(|record| **record == Record::ProducerIds);
        ProducerId(journal.reserved.0 - blocks.count() as u8 * width)
    }

    /// Journals the records that an actor's step appended, and holds its responses.
    fn note(&self, before: &Actors, state: &mut State, from: u8) {
        let State { world, journal, .. } = state;
        journal.append_difference(before, world);
        let end = journal.end();
        let mut last = None;
        for response in world.network.iter().filter(|m| m.is_response_to_producer()) {
            if last == Some(response) {
                continue;
            }
            last = Some(response);
            let made = copies(world, response).saturating_sub(copies(before, response));
            let after = match self.rule_of(response) {
                ResponseRule::LastRecord => end,
                ResponseRule::OwnRecord if end > from => end,
                ResponseRule::OwnRecord | ResponseRule::Nothing => 0,
            };
            let waiting = Waiting {
                answer: *response,
                after,
            };
            journal.waiting.extend((0..made).map(|_| waiting));
        }
    }

    fn rule_of(&self, response: &Message) -> ResponseRule {
        match response {
            _ if error_of(response) != ErrorCode::None => self.rules.refusals,
            Message::ProduceResponse { .. } => self.rules.produce,
            _ => self.rules.answers,
        }
    }

    /// Whether this is an internal step, which the node takes before the next request.
    fn follows_at_once(&self, step: &system::Action) -> bool {
        let between_cores = |m: &Message| !m.is_from_producer() && !m.is_response_to_producer();
        match step {
            system::Action::Deliver { message, .. } => match message {
                Message::AppendTxnRecord(_) | Message::AppendTxnRecordResponse(_) => true,
                message => between_cores(message) && !self.scenario.stepwise,
            },
            system::Action::CommitRecord => true,
            system::Action::SendMarker(..)
            | system::Action::LearnElected(_)
            | system::Action::Load(_)
            | system::Action::Recover(_)
            | system::Action::Materialise => !self.scenario.stepwise,
            _ => false,
        }
    }

    /// Normalises a state for comparison: releases the responses that are ready, and treats records that no remaining
    /// failure can lose as flushed.
    fn settle(&self, state: &mut State) {
        let journal = &mut state.journal;
        let never = self.scenario.fsync == Fsync::Never;
        match (state.power_cuts, state.kills) {
            (0, 0) => journal.flush(journal.end()),
            (0, _) if never => journal.flush(journal.trusted),
            (_, 0) if never => journal.trusted = journal.end(),
            (_, _) => {}
        }
        state.release();
    }
}

impl State {
    /// Whether a copy of this response is ready to be sent.
    pub(crate) fn may_leave(&self, response: &Message) -> bool {
        let waiting = self
            .journal
            .waiting
            .iter()
            .filter(|w| w.answer == *response);
        copies(&self.world, response) > waiting.count()
    }

    /// Releases the responses whose records are durable.
    pub(crate) fn release(&mut self) {
        let (world, journal) = (&self.world, &mut self.journal);
        let trusted = journal.trusted;
        journal
            .waiting
            .retain(|w| w.after > trusted && copies(world, &w.answer) > 0);
        journal.waiting.sort_short();
        for (consumer, fetch) in self.world.consumers.iter_mut().zip(&mut journal.fetches) {
            if let Some((position, _)) = fetch.take_if(|(_, after)| *after <= trusted) {
                consumer.position = position;
            }
        }
    }
}

/// The error code of a response to a producer.
pub(crate) fn error_of(response: &Message) -> ErrorCode {
    match response {
        Message::ProduceResponse { error, .. }
        | Message::TxnOffsetCommitResponse { error, .. }
        | Message::OffsetFetchResponse { error, .. } => *error,
        Message::CoordinatorResponse(m) => m.error,
        _ => ErrorCode::None,
    }
}

/// How many copies of a message are in flight.
fn copies(world: &Actors, message: &Message) -> usize {
    world.network.iter().filter(|m| *m == message).count()
}
