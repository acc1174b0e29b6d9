//! Reusable state buffers, which avoid allocation by overwriting old states.

use crate::storage::{Codec, Packed, StorageError};

/// Live states followed by reusable slots. The live range may have gaps.
#[derive(Debug)]
pub(super) struct Room<S> {
    slots: Vec<S>,
    used: usize,
    /// A bit for each gap.
    left_out: u64,
}

impl<S> Room<S> {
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

    /// Keeps the states that satisfy `keep`, called in order. Requires at most 64 states and no gaps.
    #[inline]
    pub(super) fn retain(&mut self, mut keep: impl FnMut(&S) -> bool) {
        for (slot, state) in self.slots[..self.used].iter().enumerate() {
            self.left_out |= u64::from(!keep(state)) << slot;
        }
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
    pub(super) fn unpack(
        mut self,
        codec: &Codec<S>,
        packed: &Packed,
    ) -> Result<Self, StorageError> {
        codec.decode(packed, &mut self.slots)?;
        self.used = packed.states;
        self.left_out = 0;
        Ok(self)
    }

    /// Marks all slots as reusable.
    pub(super) fn clear(&mut self) {
        self.used = 0;
        self.left_out = 0;
    }
}

impl<S: Clone> Room<S> {
    /// The next free slot, holding an old state or a copy of `like`. [`Room::keep`] makes it live.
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

impl<S> From<Vec<S>> for Room<S> {
    fn from(slots: Vec<S>) -> Self {
        Self {
            used: slots.len(),
            slots,
            left_out: 0,
        }
    }
}

impl<S> Default for Room<S> {
    fn default() -> Self {
        Self::from(Vec::new())
    }
}

/// States per buffer, so that a bit mask fits one word.
pub(super) const ROOM: usize = u64::BITS as usize;

/// A sequence of states in buffers.
pub(super) struct Rooms<S> {
    rooms: Vec<Room<S>>,
}

impl<S> Rooms<S> {
    pub(super) fn new() -> Self {
        Self { rooms: Vec::new() }
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Room<S>> {
        self.rooms.iter_mut()
    }

    /// Moves empty buffers to `spare`.
    pub(super) fn give_empty(&mut self, spare: &mut Vec<Room<S>>) {
        spare.extend(self.rooms.extract_if(.., |room| room.len() == 0));
    }
}

impl<S: Clone> Rooms<S> {
    /// Adds a state by swapping, taking a spare buffer if necessary.
    #[inline]
    pub(super) fn swap_in(&mut self, state: &mut S, spare: &mut Vec<Room<S>>) {
        let room = match self.rooms.last_mut() {
            Some(room) if room.len() < ROOM => room,
            _ => {
                let room = spare.pop();
                self.rooms
                    .push_mut(room.unwrap_or_else(|| Room::with_capacity(ROOM)))
            }
        };
        room.swap_in(state);
    }
}

impl<S> IntoIterator for Rooms<S> {
    type Item = Room<S>;
    type IntoIter = std::vec::IntoIter<Room<S>>;

    fn into_iter(self) -> Self::IntoIter {
        self.rooms.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn states<S: Clone>(room: &Room<S>) -> Vec<S> {
        room.iter().cloned().collect()
    }

    #[test]
    fn slots_are_reused() {
        let mut room = Room::from(vec![1, 2, 3]);
        room.clear();
        assert_eq!(*room.slot(&9), 1);
        room.keep();
        let mut state = 7;
        room.swap_in(&mut state);
        assert_eq!((states(&room), state), (vec![1, 7], 2));
        room.swap_in(&mut 5);
        room.swap_in(&mut 6);
        assert_eq!(states(&room), [1, 7, 5, 6]);
        assert_eq!(*room.slot(&9), 9);
        assert_eq!(room.len(), 4);
    }

    #[test]
    fn retain_preserves_order_and_capacity() {
        for size in [1, 2, ROOM] {
            for left in 0..=size {
                let mut room = Room::from((0..size).collect::<Vec<_>>());
                // Seven divides none of the sizes, so the retained states are scattered.
                let keep = |state: &usize| state * 7 % size < left;
                let mut asked = Vec::new();
                room.retain(|state| {
                    asked.push(*state);
                    keep(state)
                });
                assert_eq!(asked, (0..size).collect::<Vec<_>>());
                let expected: Vec<_> = (0..size).filter(keep).collect();
                assert_eq!((room.len(), states(&room)), (left, expected));
                assert_eq!(room.slots.len(), size);
                // An empty buffer can be reused without clearing it.
                assert!(left > 0 || room.used == 0);
            }
        }
    }

    #[test]
    fn only_empty_buffers_are_recycled() {
        let mut spare = Vec::new();
        let mut rooms = Rooms::new();
        for mut state in 0..=ROOM {
            rooms.swap_in(&mut state, &mut spare);
        }
        rooms.iter_mut().take(1).for_each(Room::clear);
        rooms.give_empty(&mut spare);
        assert_eq!(spare.len(), 1);
        let left: Vec<usize> = rooms.iter_mut().flat_map(|room| states(room)).collect();
        assert_eq!(left, [ROOM]);
    }
}
