//! Compares the Fetch response for every start offset and every end.
//!
//! Production finds the end with its own byte limit. Each end is requested twice: with the smallest limit that reaches it, and with
//! the largest that does not pass it.

use super::production::Production;
use super::text;
use crate::equivalence::errors::name;
use crate::equivalence::mismatch::{Mismatch, compare, compare_lists};
use fencepost::batch::RecordBatch;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{Fetched, Read, StoredRange};
use fencepost_lockstep::map::{self, Unmapped};
use fencepost_spec::actors::partition::{AbortedTxn, Partition, Record};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::{IsolationLevel, Offset};
use std::ops::Range;

/// Both sides, whose logs are equal. The model is in production's units.
pub(super) struct Logs<'a> {
    pub model: &'a Partition,
    pub production: &'a Production,
}

#[derive(Clone, Copy)]
struct Fetch {
    from: Offset,
    isolation: IsolationLevel,
    max_bytes: usize,
}

impl Logs<'_> {
    /// Returns the number of responses.
    pub(super) fn compare_fetches(&self, rules: &ProtocolRules) -> Result<u64, Mismatch> {
        let mut count = 0;
        for isolation in [
            IsolationLevel::ReadCommitted,
            IsolationLevel::ReadUncommitted,
        ] {
            let bound = self.model.upper_bound(&rules.fetch, isolation);
            let bound = bound.expect("the model's leader has recovered").upper;
            for from in (0..=self.model.log_end.0).map(Offset) {
                count += self.compare_from(from, isolation, bound)?;
            }
            self.compare_out_of_range(isolation)?;
        }
        Ok(count)
    }

    fn compare_from(
        &self,
        from: Offset,
        isolation: IsolationLevel,
        bound: Offset,
    ) -> Result<u64, Mismatch> {
        let readable = self.readable(from, bound);
        let batches = &self.production.disk.batches;
        let mut count = 0;
        let mut bytes = 0;
        // A fetch with nothing to read has one response, which is empty.
        for end in (readable.start + 1).min(readable.end)..=readable.end {
            let returned = readable.start..end;
            bytes += batches[returned.clone()].last().map_or(0, size);
            // The first batch is returned whatever the limit, so that a consumer makes progress.
            let smallest = if returned.len() > 1 { bytes } else { 0 };
            let next = batches[end..readable.end].first();
            let largest = next.map_or(usize::MAX, |next| bytes + size(next) - 1);
            for max_bytes in [smallest, largest] {
                let fetch = Fetch {
                    from,
                    isolation,
                    max_bytes,
                };
                self.compare_response(fetch, returned.clone())
                    .map_err(|it| it.during(describe(fetch)))?;
                count += 1;
            }
        }
        Ok(count)
    }

    /// The indices of the batches that a fetch without a limit returns.
    fn readable(&self, from: Offset, bound: Offset) -> Range<usize> {
        let batches = &self.production.disk.batches;
        let (from, mut bound) = (map::offset(from), map::offset(bound));
        // A fetch from the segments ends where the batches in memory begin. The model's may end anywhere.
        let in_memory = self.production.partition.log().held_from();
        if from < in_memory {
            bound = bound.min(in_memory);
        }
        let start = batches.partition_point(|it| it.next_offset() <= from);
        start
            ..batches
                .partition_point(|it| it.next_offset() <= bound)
                .max(start)
    }

    fn compare_response(&self, fetch: Fetch, returned: Range<usize>) -> Result<(), Mismatch> {
        let fetched = self.read(fetch).map_err(|it| Mismatch::failure(name(it)))?;
        let batches = &self.production.disk.batches[returned.clone()];
        let offsets = |it: &RecordBatch| format!("{} to {}", it.base_offset(), it.last_offset());
        compare_lists("the batches", batches, &fetched.data.batches, offsets)?;
        let last = batches.last().map(RecordBatch::next_offset);
        let end = last.unwrap_or(map::offset(fetch.from));
        compare("the end of the data", end, fetched.data.upper)?;
        let high_watermark = map::offset(self.model.high_watermark);
        compare("the high watermark", high_watermark, fetched.high_watermark)?;
        let stable = map::offset(self.model.last_stable_offset());
        compare("the last stable offset", stable, fetched.last_stable_offset)?;
        compare("the log start offset", 0, fetched.log_start_offset.get())?;

        let is_listed = fetch.isolation == IsolationLevel::ReadCommitted;
        let has_list = fetched.aborted_transactions.is_some();
        compare(
            "whether aborted transactions are listed",
            is_listed,
            has_list,
        )?;
        let Some(listed) = &fetched.aborted_transactions else {
            return Ok(());
        };
        let mut expected = self.model.aborted_in(fetch.from, map::spec_offset(end)?);
        expected.sort_by_cached_key(|it| appearance(it, &self.model.log[returned.clone()]));
        let listed = listed.iter().map(|it| {
            Ok(AbortedTxn {
                producer_id: map::spec_producer_id(it.producer_id)?,
                first: map::spec_offset(it.first_offset)?,
                last: map::spec_offset(it.last_offset)?,
            })
        });
        let listed: Vec<_> = listed.collect::<Result<_, Unmapped>>()?;
        compare_lists(
            "the aborted transactions",
            &expected,
            &listed,
            text::aborted,
        )
    }

    fn compare_out_of_range(&self, isolation: IsolationLevel) -> Result<(), Mismatch> {
        let fetch = Fetch {
            from: self.model.log_end.next(),
            isolation,
            max_bytes: usize::MAX,
        };
        let error = self.read(fetch).err().unwrap_or(ErrorCode::None);
        compare_lists(
            "the error",
            &[ErrorCode::OffsetOutOfRange],
            &[error],
            |it| name(*it),
        )
        .map_err(|it| it.during(describe(fetch)))
    }

    /// Reads as the broker does.
    fn read(&self, fetch: Fetch) -> Result<Fetched, ErrorCode> {
        let partition = &self.production.partition;
        let (from, isolation) = (map::offset(fetch.from), map::isolation(fetch.isolation));
        let mut read = partition.read(from, isolation, fetch.max_bytes)?;
        if let Read::Stored(range) = read {
            read = partition.read_stored(&range, self.read_segments(&range))?;
        }
        match read {
            Read::Held(fetched) => Ok(fetched),
            // Only compaction makes a second read necessary.
            Read::Stored(_) => Err(ErrorCode::KafkaStorageError),
        }
    }

    fn read_segments(&self, range: &StoredRange) -> Vec<RecordBatch> {
        let stored = self.production.disk.batches.iter();
        let stored = stored.skip_while(|it| it.next_offset() <= range.from());
        let (mut batches, mut bytes) = (Vec::new(), 0);
        for batch in stored.take_while(|it| it.next_offset() <= range.below()) {
            bytes += size(batch);
            if bytes > range.max_bytes() && !batches.is_empty() {
                break;
            }
            batches.push(batch.clone());
        }
        batches
    }
}

/// Production lists aborted transactions by their first batch or marker in the response, and then the others by producer ID.
fn appearance(aborted: &AbortedTxn, returned: &[Record]) -> (usize, AbortedTxn) {
    let is_own = |record: &Record| {
        record.identity.producer_id == aborted.producer_id
            && (aborted.first..=aborted.last).contains(&record.offset)
    };
    let position = returned.iter().position(is_own);
    (position.unwrap_or(usize::MAX), *aborted)
}

fn size(batch: &RecordBatch) -> usize {
    batch.bytes().len()
}

fn describe(fetch: Fetch) -> String {
    let isolation = match fetch.isolation {
        IsolationLevel::ReadUncommitted => "read_uncommitted",
        IsolationLevel::ReadCommitted => "read_committed",
    };
    let limit = match fetch.max_bytes {
        usize::MAX => "no limit".to_owned(),
        bytes => format!("a limit of {bytes} bytes"),
    };
    format!(
        "a {isolation} consumer fetches from offset {} with {limit}",
        fetch.from.0
    )
}
