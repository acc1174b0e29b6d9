//! What a step changes in a state.

use super::indexed::Indexed;
use super::interner::Id;
use super::messages::Messages;
use std::array;
use std::num::Wrapping;

pub(super) struct Effect<'a> {
    /// What it adds to the state's hash.
    pub hash: Wrapping<u128>,
    /// The position and the new number of each changed component.
    pub changes: &'a [[Id; 2]],
    pub taken: &'a [Id],
    pub sent: &'a [Id],
}

impl<'a> Effect<'a> {
    /// As one list, so that applying it reads one or two cache lines.
    pub(super) fn pack(&self) -> Vec<Id> {
        let hash: [Id; 4] = array::from_fn(|word| (self.hash.0 >> (32 * word)) as Id);
        let lengths = [self.changes.len() as Id, self.taken.len() as Id];
        let changes = self.changes.as_flattened();
        [&hash[..], &lengths, changes, self.taken, self.sent].concat()
    }

    #[inline(always)]
    pub(super) fn unpack(list: &'a [Id]) -> Self {
        let (&[hash @ .., changes, taken], rest) = list.split_first_chunk::<6>().expect("a header");
        let (changes, messages) = rest.split_at(2 * changes as usize);
        let (taken, sent) = messages.split_at(taken as usize);
        let words = hash.into_iter().rev();
        Self {
            hash: Wrapping(words.fold(0, |high, word| high << 32 | u128::from(word))),
            changes: changes.as_chunks().0,
            taken,
            sent,
        }
    }

    /// Overwrites `to` with the changed state, which has `width` components. False if `from` lacks a message that the step takes.
    #[inline(always)]
    pub(super) fn apply(
        &self,
        from: &Indexed,
        to: &mut Indexed,
        width: usize,
        messages: &Messages,
    ) -> bool {
        to.hash = from.hash + self.hash;
        let (components, network) = to.overwrite(&from.ids, self.sent.len()).split_at_mut(width);
        for [position, component] in self.changes {
            components[*position as usize] = *component;
        }
        // The lists are too short for `remove` and `insert` to pay for their calls of `memmove`.
        let mut len = network.len() - self.sent.len();
        for message in self.taken {
            let Some(at) = network[..len].iter().position(|it| it == message) else {
                return false;
            };
            len -= 1;
            (at..len).for_each(|at| network.swap(at, at + 1));
        }
        for &message in self.sent {
            let mut at = len;
            while at > 0 && messages.rank(network[at - 1]) > messages.rank(message) {
                network[at] = network[at - 1];
                at -= 1;
            }
            network[at] = message;
            len += 1;
        }
        to.ids.truncate(width + len);
        true
    }
}
