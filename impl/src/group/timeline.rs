//! Versioned state: its value at the high watermark, and after each later append.

use std::collections::VecDeque;

use crate::types::Offset;

/// Versions of `T`, one for each log end from the high watermark on. Cloning a version must be cheap (`im` maps): the cost of a
/// rollback is then independent of the log's length.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Timeline<T> {
    replicated: T,
    appended: VecDeque<(Offset, T)>,
}

impl<T: Clone> Timeline<T> {
    /// A state that is known to be replicated.
    pub(super) fn new(replicated: T) -> Self {
        Self {
            replicated,
            appended: VecDeque::new(),
        }
    }

    /// The state at the high watermark.
    pub(super) fn replicated(&self) -> &T {
        &self.replicated
    }

    /// The state at the log end.
    pub(super) fn latest(&self) -> &T {
        self.appended.back().map_or(&self.replicated, |(_, it)| it)
    }

    /// The state, where the log end is replicated and there is no other version: it may be changed in place.
    pub(super) fn only_version(&mut self) -> Option<&mut T> {
        self.appended.is_empty().then_some(&mut self.replicated)
    }

    /// Adds the state after an append that made `log_end` the log's end.
    pub(super) fn push(&mut self, log_end: Offset, state: T) {
        self.appended.push_back((log_end, state));
    }

    /// Drops the versions before the high watermark.
    pub(super) fn replicate(&mut self, high_watermark: Offset) {
        while let Some((end, _)) = self.appended.front()
            && *end <= high_watermark
        {
            if let Some((_, state)) = self.appended.pop_front() {
                self.replicated = state;
            }
        }
    }

    /// Rolls back the appends that end after `log_end`, which is not below the high watermark.
    pub(super) fn truncate(&mut self, log_end: Offset) {
        while let Some((end, _)) = self.appended.back()
            && *end > log_end
        {
            self.appended.pop_back();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Timeline;
    use crate::types::Offset;

    #[test]
    fn versions_follow_replication_and_truncation() {
        let mut line = Timeline::new('a');
        line.push(Offset::new(1), 'b');
        line.push(Offset::new(3), 'c');
        line.replicate(Offset::new(2));
        assert_eq!((*line.replicated(), *line.latest()), ('b', 'c'));
        line.truncate(Offset::new(2));
        assert_eq!((*line.replicated(), *line.latest()), ('b', 'b'));
    }
}
