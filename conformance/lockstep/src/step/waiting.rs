//! Requests that the model leaves waiting: production must return the response that the model would.

use super::Comparison;
use super::known_differences::known_difference;
use super::messages::{new_messages, same_messages};
use crate::actors::{Production, StepFrame, StepOutput};
use crate::map::is_to_coordinator;
use crate::{Counters, Exclusion, Mismatch};
use fencepost_spec::actors::consumer::{ConsumerStep, FetchStage};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, State, System};
use fencepost_spec::types::{BrokerId, Payload};

impl Comparison {
    /// Checks every request that is in the network but not enabled, because its response would be a retriable error. Returns
    /// how many there are.
    pub(crate) fn compare_rejections(
        &self,
        state: &State,
        production: &Production,
        counters: &mut Counters,
    ) -> Result<u64, (Action, Mismatch)> {
        let mut count = 0;
        for (message, broker) in requests(&self.model, state) {
            let action = Action::Deliver { message, broker };
            let rejection = self.rejection(state, &action, production, counters);
            count += u64::from(rejection.map_err(|mismatch| (action, mismatch))?);
        }
        self.compare_admissions(state, || production.clone())?;
        for index in (0..).take(state.consumers.len()) {
            let action = Action::Consume(index, ConsumerStep::Respond(None));
            self.compare_stall(state, index, production)
                .map_err(|mismatch| (action, mismatch))?;
        }
        Ok(count)
    }

    /// If the model's consumer cannot get past the response to its fetch, production's consumer must not either.
    fn compare_stall(
        &self,
        state: &State,
        index: u8,
        production: &Production,
    ) -> Result<(), Mismatch> {
        let consumer = &state.consumers[usize::from(index)];
        let has_data = consumer
            .fetch
            .is_some_and(|fetch| matches!(fetch.stage, FetchStage::HasData(_)));
        let is_served = !state.partitions[usize::from(consumer.partition.0)].recovering;
        if !has_data || !is_served || self.model.delivery(&state.world, index, None).is_some() {
            return Ok(());
        }
        let action = Action::Consume(index, ConsumerStep::Respond(None));
        self.compare_consumer(state, &action, production)
    }

    /// Returns whether the request waits, and the model has a response to it. If so, production must return the same one.
    pub(crate) fn rejection(
        &self,
        state: &State,
        action: &Action,
        production: &Production,
        counters: &mut Counters,
    ) -> Result<bool, Mismatch> {
        if !self.compares || self.model.take(state, action).is_some() {
            return Ok(false);
        }
        let Some(rejection) = self.answering.take(state, action) else {
            // The network disables this delivery, not the protocol.
            return Ok(false);
        };
        // Every broker serves an idempotent producer. The model only omits the delivery to a follower.
        if let Some(Message::InitProducerId(request)) = action.carried()
            && request.transactional_id.is_none()
        {
            return Ok(false);
        }
        // The model's OffsetFetch waits for a marker that production has applied already.
        if production.is_ahead() && matches!(action.carried(), Some(Message::OffsetFetch(_))) {
            counters.record(Exclusion::MarkerAhead);
            return Ok(false);
        }
        let frame = StepFrame {
            blocking: false,
            ..self.frame(state)
        };
        let mut probed = production.clone();
        let sent = match probed.step(&frame, action)? {
            StepOutput::Core(out) => out.messages,
            StepOutput::Client(..) | StepOutput::Own | StepOutput::Excluded(_) => return Ok(false),
        };
        let mut expected = new_messages(state, action, &rejection);
        expected.iter_mut().for_each(clear_offset_of_error);
        let known = known_difference(&frame, action, &expected, &sent);
        if let Err(mismatch) = same_messages(expected, sent) {
            counters.record(known.ok_or(mismatch)?);
            return Ok(false);
        }
        if probed == *production {
            Ok(true)
        } else {
            Err(Mismatch::Refused(
                "a rejected request changed the state".to_owned(),
            ))
        }
    }
}

/// An OffsetFetch error has no offset on the wire. The model fills in the field, and its client ignores it.
fn clear_offset_of_error(response: &mut Message) {
    if let Message::OffsetFetchResponse { error, offset, .. } = response
        && *error != ErrorCode::None
    {
        *offset = Payload(0);
    }
}

/// Each distinct request in the network that can wait, with each broker that it may reach.
pub(crate) fn requests(
    model: &System,
    state: &State,
) -> impl Iterator<Item = (Message, Option<BrokerId>)> {
    let distinct = state.network.chunk_by(|one, other| one == other);
    let distinct = distinct.map(|copies| copies[0]);
    // A late request that the connection fence or an `assume` rule drops reaches no state machine, not even a follower's.
    let arriving = distinct.filter(move |message| !model.is_lost(&state.world, message));
    arriving.flat_map(|message| {
        let (coordinators, group) = if is_to_coordinator(&message) {
            (&state.coordinators[..], None)
        } else if matches!(message, Message::OffsetFetch(_)) {
            // There is one group coordinator, so the delivery names no broker.
            (&[][..], Some((message, None)))
        } else {
            (&[][..], None)
        };
        let deliveries = coordinators
            .iter()
            .map(move |to| (message, Some(to.broker)));
        deliveries.chain(group)
    })
}
