//! Finding a component on which a fair run can stay and violate a property.

use std::collections::VecDeque;

use super::graph::{Graph, Label};
use super::scc::Components;

/// Where a violating run can go.
pub(super) struct Found {
    /// The path to the component's first state.
    pub(super) path: Path,
    /// The component.
    pub(super) component: Vec<u32>,
    /// The obligations that the run must meet infinitely often.
    pub(super) obligations: Vec<Obligation>,
}

/// An obligation that a run on a component must meet infinitely often.
pub(super) enum Obligation {
    /// Be in a state that does not enable this class, or take it.
    RestOrTake(u64),
    /// Take this class.
    Take(u64),
    /// Be in one of these states.
    Visit(Vec<u32>),
}

/// The path to a state: numbers of states and positions of actions.
pub(super) struct Path {
    pub(super) first: u32,
    /// Positions of actions, and the states they lead to.
    pub(super) steps: Vec<(u16, u32)>,
}

impl Path {
    pub(super) fn last(&self) -> u32 {
        self.steps.last().map_or(self.first, |(_, state)| *state)
    }
}

/// The weakly and the strongly fair classes, by bit.
#[derive(Clone, Copy)]
pub(super) struct Fairness {
    pub(super) weak: u64,
    pub(super) strong: u64,
}

/// A [`Goal`](super::Goal) without its predicates.
#[derive(Clone, Copy)]
pub(super) enum Operator {
    Eventually,
    AlwaysEventually,
    EventuallyAlways,
    LeadsTo,
}

/// A fair component that violates the property with these `labels`, and a shortest path to it, if there is one.
pub(super) fn search(
    fairness: Fairness,
    graph: &Graph,
    operator: Operator,
    labels: &[Label],
) -> Option<Found> {
    let bad = |state: &u32| labels[*state as usize] != Label::Good;
    let all = || 0..graph.len() as u32;
    let roots = || all().take(graph.roots.len());
    let from_roots = || Reach::from(graph, &mut roots(), &|_| true);
    match operator {
        Operator::Eventually => {
            let reach = Reach::from(graph, &mut roots().filter(bad), &bad);
            Fair::on(fairness, graph, reach.visited.clone(), None).nearest(&reach)
        }
        Operator::AlwaysEventually => {
            Fair::on(fairness, graph, all().filter(bad).collect(), None).nearest(&from_roots())
        }
        Operator::EventuallyAlways => {
            let bad = all().map(|state| bad(&state)).collect();
            Fair::on(fairness, graph, all().collect(), Some(bad)).nearest(&from_roots())
        }
        Operator::LeadsTo => {
            let mut triggered = all().filter(|state| labels[*state as usize] == Label::Triggered);
            let reach = Reach::from(graph, &mut triggered, &bad);
            let mut found =
                Fair::on(fairness, graph, reach.visited.clone(), None).nearest(&reach)?;
            let mut path = from_roots().path_to(found.path.first);
            path.steps.append(&mut found.path.steps);
            found.path = path;
            Some(found)
        }
    }
}

/// The rank of a state that is not reached.
const UNREACHED: u32 = u32::MAX;

/// The states reachable from a start set through allowed states, in breadth-first order.
struct Reach {
    /// In order of discovery.
    visited: Vec<u32>,
    /// The state before, and the action; none for a first state or an unreached one.
    before: Vec<Option<(u32, u16)>>,
    /// Each state's index in `visited`, or [`UNREACHED`].
    rank: Vec<u32>,
}

impl Reach {
    fn from(
        graph: &Graph,
        first: &mut dyn Iterator<Item = u32>,
        allowed: &dyn Fn(&u32) -> bool,
    ) -> Self {
        let mut reach = Self {
            visited: Vec::new(),
            before: vec![None; graph.len()],
            rank: vec![UNREACHED; graph.len()],
        };
        let mut queue = VecDeque::new();
        for state in first {
            reach.visit(&mut queue, state, None);
        }
        while let Some(state) = queue.pop_front() {
            for edge in graph.edges(state) {
                if reach.rank[edge.to as usize] == UNREACHED && allowed(&edge.to) {
                    reach.visit(&mut queue, edge.to, Some((state, edge.action)));
                }
            }
        }
        reach
    }

    fn visit(&mut self, queue: &mut VecDeque<u32>, state: u32, before: Option<(u32, u16)>) {
        self.rank[state as usize] = self.visited.len() as u32;
        self.before[state as usize] = before;
        self.visited.push(state);
        queue.push_back(state);
    }

    fn path_to(&self, to: u32) -> Path {
        let mut steps = Vec::new();
        let mut at = to;
        while let Some((before, action)) = self.before[at as usize] {
            steps.push((action, at));
            at = before;
        }
        steps.reverse();
        Path { first: at, steps }
    }
}

