//! A value and its earlier versions.

use fencepost_storage::Position;

/// The values that something has had, each with the journal position that set it. It is never empty.
#[derive(Debug)]
pub(crate) struct Timeline<T>(Vec<(Position, T)>);

impl<T> Timeline<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(vec![(Position(0), value)])
    }

    pub(crate) fn push(&mut self, position: Position, value: T) {
        self.0.push((position, value));
    }

    pub(crate) fn latest(&self) -> &T {
        &self.0[self.0.len() - 1].1
    }

    pub(crate) fn at(&self, position: Position) -> &T {
        &self.0[self.index(position)].1
    }

    /// The value at `position`, and all later ones.
    pub(crate) fn since(&self, position: Position) -> impl DoubleEndedIterator<Item = &T> + Clone {
        self.0[self.index(position)..].iter().map(|it| &it.1)
    }

    pub(crate) fn has_changed_since(&self, position: Position) -> bool {
        self.index(position) + 1 < self.0.len()
    }

    fn index(&self, position: Position) -> usize {
        self.0.partition_point(|it| it.0 <= position) - 1
    }
}
