//! Saves and restores checkpoints.

use std::path::Path;

use super::Search;
use super::frontier::Frontier;
use super::hits::{FirstHits, Totals};
use super::worker::Worker;
use crate::links::PackedLinks;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::{HitPlace, Reason};
use crate::storage::{Journal, LevelRecord, StorageError};

impl<M: SearchModel, O: Observer<M>> Search<'_, M, O> {
    /// The level that was found last, and the totals up to now.
    pub(super) fn record_level(&self, level: &Frontier<M::State>) -> LevelRecord {
        let totals = self.totals();
        let first = self.links.len() - level.len() as u64;
        LevelRecord {
            generated: totals.generated,
            terminal: totals.terminal,
            deadlocks: totals.deadlocks,
            outside_boundary: totals.outside_boundary,
            peak_frontier: self.peak_frontier,
            too_many_actions: totals.too_many_actions,
            digest: self.visited.digest().bits(),
            violated: totals.violated.list(),
            reached: totals.reached.list(),
            by_action: totals.by_action,
            links: self.links.iter_from(first).collect(),
        }
    }

    /// A search that has reached the last level of the directory's checkpoint, and that checkpoint in the newest format.
    pub(super) fn resume(
        new_search: impl Fn() -> Result<Self, StorageError>,
        directory: &Path,
        label: &str,
    ) -> Result<(Self, Journal), StorageError> {
        let (mut journal, mut records) = Journal::resume(directory, label)?;
        let mut search = new_search()?;
        match search.restore(&records) {
            Err(StorageError::OtherModel { .. }) if journal.is_outdated() => {
                // It removes its spill files, whose names the next search takes.
                drop(search);
                search = new_search()?;
                search.migrate(&mut records)?;
            }
            restored => restored?,
        }
        // Only now, because a checkpoint of another model must stay usable by the release that wrote it.
        if journal.is_outdated() {
            journal.upgrade(label, &records)?;
        }
        Ok((search, journal))
    }

    /// Searches the levels of a checkpoint whose digests cannot be compared, verifies their counts, and replaces their records.
    ///
    /// Repeating only the saved steps would be faster, but would miss the states that a changed model has gained.
    fn migrate(&mut self, records: &mut [LevelRecord]) -> Result<(), StorageError> {
        self.admit_initial_states()?;
        for (done, saved) in records.iter_mut().enumerate() {
            if done > 0 {
                self.go_to_next_level()?;
                self.levels.push(self.frontier.len() as u64);
                // As in `restore`, the user's limits apply only after the saved levels.
                while !self.frontier.is_empty() && self.round()? != Some(Reason::TooManyStates) {}
            }
            let found = self.record_level(&self.next);
            if !counts_agree(&found, saved) {
                return Err(StorageError::OtherModel { level: done + 1 });
            }
            *saved = found;
        }
        Ok(())
    }

    /// Reconstructs the levels of a checkpoint from their steps, and verifies their digests.
    fn restore(&mut self, records: &[LevelRecord]) -> Result<(), StorageError> {
        if records.is_empty() {
            // Killed before the first level was written.
            return self.admit_initial_states();
        }
        for (done, record) in records.iter().enumerate() {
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
            self.peak_frontier = record.peak_frontier;
            self.workers[0].totals = totals_of(record);
        }
        Ok(())
    }

    /// Derives the next level from the frontier; `None` if the model does not reproduce it.
    fn derive(&mut self, links: &PackedLinks) -> Result<Option<()>, StorageError> {
        let mut links = links.iter().peekable();
        while links.peek().is_some() {
            if self.frontier.is_empty() {
                return Ok(None);
            }
            let shares = self.shares(usize::MAX);
            let parents = shares.last().map_or(0, |share| share.end);
            let (task, frontier) = (&self.task, &self.frontier);
            let steps = shares.iter().map(|share| {
                let end = frontier.first() + share.end as u64;
                std::iter::from_fn(|| links.next_if(|link| link.parent() < end)).collect()
            });
            let steps: Vec<Vec<_>> = steps.collect();
            let spool = self.next.spills(steps.iter().map(Vec::len).sum());
            let jobs = shares.into_iter().zip(&steps).map(|(share, steps)| {
                move |worker: &mut Worker<M, O>| {
                    worker.derive(task, (frontier, share), spool, steps)
                }
            });
            let derived = self.pool.run(&mut self.workers, jobs.collect());
            for (derived, steps) in derived.into_iter().zip(&steps) {
                let derived = derived?;
                let prints = &derived.fingerprints;
                prints.iter().for_each(|print| self.visited.expect(*print));
                if prints.len() != steps.len() || !prints.iter().all(|it| self.visited.insert(*it))
                {
                    return Ok(None);
                }
                self.links.extend(steps);
                self.next.extend(derived.states)?;
            }
            self.limit_memory()?;
            self.consume(parents);
        }
        Ok(Some(()))
    }
}

/// Whether two records agree on the numbers of states and steps, and on the first violations. None of those depends on a hash.
fn counts_agree(one: &LevelRecord, other: &LevelRecord) -> bool {
    one.links.iter().count() == other.links.iter().count()
        && one.generated == other.generated
        && one.terminal == other.terminal
        && one.outside_boundary == other.outside_boundary
        && one.violated == other.violated
}

fn totals_of(record: &LevelRecord) -> Totals {
    let hits = |list: &[(u32, u64, HitPlace)]| {
        let mut hits = FirstHits::new();
        for (bit, state, place) in list {
            hits.record(1 << bit, *state, *place);
        }
        hits
    };
    Totals {
        generated: record.generated,
        terminal: record.terminal,
        deadlocks: record.deadlocks,
        outside_boundary: record.outside_boundary,
        too_many_actions: record.too_many_actions,
        violated: hits(&record.violated),
        reached: hits(&record.reached),
        by_action: record.by_action.clone(),
    }
}
