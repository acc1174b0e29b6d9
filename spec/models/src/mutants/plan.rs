//! The scenarios in which a mutant is checked, and the expected results.

use fencepost_spec::properties::Id;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::RuleSet;

/// One check of a mutant.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// The rule set.
    pub rules: RuleSet,
    /// The scenario.
    pub scenario: &'static str,
    /// The expected result.
    pub expect: Expect,
}

/// The expected result of a check.
#[derive(Clone, Copy, Debug)]
pub enum Expect {
    /// The mutant violates at least this property, which holds under the correct rules.
    Killed(Id),
    /// No new violation, because another guard masks the bug. With that guard also disabled, `pair_breaks` kills the
    /// mutant.
    Equivalent {
        /// The guard that masks it.
        masked_by: &'static str,
        /// Disables that guard.
        guard_off: fn(&mut ProtocolRules),
        /// The property that the two edits violate together.
        pair_breaks: Id,
    },
    /// A known limitation: the unmutated rules violate this property.
    Expected {
        /// The violated property.
        breaks: Id,
        /// Why the violation is not a bug in the model.
        why: &'static str,
    },
    /// Only a liveness check on fair cycles can detect the mutant.
    Pending {
        /// Why the state search cannot.
        why: &'static str,
    },
}

/// A check in which the mutant violates `id`.
pub(super) const fn killed(rules: RuleSet, scenario: &'static str, id: Id) -> Plan {
    Plan {
        rules,
        scenario,
        expect: Expect::Killed(id),
    }
}

/// A check in which `masked_by` masks the mutant. With that guard also disabled, `pair_breaks` is violated.
pub(super) const fn equivalent(
    rules: RuleSet,
    scenario: &'static str,
    pair_breaks: Id,
    masked_by: &'static str,
    guard_off: fn(&mut ProtocolRules),
) -> Plan {
    Plan {
        rules,
        scenario,
        expect: Expect::Equivalent {
            masked_by,
            guard_off,
            pair_breaks,
        },
    }
}

/// A check in which the unmutated rules violate `breaks`, for the reason `why`.
pub(super) const fn expected(
    rules: RuleSet,
    scenario: &'static str,
    breaks: Id,
    why: &'static str,
) -> Plan {
    Plan {
        rules,
        scenario,
        expect: Expect::Expected { breaks, why },
    }
}
