//! Markers that no coordinator has sent: the node must admit exactly those that the model does.

use super::Comparison;
use crate::Mismatch;
use crate::actors::Production;
use crate::report::mismatch::same;
use fencepost_spec::actors::coordinator::{Coordinator, Stage};
use fencepost_spec::message::Message;
use fencepost_spec::system::{Action, Actors, Fault, State, World};
use fencepost_spec::types::PartitionIndex;

impl Comparison {
    /// Compares the decisions on each marker that an operator or an arbitrary client may send to a data partition now.
    pub(crate) fn compare_admissions(
        &self,
        state: &State,
        production: impl FnOnce() -> Production,
    ) -> Result<(), (Action, Mismatch)> {
        let repair = &self.model.rules.repair;
        let has_rules =
            repair.operator_marker_asks_coordinator && repair.operator_marker_keeps_epochs;
        let has_sender =
            state.budgets.has(Fault::OperatorMarker) || state.budgets.has(Fault::ArbitraryClient);
        if !self.compares || !has_rules || !has_sender {
            return Ok(());
        }
        let Some(leader) = state.world.leader() else {
            return Ok(());
        };
        let production = production();
        let mut actions = Vec::new();
        self.model.candidates(state, &mut actions);
        for action in actions {
            let (partition, forged) = match action {
                Action::OperatorMarker(partition) => (partition, None),
                Action::ArbitraryRequest {
                    message: Message::WriteTxnMarkers(marker),
                    ..
                } => (marker.partition, Some(marker)),
                _ => continue,
            };
            if !has_logged_view(&state.world, leader, partition) {
                continue;
            }
            let admits = production.admits_marker(leader.broker, partition, forged.as_ref());
            let expected = !self.model.rejects_operator_marker(&state.world, &action);
            if let Some(admits) = admits.map_err(|difference| (action, difference.into()))? {
                same("whether the leader admits the marker", expected, admits)
                    .map_err(|mismatch| (action, mismatch))?;
            }
        }
        Ok(())
    }
}

/// Whether the coordinator's cache says of this partition what the transaction log says. The model reads the log, and the node the
/// cache, which lags during an append and drops a partition once it has its marker.
fn has_logged_view(state: &Actors, leader: &Coordinator, partition: PartitionIndex) -> bool {
    let mut slots = leader.slots.iter().zip(&state.log.committed);
    slots.all(|(slot, logged)| match slot.pending.map(|it| it.stage) {
        None => slot.metadata.map(|it| it.state) == logged.map(|it| it.state),
        Some(Stage::WritingMarkers { awaiting, .. }) => awaiting.contains(partition),
        Some(Stage::Appending(_) | Stage::Abandoned) => false,
    })
}
