//! One step, on both sides.

use super::compare::{Since, abstracted, compare, compare_actors, count, normal, rejected};
use super::crash::{Passed, Taken};
use super::fail_over;
use super::keep_prepared::{self, Rejection};
use super::known_differences::{known_difference, stale_member};
use super::snapshots;
use super::{Counters, Exclusion, Mismatch, Tamper};
use crate::actors::{
    ClientOutput, Difference, Frame, LAST_PRODUCER_ID, Outbox, Production, StepOutput, THIRD_COPY,
    adaptation, read_step,
};
use crate::map::without_ghost;
use fencepost_spec::coordinator::Stage;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::{Granularity, Scenario};
use fencepost_spec::trace::Line;
use fencepost_spec::types::TransactionalId;
use fencepost_spec::world::{Action, State, World};

/// Runs a scenario on the model and on production side by side.
#[derive(Clone, Debug)]
pub struct Lockstep {
    /// The model.
    pub world: World,
    /// The same model with one delivery per step and no message pruning, which exposes what each state machine sends.
    pub(super) single: World,
    /// The same model with retriable errors actually sent, which exposes the response that a waiting request would get.
    pub(super) answering: World,
    tamper: Option<Tamper>,
    /// Whether the two sides' messages and states are compared.
    pub(super) compares: bool,
    pub(super) passed: Passed,
}

/// The result of a step.
#[derive(Clone, Debug)]
pub enum Edge {
    /// Both sides took it.
    Taken(Box<After>),
    /// It is excluded from the comparison.
    Excluded,
}

/// Production after a step.
#[derive(Clone, Debug)]
pub struct After {
    /// Its state machines.
    pub production: Production,
    /// Its state, abstracted to the model's and in normal form.
    pub found: State,
}

impl Lockstep {
    /// Pairs the model `world` with production. A step in which production [deviates](crate::deviations()) from its rules is
    /// excluded.
    pub fn new(world: World) -> Self {
        let single = Scenario {
            granularity: Granularity::E0,
            prune: false,
            ..world.scenario.clone()
        };
        let answering = Scenario {
            blocking: false,
            ..single.clone()
        };
        Self {
            single: World::new(single, world.rules.clone()),
            answering: World::new(answering, world.rules.clone()),
            world,
            tamper: None,
            compares: true,
            passed: Passed::default(),
        }
    }

    /// Injects a fault into the production side.
    #[must_use]
    pub fn tampered(self, tamper: Tamper) -> Self {
        Self {
            tamper: Some(tamper),
            ..self
        }
    }

    /// Disables comparison: production takes the model's steps and is checked only against the properties.
    #[must_use]
    pub fn only_properties(self) -> Self {
        Self {
            compares: false,
            ..self
        }
    }

    /// The model's state after an action. It follows Fencepost's rules for keepPreparedTxn and snapshots.
    pub(super) fn successor(&self, state: &State, action: &Action) -> Option<State> {
        snapshots::take(&self.world, state, action)
    }

    /// The initial states of both sides.
    ///
    /// # Errors
    /// [`Mismatch`] if they differ.
    pub fn start(&self, tally: &mut Counters) -> Result<(State, After), Mismatch> {
        let initial = self.world.initial();
        let production =
            Production::new(&self.world.scenario, &self.world.rules, &initial).map_err(rejected)?;
        let found = compare(&self.frame(&initial), &initial, &production, None, tally)?;
        Ok((initial, After { production, found }))
    }

    /// Applies to production the action that took the model from `before` to `after`, and compares the results.
    /// `production` must be the result of [`Self::start`] or of the step that led to `before`.
    ///
    /// # Errors
    /// [`Mismatch`] if the sides differ.
    pub fn step(
        &self,
        before: &State,
        action: &Action,
        after: &State,
        production: &Production,
        tally: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        let edge = self.compare_step((before, action, after), production, tally)?;
        if let Edge::Taken(_) = edge {
            self.count_excluded_fields(after, tally);
        }
        Ok(edge)
    }

    /// Counts the parts of a state that are not compared. Unlike the rest of a step, that depends on all its actors.
    pub(super) fn count_excluded_fields(&self, state: &State, tally: &mut Counters) {
        if self.compares {
            count(&self.frame(state), state, &mut tally.exclusions);
        }
    }

