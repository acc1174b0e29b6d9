//! The model's rule for each of production's protocol fixes.

use crate::Deviation;
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost_spec::rules::{ProtocolRules, Setting};

const GUARD_ONLY_FOR_TV1: &str = "repair.guard_only_for_tv1=on";

type Switch = fn(&mut ProtocolFixes) -> &mut bool;

/// The fixes that production can turn off one by one, as `--rule` takes them.
const SWITCHES: &[(&str, Switch)] = &[
    ("init.ongoing_compares_epoch=on", |fixes| {
        &mut fixes.ongoing_compares_epoch
    }),
    ("log.log_last_epoch=on", |fixes| &mut fixes.log_last_epoch),
    ("repair.aborting_bump_can_be_retried=on", |fixes| {
        &mut fixes.aborting_bump_can_be_retried
    }),
    ("repair.last_bump_can_be_retried=on", |fixes| {
        &mut fixes.last_bump_can_be_retried
    }),
    ("repair.retried_bump_keeps_outcome=on", |fixes| {
        &mut fixes.retried_bump_keeps_outcome
    }),
    ("repair.sequence_follows_state=on", |fixes| {
        &mut fixes.sequence_follows_state
    }),
    ("repair.reused_sequence_is_rejected=on", |fixes| {
        &mut fixes.reused_sequence_is_rejected
    }),
    ("repair.bump_needs_mapping=on", |fixes| {
        &mut fixes.bump_needs_mapping
    }),
    ("repair.entry_version_follows_epoch=on", |fixes| {
        &mut fixes.entry_version_follows_epoch
    }),
    (
        "end_txn.cell=tv2:complete_abort:commit:retry:TRANSACTION_ABORTABLE",
        |fixes| &mut fixes.late_commit_is_abortable,
    ),
];

/// Gives the model the fixes that a broker has by default.
#[doc(hidden)]
pub fn enable_default_fixes(rules: &mut ProtocolRules) {
    for fix in Deviation::default_fixes() {
        rules.set(&fix.setting());
    }
}

/// Gives the model the fixes of a broker with the setting.
#[doc(hidden)]
pub fn enable_protocol_fixes(rules: &mut ProtocolRules) {
    enable_default_fixes(rules);
    for fix in Deviation::optional_fixes() {
        rules.set(&fix.setting());
    }
}

/// Whether the model has both F2 and F4, which stand for the setting. A mutant with only one of them must still diverge.
#[doc(hidden)]
pub fn are_enabled(rules: &ProtocolRules) -> bool {
    !rules.log.refused_completion_clears_pending
        && (!rules.produce.compare_guard || is_in_effect(GUARD_ONLY_FOR_TV1, rules))
}

/// The fixes that production needs to follow these rules, which may be Kafka's in a saved trace.
pub(crate) fn of(rules: &ProtocolRules) -> ProtocolFixes {
    let has_setting = are_enabled(rules);
    let mut fixes = ProtocolFixes::of_setting(has_setting);
    for (rule, switch) in SWITCHES {
        *switch(&mut fixes) &= is_in_effect(rule, rules);
    }
    // `--rules fencepost` has these two without the setting, because the node gives them their effect.
    fixes.guard_only_for_tv1 |= is_in_effect(GUARD_ONLY_FOR_TV1, rules);
    fixes.entry_version_follows_epoch |=
        is_in_effect("repair.entry_version_follows_epoch=on", rules);
    fixes
}

/// Whether production can run with and without this rule.
pub(crate) fn has_switch(rule: &str) -> bool {
    SWITCHES.iter().any(|(fix, _)| *fix == rule)
}

pub(crate) fn setting(rule: &str) -> Setting {
    Setting::read(rule).expect("a rule of the model")
}

pub(crate) fn is_in_effect(rule: &str, rules: &ProtocolRules) -> bool {
    let setting = setting(rule);
    let value = rules.value(setting.rule);
    // `end_txn.cell` lists all its overrides.
    value.split(',').any(|part| part == setting.value())
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::types::TransactionVersion;

    #[test]
    fn lockstep_gives_production_the_fixes_of_a_broker() {
        let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2);
        assert_eq!(of(&rules), ProtocolFixes::default());
        enable_default_fixes(&mut rules);
        assert_eq!(of(&rules), ProtocolFixes::of_setting(false));
        enable_protocol_fixes(&mut rules);
        assert_eq!(of(&rules), ProtocolFixes::of_setting(true));
    }
}