/// The search for fair components.
struct Fair<'a> {
    fairness: Fairness,
    graph: &'a Graph,
    /// The states of which a violating run must visit one infinitely often; `None` for no constraint.
    must_visit: Option<Vec<bool>>,
    /// Which states belong to the current component.
    inside: Vec<bool>,
    /// Fair components.
    found: Vec<Vec<u32>>,
}

impl<'a> Fair<'a> {
    /// Finds the fair components of the graph restricted to `states`.
    fn on(
        fairness: Fairness,
        graph: &'a Graph,
        mut states: Vec<u32>,
        must_visit: Option<Vec<bool>>,
    ) -> Self {
        // Unexpanded states have unknown transitions, so they are excluded.
        states.retain(|state| (*state as usize) < graph.expanded());
        let mut fair = Self {
            fairness,
            graph,
            must_visit,
            inside: vec![false; graph.len()],
            found: Vec::new(),
        };
        let mut components = Components::of(graph);
        let mut to_do = vec![states];
        while let Some(states) = to_do.pop() {
            for component in components.within(graph, &states) {
                to_do.extend(fair.check_component(component));
            }
        }
        fair
    }

    /// Keeps a component if a fair run can cycle through all of it. Returns the part that still needs checking, if any.
    fn check_component(&mut self, component: Vec<u32>) -> Option<Vec<u32>> {
        if !component.iter().any(|state| self.must_visit(*state)) {
            return None;
        }
        let taken = self.taken(&component);
        let enabled = component.iter().map(|state| self.graph.enabled(*state));
        let everywhere = enabled.clone().fold(u64::MAX, |bits, here| bits & here);
        let somewhere = enabled.fold(0, |bits, here| bits | here);
        if self.fairness.weak & everywhere & !taken != 0 {
            // Then the same is true of every part of the component.
            return None;
        }
        let starved = self.fairness.strong & somewhere & !taken;
        if starved == 0 {
            self.found.push(component);
            return None;
        }
        let mut rest = component;
        rest.retain(|state| self.graph.enabled(*state) & starved == 0);
        (!rest.is_empty()).then_some(rest)
    }

    /// True for every state if there is no constraint.
    fn must_visit(&self, state: u32) -> bool {
        self.must_visit
            .as_ref()
            .is_none_or(|must| must[state as usize])
    }

    /// The classes of the steps inside a component.
    fn taken(&mut self, component: &[u32]) -> u64 {
        for state in component {
            self.inside[*state as usize] = true;
        }
        let taken = component
            .iter()
            .flat_map(|state| self.graph.edges(*state))
            .filter(|edge| self.inside[edge.to as usize])
            .fold(0, |bits, edge| bits | edge.classes);
        for state in component {
            self.inside[*state as usize] = false;
        }
        taken
    }

    /// The nearest fair component and its entry state, preferring a state in which the run can stutter.
    fn nearest(&self, reach: &Reach) -> Option<Found> {
        let classes = self.fairness.weak | self.fairness.strong;
        let rests =
            |state: &u32| self.graph.enabled(*state) & classes == 0 && self.must_visit(*state);
        let (_, entry, component) = self
            .found
            .iter()
            .flat_map(|component| component.iter().map(move |state| (component, *state)))
            .map(|(component, state)| {
                let alone = rests(&state).then_some(state);
                (
                    (reach.rank[state as usize], alone.is_none()),
                    state,
                    component,
                )
            })
            .filter(|((rank, _), _, _)| *rank != UNREACHED)
            .min_by_key(|(nearest, _, _)| *nearest)?;
        let path = reach.path_to(entry);
        if rests(&entry) {
            return Some(Found {
                path,
                component: vec![entry],
                obligations: Vec::new(),
            });
        }
        Some(Found {
            path,
            component: component.clone(),
            obligations: self.obligations(component),
        })
    }

    fn obligations(&self, component: &[u32]) -> Vec<Obligation> {
        let somewhere = component
            .iter()
            .fold(0, |bits, state| bits | self.graph.enabled(*state));
        let each = |bits: u64| {
            (0..64)
                .map(|bit| 1 << bit)
                .filter(move |bit| bits & bit != 0)
        };
        let weak = each(self.fairness.weak).map(Obligation::RestOrTake);
        let strong = each(self.fairness.strong & somewhere).map(Obligation::Take);
        let visit = self.must_visit.as_ref().map(|_| {
            let wanted = component.iter().copied();
            Obligation::Visit(wanted.filter(|state| self.must_visit(*state)).collect())
        });
        weak.chain(strong).chain(visit).collect()
    }
}
