//! The released form of the mutant catalogue, whose edits take the released [`Rules`].

use super::rules::Rules;
use crate::mutants::Plan;

/// An edit of the correct rules.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its id in the mutation plan: `M01a`.
    pub id: &'static str,
    /// The public bug that it reproduces: `B01`.
    pub bug: &'static str,
    /// The bug, in one sentence.
    pub says: &'static str,
    /// The released form of [`Self::apply`].
    pub edit: fn(&mut Rules),
    /// The checks to run, with their expected results.
    pub plans: &'static [Plan],
}

/// Lists these definitions as `DEFINITIONS`, and as the released `MUTANTS`.
macro_rules! catalogue {
    ($($definition:expr,)+) => {
        pub(super) const DEFINITIONS: &[Definition] = &[$($definition),+];

        /// Every mutant.
        pub const MUTANTS: &[$crate::mutants::Mutant] = &[$($crate::mutants::Mutant {
            id: $definition.id,
            bug: $definition.bug,
            says: $definition.says,
            edit: |rules| rules.edit($definition.edit),
            plans: $definition.plans,
        }),+];
    };
}

pub(crate) use catalogue;
