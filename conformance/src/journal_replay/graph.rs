//! A model's state graph, and paths from its initial state that together take every transition.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;
use std::ops::Range;

use fencepost_search::Fingerprint;
use fencepost_storage::Random;
use stateright::Model;

/// Equal for two steps that a model takes for the same reasons. `None` for a step that a sample need not seek.
pub(super) type StepKind = Option<u64>;

/// States are numbered breadth first, and transitions in the order of their source states.
pub(super) struct Graph<A> {
    /// The action and the target state of each transition.
    pub transitions: Vec<(A, usize)>,
    /// The kind of each transition.
    pub kinds: Vec<StepKind>,
    /// The transitions out of each state.
    outgoing: Vec<Range<usize>>,
    /// For each state but the first, the last transition of a shortest path to it and that transition's source.
    parents: Vec<Option<(usize, usize)>>,
}

impl<A> Graph<A> {
    pub(super) fn of<M: Model<Action = A, State: Hash>>(
        model: &M,
        kind: impl Fn(&M::State, A) -> StepKind,
    ) -> Self
    where
        A: Copy,
    {
        let mut graph = Self {
            transitions: Vec::new(),
            kinds: Vec::new(),
            outgoing: Vec::new(),
            parents: vec![None],
        };
        let initial = model.init_states().remove(0);
        let mut numbers = HashMap::from([(Fingerprint::of(&initial).bits(), 0)]);
        let (mut queue, mut actions) = (VecDeque::from([initial]), Vec::new());
        while let Some(state) = queue.pop_front() {
            let (source, first) = (graph.outgoing.len(), graph.transitions.len());
            model.actions(&state, &mut actions);
            for action in actions.drain(..) {
                let Some(next) = model.next_state(&state, action) else {
                    continue;
                };
                let number = numbers.entry(Fingerprint::of(&next).bits());
                let target = *number.or_insert_with(|| {
                    queue.push_back(next);
                    graph.parents.push(Some((graph.transitions.len(), source)));
                    graph.parents.len() - 1
                });
                graph.transitions.push((action, target));
                graph.kinds.push(kind(&state, action));
            }
            graph.outgoing.push(first..graph.transitions.len());
        }
        graph
    }

    pub(super) fn states(&self) -> usize {
        self.outgoing.len()
    }

    /// Paths that together take every transition. Each is a list of transitions.
    pub(super) fn cover(&self) -> Vec<Vec<usize>> {
        let mut cover = Cover {
            graph: self,
            untaken: self.outgoing.clone(),
            is_exhausted: vec![false; self.states()],
        };
        let mut paths = Vec::new();
        for state in 0..self.states() {
            while !cover.untaken[state].is_empty() {
                let mut path = self.shortest_path(state);
                while cover.extend(&mut path) {}
                paths.push(path);
            }
        }
        paths
    }

    /// Continues a path at random until no action is enabled, or for `steps` more steps.
    pub(super) fn prolong(&self, path: &mut Vec<usize>, steps: usize, random: &mut Random) {
        for _ in 0..steps {
            let choices = &self.outgoing[self.end_of(path)];
            if choices.is_empty() {
                break;
            }
            path.push(choices.start + random.below(choices.len() as u64) as usize);
        }
    }

    fn end_of(&self, path: &[usize]) -> usize {
        path.last().map_or(0, |it| self.transitions[*it].1)
    }

    fn shortest_path(&self, state: usize) -> Vec<usize> {
        let links = std::iter::successors(self.parents[state], |(_, it)| self.parents[*it]);
        let mut path = Vec::from_iter(links.map(|(transition, _)| transition));
        path.reverse();
        path
    }
}

struct Cover<'a, A> {
    graph: &'a Graph<A>,
    /// The transitions out of each state that no path takes yet.
    untaken: Vec<Range<usize>>,
    /// The states below which a search has found no such transition.
    is_exhausted: Vec<bool>,
}

impl<A> Cover<'_, A> {
    /// Appends the steps up to and including an untaken transition, if one is reachable. Continuing a path is cheaper than
    /// starting a broker for another.
    fn extend(&mut self, path: &mut Vec<usize>) -> bool {
        let graph = self.graph;
        let mut ancestors: Vec<(usize, Range<usize>)> = Vec::new();
        let mut state = graph.end_of(path);
        loop {
            if let Some(transition) = self.untaken[state].next() {
                path.push(transition);
                for (ancestor, _) in ancestors {
                    self.is_exhausted[ancestor] = false;
                }
                return true;
            }
            self.is_exhausted[state] = true;
            ancestors.push((state, graph.outgoing[state].clone()));
            loop {
                let (_, siblings) = ancestors.last_mut().expect("it ends with the first");
                if let Some(next) = siblings.find(|it| !self.is_exhausted[graph.transitions[*it].1])
                {
                    path.push(next);
                    state = graph.end_of(path);
                    break;
                }
                ancestors.pop();
                if ancestors.is_empty() {
                    return false;
                }
                path.pop();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The successors of each state.
    struct Table(Vec<Vec<usize>>);

    impl Model for Table {
        type State = usize;
        type Action = (usize, usize);

        fn init_states(&self) -> Vec<usize> {
            vec![0]
        }

        fn actions(&self, state: &usize, actions: &mut Vec<(usize, usize)>) {
            actions.extend((0..self.0[*state].len()).map(|it| (*state, it)));
        }

        fn next_state(&self, state: &usize, (source, index): (usize, usize)) -> Option<usize> {
            (source == *state).then(|| self.0[source][index])
        }
    }

    #[test]
    fn the_cover_of_any_graph_consists_of_paths_and_takes_every_transition() {
        for seed in 0..300 {
            let mut random = Random::new(seed);
            let states = 1 + random.below(30);
            let mut successors = |_| {
                let count = random.below(4);
                Vec::from_iter((0..count).map(|_| random.below(states) as usize))
            };
            let table = Table((0..states).map(&mut successors).collect());
            let graph = Graph::of(&table, |_, _| None);
            let mut untaken = vec![None; table.0.len()];
            untaken[0] = Some(table.0[0].len());
            let mut taken = std::collections::HashSet::new();
            for path in graph.cover() {
                path.iter().fold(0, |state, transition| {
                    let action = graph.transitions[*transition].0;
                    let next = table.next_state(&state, action).expect("a connected path");
                    untaken[next].get_or_insert(table.0[next].len());
                    if taken.insert(action) {
                        untaken[state] = untaken[state].map(|it| it - 1);
                    }
                    next
                });
            }
            assert!(untaken.iter().flatten().all(|it| *it == 0), "seed {seed}");
            assert_eq!(untaken.iter().flatten().count(), graph.states());
        }
    }
}
