//! One thread's cache. Each question about a state is looked up first, and only then put to the model.

use super::effect::Effect;
use super::indexed::{Indexed, Tables};
use super::interner::{Id, Values};
use super::lists::Lists;
use super::memo::{Memo, NETWORK, Root};
use super::messages::Messages;
use crate::instrumented::Instrumented;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Subject;
use fencepost_spec::system::{Accesses, Action, Component, Source, State, System};
use foldhash::HashMap;
use smallvec::SmallVec;
use std::mem::take;
use std::num::Wrapping;
use std::sync::Arc;

/// The result of a step that is not enabled.
const DISABLED: u32 = u32::MAX;

/// Everything that a thread may forget.
#[derive(Default)]
struct Results {
    /// By [`Question`].
    memos: [Memo; 4],
    /// Candidates, effects, and the networks that a computation has accessed.
    lists: Lists,
}

impl Results {
    fn size(&self) -> usize {
        self.memos.iter().map(Memo::size).sum::<usize>() + self.lists.size()
    }
}

#[derive(Clone, Copy)]
enum Question {
    /// For each source, a list of actions.
    Candidates,
    /// For each action, [`DISABLED`] or the list of its [`Effect`].
    Step,
    /// For each message, 1 or 0.
    IsAlive,
    /// For each subject, a bit mask of properties.
    Violated,
}

impl Question {
    /// The positions of the components that [`Root::context`] stands for.
    fn context(self) -> u64 {
        match self {
            // Nearly every source reads the fault budgets, so one lookup serves them all.
            Self::Candidates => 0b11,
            Self::Step | Self::IsAlive | Self::Violated => 0b1,
        }
    }
}

pub(super) struct ThreadCache {
    /// How many components a state has.
    width: usize,
    components: Values<Arc<Component>>,
    messages: Messages,
    actions: Values<Action>,
    /// Numbers for the pairs of shared component and fault budgets.
    contexts: HashMap<[Id; 2], Id>,
    results: Results,
    /// The size at which the results are forgotten.
    capacity: usize,
    /// The state that the model is asked about, and its successor.
    state: State,
    next: State,
    /// The positions that the present computation has accessed in `next`.
    accessed_in_next: u64,
}

impl ThreadCache {
    pub(super) fn new(system: &System, tables: &Tables, capacity: usize) -> Self {
        let mut state = system.initial();
        let width = state.components(|_| true).len();
        assert!(width <= NETWORK, "a scenario has few actors");
        Self {
            width,
            components: Values::new(&tables.components),
            messages: Messages::new(&tables.messages),
            actions: Values::new(&tables.actions),
            contexts: HashMap::default(),
            results: Results::default(),
            capacity,
            next: state.clone(),
            accessed_in_next: 0,
            state,
        }
    }

    pub(super) fn encode(&mut self, mut state: State) -> Indexed {
        let (mut hash, mut ids) = (Wrapping(0), SmallVec::new());
        for (position, component) in state.components(|_| true) {
            hash += component.hash_term(position);
            ids.push(self.components.id(component.into()));
        }
        for message in &state.network {
            hash += message.hash_term();
            ids.push(self.messages.id(*message));
        }
        Indexed { hash, ids }
    }

    /// The state that has these numbers, with no access noted.
    pub(super) fn decode(&mut self, ids: &[Id]) -> &State {
        let (components, network) = ids.split_at(self.width);
        self.components.refresh();
        self.messages.refresh();
        self.state
            .set_components(|position| &self.components[components[position]]);
        self.state.network.clear();
        let messages = network.iter().map(|id| self.messages[*id]);
        self.state.network.extend(messages);
        self.state.take_accesses();
        &self.state
    }

    pub(super) fn action(&mut self, id: Id) -> Action {
        self.actions.refresh();
        self.actions[id]
    }

    fn message(&mut self, id: Id) -> Message {
        self.messages.refresh();
        self.messages[id]
    }

    /// The stored result of a function in `state`, or else that of `compute`, which finds the decoded state in `self`.
    #[inline(always)]
    fn cached(
        &mut self,
        question: Question,
        root: Root,
        state: &[Id],
        compute: impl FnOnce(&mut Self) -> u32,
    ) -> u32 {
        // Few results depend on the network. Its position is out of range here, which saves a test for it at every node.
        let component = |position: usize| state.get(position).copied();
        if state.len() <= NETWORK
            && let Some(result) = self.results.memos[question as usize].get(root, component)
        {
            return result;
        }
        self.cached_by_network(question, root, state, compute)
    }

