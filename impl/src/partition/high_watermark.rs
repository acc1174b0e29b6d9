//! The high watermark, the last stable offset, and the responses that wait for them to move.

use super::{CompletedTxn, Effect, Partition};
use crate::types::Offset;

impl Partition {
    /// Below it, every record is replicated.
    #[must_use]
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The first offset of the earliest transaction that is open or has an unreplicated marker. It is at most the high
    /// watermark, and at least the log start offset, because DeleteRecords may cut into an open transaction.
    #[must_use]
    pub fn last_stable_offset(&self) -> Offset {
        let open = self
            .producers
            .latest()
            .ongoing()
            .next()
            .map(|(first, _)| first);
        let unreplicated = self.unreplicated.keys().next().copied();
        [open, unreplicated]
            .into_iter()
            .flatten()
            .fold(self.high_watermark, Offset::min)
            .max(self.log.start_offset())
    }

    /// Moves the high watermark forward, never past the log end and never back.
    pub(super) fn replicated(&mut self, up_to: Offset) -> Vec<Effect> {
        let reached = up_to.min(self.log.end_offset());
        if reached <= self.high_watermark {
            return Vec::new();
        }
        self.high_watermark = reached;
        self.producers.replicate(reached);
        self.keep_unreplicated(|completed| completed.last_offset >= reached);
        let responses = self.waiting.take_reached(reached).into_iter();
        responses
            .map(|(request, response)| Effect::Reply {
                request,
                answer: response,
            })
            .collect()
    }

    /// Drops completed transactions that no longer hold back the last stable offset.
    pub(super) fn keep_unreplicated(&mut self, keep: impl Fn(&CompletedTxn) -> bool) {
        let dropped: Vec<Offset> = self
            .unreplicated
            .values()
            .filter(|completed| !keep(completed))
            .map(|completed| completed.first_offset)
            .collect();
        for first_offset in dropped {
            self.unreplicated.remove(&first_offset);
        }
    }
}
