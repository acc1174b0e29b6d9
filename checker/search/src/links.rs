//! How each state was first reached, in order of discovery. Consecutive states have nearby parents, so delta encoding
//! takes a little over two bytes per state.

/// Links per block. A lookup decodes its block from the start.
const BLOCK: usize = 128;
/// State numbers have 48 bits, so that a link fits one word.
pub(crate) const MAX_STATES: u64 = 1 << 48;

/// The step that first reached a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Link(u64);

impl Link {
    #[inline]
    pub(crate) fn new(parent: u64, action: u16) -> Self {
        Self(parent << u16::BITS | u64::from(action))
    }

    /// The number of the predecessor; for an initial state, its index among the model's initial states.
    #[inline]
    pub(crate) fn parent(self) -> u64 {
        self.0 >> u16::BITS
    }

    /// The index of the action among those of the parent; 0 for an initial state.
    #[inline]
    pub(crate) fn action(self) -> u16 {
        self.0 as u16
    }
}

/// A sequence of links as pairs of LEB128 varints: the difference from the previous parent, and the action.
/// Checkpoints store these bytes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PackedLinks(pub(crate) Box<[u8]>);

impl PackedLinks {
    /// As `collect`, but vectorised for the usual block, in which each varint after the first link takes one byte.
    fn of_block(links: &[Link]) -> Self {
        let (mut pairs, mut all_bits) = ([[0; 2]; BLOCK - 1], 0);
        for ((pair, previous), link) in pairs.iter_mut().zip(links).zip(&links[1..BLOCK]) {
            let delta = link.parent().wrapping_sub(previous.parent());
            all_bits |= delta | u64::from(link.action());
            *pair = (delta as u16 | link.action() << 8).to_le_bytes();
        }
        if all_bits >= 0x80 {
            return links.iter().copied().collect();
        }
        let first = Self::from_iter([links[0]]);
        Self([&first.0[..], pairs.as_flattened()].concat().into())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Link> {
        let mut bytes = self.0.iter();
        let mut parent = 0u64;
        std::iter::from_fn(move || {
            parent = parent.wrapping_add(read_varint(&mut bytes)?);
            Some(Link::new(parent, read_varint(&mut bytes)?.try_into().ok()?))
        })
    }
}

impl FromIterator<Link> for PackedLinks {
    fn from_iter<I: IntoIterator<Item = Link>>(links: I) -> Self {
        let mut bytes = Vec::new();
        let mut previous = 0;
        for link in links {
            // Wraps only after the initial states, whose parents are not state numbers.
            write_varint(&mut bytes, link.parent().wrapping_sub(previous));
            write_varint(&mut bytes, link.action().into());
            previous = link.parent();
        }
        Self(bytes.into())
    }
}

#[inline]
fn write_varint(bytes: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
}

#[inline]
fn read_varint(bytes: &mut std::slice::Iter<'_, u8>) -> Option<u64> {
    let (mut value, mut shift) = (0, 0);
    loop {
        let byte = *bytes.next()?;
        value |= u64::from(byte & 0x7f).checked_shl(shift)?;
        if byte < 0x80 {
            return Some(value);
        }
        shift += 7;
    }
}

/// The links of all states. State `i` is the `i`-th that a sequential breadth-first search finds.
#[derive(Default)]
pub(crate) struct Links {
    roots: u64,
    blocks: Vec<PackedLinks>,
    packed_bytes: usize,
    /// The links after the last full block.
    tail: Vec<Link>,
}

impl Links {
    pub(crate) fn len(&self) -> u64 {
        (self.blocks.len() * BLOCK + self.tail.len()) as u64
    }

    /// Adds an initial state. All come before any other state.
    pub(crate) fn push_root(&mut self, index: u64) {
        self.extend(&[Link::new(index, 0)]);
        self.roots = self.len();
    }

    /// Adds states in order.
    pub(crate) fn extend(&mut self, mut links: &[Link]) {
        while let Some((now, later)) = links.split_at_checked(BLOCK - self.tail.len()) {
            self.tail.extend_from_slice(now);
            let block = PackedLinks::of_block(&self.tail);
            self.tail.clear();
            self.packed_bytes += block.0.len();
            self.blocks.push(block);
            links = later;
        }
        self.tail.extend_from_slice(links);
    }

    /// The links of this state and all later ones.
    pub(crate) fn iter_from(&self, state: u64) -> impl Iterator<Item = Link> {
        let blocks = self.blocks[state as usize / BLOCK..].iter();
        let links = blocks
            .flat_map(PackedLinks::iter)
            .chain(self.tail.iter().copied());
        links.skip(state as usize % BLOCK)
    }

    /// The path to a state: the index of the initial state, then the indices of the actions.
    pub(crate) fn path(&self, mut state: u64) -> (u64, Vec<u16>) {
        let mut actions = Vec::new();
        loop {
            let link = self.iter_from(state).next().expect("a visited state");
            if state < self.roots {
                actions.reverse();
                return (link.parent(), actions);
            }
            actions.push(link.action());
            state = link.parent();
        }
    }

    /// Bytes held.
    pub(crate) fn bytes(&self) -> usize {
        self.packed_bytes + size_of_val(&self.blocks[..]) + size_of_val(&self.tail[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fingerprint::Fingerprint;

    #[test]
    fn links_of_any_width_round_trip_from_any_state() {
        let random = (0..2 * BLOCK + 7).map(|seed| {
            let bits = Fingerprint::of(&seed).bits();
            (
                (bits as u64 % MAX_STATES) >> (seed % 48),
                (bits >> 64) as u16 >> (seed % 16),
            )
        });
        let dense = (0..BLOCK as u16).map(|at| (u64::from(u32::MAX) + u64::from(at / 3), at));
        let expected: Vec<_> = dense.chain(random).collect();
        let mut links = Links::default();
        for chunk in expected.chunks(50) {
            links.extend(
                &chunk
                    .iter()
                    .map(|it| Link::new(it.0, it.1))
                    .collect::<Vec<_>>(),
            );
        }
        for first in 0..=links.len() {
            let found: Vec<_> = links
                .iter_from(first)
                .map(|it| (it.parent(), it.action()))
                .collect();
            assert_eq!(found, expected[first as usize..]);
        }
    }
}
