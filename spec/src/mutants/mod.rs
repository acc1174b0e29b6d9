//! Mutants: named edits of the rules, one for each bug found in a real broker or client. [`MUTANTS`] lists them all.
//! Code that runs the rules never tests which mutant is active.

mod catalogue;
mod guards;
mod liveness;
mod plan;
mod reports;
mod survivors;

pub use catalogue::{MUTANTS, Mutant};
pub use guards::{Cannot, GUARDS, Guard, NO_GUARDS, Side};
pub use liveness::{FAIR_PLANS, FairPlan};
pub use plan::{Expect, Plan};
pub use survivors::{SURVIVORS, Survivor};

/// The mutant of this id.
#[inline]
pub fn find(id: &str) -> Option<&'static Mutant> {
    MUTANTS.iter().find(|m| m.id.eq_ignore_ascii_case(id))
}
