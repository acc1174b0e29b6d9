//! The verdict on one step: both sides took it and agree, it is excluded, or they differ.

use super::compare::{Since, abstracted, compare, compare_actors, count, normal};
use super::counterpart::Counterpart;
use super::crash::Taken;
use super::delivery::Delivery;
use super::messages::same_messages;
use super::{Comparison, fail_over};
use crate::actors::{
    Excluded, LAST_PRODUCER_ID, LOST_MEMBERSHIP, Outbox, Production, StepOutput, adaptation,
    compare_read,
};
use crate::{Counters, Exclusion, Mismatch, Side};
use fencepost_spec::system::{Action, Actors, State};

/// The result of a step.
#[derive(Clone, Debug)]
pub enum Edge {
    /// Both sides took it.
    Taken(Box<After>),
    /// It is excluded from the comparison.
    Excluded(Excluded),
}

/// Production after a step.
#[derive(Clone, Debug)]
pub struct After {
    /// Its state machines.
    pub production: Production,
    /// Its state, abstracted to the model's and in normal form.
    pub found: Actors,
}

impl Comparison {
    /// The initial states of both sides.
    ///
    /// # Errors
    /// [`Mismatch`] if they differ.
    pub fn start(&self, counters: &mut Counters) -> Result<(State, After), Mismatch> {
        let initial = self.model.initial();
        let production = Production::start(&self.model.scenario, &self.model.rules, &initial)?;
        let found = compare(&self.frame(&initial), &initial, &production, None, counters)?;
        Ok((initial, After { production, found }))
    }

    /// Applies to production the action that took the model from `before` to `after`, and compares the results. `previous` must be the
    /// result of [`Self::start`] or of the step that led to `before`.
    ///
    /// # Errors
    /// [`Mismatch`] if the sides differ.
    pub fn step(
        &self,
        (before, action, after): (&State, &Action, &State),
        previous: &Production,
        counters: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        let frame = self.frame(&before.world);
        let counterpart = self.counterpart(before, action);
        let mut production = previous.clone();
        let mut out = Outbox::default();
        match counterpart {
            Counterpart::Step(ordinary) => {
                return self.compare_step((before, &ordinary, after), previous, counters);
            }
            Counterpart::Excluded(step) => return exclude(step, counters),
            Counterpart::Environment => counters.record(Exclusion::Environment),
            Counterpart::Coordinator(broker, input) => {
                let broker = production.broker(broker)?;
                broker.receive(&frame, input, &mut out)?;
            }
            Counterpart::OffsetsFailOver => {
                let offsets = production.offsets_mut()?;
                if offsets.has_unreplicated_group_record() {
                    return exclude(LOST_MEMBERSHIP, counters);
                }
                offsets.fail_over(&mut out)?;
            }
        }
        let disabled = || Mismatch::Refused("the model's single step is not enabled".to_owned());
        let next = self.single.take(before, action).ok_or_else(disabled)?;
        let mut crash_result = Ok(());
        // Production has taken no part in a step of the environment, so it has neither messages nor writes.
        if self.compares && counterpart != Counterpart::Environment {
            let sent = self.single.output(before, action).messages;
            same_messages(sent.to_vec(), out.messages)?;
            let taken = Taken {
                model: (before, &next),
                sent: &sent,
                production: (previous, &production),
                writes: &out.writes,
            };
            crash_result = self.crash(taken, counters);
        }
        self.settle(next, &mut production, &mut crash_result, counters)?;
        self.conclude(
            (&before.world, &after.world),
            (previous, production),
            crash_result,
        )
    }

    /// Counts the parts of a state that are not compared. Unlike the rest of a step, that depends on all its actors.
    pub(crate) fn count_excluded_fields(&self, state: &Actors, counters: &mut Counters) {
        if self.compares {
            count(state, counters);
        }
    }

    /// Compares what a consumer reads, if the action is a consumer's.
    pub(super) fn compare_consumer(
        &self,
        before: &State,
        action: &Action,
        production: &Production,
    ) -> Result<(), Mismatch> {
        if !self.compares {
            return Ok(());
        }
        let read = compare_read(&self.model, production, &self.frame(before), action);
        let Some([model, production]) = read? else {
            return Ok(());
        };
        let what = "records returned to the consumer".to_owned();
        Err(Mismatch::Fields(vec![Side::new(what, model, production)]))
    }

    /// Compares an ordinary step: what a consumer reads, the messages of each delivery, and the resulting states.
    fn compare_step(
        &self,
        (before, action, after): (&State, &Action, &State),
        previous: &Production,
        counters: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        let frame = self.frame(before);
        // The model's 8-bit producer IDs wrap around, and production's do not.
        let mut coordinators = before.coordinators.iter().zip(&after.coordinators);
        if coordinators.any(|(old, new)| new.next_producer_id < old.next_producer_id) {
            return exclude(LAST_PRODUCER_ID, counters);
        }
        self.compare_consumer(before, action, previous)?;
        let mut production = previous.clone();
        let mut crash_result = Ok(());
        match self.deliver(before, action, &mut production, &mut crash_result, counters)? {
            Delivery::Environment => counters.record(Exclusion::Environment),
            Delivery::Client(_) => {}
            Delivery::Excluded(step) => return exclude(step, counters),
            Delivery::Broker(next) => {
                self.settle(*next, &mut production, &mut crash_result, counters)?
            }
        }
        if let Some(step) = adaptation(&frame, action) {
            counters.record(Exclusion::Adapted(step));
        }
        let edge = self.conclude((before, after), (previous, production), crash_result)?;
        if self.compares
            && let Action::FailOver(partition) = *action
        {
            fail_over::compare_truncated(&frame, after, previous, partition)?;
        }
        Ok(edge)
    }

    /// Compares the states after a step, and probes production's. A difference there explains more than one after a crash.
    fn conclude(
        &self,
        (before, after): (&Actors, &Actors),
        (previous, mut production): (&Production, Production),
        crash_result: Result<(), Mismatch>,
    ) -> Result<Edge, Mismatch> {
        let frame = self.frame(before);
        if !self.compares {
            let found = abstracted(&frame, after, &production)?;
            return Ok(Edge::Taken(Box::new(After { production, found })));
        }
        let since = Since {
            model: (before, after),
            production: (previous, &production),
        };
        let found = compare_actors(&frame, after, &production, Some(since))?;
        crash_result?;
        production.probe(previous, &frame, after)?;
        production.tick(previous);
        Ok(Edge::Taken(Box::new(After { production, found })))
    }

    /// Both sides after an ordinary step in normal form, for a report; `None` if production's state cannot be abstracted.
    pub(crate) fn sides(
        &self,
        before: &State,
        action: &Action,
        production: &Production,
    ) -> Option<(Actors, Actors)> {
        let Counterpart::Step(action) = self.counterpart(before, action) else {
            return None;
        };
        let action = &action;
        let mut production = production.clone();
        let model = match self.take(before, action, &mut production).ok()? {
            // A client's messages carry the attempt number.
            StepOutput::Client(..) => &self.model,
            StepOutput::Core(_) | StepOutput::Own | StepOutput::Excluded(_) => &self.single,
        };
        let after = model.take(before, action)?;
        let frame = self.frame(before);
        let found = abstracted(&frame, &after, &production).ok()?;
        Some((normal(&frame, &after), found))
    }
}

fn exclude(step: Excluded, counters: &mut Counters) -> Result<Edge, Mismatch> {
    counters.record(Exclusion::Action(step));
    Ok(Edge::Excluded(step))
}
