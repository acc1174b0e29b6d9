//! Processes one share of a round: expands its parents, then admits the new states.

use std::iter::Peekable;
use std::ops::Range;

use stateright::Model;

use super::batch::Batch;
use super::candidates::{Candidates, Marks, is_marked};
use super::frontier::{Frontier, Parents};
use super::hits::Totals;
use super::prefetch;
use super::recent::Recent;
use super::state_buffer::{BUFFER_STATES, StateBuffer, StateBuffers};
use crate::checks::Checks;
use crate::fingerprint::Fingerprint;
use crate::links::Link;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::HitPlace;
use crate::storage::{Spool, StorageError};
use crate::visited::{Shard, Visited};

/// The action limit per state, set by the width of a link.
pub(super) const MOST_ACTIONS: usize = u16::MAX as usize + 1;

/// Read-only data shared by all workers.
pub(super) struct Task<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) checks: &'a Checks<M>,
}

impl<M: SearchModel> Task<'_, M> {
    #[inline]
    pub(super) fn fingerprint(&self, state: &M::State) -> Fingerprint {
        self.checks.fingerprint(self.model, state)
    }
}

/// Per-thread state. Aligned to two cache lines to avoid false sharing.
#[repr(align(128))]
pub(super) struct Worker<M: Model, O> {
    pub(super) observer: O,
    pub(super) totals: Totals,
    /// Buffers for new states.
    pub(super) spare: Vec<StateBuffer<M::State>>,
    /// A buffer for spilled parents.
    decoded: StateBuffer<M::State>,
    recent: Recent,
    /// The last parent that was expanded.
    last: u64,
    batch: Batch<M>,
    /// A buffer for one state's actions.
    enabled: Vec<M::Action>,
}

/// The new states of a share, in search order.
pub(super) struct Admitted<S> {
    pub(super) states: StateBuffers<S>,
    pub(super) links: Vec<Link>,
}

/// The states of a share that were reconstructed from a checkpoint, in search order.
pub(super) struct Derived<S> {
    pub(super) states: StateBuffers<S>,
    pub(super) fingerprints: Vec<Fingerprint>,
}

/// The visited set, as one worker may use it while it expands.
pub(super) enum Table<'a> {
    /// Exclusive access: candidates are deduplicated immediately.
    Own(Shard<'a>),
    /// Shared read access: visited states are dropped, and the rest are claimed later.
    Shared(&'a Visited),
}

impl Table<'_> {
    #[inline]
    fn expect(&self, fingerprint: Fingerprint) {
        match self {
            Table::Own(shard) => shard.expect(fingerprint),
            Table::Shared(visited) => visited.expect(fingerprint),
        }
    }
}

impl<M: SearchModel, O: Observer<M>> Worker<M, O> {
    pub(super) fn new(observer: O) -> Self {
        Self {
            observer,
            totals: Totals::new(),
            spare: Vec::new(),
            decoded: StateBuffer::default(),
            recent: Recent::new(),
            last: 0,
            batch: Batch::new(),
            enabled: Vec::new(),
        }
    }

    /// Takes every step of the frontier's states at these positions. The candidates go to `spool`, if there is one.
    pub(super) fn expand(
        &mut self,
        task: &Task<'_, M>,
        (frontier, share): (&Frontier<M::State>, Range<usize>),
        spool: Option<&Spool<M::State>>,
        mut table: Table<'_>,
        found: &mut Candidates<M>,
    ) -> Result<(), StorageError> {
        let mut decoded = std::mem::take(&mut self.decoded);
        frontier.visit(share, &mut decoded, |parents| {
            let earlier = found.violating.len();
            self.expand_parents(task, parents, &mut table, found);
            if task.checks.groups_by_action() {
                record_last_actions(task, parents, found, earlier);
            }
            found.states.spill(spool, BUFFER_STATES, &mut self.spare)
        })?;
        self.decoded = decoded;
        found.states.spill(spool, 1, &mut self.spare)
    }

    fn expand_parents(
        &mut self,
        task: &Task<'_, M>,
        parents: &Parents<'_, M::State>,
        table: &mut Table<'_>,
        found: &mut Candidates<M>,
    ) {
        let mut parents = parents.iter().peekable();
        let first = parents.peek().map_or(0, |(number, _)| *number);
        if first < self.last {
            // States that come later in search order must not suppress those found here.
            self.recent.clear();
        }
        while let Some((number, from)) = parents.next() {
            if let Some((_, next)) = parents.peek() {
                match task.checks.content {
                    Some(content) => prefetch::expect(content(next)),
                    None => prefetch::expect(*next),
                }
            }
            self.last = number;
            if !self.take_steps(task, number, from, table, found) {
                self.totals.terminal += 1;
                let bits = task.checks.terminal(task.model, from);
                self.totals
                    .violated
                    .record(bits, number, HitPlace::Terminal);
                if bits != 0 {
                    self.totals.deadlocks += 1;
                    if task.checks.groups_by_action() {
                        self.totals.by_action.record_terminal(bits, number);
                    }
                }
                if O::ACTIVE {
                    self.observer.terminal(task.model, from);
                }
            }
        }
        self.look_up(task, table, found);
    }

