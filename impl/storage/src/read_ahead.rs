//! Reads a lagging consumer's next batches while it receives the previous ones.
//!
//! A result is served once, to a read with the same offset and limit, and only if the log has not been truncated or compacted since.
//! It has passed the same checks as any other read.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use fencepost::types::Offset;

use crate::verified::Verified;

/// The memory for all results.
const CAPACITY: usize = 64 << 20;
/// A result may be evicted after this many later plans. Evicting it sooner would let many consumers displace each other's results.
const ABANDONED_AFTER: u64 = 256;

/// Identifies a log's content from one truncation or compaction to the next.
#[derive(Clone, Debug, Default)]
pub(crate) struct Generation(Arc<()>);

impl PartialEq for Generation {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

/// The arguments of a read.
#[derive(Debug, PartialEq)]
pub(crate) struct Key {
    pub(crate) log: Generation,
    pub(crate) from: Offset,
    pub(crate) max_bytes: usize,
}

#[derive(Debug)]
pub(crate) struct Planned {
    pub(crate) key: Key,
    number: u64,
    /// Filled by the thread that needs it first, so that no batch is read twice. Empty if the read failed.
    pub(crate) batches: OnceLock<Verified>,
}

/// The planned reads of all partitions.
#[derive(Debug, Default)]
pub(crate) struct Plans(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    /// Oldest first.
    planned: VecDeque<Arc<Planned>>,
    bytes: usize,
    attempts: u64,
}

impl Queue {
    fn remove(&mut self, index: usize) -> Option<Arc<Planned>> {
        let removed = self.planned.remove(index)?;
        self.bytes -= removed.key.max_bytes;
        Some(removed)
    }
}

impl Plans {
    /// `None` if there is no memory for the result.
    pub(crate) fn add(&self, key: Key) -> Option<Arc<Planned>> {
        let mut queue = self.lock();
        queue.attempts += 1;
        let number = queue.attempts;
        let is_abandoned = |oldest: &Arc<Planned>| number - oldest.number > ABANDONED_AFTER;
        while queue.planned.front().is_some_and(is_abandoned) {
            queue.remove(0);
        }
        if key.max_bytes > CAPACITY - queue.bytes {
            return None;
        }
        queue.bytes += key.max_bytes;
        let planned = Arc::new(Planned {
            key,
            number,
            batches: OnceLock::new(),
        });
        queue.planned.push_back(Arc::clone(&planned));
        Some(planned)
    }

    pub(crate) fn take(&self, key: &Key) -> Option<Arc<Planned>> {
        let mut queue = self.lock();
        let index = queue.planned.iter().position(|it| it.key == *key)?;
        queue.remove(index)
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_abandoned_plan_makes_room_for_another() {
        let (plans, log) = (Plans::default(), Generation::default());
        let key = |offset| Key {
            log: log.clone(),
            from: Offset::new(offset),
            max_bytes: CAPACITY / 2,
        };
        assert!(plans.add(key(0)).is_some() && plans.add(key(1)).is_some());
        assert!(plans.add(key(2)).is_none());
        assert!(plans.take(&key(1)).is_some() && plans.take(&key(1)).is_none());
        assert!(plans.add(key(2)).is_some());

        let rejected = (0..ABANDONED_AFTER).take_while(|_| plans.add(key(3)).is_none());
        assert_eq!(rejected.count() as u64, ABANDONED_AFTER - 3);
        assert!(plans.take(&key(0)).is_none() && plans.take(&key(2)).is_some());
    }
}
