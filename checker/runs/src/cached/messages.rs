//! One thread's view of the numbered messages.

use super::interner::{Id, Interner, Values};
use fencepost_spec::message::Message;
use std::ops::Index;
use std::sync::Arc;

/// The messages with their order, so that sorting a network compares only integers.
pub(super) struct Messages {
    values: Values<Message>,
    sorted: Vec<Id>,
    /// Each message's index in `sorted`.
    ranks: Vec<u32>,
}

impl Messages {
    pub(super) fn new(shared: &Arc<Interner<Message>>) -> Self {
        Self {
            values: Values::new(shared),
            sorted: Vec::new(),
            ranks: Vec::new(),
        }
    }

    pub(super) fn id(&mut self, message: Message) -> Id {
        self.values.id(message)
    }

    /// Makes every message readable and ranked, including those that other threads have added.
    #[inline]
    pub(super) fn refresh(&mut self) {
        self.values.refresh();
        if self.ranks.len() < self.values.len() {
            self.rank_new_messages();
        }
    }

    #[cold]
    fn rank_new_messages(&mut self) {
        for new in self.sorted.len() as Id..self.values.len() as Id {
            let is_less = |id: &Id| self.values[*id] < self.values[new];
            self.sorted
                .insert(self.sorted.partition_point(is_less), new);
        }
        self.ranks.resize(self.sorted.len(), 0);
        for (rank, id) in (0..).zip(&self.sorted) {
            self.ranks[*id as usize] = rank;
        }
    }

    /// Ranks compare as their messages do.
    #[inline]
    pub(super) fn rank(&self, id: Id) -> u32 {
        self.ranks[id as usize]
    }
}

impl Index<Id> for Messages {
    type Output = Message;

    #[inline]
    fn index(&self, id: Id) -> &Message {
        &self.values[id]
    }
}
