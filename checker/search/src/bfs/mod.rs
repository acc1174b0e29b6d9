//! Level-synchronous breadth-first search.
//!
//! A round splits some parents from the frontier into consecutive shares, and has three phases: *expand* (generate and check
//! successors, dropping visited ones), *claim* (insert fingerprints into each shard of the visited set in search order, marking
//! new ones) and *admit* (number the new states). No state is locked, because each write belongs to one share, shard or worker. A
//! single thread claims while it expands. Multiple threads take shares from a queue.
//!
//! States overwrite recycled ones, because allocating, cloning and dropping them would dominate the run time.
//!
//! A spilled frontier is decoded, expanded and encoded by the same thread, a segment at a time, so that its states stay in that
//! thread's cache. Without witnesses, candidates are therefore on disk before they are claimed, and admitting them only masks the duplicates.
//!
//! States are numbered in the order in which a sequential search finds them, whatever the number of threads and the
//! size of a round: shares are consecutive, and the first of equal candidates in search order is the one marked.
//!
//! To avoid cache misses, five fingerprints fit a cache line, lookups are batched and prefetched, a per-thread
//! cache catches recent duplicates, and properties are checked while a new state is still in cache. The engine and the model are
//! each one codegen unit, so their small generic functions are inlined. Waiting threads spin, because an idle virtual CPU can take
//! milliseconds to wake.

mod batch;
mod candidates;
mod finish;
mod frontier;
mod hits;
mod prefetch;
mod recent;
mod resume;
mod round;
mod state_buffer;
mod thread_pool;
mod worker;

use std::path::Path;

use candidates::Candidates;
use frontier::Frontier;
use thread_pool::ThreadPool;
use worker::{Task, Worker};

use crate::checks::Checks;
use crate::limits::Limits;
use crate::links::Links;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::options::{Options, Progress};
use crate::outcome::{Outcome, Reason};
use crate::storage::{Journal, Spool, Storage, StorageError};
use crate::visited::{Sharing, Visited};

/// Visits every reachable state of `model`, level by level, and checks it.
///
/// Continues past violating states: each property gets its first hit, which is a shortest counterexample. Counts, digest and
/// traces do not depend on the number of threads, unless a bound stops the run within a level.
pub fn run_bfs<M: SearchModel>(
    model: &M,
    checks: &Checks<M>,
    options: &Options,
) -> Outcome<M::State, M::Action> {
    run_bfs_observed(model, checks, options, ()).0
}

/// [`run_bfs`] with an observer of every state and edge. The observer is returned with the outcome.
pub fn run_bfs_observed<M: SearchModel, O: Observer<M>>(
    model: &M,
    checks: &Checks<M>,
    options: &Options,
    observer: O,
) -> (Outcome<M::State, M::Action>, O) {
    let mut search = Search::new(Task { model, checks }, options, observer, [None, None]);
    search
        .admit_initial_states()
        .and_then(|()| search.run(None))
        .map(|incomplete| search.finish(incomplete))
        .expect("nothing is stored, so storing cannot fail")
}

/// [`run_bfs`] with checkpoints, and a frontier that can spill to disk.
///
/// Each level is appended to a file in `storage.directory` before it is expanded. A search that was killed, or that met a bound,
/// continues from its last complete level with `storage.resume`, and ends with the counts, digest and traces of a search that was
/// not interrupted; its `seconds` are those since it was resumed.
///
/// # Errors
/// [`StorageError`] when a file cannot be made, read or written, or the checkpoint is not of this model.
pub fn run_bfs_stored<M: SearchModel>(
    model: &M,
    checks: &Checks<M>,
    options: &Options,
    storage: &Storage<M::State>,
) -> Result<Outcome<M::State, M::Action>, StorageError> {
    run_bfs_within(model, checks, options, storage, None)
}

/// [`run_bfs_stored`] with a budget in bytes for the visited set, which spills to `storage.directory` beyond it.
///
/// The budget changes no result, and may differ when the search is resumed. Less than 256 KiB counts as 256 KiB. It
/// excludes the frontier and the parent links, which take under three bytes per state.
///
/// # Errors
/// As [`run_bfs_stored`].
pub fn run_bfs_within<M: SearchModel>(
    model: &M,
    checks: &Checks<M>,
    options: &Options,
    storage: &Storage<M::State>,
    visited_memory: Option<usize>,
) -> Result<Outcome<M::State, M::Action>, StorageError> {
    let spool = |name| {
        let spill = storage.spill.clone();
        spill
            .map(|spill| Spool::create(&storage.directory, name, spill.keep, spill))
            .transpose()
    };
    let new_search = || {
        let spools = [spool("frontier-a.spool")?, spool("frontier-b.spool")?];
        let mut search = Search::new(Task { model, checks }, options, (), spools);
        search.budget = visited_memory.map(|bytes| (bytes, storage.directory.as_path()));
        Ok(search)
    };
    let (mut search, mut journal) = if storage.resume {
        Search::resume(new_search, &storage.directory, &storage.label)?
    } else {
        let mut search = new_search()?;
        search.admit_initial_states()?;
        (search, Journal::begin(&storage.directory, &storage.label)?)
    };
    let incomplete = search.run(Some(&mut journal))?;
    Ok(search.finish(incomplete).0)
}