    /// [`Self::step`] without [`Self::count_excluded_fields`].
    pub(super) fn compare_step(
        &self,
        (before, action, after): (&State, &Action, &State),
        production: &Production,
        tally: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        let frame = self.frame(before);
        let mut coordinators = before.coordinators.iter().zip(&after.coordinators);
        if coordinators.any(|(old, new)| new.next_producer_id < old.next_producer_id) {
            tally.exclusions.meet(Exclusion::Action(LAST_PRODUCER_ID));
            return Ok(Edge::Excluded);
        }
        if let Some(rejection) = Rejection::of(&self.world, before, action) {
            if self.successor(before, action).as_ref() != Some(after) {
                tally.exclusions.meet(rejection.exclusion());
                return Ok(Edge::Excluded);
            }
            tally.exclusions.adapt(keep_prepared::ADAPTED);
        }
        if snapshots::restored(&self.world, before, action).is_some() {
            if self.successor(before, action).as_ref() != Some(after) {
                tally.exclusions.meet(Exclusion::Action(snapshots::ADAPTED));
                return Ok(Edge::Excluded);
            }
            tally.exclusions.adapt(snapshots::ADAPTED);
        }
        if self.compares
            && let Some(read) = read_step(production, &frame, action).map_err(rejected)?
            && read.model != read.production
        {
            return Err(Mismatch::Value {
                what: "records returned to the consumer".to_owned(),
                model: read.model,
                production: read.production,
            });
        }
        let began = production;
        let mut production = production.clone();
        let mut crashed = Ok(());
        match self.single_step(before, action, &mut production, &mut crashed, tally)? {
            Single::Own => tally.exclusions.meet(Exclusion::Environment),
            Single::Client(_) => {}
            Single::Cut(exclusion) => {
                tally.exclusions.meet(exclusion);
                return Ok(Edge::Excluded);
            }
            Single::Core(then) => self.settle(*then, &mut production, &mut crashed, tally)?,
        }
        if let Some(step) = adaptation(&frame, action) {
            tally.exclusions.adapt(step);
        }
        let edge = self.conclude((before, after), (began, production), crashed)?;
        if self.compares
            && let Action::FailOver(partition) = *action
        {
            fail_over::compare_truncated(&frame, after, began, partition)?;
        }
        Ok(edge)
    }

    /// Compares the states after a step, and probes production's. A difference there explains more than one after a crash.
    pub(super) fn conclude(
        &self,
        (before, after): (&State, &State),
        (began, mut production): (&Production, Production),
        crashed: Result<(), Mismatch>,
    ) -> Result<Edge, Mismatch> {
        let frame = self.frame(before);
        if !self.compares {
            let found = abstracted(&frame, after, &production).map_err(rejected)?;
            return Ok(Edge::Taken(Box::new(After { production, found })));
        }
        let since = Since {
            model: (before, after),
            production: (began, &production),
        };
        let found = compare_actors(&frame, after, &production, Some(since))?;
        crashed?;
        production.probe(began, &frame, after).map_err(rejected)?;
        production.tick(began);
        Ok(Edge::Taken(Box::new(After { production, found })))
    }

    /// Takes one delivery or state-machine step. Compares the messages sent, and the state recovered after a crash during it.
    fn single_step(
        &self,
        before: &State,
        action: &Action,
        production: &mut Production,
        crashed: &mut Result<(), Mismatch>,
        tally: &mut Counters,
    ) -> Result<Single, Mismatch> {
        let began = production.clone();
        let Outbox {
            messages: sent,
            writes,
        } = match self.take(before, action, production) {
            Ok(StepOutput::Own) => return Ok(Single::Own),
            Ok(StepOutput::Client(producer, output)) => {
                let then = self.client_step(before, action, (producer, output), tally)?;
                return Ok(Single::Client(Box::new(then)));
            }
            Ok(StepOutput::Excluded(excluded)) => {
                return Ok(Single::Cut(Exclusion::Action(excluded)));
            }
            Err(Difference::ThirdCopy) => return Ok(Single::Cut(Exclusion::Action(THIRD_COPY))),
            Err(difference) => return Err(rejected(difference)),
            Ok(StepOutput::Core(out)) => out,
        };
        // Only E2 loses an unsent marker without a budget. No delivery follows that, so it is a single step there too.
        let world = match action {
            Action::LoseMarker(_) if before.budgets.loses_only_unsent_markers() => &self.world,
            _ => &self.single,
        };
        let Some(then) = snapshots::take(world, before, action) else {
            return Err(Mismatch::Refused(
                "the model's single step is not enabled".to_owned(),
            ));
        };
        let expected = new_messages(before, action, &then);
        let known = known_difference(before, action, &expected, &sent);
        let stale = stale_member(&self.frame(before), action, &expected, &sent);
        match (same_messages(expected.clone(), sent), known) {
            (Ok(()), _) => {}
            (Err(_), _) if !self.compares => {}
            (Err(_), Some(exclusion)) => tally.exclusions.meet(exclusion),
            (Err(mismatch), None) => tally.exclusions.adapt(stale.ok_or(mismatch)?),
        }
        if self.compares && crashed.is_ok() && !writes.is_empty() {
            let taken = Taken {
                model: (before, &then),
                sent: &expected,
                production: (&began, production),
                writes: &writes,
            };
            *crashed = self.crash(taken, &mut tally.crash_points);
        }
        Ok(Single::Core(Box::new(then)))
    }

