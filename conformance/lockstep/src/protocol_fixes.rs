//! `transaction.protocol.fixes.enable`: the model's rule for each of production's fixes.

use fencepost::protocol_fixes::ProtocolFixes;
use fencepost_spec::rules::{Rules, Setting};

const GUARD_ONLY_FOR_TV1: &str = "repair.guard_only_for_tv1=on";

type Switch = fn(&mut ProtocolFixes) -> &mut bool;

/// The fixes beyond those of `tv2-fixed`, as `--rule` takes them.
pub(crate) const FURTHER: &[(&str, Switch)] = &[
    ("repair.bump_needs_mapping=on", |fixes| {
        &mut fixes.bump_needs_mapping
    }),
    ("init.ongoing_compares_epoch=on", |fixes| {
        &mut fixes.ongoing_compares_epoch
    }),
    ("repair.sequence_follows_state=on", |fixes| {
        &mut fixes.sequence_follows_state
    }),
    ("log.log_last_epoch=on", |fixes| &mut fixes.log_last_epoch),
    ("repair.entry_version_follows_epoch=on", |fixes| {
        &mut fixes.entry_version_follows_epoch
    }),
    ("repair.last_bump_can_be_retried=on", |fixes| {
        &mut fixes.last_bump_can_be_retried
    }),
    (
        "end_txn.cell=tv2:complete_abort:commit:retry:TRANSACTION_ABORTABLE",
        |fixes| &mut fixes.late_commit_is_abortable,
    ),
];

/// Gives the model every rule of the setting.
#[doc(hidden)]
pub fn enable_protocol_fixes(rules: &mut Rules) {
    let further = FURTHER.iter().map(|(setting, _)| *setting);
    let f2_and_f4 = [
        "log.refused_completion_clears_pending=off",
        GUARD_ONLY_FOR_TV1,
    ];
    for setting in further.chain(f2_and_f4) {
        Setting::read(setting)
            .expect("a rule of the model")
            .apply(rules);
    }
}

/// Whether the model has both F2 and F4, which stand for the setting. A mutant with only one of them must still diverge.
#[doc(hidden)]
pub fn are_enabled(rules: &Rules) -> bool {
    !rules.log.refused_completion_clears_pending
        && (!rules.produce.compare_guard || is_in_effect(GUARD_ONLY_FOR_TV1, rules))
}

/// The fixes that production needs to follow these rules.
pub(crate) fn of(rules: &Rules) -> ProtocolFixes {
    if !are_enabled(rules) {
        return ProtocolFixes::all(false);
    }
    let mut fixes = ProtocolFixes::all(true);
    for (setting, switch) in FURTHER {
        *switch(&mut fixes) = is_in_effect(setting, rules);
    }
    fixes
}

pub(crate) fn is_in_effect(setting: &str, rules: &Rules) -> bool {
    let setting = Setting::read(setting).expect("a rule of the model");
    let value = setting.rule.value(rules);
    // `end_txn.cell` lists all its overrides.
    value.split(',').any(|part| part == setting.value())
}
