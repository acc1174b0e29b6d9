//! Reusable state buffers, which avoid allocation by overwriting old states.

use crate::storage::{Place, Spool, StorageError};

/// Live states followed by reusable slots. The live range may have gaps.
#[derive(Debug)]
pub(super) struct StateBuffer<S> {
    slots: Vec<S>,
    used: usize,
    /// A bit for each gap.
    left_out: u64,
}

impl<S> StateBuffer<S> {
    pub(super) fn with_capacity(states: usize) -> Self {
        Self::from(Vec::with_capacity(states))
    }

    /// How many states there are.
    pub(super) fn len(&self) -> usize {
        self.used - self.left_out.count_ones() as usize
    }

    /// The states, in order.
    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = &S> {
        let mut left_out = self.left_out;
        self.slots[..self.used].iter().filter(move |_| {
            let is_state = left_out & 1 == 0;
            left_out >>= 1;
            is_state
        })
    }

    /// All slots. There must be no gaps.
    pub(super) fn slots_mut(&mut self) -> &mut [S] {
        &mut self.slots[..self.used]
    }

    /// Keeps the states whose bit is set. Requires at most 64 states and no gaps.
    #[inline]
    fn retain(&mut self, kept: u64) {
        self.left_out = unmarked(kept, self.used);
        // Moving large states is worthwhile only when half the slots are gaps.
        if self.len() <= self.used / 2 {
            self.close_up();
        }
    }

    fn close_up(&mut self) {
        let mut kept = 0;
        for slot in 0..self.used {
            if self.left_out >> slot & 1 == 0 {
                self.slots.swap(slot, kept);
                kept += 1;
            }
        }
        self.used = kept;
        self.left_out = 0;
    }

    /// Replaces the states with those of a spilled segment.
    pub(super) fn read(&mut self, spool: &Spool<S>, place: Place) -> Result<(), StorageError> {
        self.clear();
        spool.read(place, &mut self.slots)?;
        self.used = place.states;
        self.left_out = place.left_out;
        Ok(())
    }

    /// Appends the states to a spool, as one segment.
    pub(super) fn write(&self, spool: &Spool<S>) -> Result<Place, StorageError> {
        spool.append(&self.iter().collect::<Vec<_>>())
    }

    /// Marks all slots as reusable.
    pub(super) fn clear(&mut self) {
        self.used = 0;
        self.left_out = 0;
    }
}

impl<S: Clone> StateBuffer<S> {
    /// The next free slot, holding an old state or a copy of `like`. [`StateBuffer::keep`] makes it live.
    #[inline]
    pub(super) fn slot(&mut self, like: &S) -> &mut S {
        if self.used == self.slots.len() {
            self.slots.push(like.clone());
        }
        &mut self.slots[self.used]
    }

    /// Makes the next slot live.
    #[inline]
    pub(super) fn keep(&mut self) {
        self.used += 1;
    }

    /// Adds a state by swapping it with a reusable one.
    #[inline]
    pub(super) fn swap_in(&mut self, state: &mut S) {
        match self.slots.get_mut(self.used) {
            Some(slot) => std::mem::swap(slot, state),
            None => self.slots.push(state.clone()),
        }
        self.used += 1;
    }
}

impl<S> From<Vec<S>> for StateBuffer<S> {
    fn from(slots: Vec<S>) -> Self {
        Self {
            used: slots.len(),
            slots,
            left_out: 0,
        }
    }
}

impl<S> Default for StateBuffer<S> {
    fn default() -> Self {
        Self::from(Vec::new())
    }
}

/// States per buffer, so that a bit mask fits one word.
pub(super) const BUFFER_STATES: usize = u64::BITS as usize;

/// The bits among the lowest `count` that `marks` lacks.
#[inline]
fn unmarked(marks: u64, count: usize) -> u64 {
    !marks & u64::MAX.unbounded_shr((BUFFER_STATES - count) as u32)
}

/// A sequence of states in buffers, of which only the last has fewer than [`BUFFER_STATES`] until states are removed.
pub(super) struct StateBuffers<S> {
    /// The first buffers, if they have been spilled.
    pub(super) spooled: Vec<Place>,
    buffers: Vec<StateBuffer<S>>,
}

impl<S> StateBuffers<S> {
    pub(super) fn new() -> Self {
        Self {
            spooled: Vec::new(),
            buffers: Vec::new(),
        }
    }

