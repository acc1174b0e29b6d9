//! A client step on both sides.

use super::Comparison;
use super::messages::{consume, same_messages};
use crate::actors::{ClientOutput, Excluded, has_own_clients};
use crate::{Counters, Exclusion, Mismatch};
use fencepost_spec::actors::{Out, Step};
use fencepost_spec::system::{Action, State};
use fencepost_spec::types::ProducerIndex;

const OTHER_CLIENT: Excluded = Excluded {
    what: "Fencepost's own producer",
    reason: "the scenario names a client library or polls a partition, so the model's producer sends the requests to both sides",
};

impl Comparison {
    /// Takes the step on the model's client, compares the messages that both clients send, and returns the model's state.
    pub(crate) fn client_step(
        &self,
        before: &State,
        action: &Action,
        (index, output): (ProducerIndex, ClientOutput),
        counters: &mut Counters,
    ) -> Result<State, Mismatch> {
        let mut then = before.clone();
        consume(&mut then, action);
        let mut out = Out::default();
        let ctx = self.model.client_context(&before.world, index);
        let producer = &mut then.producers[usize::from(index.0)];
        if producer.take(&ctx, action, &mut out) == Step::NotEnabled {
            return Err(Mismatch::Refused(
                "the model's client step is not enabled".to_owned(),
            ));
        }
        for gap in &output.gaps {
            counters.record(Exclusion::Client(*gap));
        }
        let expected = out.messages.to_vec();
        let is_left_out = output.gaps.iter().any(|gap| gap.leaves_out());
        if !has_own_clients(&self.model.scenario, &self.model.rules) {
            counters.record(Exclusion::Adapted(OTHER_CLIENT));
        } else if self.compares && !is_left_out {
            same_messages(expected, output.messages)?;
        }
        then.network.extend(out.messages);
        Ok(then)
    }
}
