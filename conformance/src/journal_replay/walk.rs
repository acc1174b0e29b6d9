//! Chooses the steps of a path.

use std::collections::HashMap;
use std::fmt::Display;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use fencepost_storage::Random;

/// Ends a path on which a client retries for ever.
const MAX_STEPS: usize = 300;

/// A model and the broker, side by side.
pub(super) trait Walk {
    type State: Hash;
    type Action: Copy + Ord + Hash + Display;

    fn is_crash(action: &Self::Action) -> bool;

    fn state(&self) -> &Self::State;

    /// The model's enabled actions that the broker can take too: it writes a step's records as one group.
    fn enabled(&self) -> Vec<Self::Action>;

    /// Takes an action on both sides and compares them.
    fn take(&mut self, action: Self::Action) -> Result<(), String>;
}

pub(super) fn walk<W: Walk>(
    mut path: W,
    seed: u64,
    visits: &mut HashMap<u64, u64>,
    actions: &mut Vec<W::Action>,
) -> Result<(), String> {
    let mut random = Random::new(seed);
    // A crash is always enabled, so a uniform choice would spend the budget in the first few steps.
    let mut calm = random.below(30);
    for _ in 0..MAX_STEPS {
        let choices = path.enabled().into_iter().map(|action| {
            let transition =
                BuildHasherDefault::<DefaultHasher>::new().hash_one((path.state(), action));
            let is_untimely = W::is_crash(&action) != (calm == 0);
            let visited = visits.get(&transition).copied();
            (is_untimely, visited, random.number(), transition, action)
        });
        let Some((.., transition, action)) = choices.min() else {
            break;
        };
        calm = calm.checked_sub(1).unwrap_or_else(|| random.below(10));
        *visits.entry(transition).or_default() += 1;
        actions.push(action);
        path.take(action)?;
    }
    Ok(())
}