    /// The buffers in memory.
    pub(super) fn iter(&self) -> impl Iterator<Item = &StateBuffer<S>> {
        self.buffers.iter()
    }

    /// The last buffer, after adding a spare one if it is full.
    #[inline]
    pub(super) fn open(&mut self, spare: &mut Vec<StateBuffer<S>>) -> &mut StateBuffer<S> {
        if self
            .buffers
            .last()
            .is_none_or(|buffer| buffer.len() == BUFFER_STATES)
        {
            let buffer = spare.pop();
            self.buffers
                .push(buffer.unwrap_or_else(|| StateBuffer::with_capacity(BUFFER_STATES)));
        }
        let last = self.buffers.len() - 1;
        &mut self.buffers[last]
    }

    /// Writes the buffers with at least `least` states to `spool`, if there is one, and recycles them.
    pub(super) fn spill(
        &mut self,
        spool: Option<&Spool<S>>,
        least: usize,
        spare: &mut Vec<StateBuffer<S>>,
    ) -> Result<(), StorageError> {
        let Some(spool) = spool else {
            return Ok(());
        };
        for mut buffer in self.buffers.extract_if(.., |buffer| buffer.len() >= least) {
            self.spooled.push(buffer.write(spool)?);
            buffer.clear();
            spare.push(buffer);
        }
        Ok(())
    }

    /// Keeps the states whose bit is set in `marks`, which has a word per buffer. Empty buffers move to `spare`.
    pub(super) fn retain(&mut self, marks: &[u64], spare: &mut Vec<StateBuffer<S>>) {
        let (spooled, resident) = marks.split_at(self.spooled.len());
        for (place, marks) in self.spooled.iter_mut().zip(spooled) {
            place.left_out = unmarked(*marks, place.states);
        }
        for (buffer, marks) in self.buffers.iter_mut().zip(resident) {
            buffer.retain(*marks);
        }
        spare.extend(self.buffers.extract_if(.., |buffer| buffer.len() == 0));
    }
}

impl<S> IntoIterator for StateBuffers<S> {
    type Item = StateBuffer<S>;
    type IntoIter = std::vec::IntoIter<StateBuffer<S>>;

    fn into_iter(self) -> Self::IntoIter {
        self.buffers.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn states<S: Clone>(buffer: &StateBuffer<S>) -> Vec<S> {
        buffer.iter().cloned().collect()
    }

    #[test]
    fn slots_are_reused() {
        let mut buffer = StateBuffer::from(vec![1, 2, 3]);
        buffer.clear();
        assert_eq!(*buffer.slot(&9), 1);
        buffer.keep();
        let mut state = 7;
        buffer.swap_in(&mut state);
        assert_eq!((states(&buffer), state), (vec![1, 7], 2));
        buffer.swap_in(&mut 5);
        buffer.swap_in(&mut 6);
        assert_eq!(states(&buffer), [1, 7, 5, 6]);
        assert_eq!(*buffer.slot(&9), 9);
        assert_eq!(buffer.len(), 4);
    }

    #[test]
    fn retain_preserves_order_and_capacity() {
        for size in [1, 2, BUFFER_STATES] {
            for left in 0..=size {
                let mut buffer = StateBuffer::from((0..size).collect::<Vec<_>>());
                // Seven divides none of the sizes, so the retained states are scattered.
                let keep = |state: &usize| state * 7 % size < left;
                buffer.retain((0..size).filter(keep).map(|slot| 1 << slot).sum());
                let expected: Vec<_> = (0..size).filter(keep).collect();
                assert_eq!((buffer.len(), states(&buffer)), (left, expected));
                assert_eq!(buffer.slots.len(), size);
                // An empty buffer can be reused without clearing it.
                assert!(left > 0 || buffer.used == 0);
            }
        }
    }

    #[test]
    fn only_empty_buffers_are_recycled() {
        let mut spare = Vec::new();
        let mut buffers = StateBuffers::new();
        for mut state in 0..=BUFFER_STATES {
            buffers.open(&mut spare).swap_in(&mut state);
        }
        buffers.retain(&[0, 1], &mut spare);
        assert_eq!(spare.len(), 1);
        let left: Vec<usize> = buffers.iter().flat_map(states).collect();
        assert_eq!(left, [BUFFER_STATES]);
    }
}
