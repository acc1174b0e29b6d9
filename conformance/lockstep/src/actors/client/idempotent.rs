//! The application of a producer without a transactional ID.

use super::{Ended, Running, StepContext};
use crate::actors::Difference;
use fencepost::client::{BatchId, Call, Input, State};
use fencepost::error_code::ErrorCode;
use fencepost_spec::actors::producer::Phase;
use fencepost_spec::types::PartitionIndex;

impl Running {
    /// Runs the script until it needs a response. It sends one more batch during an epoch bump, which the client must hold.
    pub(super) fn proceed_idempotent(
        &mut self,
        context: &mut StepContext<'_>,
    ) -> Result<Option<Ended>, Difference> {
        if self.core.state() == State::FatalError {
            return Ok(Some(Ended::Closed(Phase::Fatal)));
        }
        let workload = context.workload;
        while self.core.state() == State::Ready {
            let is_sent = usize::from(self.item) == workload.items.len();
            let is_flushed = is_sent && self.sent.is_empty() && !self.waits();
            if is_flushed || workload.transactions == 0 {
                return Ok(Some(Ended::Closed(Phase::Done)));
            }
            if !self.next_item(context)? {
                break;
            }
        }
        Ok(None)
    }

    /// Brings a producer that has just received its seeded producer ID to the seeded sequence, by having that many records
    /// acknowledged.
    pub(super) fn skip_seeded_records(
        &mut self,
        context: &StepContext<'_>,
    ) -> Result<(), Difference> {
        let identity = self.identity()?;
        let Some((_, last)) = context.seeded.filter(|it| Some(it.0) == identity) else {
            return Ok(());
        };
        let (partition, batch) = (
            context.topics.partition(PartitionIndex(0)),
            BatchId(u64::MAX),
        );
        // Their number may exceed a batch's.
        for count in [last.0, 1].into_iter().filter(|it| *it > 0) {
            self.core.step(Input::Call(Call::Send {
                partition: partition.clone(),
                batch,
                count,
            }));
            self.core.step(Input::BatchAnswered {
                partition: partition.clone(),
                batch,
                code: ErrorCode::None,
            });
        }
        Ok(())
    }
}
