//! Saves and restores checkpoints.

use super::Search;
use super::hits::FirstHits;
use crate::links::PackedLinks;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::HitPlace;
use crate::storage::{LevelRecord, StorageError};

/// The number of reconstructed states that are added to the frontier at a time.
const SEGMENT: usize = 4096;

impl<M: SearchModel, O: Observer<M>> Search<'_, M, O> {
    /// The level that is about to be expanded, and the totals up to now.
    pub(super) fn record_level(&self) -> LevelRecord {
        let (violated, reached) = self.hits();
        let first = self.links.len() - self.frontier.len() as u64;
        LevelRecord {
            generated: self.sum(|worker| worker.generated),
            terminal: self.sum(|worker| worker.terminal),
            deadlocks: self.sum(|worker| worker.deadlocks),
            outside_boundary: self.sum(|worker| worker.outside_boundary),
            peak_frontier: self.peak_frontier,
            too_many_actions: self.workers.iter().any(|worker| worker.too_many_actions),
            digest: self.visited.digest().bits(),
            violated: violated.iter().collect(),
            reached: reached.iter().collect(),
            ways: self.seen_ways(),
            links: self.links.iter_from(first).collect(),
        }
    }

    /// Reconstructs the levels of a checkpoint, so that the search can resume from the last one.
    pub(super) fn restore(&mut self, records: Vec<LevelRecord>) -> Result<(), StorageError> {
        if records.is_empty() {
            // Killed before the first level was written.
            return self.admit_initial_states();
        }
        for (done, record) in records.into_iter().enumerate() {
            let other_model = || StorageError::OtherModel { level: done + 1 };
            if done == 0 {
                self.admit_initial_states()?;
            } else {
                self.go_to_next_level()?;
                self.levels.push(self.frontier.len() as u64);
                self.derive(&record.links)?.ok_or_else(other_model)?;
            }
            if self.visited.digest().bits() != record.digest {
                return Err(other_model());
            }
            self.take_totals(&record);
        }
        Ok(())
    }

    /// Derives the next level from the frontier; `None` if the model does not reproduce it.
    fn derive(&mut self, links: &PackedLinks) -> Result<Option<()>, StorageError> {
        let model = self.task.model;
        let mut states = Vec::new();
        let mut parent_position = 0;
        let mut enabled = Vec::new();
        let first = self.links.len() - self.frontier.len() as u64;
        let mut links = links.iter().peekable();
        while let Some(number) = links.peek().map(|link| link.parent()) {
            let Some(position) = number.checked_sub(first).map(|it| it as usize) else {
                return Ok(None);
            };
            if position < parent_position || position - parent_position >= self.frontier.len() {
                return Ok(None);
            }
            self.frontier.skip_to(position - parent_position)?;
            parent_position = position;
            let Some((_, parent)) = self.frontier.iter_from(0).next() else {
                return Ok(None);
            };
            enabled.clear();
            model.actions(parent, &mut enabled);
            let mut actions = (0..=u16::MAX).zip(enabled.drain(..));
            while let Some(link) = links.next_if(|link| link.parent() == number) {
                let action = actions.find(|(position, _)| *position == link.action());
                let Some(state) = action.and_then(|(_, action)| model.next_state(parent, action))
                else {
                    return Ok(None);
                };
                if !self.visited.insert(self.task.fingerprint(&state)) {
                    return Ok(None);
                }
                self.links.extend(&[link]);
                states.push(state);
            }
            if states.len() >= SEGMENT {
                self.limit_memory()?;
                self.next.push(std::mem::take(&mut states).into())?;
            }
        }
        self.next.push(states.into())?;
        self.limit_memory()?;
        Ok(Some(()))
    }

    fn take_totals(&mut self, record: &LevelRecord) {
        let hits = |list: &[(u32, u64, HitPlace)]| {
            let mut hits = FirstHits::new();
            for (bit, state, place) in list {
                hits.record(1 << bit, *state, *place);
            }
            hits
        };
        let worker = &mut self.workers[0];
        worker.generated = record.generated;
        worker.terminal = record.terminal;
        worker.deadlocks = record.deadlocks;
        worker.outside_boundary = record.outside_boundary;
        worker.too_many_actions = record.too_many_actions;
        worker.violated = hits(&record.violated);
        worker.reached = hits(&record.reached);
        worker.ways = record.ways.clone();
        self.peak_frontier = record.peak_frontier;
    }
}
