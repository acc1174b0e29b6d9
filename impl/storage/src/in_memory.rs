//! A compaction pass over batches in memory, with the cleaner's own filter and default settings.

use std::io;

use fencepost::batch::RecordBatch;
use fencepost::partition::Partition;
use fencepost::types::{Offset, Timestamp};

use crate::metadata::Config;
use crate::options::Options;
use crate::segments::Filter;
use crate::settings::Defaults;

/// What a pass leaves of one batch.
#[derive(Clone, Debug)]
pub struct Cleaned {
    /// What remains, or `None` if the batch is removed.
    pub batch: Option<RecordBatch>,
    /// Whether an earlier batch of its transaction remains. If not, an abort marker's entry leaves the transaction index.
    pub follows_retained_batch: bool,
}

/// Compacts `batches`, a prefix of the partition's log below its last stable offset.
///
/// # Errors
/// A batch cannot be rewritten.
pub fn compact_in_memory(
    partition: &Partition,
    batches: &[RecordBatch],
    now: Timestamp,
) -> io::Result<Vec<Cleaned>> {
    let defaults = Defaults {
        options: Options::default(),
        config: Config::new(),
        producer_check_ms: i64::MAX,
    };
    let limits = defaults.with(None, None).compaction(now, usize::MAX);
    let end = batches
        .last()
        .map_or(Offset::ZERO, RecordBatch::next_offset);
    // Segments hold only replicated batches, so the cleaner never relies on a batch that may be truncated.
    let stored = partition.checkpoint();
    let producers = stored.snapshot.map(|it| it.producers).unwrap_or_default();
    let log_end = stored.log_end_offset;
    let mut filter = Filter::new(end, log_end, partition.aborted(), producers, &limits);
    for batch in batches {
        filter.index(batch, Offset::ZERO)?;
    }
    let clean = |batch: &RecordBatch| {
        let producer = batch.producer();
        Ok(Cleaned {
            follows_retained_batch: producer.is_some_and(|it| filter.has_records(it.producer_id)),
            batch: filter.apply(batch)?,
        })
    };
    batches.iter().map(clean).collect()
}
