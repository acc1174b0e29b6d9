//! The production consumer, fetching from a data partition as the broker does.

use super::Replica;
use crate::actors::Difference;
use fencepost::client::{Consumed, read_committed};
use fencepost::partition::{Fetched, Read};
use fencepost::types::{IsolationLevel, Offset};

impl Replica {
    /// Fetches and filters the batches in `from..upper`.
    pub(in crate::actors) fn consume(
        &self,
        (from, upper): (Offset, Offset),
        isolation: IsolationLevel,
    ) -> Result<Consumed, Difference> {
        let mut delivered = Vec::new();
        let mut position = from;
        while position < upper {
            let mut fetched = self.fetch(position, isolation)?;
            fetched
                .data
                .batches
                .retain(|batch| batch.next_offset() <= upper);
            let aborted = fetched.aborted_transactions.unwrap_or_default();
            let consumed = read_committed(position, &fetched.data.batches, &aborted)
                .map_err(|error| Difference::effect("consumer", error))?;
            delivered.extend(consumed.batches);
            if consumed.position <= position {
                break;
            }
            position = consumed.position;
        }
        // A consumer passes a compaction gap with the next batch, and the model's at once.
        if !self
            .batches()?
            .any(|batch| (position..upper).contains(&batch.base_offset()))
        {
            position = position.max(upper);
        }
        Ok(Consumed {
            batches: delivered,
            position,
        })
    }

    fn fetch(&self, from: Offset, isolation: IsolationLevel) -> Result<Fetched, Difference> {
        let core = self.core()?;
        let mut read = core.read(from, isolation, usize::MAX);
        loop {
            match read.map_err(|error| Difference::effect("fetch", error))? {
                Read::Held(fetched) => return Ok(fetched),
                Read::Stored(range) => {
                    let stored = self.evicted.iter();
                    let stored = stored.filter(|batch| {
                        (range.from()..range.below()).contains(&batch.base_offset())
                    });
                    read = core.read_stored(&range, stored.cloned().collect());
                }
            }
        }
    }
}
