//! The production consumer, fetching from a data partition as the broker does.

use super::Replica;
use crate::actors::Difference;
use fencepost::client::{Consumed, read_committed};
use fencepost::partition::{Fetched, Read};
use fencepost::types::{IsolationLevel, Offset};

impl Replica {
    /// Fetches and filters the batches in `from..upper`, with the byte limit that those batches fill.
    pub(in crate::actors) fn consume(
        &self,
        (from, upper): (Offset, Offset),
        isolation: IsolationLevel,
    ) -> Result<Consumed, Difference> {
        let mut delivered = Vec::new();
        let mut position = from;
        loop {
            let wanted = self.batches()?;
            let wanted = wanted.filter(|batch| (position..upper).contains(&batch.base_offset()));
            let max_bytes = wanted.map(|batch| batch.bytes().len()).sum();
            if max_bytes == 0 {
                // A consumer passes a compaction gap with the next batch, and the model's at once.
                position = position.max(upper);
                break;
            }
            let fetched = self.fetch(position, isolation, max_bytes)?;
            let aborted = fetched.aborted_transactions.unwrap_or_default();
            let consumed = read_committed(position, &fetched.data.batches, &aborted)
                .map_err(|error| Difference::effect("consumer", error))?;
            delivered.extend(consumed.batches);
            if consumed.position <= position {
                break;
            }
            position = consumed.position;
        }
        Ok(Consumed {
            batches: delivered,
            position,
        })
    }

    fn fetch(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        max_bytes: usize,
    ) -> Result<Fetched, Difference> {
        let core = self.core()?;
        let mut read = core.read(from, isolation, max_bytes);
        loop {
            match read.map_err(|error| Difference::effect("fetch", error))? {
                Read::Held(fetched) => return Ok(fetched),
                Read::Stored(range) => {
                    let stored = self.evicted.iter();
                    let stored = stored.filter(|batch| {
                        (range.from()..range.below()).contains(&batch.base_offset())
                    });
                    // The harness stands in for the segments, whose reader applies the limit.
                    let mut bytes = 0;
                    let within_limit = stored.take_while(|batch| {
                        bytes += batch.bytes().len();
                        bytes <= range.max_bytes()
                    });
                    read = core.read_stored(&range, within_limit.cloned().collect());
                }
            }
        }
    }
}