    /// Takes every step of one state; false when there is none.
    #[inline]
    fn take_steps(
        &mut self,
        task: &Task<'_, M>,
        number: u64,
        from: &M::State,
        table: &mut Table<'_>,
        found: &mut Candidates<M>,
    ) -> bool {
        let mut any = false;
        let mut enabled = std::mem::take(&mut self.enabled);
        task.model.actions(from, &mut enabled);
        self.totals.too_many_actions |= enabled.len() > MOST_ACTIONS;
        enabled.truncate(MOST_ACTIONS);
        for (position, action) in enabled.iter().enumerate() {
            let to = self.batch.states.slot(from);
            if !task.checks.step(task.model, from, action.clone(), to) {
                continue;
            }
            any = true;
            self.totals.generated += 1;
            if !task.model.within_boundary(to) {
                self.totals.outside_boundary += 1;
                continue;
            }
            if Self::HASHES_AT_ONCE {
                let fingerprint = task.fingerprint(to);
                // An observer sees every step.
                if !O::ACTIVE && self.recent.knows(fingerprint) {
                    continue;
                }
                self.batch.enqueue(fingerprint);
            }
            self.batch.states.keep();
            // The position is below `MOST_ACTIONS`.
            self.batch.links.push(Link::new(number, position as u16));
            if O::ACTIVE {
                self.batch.actions.push(action.clone());
            }
            if self.batch.is_full() {
                self.look_up(task, table, found);
            }
        }
        enabled.clear();
        self.enabled = enabled;
        any
    }

    /// A state with heap data is hashed while it is cached, and a duplicate is overwritten by its sibling, which differs little.
    /// Flat states are hashed per batch, to avoid store-forwarding stalls.
    const HASHES_AT_ONCE: bool = std::mem::needs_drop::<M::State>();

    /// Makes candidates of the batch's successors, apart from those that are known; an observer sees them all.
    fn look_up(&mut self, task: &Task<'_, M>, table: &mut Table<'_>, found: &mut Candidates<M>) {
        if Self::HASHES_AT_ONCE {
            // A prefetch that misses the TLB stalls the processor, but consecutive ones overlap.
            let queued = self.batch.queued().iter();
            queued.for_each(|fingerprint| table.expect(*fingerprint));
        } else {
            let fingerprint = |state: &M::State| task.fingerprint(state);
            let expect = |fingerprint| table.expect(fingerprint);
            self.batch
                .look_up_all(&mut self.recent, O::ACTIVE, fingerprint, expect);
        }
        let queued = self.batch.queued();
        let new = match table {
            Table::Own(shard) => shard.claim(queued),
            Table::Shared(visited) => visited.absent(queued),
        };
        let mut keep = if O::ACTIVE { self.batch.all() } else { new };
        while keep != 0 {
            let number = keep.trailing_zeros() as usize;
            keep &= keep - 1;
            match table {
                Table::Own(_) => found.mark(new >> number & 1 == 1),
                Table::Shared(_) => found.enqueue(self.batch.queued()[number]),
            }
            let bit = self.batch.position(number);
            let state = &mut self.batch.states.slots_mut()[bit];
            // Check properties now, while the state is cached.
            if new >> number & 1 == 1 {
                found.violates(task.checks.violated(task.model, state));
            }
            found.links.push(self.batch.links[bit]);
            found.states.open(&mut self.spare).swap_in(state);
        }
        found.actions.append(&mut self.batch.actions);
        self.batch.clear();
    }

