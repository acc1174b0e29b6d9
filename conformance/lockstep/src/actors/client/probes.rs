//! Stale responses at a producer.

use super::Client;
use crate::actors::{Difference, StepFrame, expect_ignored};
use fencepost::error_code::ErrorCode;

impl Client {
    /// Delivers a late success and a late error for each batch that this step has completed or expired.
    pub(in crate::actors) fn probe(
        &self,
        before: &Self,
        frame: &StepFrame<'_>,
    ) -> Result<(), Difference> {
        let (Self::Running(after), Self::Running(before)) = (self, before) else {
            return Ok(());
        };
        for sent in &before.sent {
            if after.sent.iter().any(|it| it.batch == sent.batch) {
                continue;
            }
            for code in [ErrorCode::None, ErrorCode::InvalidProducerEpoch] {
                let input = sent.response(frame.topics(), code);
                expect_ignored("a stale Produce response", &after.core, |core| {
                    core.step(input)
                })?;
            }
        }
        Ok(())
    }
}