    /// The rest of [`Self::cached`]: a result that depends on the network, or a new one.
    #[cold]
    #[inline(never)]
    fn cached_by_network(
        &mut self,
        question: Question,
        root: Root,
        state: &[Id],
        compute: impl FnOnce(&mut Self) -> u32,
    ) -> u32 {
        if self.results.size() > self.capacity {
            self.results = Results::default();
        }
        let width = self.width;
        let Results { memos, lists } = &mut self.results;
        let at = |position| Some(id_at(state, width, lists, position));
        if let Some(result) = memos[question as usize].get(root, at) {
            return result;
        }
        self.decode(state);
        let result = compute(self);
        let accessed = positions(self.state.take_accesses()) | take(&mut self.accessed_in_next);
        let Results { memos, lists } = &mut self.results;
        memos[question as usize].insert(
            root,
            |at| id_at(state, width, lists, at),
            accessed & !question.context(),
            result,
        );
        result
    }

    #[inline]
    pub(super) fn candidates(&mut self, system: &System, state: &[Id], actions: &mut Vec<Id>) {
        let count = self.contexts.len() as Id;
        let context = *self.contexts.entry([state[0], state[1]]).or_insert(count);
        system.collect_candidates(
            &state[self.width..],
            actions,
            #[inline(always)]
            |source, actions| {
                let list = self.cached(
                    Question::Candidates,
                    Root {
                        context,
                        function: source_number(source),
                    },
                    state,
                    move |this| this.offer(system, source),
                );
                self.results.lists.append(list, actions);
            },
        );
    }

    /// The source's candidates in the decoded state.
    fn offer(&mut self, system: &System, source: Source<Id, Id>) -> u32 {
        let source = match source {
            Source::Message(id) => Source::Message(self.message(id)),
            Source::UnsentMarker(id) => Source::UnsentMarker(self.message(id)),
            Source::VariationsOf(id) => Source::VariationsOf(self.action(id)),
            Source::Log => Source::Log,
            Source::Producer(at) => Source::Producer(at),
            Source::Coordinator(at) => Source::Coordinator(at),
            Source::Partition(at) => Source::Partition(at),
            Source::Others => Source::Others,
            Source::PausedThreads => Source::PausedThreads,
            Source::Variations => Source::Variations,
        };
        let mut actions = Vec::new();
        system.offer(&self.state, source, &mut actions);
        let actions = Vec::from_iter(actions.into_iter().map(|it| self.actions.id(it)));
        self.results.lists.id(&actions)
    }

    /// Overwrites `to` with the successor; false if the action is not enabled.
    #[inline]
    pub(super) fn step(
        &mut self,
        model: &Instrumented,
        from: &Indexed,
        action: Id,
        to: &mut Indexed,
    ) -> bool {
        let ids = from.ids.as_slice();
        let take = move |this: &mut Self| this.take(model, ids, action);
        let effect = self.cached(Question::Step, root(ids, action as usize), ids, take);
        if effect == DISABLED {
            return false;
        }
        self.messages.refresh();
        let effect = Effect::unpack(self.results.lists.get(effect));
        if !effect.apply(from, to, self.width, &self.messages) {
            return false;
        }
        let mut alive = self.width;
        while let Some(dead) = self.first_dead(&model.world, &to.ids, alive) {
            to.hash -= self.messages[to.ids.remove(dead)].hash_term();
            alive = dead;
        }
        true
    }

    /// The first position from `start` on whose message does not stay in the network.
    #[inline(always)]
    fn first_dead(&mut self, system: &System, state: &[Id], start: usize) -> Option<usize> {
        (start..state.len()).find(
            #[inline(always)]
            |position| {
                let id = state[*position];
                let is_alive = move |this: &mut Self| {
                    let message = this.message(id);
                    system.is_alive(&this.state, &message).into()
                };
                self.cached(Question::IsAlive, root(state, id as usize), state, is_alive) == 0
            },
        )
    }

