//! One thread's cache. Each question about a state is looked up first, and only then put to the model.

use super::indexed::{Indexed, Tables};
use super::interner::{Id, Values};
use super::lists::Lists;
use super::memo::{Memo, NETWORK, Root};
use crate::instrumented::Instrumented;
use fencepost_search::Fingerprint;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Subject;
use fencepost_spec::system::{Accesses, Action, Component, Source, State, System};
use foldhash::HashMap;
use smallvec::SmallVec;
use std::mem::take;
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
    /// For each action, [`DISABLED`] or its effect. That is a list: the numbers of changed components and of taken messages, a
    /// position and a component for each change, the taken messages, and the sent ones.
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
    messages: Values<Message>,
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
            messages: Values::new(&tables.messages),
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
        let mut ids = SmallVec::new();
        for (_, component) in state.components(|_| true) {
            ids.push(self.components.id(component.into()));
        }
        ids.extend(state.network.iter().map(|it| self.messages.id(*it)));
        Indexed(ids)
    }

    /// The state itself, with no access noted.
    pub(super) fn decode(&mut self, indexed: &Indexed) -> &State {
        let (components, network) = indexed.0.split_at(self.width);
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

    /// The fingerprint of the decoded state.
    #[inline]
    pub(super) fn fingerprint(&mut self, system: &System, indexed: &Indexed) -> Fingerprint {
        let (components, network) = indexed.0.split_at(self.width);
        self.components.refresh();
        self.messages.refresh();
        system.fingerprint_of(
            components.iter().map(|id| &*self.components[*id]),
            network.iter().map(|id| &self.messages[*id]),
        )
    }

    /// The stored result of a function in `state`, or else that of `compute`, which finds the decoded state in `self`.
    #[inline(always)]
    fn cached(
        &mut self,
        question: Question,
        root: Root,
        state: &Indexed,
        compute: impl FnOnce(&mut Self) -> u32,
    ) -> u32 {
        let (ids, width) = (state.0.as_slice(), self.width);
        let Results { memos, lists } = &mut self.results;
        if let Some(result) = memos[question as usize].get(root, |at| id_at(ids, width, lists, at))
        {
            return result;
        }
        self.compute(question, root, state, compute)
    }

    #[cold]
    #[inline(never)]
    fn compute(
        &mut self,
        question: Question,
        root: Root,
        state: &Indexed,
        compute: impl FnOnce(&mut Self) -> u32,
    ) -> u32 {
        if self.results.size() > self.capacity {
            self.results = Results::default();
        }
        self.decode(state);
        let result = compute(self);
        let accessed = positions(self.state.take_accesses()) | take(&mut self.accessed_in_next);
        let (ids, width) = (state.0.as_slice(), self.width);
        let Results { memos, lists } = &mut self.results;
        memos[question as usize].insert(
            root,
            |at| id_at(ids, width, lists, at),
            accessed & !question.context(),
            result,
        );
        result
    }

    #[inline]
    pub(super) fn candidates(&mut self, system: &System, state: &Indexed, actions: &mut Vec<Id>) {
        let network = &state.0[self.width..];
        let count = self.contexts.len() as Id;
        let context = *self
            .contexts
            .entry([state.0[0], state.0[1]])
            .or_insert(count);
        system.collect_candidates(
            network,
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
                    |this| this.offer(system, source),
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
        let effect = self.cached(Question::Step, root(from, action as usize), from, |this| {
            this.take(model, from, action)
        });
        if effect == DISABLED || !self.apply(effect, from, to) {
            return false;
        }
        let mut at = self.width;
        while let Some(&message) = to.0.get(at) {
            let is_alive = self.cached(Question::IsAlive, root(to, message as usize), to, |this| {
                let message = this.message(message);
                model.world.is_alive(&this.state, &message).into()
            });
            if is_alive == 0 {
                to.0.remove(at);
            } else {
                at += 1;
            }
        }
        true
    }

    /// False if the network lacks a message that the step takes.
    #[inline]
    fn apply(&mut self, effect: u32, from: &Indexed, to: &mut Indexed) -> bool {
        self.messages.refresh();
        let effect = self.results.lists.get(effect);
        let (changes, messages) = effect[2..].split_at(2 * effect[0] as usize);
        let (taken, sent) = messages.split_at(effect[1] as usize);
        to.clone_from(from);
        for _ in sent {
            to.0.push(0);
        }
        let (components, network) = to.0.split_at_mut(self.width);
        for [position, component] in changes.as_chunks().0 {
            components[*position as usize] = *component;
        }
        // The lists are too short for `remove` and `insert` to pay for their calls of `memmove`.
        let mut len = network.len() - sent.len();
        for message in taken {
            let Some(at) = network[..len].iter().position(|it| it == message) else {
                return false;
            };
            len -= 1;
            (at..len).for_each(|at| network.swap(at, at + 1));
        }
        for &message in sent {
            let mut at = len;
            while at > 0 && self.messages[network[at - 1]] > self.messages[message] {
                network[at] = network[at - 1];
                at -= 1;
            }
            network[at] = message;
            len += 1;
        }
        to.0.truncate(self.width + len);
        true
    }

    /// Takes the step in the decoded state, and returns its effect.
    fn take(&mut self, model: &Instrumented, from: &Indexed, action: Id) -> u32 {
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
        let mut changes = Vec::new();
        for (position, component) in self
            .next
            .components(|at| accessed.components >> at & 1 == 1)
        {
            if component != *self.components[from.0[position]] {
                changes.extend([position as Id, self.components.id(component.into())]);
            }
        }
        let (mut taken, mut sent) = (from.0[self.width..].to_vec(), Vec::new());
        for message in &self.next.network {
            match taken.iter().position(|id| self.messages[*id] == *message) {
                Some(kept) => drop(taken.swap_remove(kept)),
                None => sent.push(self.messages.id(*message)),
            }
        }
        let lengths = vec![changes.len() as Id / 2, taken.len() as Id];
        self.results
            .lists
            .id(&[lengths, changes, taken, sent].concat())
    }

    #[inline]
    pub(super) fn violated(&mut self, system: &System, state: &Indexed) -> u32 {
        Subject::violated(
            &state.0[self.width..],
            #[inline(always)]
            |subject| {
                let function = match subject {
                    Subject::Logs => 0,
                    Subject::Producers => 1,
                    Subject::Coordinators => 2,
                    Subject::Message(id) => 3 + id as usize,
                };
                let compute = |this: &mut Self| {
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
        )
    }
}

/// The root of a function whose context is the shared component.
#[inline(always)]
fn root(state: &Indexed, function: usize) -> Root {
    Root {
        context: state.0[0],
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
