//! Checks that a scenario refines the abstract protocol.
//!
//! `mapping` gives each state of the model an abstract state. For every reachable transition, `witness` and `execution` find
//! abstract actions that lead from one image to the next, and the evaluator runs them.

mod execution;
mod mapping;
mod production;
mod simulation;
#[cfg(test)]
mod tests;
pub(crate) mod values;
mod witness;

pub use execution::{Execution, Mismatch};
pub use production::{Production, StepFailure};

use crate::assumptions;
use crate::protocol::Protocol;
use fencepost_search::Fingerprint;
use fencepost_spec::properties::Id;
use fencepost_spec::system::{Action, System};
use fencepost_spec::trace::Line;
use fencepost_spec::types::TransactionalId;
use mapping::Mapping;
use serde::Serialize;
use simulation::{ImageId, Simulation};
use std::collections::{BTreeSet, HashMap, VecDeque};

/// The properties that the theorems state in full.
pub const PROPERTIES: [Id; 7] = [Id::S1, Id::S2, Id::S3, Id::S4, Id::S5, Id::S8, Id::S14];

/// A mutant can make a scenario infinite. The largest has a million states without one.
const MAX_STATES: usize = 5_000_000;

/// The result for one scenario.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Refinement {
    /// The scenario's name.
    pub scenario: String,
    /// The model's states.
    pub states: u64,
    /// The transitions checked.
    pub transitions: u64,
    /// The transitions that an assumption excludes. Their successors are not searched.
    pub excluded: u64,
    /// The distinct images of the states, summed over the transactional IDs.
    pub abstract_states: u64,
    /// The abstract actions that the transitions correspond to.
    pub actions: BTreeSet<String>,
    /// Whether the search stopped at its limit of states.
    pub incomplete: bool,
    /// The first transition that the abstract protocol cannot follow.
    pub failure: Option<Failure>,
}

/// A transition that the abstract protocol cannot follow.
#[derive(Clone, Debug, Serialize)]
pub struct Failure {
    /// A shortest trace that ends with it.
    pub trace: Vec<String>,
    /// The reason.
    pub mismatch: Mismatch,
}

/// Searches every reachable transition of `world`, once for each transactional ID.
pub fn check(protocol: &Protocol, world: &System) -> Refinement {
    let mut total = Refinement::default();
    for id in (0..world.scenario.ids as u8).map(TransactionalId) {
        let (mut result, _) = search(protocol, world, id, MAX_STATES);
        result.abstract_states += total.abstract_states;
        result.actions.append(&mut total.actions);
        total = result;
        if total.failure.is_some() || total.incomplete {
            break;
        }
    }
    total
}

fn search<'a>(
    protocol: &'a Protocol,
    world: &'a System,
    id: TransactionalId,
    max_states: usize,
) -> (Refinement, Option<Simulation<'a>>) {
    let mut result = Refinement {
        scenario: world.scenario.name.clone(),
        ..Refinement::default()
    };
    let mut simulation = match Simulation::new(protocol, Mapping::new(world, id), &world.initial())
    {
        Ok(simulation) => simulation,
        Err(mismatch) => {
            let trace = Vec::new();
            result.failure = Some(Failure { trace, mismatch });
            return (result, None);
        }
    };
    result.failure = breadth_first(world, max_states, &mut simulation, &mut result).err();
    result.abstract_states = simulation.states().len() as u64;
    let actions = simulation.taken.iter().map(|it| &protocol.actions[*it]);
    result.actions.extend(actions.map(|it| it.name.clone()));
    (result, Some(simulation))
}

/// How the search first reached a state: its predecessor's index, and the position of the action among the candidates.
#[derive(Clone, Copy)]
struct Edge {
    parent: usize,
    candidate: usize,
}

fn breadth_first(
    world: &System,
    max_states: usize,
    simulation: &mut Simulation<'_>,
    counts: &mut Refinement,
) -> Result<(), Failure> {
    let mut next = world.initial();
    let mut images = HashMap::<_, ImageId>::from([(Fingerprint::of(&next), 0)]);
    let mut queue = VecDeque::from([(Box::new(next.clone()), 0)]);
    // State `n` was reached by `edges[n - 1]`.
    let (mut edges, mut candidates) = (Vec::new(), Vec::new());
    while let Some((state, image)) = queue.pop_front() {
        let parent = counts.states as usize;
        if parent == max_states {
            counts.incomplete = true;
            break;
        }
        counts.states += 1;
        candidates.clear();
        world.candidates(&state, &mut candidates);
        let mut is_terminal = true;
        for (candidate, action) in candidates.iter().enumerate() {
            if !world.take_into(&state, action, &mut next) {
                continue;
            }
            is_terminal = false;
            if assumptions::excludes(&state, action) {
                counts.excluded += 1;
                continue;
            }
            let edge = Edge { parent, candidate };
            let failure = |mismatch| Failure {
                trace: trace(world, &edges, edge),
                mismatch,
            };
            let fingerprint = Fingerprint::of(&next);
            let known = images.get(&fingerprint).copied();
            let followed = simulation.follow((&state, image), (&next, known));
            if followed
                .as_ref()
                .is_err_and(|it| simulation.is_assumed_away(action, it))
            {
                counts.excluded += 1;
                continue;
            }
            counts.transitions += 1;
            let next_image = followed.map_err(failure)?;
            if known.is_none() {
                agrees_with_the_theorems(world.violated_by_actors(&next)).map_err(failure)?;
                images.insert(fingerprint, next_image);
                edges.push(edge);
                queue.push_back((Box::new(next.clone()), next_image));
            }
        }
        // The theorems allow a marker to be owed, but an execution must not end without it.
        if is_terminal && let Some(&edge) = parent.checked_sub(1).map(|at| &edges[at]) {
            let violated = world.violated_terminally_by_actors(&state);
            agrees_with_the_theorems(violated).map_err(|mismatch| Failure {
                trace: trace(world, &edges, edge),
                mismatch,
            })?;
        }
    }
    Ok(())
}

/// Guards against a theorem or a mapping that is weaker than the model's property.
fn agrees_with_the_theorems(violated: u32) -> Result<(), Mismatch> {
    let first = PROPERTIES.into_iter().find(|it| violated & it.bit() != 0);
    first.map_or(Ok(()), |it| {
        Err(Mismatch::Property {
            property: it.name(),
        })
    })
}

fn trace(world: &System, edges: &[Edge], last: Edge) -> Vec<String> {
    let earlier = |edge: &Edge| edge.parent.checked_sub(1).map(|at| edges[at]);
    let path = Vec::from_iter(std::iter::successors(Some(last), earlier));
    let mut state = world.initial();
    let step = |edge: &Edge| {
        let mut candidates = Vec::<Action>::new();
        world.candidates(&state, &mut candidates);
        let action = candidates[edge.candidate];
        let line = Line::from(&action).to_string();
        state = world.take(&state, &action).expect("the search took it");
        line
    };
    path.iter().rev().map(step).collect()
}