    /// Both sides after one step in normal form, if production's state can be abstracted.
    pub(super) fn sides(
        &self,
        before: &State,
        action: &Action,
        production: &Production,
    ) -> Option<(State, State)> {
        let mut production = production.clone();
        let after = match self.take(before, action, &mut production).ok()? {
            // A client's messages carry the attempt number.
            StepOutput::Client(..) => self.successor(before, action)?,
            StepOutput::Core(_) | StepOutput::Own | StepOutput::Excluded(_) => {
                snapshots::take(&self.single, before, action)?
            }
        };
        let frame = self.frame(before);
        let found = abstracted(&frame, &after, &production).ok()?;
        Some((normal(&frame, &after), found))
    }

    /// Takes the step on production, or a different one if a fault is injected.
    fn take(
        &self,
        before: &State,
        action: &Action,
        production: &mut Production,
    ) -> Result<StepOutput, Difference> {
        let frame = self.frame(before);
        let Some(tamper) = self.tamper else {
            return production.take(&frame, action);
        };
        let took = match (tamper.takes)(*action) {
            None => return Ok(StepOutput::Core(Outbox::default())),
            Some(action) => production.take(&frame, &action)?,
        };
        Ok(match took {
            StepOutput::Core(out) => StepOutput::Core(Outbox {
                messages: out.messages.into_iter().filter_map(tamper.sends).collect(),
                ..out
            }),
            StepOutput::Client(producer, output) => {
                let messages = output.messages.into_iter().filter_map(tamper.sends);
                StepOutput::Client(
                    producer,
                    ClientOutput {
                        messages: messages.collect(),
                        ..output
                    },
                )
            }
            StepOutput::Own | StepOutput::Excluded(_) => took,
        })
    }

    /// Takes the steps that follow immediately when responses are eager: sends queued markers, and delivers responses to
    /// markers and to producers.
    pub(super) fn settle(
        &self,
        mut state: State,
        production: &mut Production,
        crashed: &mut Result<(), Mismatch>,
        tally: &mut Counters,
    ) -> Result<(), Mismatch> {
        if self.world.scenario.granularity == Granularity::E0 {
            return Ok(());
        }
        while let Some(action) = next_to_settle(&state) {
            match self.single_step(&state, &action, production, crashed, tally)? {
                Single::Core(then) | Single::Client(then) => state = *then,
                // A response to an arbitrary client.
                Single::Own => remove(&mut state, &action),
                Single::Cut(_) => {
                    return Err(Mismatch::Refused(
                        "an internal step belongs to no state machine".to_owned(),
                    ));
                }
            }
        }
        Ok(())
    }

    pub(super) fn frame<'a>(&'a self, before: &'a State) -> Frame<'a> {
        Frame {
            scenario: &self.world.scenario,
            rules: &self.world.rules,
            before,
            blocking: self.world.scenario.blocking,
        }
    }
}

enum Single {
    Core(Box<State>),
    Client(Box<State>),
    Own,
    Cut(Exclusion),
}

/// The first queued marker, or else the first response to a marker or to a producer.
fn next_to_settle(state: &State) -> Option<Action> {
    for coordinator in &state.coordinators {
        for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
            if let Some(Stage::WritingMarkers { queued, .. }) = slot.pending.map(|it| it.stage)
                && let Some(partition) = queued.iter().next()
            {
                return Some(Action::SendMarker(coordinator.broker, id, partition));
            }
        }
    }
    let response = state
        .network
        .iter()
        .find(|message| is_marker_response(message) || message.is_answer_to_producer())?;
    Some(Action::Deliver {
        message: *response,
        broker: None,
    })
}