/// Shares per thread in a round, for load balancing.
const SHARES_EACH: usize = 4;

struct Search<'a, M: SearchModel, O> {
    task: Task<'a, M>,
    options: &'a Options,
    limits: Limits<'a>,
    pool: ThreadPool,
    /// One for each thread.
    workers: Vec<Worker<M, O>>,
    /// One for each share of a round.
    findings: Vec<Candidates<M>>,
    /// How the visited set is cut into shards.
    sharing: Sharing,
    visited: Visited,
    /// The bytes that the visited set may hold, and the directory to which it spills.
    budget: Option<(usize, &'a Path)>,
    links: Links,
    /// The level being expanded.
    frontier: Frontier<M::State>,
    /// The level after it.
    next: Frontier<M::State>,
    levels: Vec<u64>,
    peak_frontier: u64,
}

impl<'a, M: SearchModel, O: Observer<M>> Search<'a, M, O> {
    fn new(
        task: Task<'a, M>,
        options: &'a Options,
        observer: O,
        [spool, other]: [Option<Spool<M::State>>; 2],
    ) -> Self {
        let threads = options.threads.max(1);
        let shares = if threads > 1 {
            threads * SHARES_EACH
        } else {
            1
        };
        let sharing = Sharing::between(shares);
        let mut workers = vec![Worker::new(observer)];
        for _ in 1..threads {
            workers.push(Worker::new(workers[0].observer.fork()));
        }
        Self {
            task,
            options,
            limits: Limits::start(options),
            pool: ThreadPool::of(options.threads),
            workers,
            findings: (0..shares).map(|_| Candidates::new(sharing)).collect(),
            sharing,
            visited: Visited::new(),
            budget: None,
            links: Links::default(),
            frontier: Frontier::new(spool),
            next: Frontier::new(other),
            levels: Vec::new(),
            peak_frontier: 0,
        }
    }

    /// Searches to the end or to a limit, which it returns. `next` then holds the incomplete level.
    fn run(&mut self, mut journal: Option<&mut Journal>) -> Result<Option<Reason>, StorageError> {
        loop {
            self.go_to_next_level()?;
            if let Some(journal) = &mut journal
                && journal.levels() <= self.levels.len()
            {
                journal.append(&self.record_level(&self.frontier))?;
            }
            if self.frontier.is_empty() {
                return Ok(None);
            }
            self.levels.push(self.frontier.len() as u64);
            if let Some(reason) = self.stop_before_level() {
                return Ok(Some(reason));
            }
            while !self.frontier.is_empty() {
                if let Some(reason) = self.round()? {
                    return Ok(self.anything_waits().then_some(reason));
                }
            }
            if let Some(reason) = self.limits.check(&self.progress(), true) {
                return Ok(self.anything_waits().then_some(reason));
            }
        }
    }

    /// Keeps the visited set within its budget, and reports its I/O errors.
    fn limit_memory(&mut self) -> Result<(), StorageError> {
        let Some((bytes, directory)) = self.budget else {
            return Ok(());
        };
        self.visited
            .limit_memory(bytes, directory)
            .map_err(|source| StorageError::Io {
                path: directory.to_owned(),
                source,
            })
    }

    /// Makes the next level the frontier.
    fn go_to_next_level(&mut self) -> Result<(), StorageError> {
        std::mem::swap(&mut self.frontier, &mut self.next);
        self.next.restart(self.links.len())
    }

    /// False if the last state reached a limit, so that no state was skipped.
    fn anything_waits(&self) -> bool {
        !(self.frontier.is_empty() && self.next.is_empty())
    }

    fn admit_initial_states(&mut self) -> Result<(), StorageError> {
        let mut states = Vec::new();
        let worker = &mut self.workers[0];
        for (position, state) in (0..).zip(self.task.model.init_states()) {
            worker.totals.generated += 1;
            if !self.task.model.within_boundary(&state) {
                worker.totals.outside_boundary += 1;
            } else if self.visited.insert(self.task.fingerprint(&state)) {
                worker.admit_initial(&self.task, self.links.len(), &state);
                self.links.push_root(position);
                states.push(state);
            }
        }
        self.next.push(states.into())
    }

    /// The reason to stop before expanding this level, if any.
    fn stop_before_level(&self) -> Option<Reason> {
        let hit = self
            .workers
            .iter()
            .fold(0, |bits, worker| bits | worker.totals.violated.bits());
        if self.options.stops_at(hit) {
            return Some(Reason::Stopped);
        }
        let depth = self.levels.len() as u64;
        self.options
            .max_depth
            .is_some_and(|max| depth >= u64::from(max))
            .then_some(Reason::MaxDepth)
    }

    fn progress(&self) -> Progress {
        Progress {
            depth: self.levels.len() as u32,
            distinct: self.links.len(),
            generated: self
                .workers
                .iter()
                .map(|worker| worker.totals.generated)
                .sum(),
            frontier: (self.frontier.len() + self.next.len()) as u64,
            elapsed: self.limits.elapsed(),
            memory: self.memory(),
        }
    }

    /// Bytes of the visited set and the links.
    fn memory(&self) -> u64 {
        (self.visited.bytes() + self.links.bytes()) as u64
    }
}
