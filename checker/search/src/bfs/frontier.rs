//! The states that wait to be expanded, in order.

use std::collections::VecDeque;

use super::room::Room;
use crate::storage::{Codec, Packed, Place, Spool, StorageError};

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
    Resident(Room<S>),
    Spooled(Place),
}

impl<S> Segment<S> {
    fn len(&self) -> usize {
        match self {
            Segment::Resident(states) => states.len(),
            Segment::Spooled(place) => place.states,
        }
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

    /// The codec for `count` more states, if they do not fit in memory.
    pub(super) fn spills(&self, count: usize) -> Option<&Codec<S>> {
        let is_full = |spool: &&Spool<S>| self.resident + count > spool.keep();
        self.spool.as_ref().filter(is_full).map(Spool::codec)
    }

    pub(super) fn push(&mut self, segment: Room<S>) -> Result<(), StorageError> {
        if segment.len() == 0 {
            return Ok(());
        }
        if let Some(codec) = self.spills(segment.len()) {
            return self.push_packed(&codec.encode(segment.iter()));
        }
        self.len += segment.len();
        self.resident += segment.len();
        self.segments.push_back(Segment::Resident(segment));
        Ok(())
    }

    /// Adds a segment that was encoded with the codec of [`Self::spills`].
    pub(super) fn push_packed(&mut self, packed: &Packed) -> Result<(), StorageError> {
        let spool = self.spool.as_mut().expect("only a spool has a codec");
        self.segments
            .push_back(Segment::Spooled(spool.append(packed)?));
        self.len += packed.states;
        Ok(())
    }

    /// Loads the first `count` waiting states into memory.
    pub(super) fn load(&mut self, count: usize) -> Result<(), StorageError> {
        self.load_with(count, |codec, segments| {
            let unpack = |packed| Room::default().unpack(codec, packed);
            segments.iter().map(unpack).collect()
        })
    }

    /// As [`Self::load`], with a function that decodes the segments, in order.
    pub(super) fn load_with(
        &mut self,
        count: usize,
        unpack: impl FnOnce(&Codec<S>, &[Packed]) -> Result<Vec<Room<S>>, StorageError>,
    ) -> Result<(), StorageError> {
        let Some(spool) = &mut self.spool else {
            return Ok(());
        };
        let (mut spooled, mut packed) = (Vec::new(), Vec::new());
        let mut seen = 0;
        for segment in &mut self.segments {
            if seen >= self.skipped + count {
                break;
            }
            seen += segment.len();
            if let Segment::Spooled(place) = segment {
                packed.push(spool.read(*place)?);
                spooled.push(segment);
            }
        }
        if packed.is_empty() {
            return Ok(());
        }
        for (segment, room) in spooled.into_iter().zip(unpack(spool.codec(), &packed)?) {
            self.resident += room.len();
            *segment = Segment::Resident(room);
        }
        Ok(())
    }

    /// The waiting states with their numbers, without the first `skip`, as far as they are in memory.
    pub(super) fn iter_from(&self, skip: usize) -> impl Iterator<Item = (u64, &S)> {
        // Numbers fit: the search stops before it runs out of them.
        let numbers = self.first + skip as u64..;
        let mut skip = self.skipped + skip;
        let mut segments = self.segments.iter();
        while let Some(segment) = segments.clone().next()
            && segment.len() <= skip
        {
            skip -= segment.len();
            segments.next();
        }
        let resident = segments.map_while(|segment| match segment {
            Segment::Resident(room) => Some(room.iter()),
            Segment::Spooled(_) => None,
        });
        numbers.zip(resident.flatten().skip(skip))
    }

    /// Skips `count` states and loads the next.
    pub(super) fn skip_to(&mut self, count: usize) -> Result<(), StorageError> {
        self.load(count + 1)?;
        drop(self.consume(count));
        Ok(())
    }

    /// Removes the first `count` states, which are in memory, and returns their buffers.
    pub(super) fn consume(&mut self, count: usize) -> Vec<Room<S>> {
        self.first += count as u64;
        self.len -= count;
        self.skipped += count;
        let mut rooms = Vec::new();
        while let Some(segment) = self.segments.front()
            && segment.len() <= self.skipped
        {
            self.skipped -= segment.len();
            self.resident -= segment.len();
            if let Some(Segment::Resident(mut room)) = self.segments.pop_front() {
                room.clear();
                rooms.push(room);
            }
        }
        rooms
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::Spill;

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
                    frontier.load(frontier.len()).unwrap();
                    let seen: Vec<_> = frontier.iter_from(skip).collect();
                    assert_eq!(seen.len(), frontier.len() - skip);
                    assert!(seen.iter().all(|(number, state)| number == *state));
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
            let spill = Spill {
                keep,
                encode: |state: &u64, bytes| bytes.extend_from_slice(&state.to_le_bytes()),
                decode: |bytes| Some(u64::from_le_bytes(bytes.try_into().ok()?)),
            };
            let spool = Spool::create(directory.path(), "spool", keep, Codec::Each(spill)).unwrap();
            numbers_follow_the_states(Some(spool));
        }
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
    }
}