    /// Numbers the marked candidates from `first`, records their violations, and drops the rest. The parents follow the first
    /// `skip` states of the frontier.
    pub(super) fn admit(
        &mut self,
        task: &Task<'_, M>,
        frontier: &Frontier<M::State>,
        skip: usize,
        found: &mut Candidates<M>,
        marks: &Marks,
        first: u64,
    ) -> Admitted<M::State> {
        if O::ACTIVE {
            self.observe(task, frontier.iter_from(skip), found, marks);
        }
        let mut links = Vec::with_capacity(found.len());
        let mut violating = found.violating.iter().peekable();
        for (position, link) in found.links.iter().enumerate() {
            let checked = violating.next_if(|it| it.position == position);
            if !is_marked(marks, position) {
                continue;
            }
            if let Some(it) = checked {
                let number = first + links.len() as u64;
                self.totals
                    .violated
                    .record(it.violated, number, HitPlace::State);
                if let Some((broken, action_kind)) = it.last_action {
                    self.totals.by_action.record(broken, action_kind, number);
                }
            }
            links.push(*link);
        }
        let mut states = std::mem::replace(&mut found.states, StateBuffers::new());
        states.retain(marks, &mut self.spare);
        if task.checks.has_witnesses() {
            for (number, state) in (first..).zip(states.iter().flat_map(StateBuffer::iter)) {
                let reached = task.checks.reached(task.model, state);
                self.totals.reached.record(reached, number, HitPlace::State);
            }
        }
        found.clear();
        Admitted { states, links }
    }

    /// Repeats the steps of `links`, whose parents are the frontier's states at these positions. Returns the successors and their
    /// fingerprints, up to the first step that the model does not have.
    pub(super) fn derive(
        &mut self,
        task: &Task<'_, M>,
        (frontier, share): (&Frontier<M::State>, Range<usize>),
        spool: Option<&Spool<M::State>>,
        links: &[Link],
    ) -> Result<Derived<M::State>, StorageError> {
        let (mut states, mut fingerprints) = (StateBuffers::new(), Vec::new());
        frontier.visit(share, &mut self.decoded, |parents| {
            for (number, from) in parents.iter() {
                let next = |done: usize| links.get(done).filter(|link| link.parent() == number);
                if next(fingerprints.len()).is_none() {
                    continue;
                }
                task.model.actions(from, &mut self.enabled);
                for (position, action) in (0..=u16::MAX).zip(self.enabled.drain(..)) {
                    if next(fingerprints.len()).is_some_and(|link| link.action() == position) {
                        let buffer = states.open(&mut self.spare);
                        let to = buffer.slot(from);
                        if task.checks.step(task.model, from, action, to) {
                            fingerprints.push(task.fingerprint(to));
                            buffer.keep();
                        }
                    }
                }
            }
            states.spill(spool, BUFFER_STATES, &mut self.spare)
        })?;
        states.spill(spool, 1, &mut self.spare)?;
        Ok(Derived {
            states,
            fingerprints,
        })
    }

    /// Shows the observer every edge and new state. An observed search does not spill.
    fn observe<'s>(
        &mut self,
        task: &Task<'_, M>,
        parents: impl Iterator<Item = (u64, &'s M::State)>,
        found: &mut Candidates<M>,
        marks: &Marks,
    ) where
        M::State: 's,
    {
        let mut parents = parents.peekable();
        let states = found.states.iter().flat_map(StateBuffer::iter);
        let edges = found.links.iter().zip(found.actions.drain(..)).zip(states);
        for (position, ((link, action), state)) in edges.enumerate() {
            let is_new = is_marked(marks, position);
            if let Some(from) = parent_of(&mut parents, *link) {
                self.observer.edge(task.model, from, &action, state, is_new);
            }
            if is_new {
                self.observer.state(task.model, state);
            }
        }
    }

    /// An initial state was visited for the first time.
    pub(super) fn admit_initial(&mut self, task: &Task<'_, M>, number: u64, state: &M::State) {
        let violated = task.checks.violated(task.model, state);
        self.totals
            .violated
            .record(violated, number, HitPlace::State);
        let reached = task.checks.reached(task.model, state);
        self.totals.reached.record(reached, number, HitPlace::State);
        if O::ACTIVE {
            self.observer.state(task.model, state);
        }
    }
}

/// Classifies the violations of these parents' successors, which follow the first `earlier` violating candidates.
fn record_last_actions<M: SearchModel>(
    task: &Task<'_, M>,
    parents: &Parents<'_, M::State>,
    found: &mut Candidates<M>,
    earlier: usize,
) {
    let Task { model, checks } = task;
    let mut parents = parents.iter().peekable();
    for it in &mut found.violating[earlier..] {
        let link = found.links[it.position];
        if it.violated != 0
            && let Some(from) = parent_of(&mut parents, link)
            && let broken @ 1.. = it.violated & !checks.violated(model, from)
        {
            it.last_action = checks
                .action_kind(model, from, link.action())
                .map(|action_kind| (broken, action_kind));
        }
    }
}

/// Advances to a link's parent.
fn parent_of<'s, S>(
    parents: &mut Peekable<impl Iterator<Item = (u64, &'s S)>>,
    link: Link,
) -> Option<&'s S> {
    while parents
        .next_if(|(number, _)| *number < link.parent())
        .is_some()
    {}
    parents.peek().map(|(_, state)| *state)
}