fn remove(state: &mut State, action: &Action) {
    if let Some(message) = taken(action)
        && let Some(at) = state.network.iter().position(|it| *it == message)
    {
        state.network.remove(at);
    }
}

fn is_marker_response(message: &Message) -> bool {
    match message {
        Message::WriteTxnMarkersAnswer(_) => true,
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::EndTxn(_)
        | Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorAnswer(_)
        | Message::ProduceAnswer { .. }
        | Message::TxnOffsetCommitAnswer { .. }
        | Message::OffsetFetchAnswer { .. }
        | Message::VerifyAnswer { .. }
        | Message::AppendTxnRecordAnswer(_) => false,
    }
}

/// The message that an action takes out of the network.
pub(super) fn taken(action: &Action) -> Option<Message> {
    match *action {
        Action::Deliver { message, .. } | Action::FailVerification(message) => Some(message),
        Action::LoseMarker(marker)
        | Action::LoseMarkerAnswer(marker)
        | Action::FindNoLeader(marker) => Some(Message::WriteTxnMarkers(marker)),
        Action::FailAppend(record) => Some(Message::AppendTxnRecord(record)),
        Action::SkipTest(response) => Some(Message::WriteTxnMarkersAnswer(response)),
        Action::Stranger { .. }
        | Action::CommitRecord
        | Action::Start(_)
        | Action::End(..)
        | Action::Prepare(_)
        | Action::ManagerDecides(_)
        | Action::Decided(_)
        | Action::ResendRequest(_)
        | Action::ResendBatch(..)
        | Action::GiveUp(..)
        | Action::CrashProducer(_)
        | Action::SendMarker(..)
        | Action::ResendMarker(..)
        | Action::Timeout(..)
        | Action::ExpireId(..)
        | Action::Elect(_)
        | Action::LearnElected(_)
        | Action::Load(_)
        | Action::Resign(_)
        | Action::CrashCoordinator(_)
        | Action::StepClockBack(_)
        | Action::Replicate(_)
        | Action::ApplyRecord(_)
        | Action::FailOver(_)
        | Action::Restart(_)
        | Action::Recover(_)
        | Action::TakeSnapshot(_)
        | Action::Evict(..)
        | Action::Compact(_)
        | Action::FollowerFetch(_)
        | Action::Promote(_)
        | Action::DeleteTopic(_)
        | Action::OperatorMarker(_)
        | Action::Materialise
        | Action::PrepareRebalance
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
        | Action::CompleteRebalance(_)
        | Action::ExpireOffsets
        | Action::TakeBound(_)
        | Action::TakeData(_)
        | Action::TakeAborted(_)
        | Action::Upgrade => None,
    }
}

/// The messages that a single step sent: those that are new in the network, allowing for the one that it consumed.
pub(super) fn new_messages(before: &State, action: &Action, after: &State) -> Vec<Message> {
    let mut old: Vec<Message> = before.network.to_vec();
    if let Some(message) = taken(action)
        && let Some(at) = old.iter().position(|it| *it == message)
    {
        old.swap_remove(at);
    }
    let mut sent = Vec::new();
    for message in &after.network {
        match old.iter().position(|it| it == message) {
            Some(at) => {
                old.swap_remove(at);
            }
            None => sent.push(*message),
        }
    }
    sent
}

/// Compares the two sides' messages, ignoring order and ghost variables.
pub(super) fn same_messages(model: Vec<Message>, production: Vec<Message>) -> Result<(), Mismatch> {
    let sorted = |messages: Vec<Message>| {
        let mut messages: Vec<Message> = messages.into_iter().map(without_ghost).collect();
        for message in &mut messages {
            // A client ignores the offset beside an error.
            if let Message::OffsetFetchAnswer {
                error: ErrorCode::UnstableOffsetCommit,
                offset,
                ..
            } = message
            {
                offset.0 = 0;
            }
        }
        messages.sort_unstable();
        messages
    };
    let (model, production) = (sorted(model), sorted(production));
    if model == production {
        return Ok(());
    }
    let as_line: fn(&Message) -> String = |&message| {
        Line::from(&Action::Deliver {
            message,
            broker: None,
        })
        .to_string()
    };
    // The syntax of traces omits some fields, and the difference may be in one of them.
    let text = if model.iter().map(as_line).eq(production.iter().map(as_line)) {
        |message: &Message| format!("{message:?}")
    } else {
        as_line
    };
    Err(Mismatch::Sent {
        model: model.iter().map(text).collect(),
        production: production.iter().map(text).collect(),
    })
}
