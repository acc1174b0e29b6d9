//! From a fair component to a lasso.

use std::collections::{HashMap, HashSet, VecDeque};

use super::fair::{Found, Obligation, Path};
use super::graph::{Edge, Graph};
use crate::model::SearchModel;
use crate::trace::Trace;

/// A run that violates a liveness property: a path to a cycle, and the cycle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lasso<S, A> {
    /// The property violated.
    pub property: String,
    /// The path to the cycle, then once around it.
    pub trace: Trace<S, A>,
    /// Where the cycle begins: the last state of the trace is this state again. When it is the last state itself, the
    /// run stays there for ever.
    pub loop_start: usize,
}

impl<S, A> Lasso<S, A> {
    /// True when the run stays in its last state for ever.
    pub fn stutters(&self) -> bool {
        self.loop_start == self.trace.actions.len()
    }
}

/// The lasso along a component; `None` when the model does not replay it.
pub(super) fn build<M: SearchModel>(
    model: &M,
    graph: &Graph,
    property: &str,
    found: Found,
) -> Option<Lasso<M::State, M::Action>> {
    let Found {
        mut path,
        component,
        obligations,
    } = found;
    let loop_start = path.steps.len();
    around(graph, &component, &obligations, &mut path);
    let initial = graph.roots[path.first as usize] as usize;
    let positions = path.steps.iter().map(|(action, _)| usize::from(*action));
    let trace = Trace::from_positions(model, initial, positions).ok()?;
    Some(Lasso {
        property: property.to_owned(),
        trace,
        loop_start,
    })
}

/// Extends `path` by a cycle through the component that meets every obligation.
fn around(graph: &Graph, component: &[u32], obligations: &[Obligation], path: &mut Path) {
    let entry = path.last();
    let inside: HashSet<u32> = component.iter().copied().collect();
    let start = path.steps.len();
    for obligation in obligations {
        let done = obligation.done_in(graph, entry)
            || path.steps[start..]
                .iter()
                .scan(entry, |at, (action, to)| {
                    let from = std::mem::replace(at, *to);
                    let step = graph.edges(from).iter().find(|edge| edge.action == *action);
                    Some(
                        obligation.done_in(graph, *to)
                            || step.is_some_and(|edge| obligation.done_by(edge)),
                    )
                })
                .any(|done| done);
        if !done {
            walk(graph, &inside, path, |edge| {
                obligation.done_by(edge) || obligation.done_in(graph, edge.to)
            });
        }
    }
    if path.last() != entry {
        walk(graph, &inside, path, |edge| edge.to == entry);
    }
}

impl Obligation {
    fn done_in(&self, graph: &Graph, state: u32) -> bool {
        match self {
            Obligation::RestOrTake(class) => graph.enabled(state) & class == 0,
            Obligation::Take(_) => false,
            Obligation::Visit(states) => states.contains(&state),
        }
    }

    fn done_by(&self, edge: &Edge) -> bool {
        match self {
            Obligation::RestOrTake(class) | Obligation::Take(class) => edge.classes & class != 0,
            Obligation::Visit(_) => false,
        }
    }
}

/// Walks a shortest path through the component that ends with a wanted step. There is one: the component is strongly connected and
/// has a wanted step.
fn walk(graph: &Graph, inside: &HashSet<u32>, path: &mut Path, wanted: impl Fn(&Edge) -> bool) {
    let start = path.last();
    let mut before: HashMap<u32, (u32, u16)> = HashMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(state) = queue.pop_front() {
        for edge in graph.edges(state) {
            if !inside.contains(&edge.to) {
                continue;
            }
            if wanted(edge) {
                let mut steps = vec![(edge.action, edge.to)];
                let mut at = state;
                while at != start {
                    let (from, action) = before[&at];
                    steps.push((action, at));
                    at = from;
                }
                path.steps.extend(steps.into_iter().rev());
                return;
            }
            if edge.to != start && !before.contains_key(&edge.to) {
                before.insert(edge.to, (state, edge.action));
                queue.push_back(edge.to);
            }
        }
    }
}
