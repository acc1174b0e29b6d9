//! One delivery or timer on both sides. A step of the model with eager responses consists of several.

use super::Comparison;
use super::crash::Taken;
use super::known_differences::known_difference;
use super::messages::{consume, new_messages, same_messages};
use crate::actors::{
    ClientOutput, Difference, Excluded, Outbox, Production, StepOutput, TOO_MANY_COPIES,
};
use crate::{Counters, Mismatch};
use fencepost_spec::actors::coordinator::Stage;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::Granularity;
use fencepost_spec::system::{Action, State};
use fencepost_spec::types::TransactionalId;

/// Who has taken a delivery in production. The boxes hold the model's state after it.
pub(super) enum Delivery {
    /// A state machine of a broker, which has sent the model's messages.
    Broker(Box<State>),
    /// A client, which has sent the model's messages.
    Client(Box<State>),
    /// No state machine: it belongs to the network or the transaction log, which both sides share.
    Environment,
    /// Production cannot take it.
    Excluded(Excluded),
}

impl Comparison {
    /// Takes one delivery or timer, and compares the messages sent. `crash_result` keeps the first difference in the state that production
    /// recovers after a crash during it.
    pub(super) fn deliver(
        &self,
        before: &State,
        action: &Action,
        production: &mut Production,
        crash_result: &mut Result<(), Mismatch>,
        counters: &mut Counters,
    ) -> Result<Delivery, Mismatch> {
        let previous = production.clone();
        let Outbox {
            messages: sent,
            writes,
        } = match self.take(before, action, production) {
            Ok(StepOutput::Own) => return Ok(Delivery::Environment),
            Ok(StepOutput::Client(producer, output)) => {
                let next = self.client_step(before, action, (producer, output), counters)?;
                return Ok(Delivery::Client(Box::new(next)));
            }
            Ok(StepOutput::Excluded(excluded)) => return Ok(Delivery::Excluded(excluded)),
            Err(Difference::TooManyCopies) => return Ok(Delivery::Excluded(TOO_MANY_COPIES)),
            Err(difference) => return Err(difference.into()),
            Ok(StepOutput::Core(out)) => out,
        };
        // `single` cannot lose an unsent marker without a budget, but the scenario's own model can. No delivery follows the loss,
        // so it is a single step there too.
        let model = match action {
            Action::LoseMarker(_) if before.budgets.loses_only_unsent_markers() => &self.model,
            _ => &self.single,
        };
        let disabled = || Mismatch::Refused("the model's single step is not enabled".to_owned());
        let next = model.take(before, action).ok_or_else(disabled)?;
        let expected = new_messages(before, action, &next);
        let known = known_difference(&self.frame(before), action, &expected, &sent);
        if self.compares
            && let Err(mismatch) = same_messages(expected.clone(), sent)
        {
            counters.record(known.ok_or(mismatch)?);
        }
        if self.compares && crash_result.is_ok() && !writes.is_empty() {
            let taken = Taken {
                model: (before, &next),
                sent: &expected,
                production: (&previous, production),
                writes: &writes,
            };
            *crash_result = self.crash(taken, counters);
        }
        Ok(Delivery::Broker(Box::new(next)))
    }

    /// Takes the step on production, or a different one if a fault is injected.
    pub(super) fn take(
        &self,
        before: &State,
        action: &Action,
        production: &mut Production,
    ) -> Result<StepOutput, Difference> {
        let frame = self.frame(before);
        let Some(tamper) = self.tamper else {
            return production.step(&frame, action);
        };
        let mut took = match (tamper.takes)(*action) {
            None => StepOutput::Core(Outbox::default()),
            Some(action) => production.step(&frame, &action)?,
        };
        if let StepOutput::Core(Outbox { messages, .. })
        | StepOutput::Client(_, ClientOutput { messages, .. }) = &mut took
        {
            *messages = messages.drain(..).filter_map(tamper.sends).collect();
        }
        Ok(took)
    }

    /// Takes the steps that follow immediately when responses are eager: sends queued markers, and delivers responses to
    /// markers and to producers.
    pub(crate) fn settle(
        &self,
        mut state: State,
        production: &mut Production,
        crash_result: &mut Result<(), Mismatch>,
        counters: &mut Counters,
    ) -> Result<(), Mismatch> {
        if self.model.scenario.granularity == Granularity::E0 {
            return Ok(());
        }
        while let Some(action) = next_to_settle(&state) {
            match self.deliver(&state, &action, production, crash_result, counters)? {
                Delivery::Broker(next) | Delivery::Client(next) => state = *next,
                // A response to an arbitrary client.
                Delivery::Environment => consume(&mut state, &action),
                Delivery::Excluded(_) => {
                    return Err(Mismatch::Refused(
                        "an internal step belongs to no state machine".to_owned(),
                    ));
                }
            }
        }
        Ok(())
    }
}

/// The first queued marker, or else the first response to a marker or to a producer.
fn next_to_settle(state: &State) -> Option<Action> {
    for coordinator in &state.coordinators {
        for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
            if let Some(Stage::WritingMarkers { queued, .. }) =
                slot.pending.map(|pending| pending.stage)
                && let Some(partition) = queued.iter().next()
            {
                return Some(Action::SendMarker(coordinator.broker, id, partition));
            }
        }
    }
    let response = state.network.iter().find(|message| {
        matches!(message, Message::WriteTxnMarkersResponse(_)) || message.is_response_to_producer()
    })?;
    Some(Action::Deliver {
        message: *response,
        broker: None,
    })
}
