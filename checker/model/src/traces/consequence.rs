//! Continues a run that violates an invariant inside a broker, until an application notices.

use super::execution::Execution;
use super::path::Path;
use crate::model::{AnyAction, AnyModel, AnyState, Model};
use crate::numbers::several;
use fencepost_spec::properties::Id;
use std::collections::HashSet;

/// The invariants whose violation an application cannot observe directly.
const INTERNAL: [Id; 7] = [Id::S8, Id::S9, Id::S10, Id::S11, Id::S12, Id::S14, Id::S15];

/// Keeps a replay quick. A consequence that lies further away is not reported.
const MAX_STATES: usize = 5_000;

/// The nearest harm to an application that can follow `property`'s violation. Kafka's `known` violations would occur anyway.
pub(super) fn consequence(
    model: &AnyModel,
    property: Id,
    known: &[Id],
    path: &Path,
) -> Option<String> {
    if !INTERNAL.contains(&property) {
        return None;
    }
    let is_observable =
        |id: &Id| !INTERNAL.contains(id) && !id.is_invariant() && !known.contains(id);
    let (observed, steps) = nearest(model, path.last(), is_observable)?;
    let (further, mut path) = (steps.len(), path.clone());
    for step in steps {
        path.push(step);
    }
    let run = Execution::of(model, &path.actions, &path.states);
    let harm = model.harm(observed, &run.history(&path.states, observed))?;
    if further == 0 {
        return Some(harm.text);
    }
    let further = several(further, "more step");
    Some(format!("After {further}, this can happen. {}", harm.text))
}

/// The shortest continuation of `start` that violates a wanted property.
fn nearest(
    model: &AnyModel,
    start: &AnyState,
    is_wanted: impl Fn(&Id) -> bool,
) -> Option<(Id, Vec<(AnyAction, AnyState)>)> {
    let mut seen = HashSet::from([start.fingerprint()]);
    // Each state, with its predecessor's index and the action that leads from there.
    let mut queue = vec![(start.clone(), None::<(usize, AnyAction)>)];
    for at in 0..MAX_STATES {
        let (state, _) = queue.get(at)?;
        if let Some(id) = Id::in_mask(model.final_violations(state)).find(&is_wanted) {
            let (mut steps, mut current) = (Vec::new(), at);
            while let (state, Some((previous, action))) = &queue[current] {
                steps.insert(0, (*action, state.clone()));
                current = *previous;
            }
            return Some((id, steps));
        }
        for (action, next) in model.successors(state) {
            if seen.insert(next.fingerprint()) {
                queue.push((next, Some((at, action))));
            }
        }
    }
    None
}
