//! The protocol model's properties as checks of the engine.

use fencepost_search::{Checks, Fingerprint, Outcome, SearchModel, TooManyProperties};
use fencepost_spec::system::{Action, NAMES, State, System};

/// The result of a search.
pub type Found = Outcome<State, Action>;

/// Checks every property outside the `ignored` bit mask, on a model that wraps a system.
///
/// # Errors
/// Never returns [`TooManyProperties`]: the model is within the limit.
pub fn property_checks<M: SearchModel<State = State, Action = Action>>(
    system: impl Fn(&M) -> &System + Copy + Send + Sync + 'static,
    ignored: u32,
) -> Result<Checks<M>, TooManyProperties> {
    let checks = Checks::new(
        NAMES.iter().copied(),
        move |model, state| u64::from(system(model).violated(state) & !ignored),
        move |model, state| u64::from(system(model).violated_terminally(state) & !ignored),
    )?;
    Ok(checks.pacing(Fingerprint::of, |state| Fingerprint::of(&state.budgets)))
}
