//! The states that wait to be expanded, in order.

use std::collections::VecDeque;
use std::ops::Range;

use super::state_buffer::{StateBuffer, StateBuffers};
use crate::storage::{Place, Spool, StorageError};

/// Consecutive states of one level: segments, as workers found them, so that no state is moved to join them. With a
/// spool, segments beyond its limit wait on disk.
pub(super) struct Frontier<S> {
    /// The number of the first waiting state.
    first: u64,
    segments: VecDeque<Segment<S>>,
    /// States of the first segment that no longer wait.
    skipped: usize,
    len: usize,
    /// States in memory.
    resident: usize,
    spool: Option<Spool<S>>,
}

enum Segment<S> {
    Resident(StateBuffer<S>),
    Spooled(Place),
}

impl<S> Segment<S> {
    fn len(&self) -> usize {
        match self {
            Segment::Resident(states) => states.len(),
            Segment::Spooled(place) => place.len(),
        }
    }

    fn resident(&self) -> Option<&StateBuffer<S>> {
        match self {
            Segment::Resident(states) => Some(states),
            Segment::Spooled(_) => None,
        }
    }
}

/// Consecutive waiting states that are in memory.
pub(super) struct Parents<'a, S> {
    numbers: Range<u64>,
    buffers: Vec<&'a StateBuffer<S>>,
    /// States of the first buffer that come before these.
    skip: usize,
}

impl<S> Parents<'_, S> {
    /// The states with their numbers.
    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &S)> {
        let states = self.buffers.iter().flat_map(|buffer| buffer.iter());
        self.numbers.clone().zip(states.skip(self.skip))
    }
}

impl<S> Frontier<S> {
    /// An empty frontier, whose first state will be number 0.
    pub(super) fn new(spool: Option<Spool<S>>) -> Self {
        Self {
            first: 0,
            segments: VecDeque::new(),
            skipped: 0,
            len: 0,
            resident: 0,
            spool,
        }
    }

