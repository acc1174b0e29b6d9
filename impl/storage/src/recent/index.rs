//! Where a segment's recently written batches are, so that a fetch can select them without reading the file.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, Instant};

use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use super::range::{Placed, RecentRange};
use super::watch::FileWatch;

/// A reader can hide from the watch with `O_NOATIME`, as some backup programs do. This limits the time in which that matters.
const MAX_AGE: Duration = Duration::from_secs(30);
/// The batches that all partitions together may index: 3 GB of 16 KiB batches, in about 8 MB of memory.
const CAPACITY: usize = 200_000;

/// Consecutive batches that one checkpoint wrote.
#[derive(Debug)]
struct Run {
    written: Instant,
    batches: Vec<Placed>,
}

/// Owns the runs of all segments, and drops the oldest.
#[derive(Debug, Default)]
pub(crate) struct Budget(Mutex<Kept>);

#[derive(Debug, Default)]
struct Kept {
    runs: VecDeque<Arc<Run>>,
    batches: usize,
}

impl Budget {
    fn keep(&self, run: Arc<Run>) {
        let mut kept = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        kept.batches += run.batches.len();
        kept.runs.push_back(run);
        while kept.batches > CAPACITY
            && let Some(oldest) = kept.runs.pop_front()
        {
            kept.batches -= oldest.batches.len();
        }
    }
}

/// The last batches of a segment, as far as they were written under one watch.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentBatches {
    watch: Option<Arc<FileWatch>>,
    /// Oldest first.
    runs: Vec<Weak<Run>>,
    /// The batches of the run that is being written.
    writing: Vec<Placed>,
}

/// The index is a cache, so it does not distinguish two segments.
impl PartialEq for RecentBatches {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for RecentBatches {}

impl RecentBatches {
    /// The watch under which to write. Unless the current one is intact, this forgets all batches and begins another.
    pub(crate) fn watch(
        &mut self,
        begin: impl FnOnce() -> Option<FileWatch>,
    ) -> Option<Arc<FileWatch>> {
        if !self.watch.as_ref().is_some_and(|it| it.is_intact()) {
            *self = Self {
                watch: begin().map(Arc::new),
                ..Self::default()
            };
        }
        self.watch.clone()
    }

    /// Adds a batch that is written at `position`, after records that end at `previous_end`.
    pub(crate) fn push(&mut self, batch: &RecordBatch, position: u64, previous_end: Offset) {
        if self.watch.is_some() {
            self.writing.push(Placed::of(batch, position, previous_end));
        }
    }

    /// Makes the pushed batches available, once they are in the file.
    pub(crate) fn finish_run(&mut self, budget: &Budget) {
        if self.writing.is_empty() {
            return;
        }
        let mut batches = std::mem::take(&mut self.writing);
        batches.shrink_to_fit();
        let written = Instant::now();
        let run = Arc::new(Run { written, batches });
        self.runs
            .retain(|it| it.upgrade().is_some_and(|it| it.is_recent(written)));
        self.runs.push(Arc::downgrade(&run));
        budget.keep(run);
    }

    /// The batches that [`crate::Reader::read`] would return. `None` unless there are some, and all are recent.
    pub(crate) fn select(
        &self,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        now: Instant,
    ) -> Option<RecentRange> {
        let (mut selected, mut bytes) = (Vec::<Placed>::new(), 0);
        let runs = self.runs.iter().filter_map(Weak::upgrade);
        'runs: for run in runs.filter(|it| it.is_recent(now)) {
            let first = run.batches.partition_point(|it| it.next_offset() <= from);
            for batch in &run.batches[first..] {
                bytes += batch.bytes();
                let is_next = match selected.last() {
                    Some(last) => batch.follows(last) && bytes <= max_bytes,
                    None => batch.is_first_after(from),
                };
                if !is_next || batch.next_offset() > below {
                    break 'runs;
                }
                selected.push(*batch);
            }
        }
        RecentRange::new(self.watch.as_ref()?, selected)
    }
}

impl Run {
    fn is_recent(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.written) <= MAX_AGE
    }
}
