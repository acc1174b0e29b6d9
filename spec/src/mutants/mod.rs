//! Mutants: named edits of the rules, one for each bug found in a real broker or client. [`MUTANTS`] lists them all.
//! Code that runs the rules never tests which mutant is active.

use crate::rules::Rules;

mod catalogue;
mod guards;
mod liveness;
mod plan;
mod reports;
mod survivors;

pub use catalogue::MUTANTS;
pub use guards::{Cannot, GUARDS, Guard, NO_GUARDS, Side};
pub use liveness::{FAIR_PLANS, FairPlan};
pub use plan::{Expect, Plan};
pub use survivors::{SURVIVORS, Survivor};

/// An edit of the correct rules.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its id in the mutation plan: `M01a`.
    pub id: &'static str,
    /// The public bug that it reproduces: `B01`.
    pub bug: &'static str,
    /// The bug, in one sentence.
    pub says: &'static str,
    /// The edit.
    pub edit: fn(&mut Rules),
    /// The checks to run, with their expected results.
    pub plans: &'static [Plan],
}

/// The mutant of this id.
pub fn find(id: &str) -> Option<&'static Mutant> {
    MUTANTS.iter().find(|m| m.id.eq_ignore_ascii_case(id))
}
