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

#[cfg(test)]
mod tests {
    use super::MUTANTS;
    use fencepost_spec::rules::{ProtocolRules, Setting};
    use fencepost_spec::types::TransactionVersion::{Tv1, Tv2};

    #[test]
    fn every_mutant_is_a_list_of_settings() {
        for version in [Tv1, Tv2] {
            let right = ProtocolRules::kafka(version);
            for mutant in MUTANTS {
                let mut edited = right.clone();
                mutant.apply(&mut edited);
                let mut by_hand = right.clone();
                for setting in right.settings_to(&edited) {
                    let read = Setting::read(&setting.to_string());
                    assert_eq!(read.as_ref(), Ok(&setting));
                    by_hand.set(&setting);
                }
                assert_eq!(by_hand, edited, "{}", mutant.id);
            }
        }
    }
}
