//! The application of a two-phase producer, which follows the external transaction manager (KIP-939).

use super::{Running, StepContext};
use crate::actors::Difference;
use crate::map;
use fencepost::client::{State, TwoPhaseInput};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::types::*;

impl Running {
    /// Prepares the transaction, or applies the decision if it is prepared.
    pub(super) fn prepare_or_end(
        &mut self,
        context: &mut StepContext<'_>,
    ) -> Result<(), Difference> {
        let decision = context.manager.decision_for((context.index, self.txn));
        if let Some(result) = decision
            && self.core.is_prepared()
        {
            return self.end(context, result);
        }
        self.drive_any(context, TwoPhaseInput::PrepareTransaction)
    }

    /// Handles an InitProducerId response with an open transaction, and completes that. As in the KIP, the manager stores a
    /// producer ID and epoch only for a transaction that it commits.
    pub(super) fn take_over(
        &mut self,
        context: &mut StepContext<'_>,
        (producer, ongoing): (Identity, Identity),
    ) -> Result<(), Difference> {
        let resumed = TwoPhaseInput::Resumed {
            producer: map::identity(producer)?,
            ongoing: map::identity(ongoing)?,
        };
        self.drive_any(context, resumed)?;
        let stored = Some(ongoing).filter(|it| context.manager.has_committed(*it));
        let complete = TwoPhaseInput::CompleteTransaction(stored.map(map::identity).transpose()?);
        self.drive_any(context, complete)?;
        self.ending = true;
        self.takeover = match self.core.state() {
            State::CommittingTransaction => Outcome::CommitRequested,
            _ => Outcome::AbortRequested,
        };
        Ok(())
    }

    /// Whether it is ending an earlier instance's transaction.
    pub(super) fn is_taking_over(&self) -> bool {
        matches!(
            self.takeover,
            Outcome::CommitRequested | Outcome::AbortRequested
        )
    }
}
