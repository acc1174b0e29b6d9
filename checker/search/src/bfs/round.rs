//! One round: expand, claim, admit.

use std::ops::Range;

use super::candidates::{Candidates, Marks, claim_all, count};
use super::state_buffer::BUFFER_STATES;
use super::worker::{Admitted, MOST_ACTIONS, Table, Worker};
use super::{SHARES_EACH, Search};
use crate::links::MAX_STATES;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::Reason;
use crate::storage::StorageError;
use crate::visited::Sharing;

/// Parents per single-threaded round: few enough that its working set stays in cache.
const ROUND_PARENTS_ALONE: usize = 512;
/// Parents per share in a multi-threaded round: enough to amortise the wait for a phase's last share.
const SHARE_PARENTS: usize = 1024;
/// Bytes of parents per share, small enough that one phase's output is still in cache for the next.
const SHARE_BYTES: usize = 1 << 19;
/// Below this many candidates, another thread costs more than it saves.
const FEW_CANDIDATES: usize = 1 << 11;
/// The spare buffers retained per thread.
const SPARE_BUFFERS: usize = (1 << 14) / BUFFER_STATES;

impl<M: SearchModel, O: Observer<M>> Search<'_, M, O> {
    /// Takes some states from the frontier and adds their new successors to the next level. Returns any limit reached.
    pub(super) fn round(&mut self) -> Result<Option<Reason>, StorageError> {
        // Every successor needs a state number, and a 32-bit index within the round.
        let most = (MAX_STATES - self.links.len()).min(u32::MAX.into()) as usize / MOST_ACTIONS;
        if most == 0 {
            return Ok(Some(Reason::TooManyStates));
        }
        let shares = self.shares(most);
        let parents = shares.last().map_or(0, |share| share.end);
        self.expand(&shares, parents)?;
        let marks = self.claim(shares.len());
        for admitted in self.admit(&shares, &marks)? {
            self.links.extend(&admitted.links);
            self.next.extend(admitted.states)?;
        }
        self.limit_memory()?;
        let waiting = (self.frontier.len() + self.next.len()) as u64;
        self.peak_frontier = self.peak_frontier.max(waiting);
        self.consume(parents);
        Ok(self.limits.check(&self.progress(), false))
    }

    /// Removes the round's parents from the frontier, and recycles their buffers.
    pub(super) fn consume(&mut self, parents: usize) {
        for buffer in self.frontier.consume(parents) {
            let fewest = self
                .workers
                .iter_mut()
                .min_by_key(|worker| worker.spare.len());
            if let Some(worker) = fewest
                && worker.spare.len() < SPARE_BUFFERS
            {
                worker.spare.push(buffer);
            }
        }
    }

    /// The round's parents, at most `most`, as frontier ranges: one contiguous share, or [`SHARES_EACH`] per thread used.
    pub(super) fn shares(&self, most: usize) -> Vec<Range<usize>> {
        let waiting = self.frontier.len().min(most);
        let worth = waiting / self.options.share.max(1);
        let shares = match worth.min(self.workers.len()) {
            0 | 1 => 1,
            threads => threads * SHARES_EACH,
        };
        let most = if shares == 1 {
            ROUND_PARENTS_ALONE
        } else {
            let by_size = SHARE_BYTES / size_of::<M::State>().max(1);
            by_size.clamp(SHARE_PARENTS / 8, SHARE_PARENTS) * shares
        };
        let parents = waiting.min(most);
        let end = |share| {
            self.frontier
                .boundary(parents * share / shares)
                .min(waiting)
        };
        let start = |share| if share == 0 { 0 } else { end(share) };
        (0..shares).map(|it| start(it)..end(it + 1)).collect()
    }

    fn expand(&mut self, shares: &[Range<usize>], parents: usize) -> Result<(), StorageError> {
        let (task, frontier) = (&self.task, &self.frontier);
        // Assumes one new state per parent; `admit` spills any that exceed the limit. Witnesses are checked on admitted states only,
        // which must then still be in memory.
        let spool = self
            .next
            .spills(parents)
            .filter(|_| !task.checks.has_witnesses());
        if let [share] = shares {
            let (worker, found) = (&mut self.workers[0], &mut self.findings[0]);
            for shard in self.visited.shards(Sharing::between(1)) {
                worker.expand(
                    task,
                    (frontier, share.clone()),
                    spool,
                    Table::Own(shard),
                    found,
                )?;
            }
            return Ok(());
        }
        let visited = &self.visited;
        let mut jobs = Vec::new();
        for (found, share) in self.findings.iter_mut().zip(shares) {
            jobs.push(move |worker: &mut Worker<M, O>| {
                worker.expand(
                    task,
                    (frontier, share.clone()),
                    spool,
                    Table::Shared(visited),
                    found,
                )
            });
        }
        self.pool.run(&mut self.workers, jobs).into_iter().collect()
    }

    /// The number of threads worth using for this round's candidates.
    fn threads_for_candidates(&self) -> usize {
        let found: usize = self.findings.iter().map(Candidates::len).sum();
        if found < FEW_CANDIDATES {
            1
        } else {
            self.workers.len()
        }
    }

    /// The marks of each share's candidates.
    fn claim(&mut self, used: usize) -> Vec<Marks> {
        if used == 1 {
            return vec![self.findings[0].own_marks()];
        }
        let threads = self.threads_for_candidates();
        let shards = self.visited.shards(self.sharing);
        let mut lists = Vec::new();
        for found in &self.findings[..used] {
            lists.push((found.lists(), found.len()));
        }
        claim_all(&self.pool, threads, shards, &lists)
    }

    fn admit(
        &mut self,
        shares: &[Range<usize>],
        marks: &[Marks],
    ) -> Result<Vec<Admitted<M::State>>, StorageError> {
        let spool = self.next.spills(marks.iter().map(count).sum());
        let threads = self.threads_for_candidates();
        let (task, frontier) = (&self.task, &self.frontier);
        let mut first = self.links.len();
        let mut jobs = Vec::new();
        for ((found, share), marks) in self.findings.iter_mut().zip(shares).zip(marks) {
            // Fits: `round` looked ahead.
            let number = first;
            first += count(marks) as u64;
            let skip = share.start;
            jobs.push(move |worker: &mut Worker<M, O>| {
                let mut admitted = worker.admit(task, frontier, skip, found, marks, number);
                admitted.states.spill(spool, 1, &mut worker.spare)?;
                Ok(admitted)
            });
        }
        let admitted = self.pool.run(&mut self.workers[..threads], jobs);
        admitted.into_iter().collect()
    }
}
