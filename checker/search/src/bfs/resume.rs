//! Saves and restores checkpoints.

use super::Search;
use super::hits::{FirstHits, Totals};
use super::worker::Worker;
use crate::links::PackedLinks;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::HitPlace;
use crate::storage::{LevelRecord, StorageError};

impl<M: SearchModel, O: Observer<M>> Search<'_, M, O> {
    /// The level that is about to be expanded, and the totals up to now.
    pub(super) fn record_level(&self) -> LevelRecord {
        let totals = self.totals();
        let first = self.links.len() - self.frontier.len() as u64;
        LevelRecord {
            generated: totals.generated,
            terminal: totals.terminal,
            deadlocks: totals.deadlocks,
            outside_boundary: totals.outside_boundary,
            peak_frontier: self.peak_frontier,
            too_many_actions: totals.too_many_actions,
            digest: self.digest().bits(),
            violated: totals.violated.list(),
            reached: totals.reached.list(),
            by_action: totals.by_action,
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
            if self.digest().bits() != record.digest {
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

fn totals_of(record: LevelRecord) -> Totals {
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
        by_action: record.by_action,
    }
}
