//! The candidate successors of one share of a round, before deduplication.

use stateright::Model;

use super::state_buffer::StateBuffers;
use super::thread_pool::ThreadPool;
use crate::fingerprint::Fingerprint;
use crate::links::Link;
use crate::visited::{Shard, Sharing};

/// Candidate transitions in search order, as parallel lists. Aligned to two cache lines to avoid false sharing.
#[repr(align(128))]
pub(super) struct Candidates<M: Model> {
    pub(super) links: Vec<Link>,
    pub(super) states: StateBuffers<M::State>,
    /// Empty unless there is an observer.
    pub(super) actions: Vec<M::Action>,
    /// Those that violate a property.
    pub(super) violating: Vec<Violating>,
    /// The new candidates, if deduplicated during expansion.
    marks: Marks,
    /// Otherwise, their fingerprints by shard.
    lists: Vec<ShardList>,
    sharing: Sharing,
}

/// A candidate's violations, which count only if it is new.
pub(super) struct Violating {
    pub(super) position: usize,
    pub(super) violated: u64,
    /// The violated bits that the parent does not violate, and the kind of the action.
    pub(super) last_action: Option<(u64, u16)>,
}

/// Candidates whose fingerprints belong to one shard of the visited set, in the order of the search. Aligned for the
/// same reason as [`Candidates`].
#[derive(Default)]
#[repr(align(128))]
pub(super) struct ShardList {
    fingerprints: Vec<Fingerprint>,
    /// Which candidates they are.
    positions: Vec<u32>,
}

/// A bit for each candidate.
pub(super) type Marks = Vec<u64>;

impl<M: Model> Candidates<M> {
    pub(super) fn new(sharing: Sharing) -> Self {
        Self {
            links: Vec::new(),
            states: StateBuffers::new(),
            actions: Vec::new(),
            violating: Vec::new(),
            marks: Marks::new(),
            lists: (0..sharing.count()).map(|_| ShardList::default()).collect(),
            sharing,
        }
    }

    /// How many candidates there are.
    pub(super) fn len(&self) -> usize {
        self.links.len()
    }

    /// The candidates of each shard.
    pub(super) fn lists(&self) -> &[ShardList] {
        &self.lists
    }

    /// Takes the marks that were set during expansion.
    pub(super) fn own_marks(&mut self) -> Marks {
        std::mem::take(&mut self.marks)
    }

    /// Marks whether the next candidate is new, before it is pushed.
    #[inline]
    pub(super) fn mark(&mut self, is_new: bool) {
        let position = self.links.len();
        if position.is_multiple_of(64) {
            self.marks.push(0);
        }
        self.marks[position / 64] |= u64::from(is_new) << (position % 64);
    }

    /// Queues the next candidate for deduplication, before it is pushed.
    #[inline]
    pub(super) fn enqueue(&mut self, fingerprint: Fingerprint) {
        let list = &mut self.lists[self.sharing.shard_of(fingerprint)];
        list.fingerprints.push(fingerprint);
        // Fits: `round` limits the number of parents.
        list.positions.push(self.links.len() as u32);
    }

    /// Records the bits that the next candidate violates, before it is pushed.
    #[inline]
    pub(super) fn violates(&mut self, violated: u64) {
        if violated != 0 {
            self.violating.push(Violating {
                position: self.links.len(),
                violated,
                last_action: None,
            });
        }
    }

    /// Removes all candidates.
    pub(super) fn clear(&mut self) {
        self.links.clear();
        self.violating.clear();
        for list in &mut self.lists {
            list.fingerprints.clear();
            list.positions.clear();
        }
    }
}

/// Claims the shards in parallel, and returns the marks of each share. A share is given by its lists and its number of candidates.
pub(super) fn claim_all(
    pool: &ThreadPool,
    threads: usize,
    shards: Vec<Shard<'_>>,
    shares: &[(&[ShardList], usize)],
) -> Vec<Marks> {
    let mut jobs = Vec::new();
    for (number, mut shard) in shards.into_iter().enumerate() {
        jobs.push(move |(): &mut ()| {
            shares
                .iter()
                .map(|(lists, candidates)| claim(&mut shard, &lists[number], *candidates))
                .collect::<Vec<Marks>>()
        });
    }
    let by_shard = pool.run(&mut vec![(); threads], jobs).into_iter();
    let all = by_shard.reduce(|mut all, more| {
        all.iter_mut()
            .zip(&more)
            .for_each(|(to, from)| unite(to, from));
        all
    });
    all.unwrap_or_default()
}

/// Adds the fingerprints of one share that belong to this shard, in order, and marks those that were not there among
/// the share's `candidates`.
fn claim(shard: &mut Shard<'_>, list: &ShardList, candidates: usize) -> Marks {
    let mut marks = vec![0; candidates.div_ceil(64)];
    let mut ahead = list.fingerprints.iter();
    let mut expect = |shard: &Shard<'_>| {
        ahead
            .by_ref()
            .take(64)
            .for_each(|print| shard.expect(*print))
    };
    expect(shard);
    let chunks = list.fingerprints.chunks(64).zip(list.positions.chunks(64));
    for (fingerprints, positions) in chunks {
        // Prefetch the next fingerprints while these are inserted.
        expect(shard);
        let mut new = shard.claim_in_memory(fingerprints);
        while new != 0 {
            let position = positions[new.trailing_zeros() as usize] as usize;
            marks[position / 64] |= 1 << (position % 64);
            new &= new - 1;
        }
    }
    marks
}

/// How many candidates are marked.
pub(super) fn count(marks: &Marks) -> usize {
    marks.iter().map(|marks| marks.count_ones() as usize).sum()
}

/// The union of two sets of marks.
fn unite(marks: &mut Marks, more: &Marks) {
    marks
        .iter_mut()
        .zip(more)
        .for_each(|(to, from)| *to |= from);
}

pub(super) fn is_marked(marks: &Marks, position: usize) -> bool {
    marks[position / 64] >> (position % 64) & 1 == 1
}
