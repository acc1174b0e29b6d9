//! The model's rule for each of production's protocol fixes.

use crate::Deviation;
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost_spec::rules::{ProtocolRules, Setting};
use std::sync::LazyLock;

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
    ("log.refused_completion_clears_pending=off", |fixes| {
        &mut fixes.completion_stays_pending
    }),
    ("repair.guard_only_for_tv1=on", |fixes| {
        &mut fixes.guard_only_for_tv1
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

/// Gives the model the fixes that the broker has.
#[doc(hidden)]
pub fn enable_default_fixes(rules: &mut ProtocolRules) {
    // `validate` calls this in its search.
    static FIXES: LazyLock<Vec<Setting>> =
        LazyLock::new(|| Vec::from_iter(Deviation::default_fixes().map(|fix| fix.setting())));
    for fix in FIXES.iter() {
        rules.set(fix);
    }
}

/// The fixes that production needs to follow these rules, which may be Kafka's in a saved trace.
pub(crate) fn of(rules: &ProtocolRules) -> ProtocolFixes {
    let mut fixes = ProtocolFixes::NONE;
    for (rule, switch) in SWITCHES {
        *switch(&mut fixes) = is_in_effect(rule, rules);
    }
    // `tv2-fixed` has no guard at all, which is the same for its TV2 producers.
    fixes.guard_only_for_tv1 |= !rules.produce.compare_guard && fixes.completion_stays_pending;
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
        assert_eq!(of(&rules), ProtocolFixes::NONE);
        enable_default_fixes(&mut rules);
        assert_eq!(of(&rules), ProtocolFixes::ALL);
    }
}
