//! Inputs for which the model has no step: the stale responses that it prunes, and timers on either side of their deadline.
//!
//! Each is applied to a copy of every state machine that a step has changed, so the state space does not grow.

use super::{Production, StepFrame};
use crate::actors::Difference;
use fencepost_spec::system::Actors;
use std::sync::Arc;

impl Production {
    /// Probes the state after a step from `before`. `model` is the model's state after the same step.
    pub(crate) fn probe(
        &self,
        before: &Self,
        frame: &StepFrame<'_>,
        model: &Actors,
    ) -> Result<(), Difference> {
        for (after, before) in changed(&self.brokers, &before.brokers) {
            after.probe_stale_responses(before)?;
            after.probe_late_callbacks()?;
            after.probe_rare_errors(before)?;
            after.probe_marker_shapes(before)?;
            after.probe_timers(&model.coordinators[usize::from(after.id.0)], frame.rules)?;
        }
        for (after, before) in changed(&self.replicas, &before.replicas) {
            after.probe(before)?;
        }
        for (after, before) in changed(self.offsets.as_slice(), before.offsets.as_slice()) {
            after.probe(before)?;
        }
        for (after, before) in changed(&self.clients, &before.clients) {
            after.probe(before, frame)?;
        }
        Ok(())
    }
}

fn changed<'a, T>(
    after: &'a [Arc<T>],
    before: &'a [Arc<T>],
) -> impl Iterator<Item = (&'a T, &'a T)> {
    let pairs = after.iter().zip(before);
    pairs
        .filter(|(a, b)| !Arc::ptr_eq(a, b))
        .map(|(a, b)| (&**a, &**b))
}