    /// Empties the frontier; its first state will have this number.
    pub(super) fn restart(&mut self, first: u64) -> Result<(), StorageError> {
        self.first = first;
        self.segments.clear();
        self.skipped = 0;
        self.len = 0;
        self.resident = 0;
        self.spool.as_mut().map_or(Ok(()), Spool::clear)
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number of the first waiting state.
    pub(super) fn first(&self) -> u64 {
        self.first
    }

    /// The spool for `count` more states, if they do not fit in memory.
    pub(super) fn spills(&self, count: usize) -> Option<&Spool<S>> {
        let is_full = |spool: &&Spool<S>| self.resident + count > spool.keep();
        self.spool.as_ref().filter(is_full)
    }

    pub(super) fn push(&mut self, segment: StateBuffer<S>) -> Result<(), StorageError> {
        if segment.len() == 0 {
            return Ok(());
        }
        if let Some(spool) = self.spills(segment.len()) {
            self.push_spooled(segment.write(spool)?);
        } else {
            self.len += segment.len();
            self.resident += segment.len();
            self.segments.push_back(Segment::Resident(segment));
        }
        Ok(())
    }

    /// Adds states, of which any spilled ones are in the spool of [`Self::spills`].
    pub(super) fn extend(&mut self, mut states: StateBuffers<S>) -> Result<(), StorageError> {
        for place in states.spooled.drain(..) {
            self.push_spooled(place);
        }
        states.into_iter().try_for_each(|buffer| self.push(buffer))
    }

    fn push_spooled(&mut self, place: Place) {
        self.len += place.len();
        self.segments.push_back(Segment::Spooled(place));
    }

    /// The index of the segment with the waiting state at `position`, and the number of its states before that one.
    fn locate(&self, position: usize) -> (usize, usize) {
        let (mut index, mut skip) = (0, self.skipped + position);
        while let Some(segment) = self.segments.get(index)
            && segment.len() <= skip
        {
            skip -= segment.len();
            index += 1;
        }
        (index, skip)
    }

    /// The first position from `position` on that does not split a spilled segment, which would be decoded twice.
    pub(super) fn boundary(&self, position: usize) -> usize {
        let (index, skip) = self.locate(position);
        match self.segments.get(index) {
            Some(Segment::Spooled(place)) if skip > 0 => position + place.len() - skip,
            Some(_) | None => position,
        }
    }

    /// Passes the waiting states at these positions to `each`, in order. Spilled segments are decoded into `buffer`, one at a time.
    pub(super) fn visit(
        &self,
        mut positions: Range<usize>,
        buffer: &mut StateBuffer<S>,
        mut each: impl FnMut(&Parents<'_, S>) -> Result<(), StorageError>,
    ) -> Result<(), StorageError> {
        while !positions.is_empty() {
            let (index, skip) = self.locate(positions.start);
            let wanted = skip + positions.len();
            let (mut buffers, mut held) = (Vec::new(), 0);
            if let (Segment::Spooled(place), Some(spool)) = (&self.segments[index], &self.spool) {
                buffer.read(spool, *place)?;
                held = buffer.len();
                buffers.push(&*buffer);
            } else {
                let mut resident = self.segments.range(index..).map_while(Segment::resident);
                while held < wanted
                    && let Some(buffer) = resident.next()
                {
                    held += buffer.len();
                    buffers.push(buffer);
                }
            }
            let count = held.min(wanted) - skip;
            let first = self.first + positions.start as u64;
            each(&Parents {
                numbers: first..first + count as u64,
                buffers,
                skip,
            })?;
            positions.start += count;
        }
        Ok(())
    }

    /// The waiting states with their numbers, without the first `skip`, as far as they are in memory.
    pub(super) fn iter_from(&self, skip: usize) -> impl Iterator<Item = (u64, &S)> {
        // Numbers fit: the search stops before it runs out of them.
        let numbers = self.first + skip as u64..;
        let (index, skip) = self.locate(skip);
        let resident = self.segments.range(index..).map_while(Segment::resident);
        numbers.zip(resident.flat_map(StateBuffer::iter).skip(skip))
    }

    /// Removes the first `count` states, and returns the buffers of those in memory.
    pub(super) fn consume(&mut self, count: usize) -> Vec<StateBuffer<S>> {
        self.first += count as u64;
        self.len -= count;
        self.skipped += count;
        let mut buffers = Vec::new();
        while let Some(segment) = self.segments.front()
            && segment.len() <= self.skipped
        {
            self.skipped -= segment.len();
            if let Some(Segment::Resident(mut buffer)) = self.segments.pop_front() {
                self.resident -= buffer.len();
                buffer.clear();
                buffers.push(buffer);
            }
        }
        buffers
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::Spill;

    fn visited(frontier: &Frontier<u64>, positions: Range<usize>) -> Vec<(u64, u64)> {
        let mut seen = Vec::new();
        let each = |parents: &Parents<'_, u64>| {
            seen.extend(parents.iter().map(|(number, state)| (number, *state)));
            Ok(())
        };
        frontier
            .visit(positions, &mut StateBuffer::default(), each)
            .unwrap();
        seen
    }

    fn spool(directory: &std::path::Path, keep: usize) -> Spool<u64> {
        let spill = Spill::new(
            keep,
            |state: &u64, bytes| bytes.extend_from_slice(&state.to_le_bytes()),
            |bytes| Some(u64::from_le_bytes(bytes.try_into().ok()?)),
        );
        Spool::create(directory, "spool", keep, spill).unwrap()
    }

    #[test]
    fn duplicates_in_spilled_segments_are_skipped() {
        let directory = tempfile::tempdir().unwrap();
        let mut frontier = Frontier::new(Some(spool(directory.path(), 0)));
        for (states, left_out) in [([9, 0, 1], 0b001), ([9, 9, 9], 0b111), ([2, 9, 3], 0b010)] {
            let spool = frontier.spills(1).unwrap();
            let mut place = StateBuffer::from(states.to_vec()).write(spool).unwrap();
            place.left_out = left_out;
            frontier.push_spooled(place);
        }
        assert_eq!(visited(&frontier, 0..4), [(0, 0), (1, 1), (2, 2), (3, 3)]);
        assert_eq!(
            [0, 1, 2, 3, 4].map(|at| frontier.boundary(at)),
            [0, 2, 2, 4, 4]
        );
        drop(frontier.consume(3));
        assert_eq!(visited(&frontier, 0..1), [(3, 3)]);
    }

    fn numbers_follow_the_states(spool: Option<Spool<u64>>) {
        let mut frontier = Frontier::new(spool);
        for round in [10, 20] {
            frontier.restart(round).unwrap();
            let of = |states: &[u64]| -> Vec<_> { states.iter().map(|s| s + round).collect() };
            for segment in [&[0, 1, 2][..], &[], &[3], &[4, 5]] {
                frontier.push(of(segment).into()).unwrap();
            }
            for consumed in 0..=6 {
                assert_eq!(frontier.len(), 6 - consumed);
                for skip in 0..=frontier.len() {
                    for end in skip..=frontier.len() {
                        let first = round + (consumed + skip) as u64;
                        let expected: Vec<_> = (first..).take(end - skip).map(|n| (n, n)).collect();
                        assert_eq!(visited(&frontier, skip..end), expected);
                    }
                }
                if consumed < 6 {
                    drop(frontier.consume(1));
                }
            }
            assert!(frontier.is_empty() && frontier.segments.is_empty());
            assert_eq!(frontier.resident, 0);
        }
    }

    #[test]
    fn an_in_memory_frontier_numbers_states_in_order() {
        numbers_follow_the_states(None);
    }

    #[test]
    fn a_spilled_frontier_numbers_states_in_order_and_leaves_no_files() {
        let directory = tempfile::tempdir().unwrap();
        for keep in [0, 2, 3, 4, 100] {
            numbers_follow_the_states(Some(spool(directory.path(), keep)));
        }
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
    }
}
