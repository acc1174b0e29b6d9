//! Files that nothing needs any more, once a checkpoint says so: each goes as soon as the disk lets it.

use std::collections::BTreeSet;
use std::io;

use uuid::Uuid;

use crate::journal;
use crate::logs::read;
use crate::metadata::PartitionId;
use crate::{Background, reserve, segments};

#[derive(Debug, Default)]
pub(crate) struct Leftovers {
    /// Deleted topics.
    pub(crate) topics: Vec<Uuid>,
    /// Logs with files that do not count any more.
    pub(crate) logs: BTreeSet<PartitionId>,
    /// Whether the journal may have files that a checkpoint has passed.
    pub(crate) journal: bool,
    /// What has been told of those that stay, so that each round does not tell it again.
    told: Option<String>,
}

impl Leftovers {
    pub(crate) fn is_empty(&self) -> bool {
        self.topics.is_empty() && self.logs.is_empty() && !self.journal
    }
}

/// Remembers the first error. Answers whether there was one.
fn has_failed(first: &mut io::Result<()>, done: io::Result<()>) -> bool {
    let failed = done.is_err();
    if first.is_ok() {
        *first = done;
    }
    failed
}

impl Background {
    /// Removes them. What cannot be removed keeps nothing else here, and the next round tries it again.
    ///
    /// # Errors
    /// The first one, unless the last round had the same.
    pub(crate) fn remove_leftovers(&mut self) -> io::Result<()> {
        let mut done = self.remove_deleted();
        if self.leftovers.journal {
            let freed = self.free_journal();
            self.leftovers.journal = has_failed(&mut done, freed);
        }
        let says = done.as_ref().err().map(ToString::to_string);
        let is_known = says == self.leftovers.told;
        self.leftovers.told = says;
        if is_known { Ok(()) } else { done }
    }

    /// The files of deleted topics, and those that logs have left behind.
    pub(crate) fn remove_deleted(&mut self) -> io::Result<()> {
        let mut done = Ok(());
        let logs = self.logs.clone();
        let disk = logs.disk.as_ref();
        let topics = &mut self.leftovers.topics;
        topics.retain(|topic| has_failed(&mut done, segments::remove_topic(disk, *topic)));
        self.leftovers.logs.retain(|at| {
            let log = logs.get(*at);
            let tidied = log.map_or(Ok(()), |log| logs.files(*at).tidy(read(&log).stored()));
            has_failed(&mut done, tidied)
        });
        done
    }

    fn free_journal(&self) -> io::Result<()> {
        let disk = self.logs.disk.as_ref();
        let first_needed = self.needed_from().at.file;
        self.logs.backlog.pass(first_needed);
        journal::reuse(disk, first_needed, self.defaults.options.journal_file_bytes)?;
        reserve::keep(disk, self.defaults.options.journal_file_bytes)
    }
}
