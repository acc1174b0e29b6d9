//! Processes one share of a round: expands its parents, then admits the new states.

use stateright::Model;

use super::ahead;
use super::batch::Batch;
use super::findings::{Findings, Marks, is_marked};
use super::frontier::Frontier;
use super::hits::FirstHits;
use super::recent::Recent;
use super::room::{Room, Rooms};
use crate::checks::Checks;
use crate::fingerprint::Fingerprint;
use crate::links::Link;
use crate::model::SearchModel;
use crate::observer::Observer;
use crate::outcome::HitPlace;
use crate::storage::{Codec, Packed, StorageError};
use crate::visited::{Shard, Visited};
use crate::ways::Ways;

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
    pub(super) generated: u64,
    pub(super) terminal: u64,
    pub(super) deadlocks: u64,
    pub(super) outside_boundary: u64,
    pub(super) too_many_actions: bool,
    pub(super) violated: FirstHits,
    pub(super) reached: FirstHits,
    pub(super) ways: Ways,
    /// Buffers for new states.
    pub(super) spare: Vec<Room<M::State>>,
    recent: Recent,
    /// The last parent that was expanded.
    last: u64,
    batch: Batch<M>,
    /// A buffer for one state's actions.
    enabled: Vec<M::Action>,
}

/// The new states of a share, in search order.
pub(super) struct Admitted<S> {
    pub(super) states: Rooms<S>,
    /// The states instead, if they spill.
    pub(super) packed: Vec<Packed>,
    pub(super) links: Vec<Link>,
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
            generated: 0,
            terminal: 0,
            deadlocks: 0,
            outside_boundary: 0,
            too_many_actions: false,
            violated: FirstHits::new(),
            reached: FirstHits::new(),
            ways: Ways::default(),
            spare: Vec::new(),
            recent: Recent::new(),
            last: 0,
            batch: Batch::new(),
            enabled: Vec::new(),
        }
    }

    /// Takes every step of these parents.
    pub(super) fn expand<'s>(
        &mut self,
        task: &Task<'_, M>,
        parents: impl Iterator<Item = (u64, &'s M::State)>,
        mut table: Table<'_>,
        found: &mut Findings<M>,
    ) where
        M::State: 's,
    {
        let mut parents = parents.peekable();
        let first = parents.peek().map_or(0, |(number, _)| *number);
        if first < self.last {
            // States that come later in search order must not suppress those found here.
            self.recent.clear();
        }
        while let Some((number, from)) = parents.next() {
            if let Some((_, next)) = parents.peek() {
                ahead::expect(*next);
            }
            self.last = number;
            if !self.take_steps(task, number, from, &mut table, found) {
                self.terminal += 1;
                let bits = task.checks.terminal(task.model, from);
                self.violated.record(bits, number, HitPlace::Terminal);
                if bits != 0 {
                    self.deadlocks += 1;
                    if task.checks.tells_ways() {
                        self.ways.record_terminal(bits, number);
                    }
                }
                if O::ACTIVE {
                    self.observer.terminal(task.model, from);
                }
            }
        }
        self.look_up(task, &mut table, found);
    }

    /// Takes every step of one state; false when there is none.
    #[inline]
    fn take_steps(
        &mut self,
        task: &Task<'_, M>,
        number: u64,
        from: &M::State,
        table: &mut Table<'_>,
        found: &mut Findings<M>,
    ) -> bool {
        let mut any = false;
        let mut enabled = std::mem::take(&mut self.enabled);
        task.model.actions(from, &mut enabled);
        self.too_many_actions |= enabled.len() > MOST_ACTIONS;
        enabled.truncate(MOST_ACTIONS);
        for (position, action) in enabled.drain(..).enumerate() {
            let kept = O::ACTIVE.then(|| action.clone());
            let to = self.batch.states.slot(from);
            if !task.checks.step(task.model, from, action, to) {
                continue;
            }
            any = true;
            self.generated += 1;
            if !task.model.within_boundary(to) {
                self.outside_boundary += 1;
                continue;
            }
            if Self::HASHES_AT_ONCE {
                let fingerprint = task.fingerprint(to);
                // An observer sees every step.
                if !O::ACTIVE && self.recent.knows(fingerprint) {
                    continue;
                }
                table.expect(fingerprint);
                self.batch.ask(fingerprint);
            }
            self.batch.states.keep();
            // The position is below `MOST_ACTIONS`.
            self.batch.links.push(Link::new(number, position as u16));
            self.batch.actions.extend(kept);
            if self.batch.is_full() {
                self.look_up(task, table, found);
            }
        }
        self.enabled = enabled;
        any
    }

    /// A state with heap data is hashed while it is cached, and a duplicate is overwritten by its sibling, which differs little.
    /// Flat states are hashed per batch, to avoid store-forwarding stalls.
    const HASHES_AT_ONCE: bool = std::mem::needs_drop::<M::State>();

    /// Makes candidates of the batch's successors, apart from those that are known; an observer sees them all.
    fn look_up(&mut self, task: &Task<'_, M>, table: &mut Table<'_>, found: &mut Findings<M>) {
        if !Self::HASHES_AT_ONCE {
            let fingerprint = |state: &M::State| task.fingerprint(state);
            let expect = |fingerprint| table.expect(fingerprint);
            self.batch
                .ask_all(&mut self.recent, O::ACTIVE, fingerprint, expect);
        }
        let asked = self.batch.asked();
        let new = match table {
            Table::Own(shard) => shard.claim(asked),
            Table::Shared(visited) => visited.absent(asked),
        };
        let mut keep = if O::ACTIVE { self.batch.all() } else { new };
        while keep != 0 {
            let number = keep.trailing_zeros() as usize;
            keep &= keep - 1;
            match table {
                Table::Own(_) => found.mark(new >> number & 1 == 1),
                Table::Shared(_) => found.ask(self.batch.asked()[number]),
            }
            let bit = self.batch.position(number);
            let state = &mut self.batch.states.slots_mut()[bit];
            // Check properties now, while the state is cached.
            if new >> number & 1 == 1 {
                found.violates(task.checks.violated(task.model, state));
            }
            found.links.push(self.batch.links[bit]);
            found.states.swap_in(state, &mut self.spare);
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
        found: &mut Findings<M>,
        marks: &Marks,
        first: u64,
    ) -> Admitted<M::State> {
        let mut admitted = Admitted {
            states: Rooms::new(),
            packed: Vec::new(),
            links: Vec::new(),
        };
        let mut parents = frontier.iter_from(skip);
        let mut parent = parents.next();
        let mut actions = std::mem::take(&mut found.actions).into_iter();
        let mut states = std::mem::replace(&mut found.states, Rooms::new());
        let mut violating = std::mem::take(&mut found.violating).into_iter().peekable();
        let mut number = first;
        let mut position = 0;
        for room in states.iter_mut() {
            room.retain(|state| {
                let link = found.links[position];
                let is_new = is_marked(marks, position);
                let violated = violating.next_if(|(violating, _)| *violating == position);
                position += 1;
                if O::ACTIVE {
                    while parent.is_some_and(|(number, _)| number < link.parent()) {
                        parent = parents.next();
                    }
                    if let (Some((_, from)), Some(action)) = (parent, actions.next()) {
                        self.observer.edge(task.model, from, &action, state, is_new);
                    }
                }
                if is_new {
                    self.admit_state(task, number, state);
                    if let Some((_, violated)) = violated {
                        self.violated.record(violated, number, HitPlace::State);
                        if task.checks.tells_ways() {
                            while parent.is_some_and(|(number, _)| number < link.parent()) {
                                parent = parents.next();
                            }
                            if let Some((_, from)) = parent {
                                self.tell_way(task, from, link.action(), violated, number);
                            }
                        }
                    }
                    number += 1;
                    admitted.links.push(link);
                }
                is_new
            });
        }
        states.give_empty(&mut self.spare);
        admitted.states = states;
        found.clear();
        admitted
    }

    /// Encodes admitted states while they are in this thread's cache, and recycles their buffers.
    pub(super) fn pack(&mut self, codec: &Codec<M::State>, admitted: &mut Admitted<M::State>) {
        for room in admitted.states.iter_mut() {
            admitted.packed.push(codec.encode(room.iter()));
            room.clear();
        }
        admitted.states.give_empty(&mut self.spare);
    }

    /// Decodes a spilled segment into a recycled buffer.
    pub(super) fn unpack(
        &mut self,
        codec: &Codec<M::State>,
        packed: &Packed,
    ) -> Result<Room<M::State>, StorageError> {
        self.spare.pop().unwrap_or_default().unpack(codec, packed)
    }

    /// The action at `position` of `from` led to state number `number`, which violates these bits.
    #[cold]
    fn tell_way(
        &mut self,
        task: &Task<'_, M>,
        from: &M::State,
        position: u16,
        violated: u64,
        number: u64,
    ) {
        let broken = violated & !task.checks.violated(task.model, from);
        if broken != 0
            && let Some(way) = task.checks.way(task.model, from, position)
        {
            self.ways.record(broken, way, number);
        }
    }

    /// An initial state was visited for the first time.
    pub(super) fn admit_initial(&mut self, task: &Task<'_, M>, number: u64, state: &M::State) {
        let violated = task.checks.violated(task.model, state);
        self.violated.record(violated, number, HitPlace::State);
        self.admit_state(task, number, state);
    }

    /// Called once per state, after it is numbered, to check witnesses.
    #[inline]
    fn admit_state(&mut self, task: &Task<'_, M>, number: u64, state: &M::State) {
        let reached = task.checks.reached(task.model, state);
        self.reached.record(reached, number, HitPlace::State);
        if O::ACTIVE {
            self.observer.state(task.model, state);
        }
    }
}
