//! The traces that stateright's page lists before any search of its own.

use crate::counterexample::counterexample;
use fencepost_model::defects::Defect;
use fencepost_model::exit::Failure;
use fencepost_model::model::{AnyModel, Model as _, Target};
use fencepost_model::plan::properties::violations;
use fencepost_model::traces::{Replay, Trace, from_choices, replay};
use fencepost_model::{actor_model, idle, progress};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use stateright::Model;

/// The limit of distinct states in the search for counterexamples: a few seconds.
const BRIEF_SEARCH: u64 = 300_000;
/// The length at which a run that retries for ever is cut off.
const MAX_EXAMPLE_STEPS: usize = 80;
/// The page draws every successor of every state on its path, which takes too long among a crowd of clients.
const MAX_EXAMPLE_CHOICES: usize = 50;

/// A trace, and its path in the page's model.
pub(super) struct Exhibit<A> {
    pub trace: Trace,
    pub replay: Replay,
    /// The index of each action among those of its state.
    pub choices: Vec<usize>,
    pub actions: Vec<A>,
}

impl<A: Clone> Exhibit<A> {
    /// # Panics
    /// If the choices are not a path of the model.
    pub(super) fn new(
        model: &impl Model<Action = A>,
        trace: Trace,
        choices: Vec<usize>,
    ) -> Result<Self, Failure> {
        let (mut state, mut actions) = (model.init_states().swap_remove(0), Vec::new());
        for choice in &choices {
            let mut enabled = Vec::new();
            model.actions(&state, &mut enabled);
            actions.push(enabled[*choice].clone());
            let next = model.next_state(&state, enabled.swap_remove(*choice));
            state = next.expect("the action is enabled");
        }
        Ok(Self {
            replay: replay(&trace)?,
            trace,
            choices,
            actions,
        })
    }
}

/// The counterexample of `property`, or else those of a brief search, or else a run without faults. The page opens on the first.
/// These are the counterexamples that `check` prints, so their steps have the same numbers.
pub(super) fn traces(target: &Target, property: Option<Id>) -> Result<Vec<Trace>, Failure> {
    if let Some(id) = property {
        return Ok(vec![counterexample(target, id)?]);
    }
    let known = target.expected_violations();
    let mut traces = Vec::new();
    if !known.is_empty() || idle::is_possible(target) || target.mutant.is_some() {
        let options = Options {
            max_states: Some(BRIEF_SEARCH),
            ..Options::default()
        };
        let found = violations(target, None, options)?.counterexamples;
        traces.extend(found.into_iter().map(|it| (it.property, it.trace)));
    }
    // The brief search may reach its limit before a defect that is reproduced on Kafka.
    let reproduced = known
        .iter()
        .filter(|id| Defect::shown_by(target, **id).is_some());
    if let Some(&id) = reproduced.min_by_key(|id| Defect::rank(target, **id))
        && traces.iter().all(|(found, _)| *found != id)
    {
        traces.push((id, counterexample(target, id)?));
    }
    traces.sort_by_key(|(id, _)| {
        let rank = Defect::rank(target, *id);
        (!actor_model::is_checked(*id), rank, !id.is_invariant(), *id)
    });
    if !traces.is_empty() {
        return Ok(traces.into_iter().map(|(_, trace)| trace).collect());
    }
    if !known.is_empty() {
        progress::note("a brief search found no known violation; --at searches longer");
    }
    Ok(vec![run_without_faults(target)])
}

/// A run that commits wherever it can choose.
fn run_without_faults(target: &Target) -> Trace {
    let model = target.model();
    let (mut state, mut choices) = (model.init_states().swap_remove(0), Vec::new());
    while choices.len() < MAX_EXAMPLE_STEPS {
        let successors = model.successors(&state);
        if successors.len() > MAX_EXAMPLE_CHOICES {
            break;
        }
        let faults = AnyModel::faults_left(&state);
        let candidates = successors.into_iter().enumerate();
        let ordinary = candidates.filter(|(_, (_, next))| AnyModel::faults_left(next) == faults);
        let aborts = |action: &_| AnyModel::line(action).field("result") == Some("abort");
        let Some((choice, (_, next))) = ordinary.min_by_key(|(_, (action, _))| aborts(action))
        else {
            break;
        };
        choices.push(choice);
        state = next;
    }
    from_choices(target, &choices, None).expect("the model has taken these steps")
}
