//! The invariants of `World`, and those that the released `Id` cannot name.

use super::Action;
use super::exceptions::has_invalid_transition;
use super::state::State;
use super::tail::{as_loaded, has_tail};
use super::{ExtendedWorld, Id};
use crate::properties::{self, safety};
use crate::scenario::RuleSet;
use crate::trace::check_lasso;
use stateright::Model;

/// The liveness properties that are checked on cycles.
pub const ON_CYCLES: [Id; 4] = [Id::L1, Id::L2, Id::L3, Id::L4];

/// Those, and S1 for its clause that an acknowledged commit becomes visible.
pub const WITH_LASSOS: [Id; 5] = [Id::L1, Id::L2, Id::L3, Id::L4, Id::S1];

impl ExtendedWorld {
    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        let check = |id: Id, holds: bool| if holds { 0 } else { id.bit() };
        self.released_violations(state) | check(Id::S15, self.no_handler_throws(state))
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        properties::violated_terminally(&self.world, &state.world)
    }

    /// Whether `state` violates any of these properties, including those that apply only if it is terminal.
    pub fn violates(&self, state: &State, mask: u32) -> bool {
        self.violated(state) & mask != 0
            || self.violated_terminally(state) & mask != 0 && self.is_terminal(state)
    }

    /// Whether repeating the steps after step `from` for ever is fair and violates `id`.
    #[doc(hidden)]
    pub fn is_lasso(&self, run: (&[State], &[Action]), id: Id, from: usize) -> bool {
        let Some(id) = id.released() else {
            return false;
        };
        let is_settled = |state: &State| properties::fair::settled(&self.world, &state.world, id);
        check_lasso(run, (id, from), is_settled, Action::fair_class, |state| {
            self.next_steps(state)
        })
        .is_ok()
    }

    /// S15.
    fn no_handler_throws(&self, state: &State) -> bool {
        let mut slots = state
            .world
            .coordinators
            .iter()
            .flat_map(|coordinator| &coordinator.slots);
        !state.ghost_has_thrown && !slots.any(|slot| has_invalid_transition(&self.world, slot))
    }

    fn released_violations(&self, state: &State) -> u32 {
        let violated = properties::violated(&self.world, &state.world);
        if violated & Id::S9.bit() == 0 || !has_tail(&state.world.log) {
            return violated;
        }
        // The log that S9 replays is the leader's, which includes the records that it has inherited.
        let mut loaded = state.world.clone();
        *loaded.log = as_loaded(&state.world.log);
        match safety::state_matches_the_log(&self.world, &loaded) {
            true => violated & !Id::S9.bit() | state.world.ghost_broken,
            false => violated,
        }
    }
}

/// The mutants that violate a property without a released ID, each with its scenario, under TV1 and TV2.
pub const MUTANT_PLANS: &[(&str, &str, Id)] = &[
    ("M13b", "failed-append", Id::S15),
    ("M60", "clock", Id::S15),
];

/// A run that shows that an added property is not vacuous, by violating it under Kafka's own rules.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Witness {
    /// The scenario's name.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: RuleSet,
    /// What happens.
    pub says: &'static str,
}

/// The witness of a property that has no released ID.
pub fn witness(id: Id) -> Option<Witness> {
    let (scenario, rules, says) = match id {
        Id::S15 => (
            "paused-timeout",
            RuleSet::Tv2,
            "A commit meets a pending fence, and its handler throws.",
        ),
        _ => return None,
    };
    Some(Witness {
        scenario,
        rules,
        says,
    })
}

/// The invariants as stateright's own, each with its ID, for a model whose method `$violates` takes a state and a bit mask. stateright
/// takes plain functions, so there is one for each bit.
macro_rules! invariants {
    ($model:ty, $violates:ident) => {
        $crate::extended::invariants!($model, $violates, 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31)
    };
    ($model:ty, $violates:ident, $($bit:literal)+) => {{
        let conditions: [fn(&$model, &_) -> bool; 32] = [$(|model, state| !model.$violates(state, 1 << $bit)),+];
        let rows = $crate::extended::PROPERTIES.iter().zip(conditions);
        rows.filter(|(row, _)| row.kind == $crate::protocol::property_id::Kind::Safety)
            .map(|(row, holds)| (row.id, stateright::Property::<$model>::always(row.id.name(), holds)))
    }};
}

pub(crate) use invariants;