    /// Takes the step in the decoded state, and returns its effect.
    fn take(&mut self, model: &Instrumented, from: &[Id], action: Id) -> u32 {
        let action = self.action(action);
        self.next.clone_from(&self.state);
        self.state.take_accesses();
        self.next.take_accesses();
        let is_enabled = model.step_in_copy(&self.state, &action, &mut self.next);
        // A part that the step has changed was accessed in the successor.
        let accessed = self.next.take_accesses();
        self.accessed_in_next = positions(accessed);
        if !is_enabled {
            return DISABLED;
        }
        let (mut hash, mut changes) = (Wrapping(0), Vec::new());
        for (position, new) in self
            .next
            .components(|at| accessed.components >> at & 1 == 1)
        {
            let old = &*self.components[from[position]];
            if new != *old {
                hash += new.hash_term(position) - old.hash_term(position);
                changes.push([position as Id, self.components.id(new.into())]);
            }
        }
        let (mut taken, mut sent) = (from[self.width..].to_vec(), Vec::new());
        for message in &self.next.network {
            match taken.iter().position(|id| self.messages[*id] == *message) {
                Some(kept) => drop(taken.swap_remove(kept)),
                None => sent.push(self.messages.id(*message)),
            }
        }
        let terms = |ids: &[Id]| -> Wrapping<u128> {
            ids.iter().map(|id| self.messages[*id].hash_term()).sum()
        };
        let effect = Effect {
            hash: hash + terms(&sent) - terms(&taken),
            changes: &changes,
            taken: &taken,
            sent: &sent,
        };
        self.results.lists.id(&effect.pack())
    }

    #[inline]
    pub(super) fn violated(&mut self, system: &System, state: &[Id]) -> u32 {
        let built_in = Subject::violated(
            &state[self.width..],
            #[inline(always)]
            |subject| {
                let function = match subject {
                    Subject::Logs => 0,
                    Subject::Producers => 1,
                    Subject::Coordinators => 2,
                    Subject::Message(id) => 5 + id as usize,
                };
                let compute = move |this: &mut Self| {
                    let subject = match subject {
                        Subject::Logs => Subject::Logs,
                        Subject::Producers => Subject::Producers,
                        Subject::Coordinators => Subject::Coordinators,
                        Subject::Message(id) => Subject::Message(this.message(id)),
                    };
                    system.violated_by(&this.state, subject)
                };
                self.cached(Question::Violated, root(state, function), state, compute)
            },
        );
        if !system.has_invariants() {
            return built_in;
        }
        let compute = |this: &mut Self| system.violated_invariants(&this.state);
        built_in | self.cached(Question::Violated, root(state, 3), state, compute)
    }

    /// The properties that the state violates if a run stays in it.
    pub(super) fn violated_terminally(&mut self, system: &System, state: &[Id]) -> u32 {
        let compute = |this: &mut Self| system.violated_terminally(&this.state);
        self.cached(Question::Violated, root(state, 4), state, compute)
    }
}

/// The root of a function whose context is the shared component.
#[inline(always)]
fn root(state: &[Id], function: usize) -> Root {
    Root {
        context: state[0],
        function,
    }
}

fn positions(accesses: Accesses) -> u64 {
    accesses.components | u64::from(accesses.network) << NETWORK
}

/// The number of a state's component, or of its network.
#[inline(always)]
fn id_at(ids: &[Id], width: usize, lists: &mut Lists, position: usize) -> Id {
    if position == NETWORK {
        return lists.id(&ids[width..]);
    }
    ids[position]
}

/// A different small number for each source.
#[inline(always)]
fn source_number(source: Source<Id, Id>) -> usize {
    let (index, kind) = match source {
        Source::Message(id) => (id as usize, 0),
        Source::UnsentMarker(id) => (id as usize, 1),
        Source::VariationsOf(id) => (id as usize, 2),
        Source::Log => (0, 3),
        Source::Others => (1, 3),
        Source::PausedThreads => (2, 3),
        Source::Variations => (3, 3),
        Source::Producer(at) => (4 + 3 * at, 3),
        Source::Coordinator(at) => (5 + 3 * at, 3),
        Source::Partition(at) => (6 + 3 * at, 3),
    };
    4 * index + kind
}
