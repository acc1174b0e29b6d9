//! A broker's configuration, with the rules under which the model describes that broker.

use fencepost_spec::coordinator::TransactionMetadata;
use fencepost_spec::rules::{Rules, Setting as RuleSetting};
use fencepost_spec::scenario::fencepost::{DIFFERENCES, Scope};
use fencepost_spec::step::Context;
use fencepost_spec::types::TransactionVersion;

/// Fencepost's `keep_prepared_txn=tv2-only`, for a transaction that is already kept.
const KEPT_NEEDS_TV2: [&str; 2] = [
    "end_txn.cell=tv1:ongoing:commit:current:INVALID_TXN_STATE",
    "end_txn.cell=tv1:ongoing:abort:current:INVALID_TXN_STATE",
];

#[derive(Clone, Debug)]
pub(super) struct Setting {
    /// `transaction.version`.
    pub level: TransactionVersion,
    /// `transaction.protocol.fixes.enable`.
    pub has_fixes: bool,
    rules: Rules,
    rules_if_kept: Rules,
}

impl Setting {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let levels = [TransactionVersion::Tv2, TransactionVersion::Tv1].into_iter();
        levels.flat_map(|level| [false, true].map(|has_fixes| Self::new(level, has_fixes)))
    }

    fn new(level: TransactionVersion, has_fixes: bool) -> Self {
        let mut rules = Rules::kafka(level);
        rules.two_phase = true;
        for difference in DIFFERENCES {
            let applies = match difference.scope {
                Scope::StateMachines(_) | Scope::DefaultFix => true,
                Scope::Optional => has_fixes,
                Scope::Node | Scope::Adapted(_) => false,
            };
            if applies {
                apply(difference.rule, &mut rules);
            }
        }
        let mut rules_if_kept = rules.clone();
        for rule in KEPT_NEEDS_TV2 {
            apply(rule, &mut rules_if_kept);
        }
        Self {
            level,
            has_fixes,
            rules,
            rules_if_kept,
        }
    }

    pub(super) fn change_model(&mut self, rule: &RuleSetting) {
        rule.apply(&mut self.rules);
        rule.apply(&mut self.rules_if_kept);
    }

    /// What the model's handlers read when this record is current.
    pub(super) fn context(&self, record: Option<&TransactionMetadata>) -> Context<'_> {
        let is_kept = record.is_some_and(TransactionMetadata::is_kept);
        Context {
            rules: if is_kept {
                &self.rules_if_kept
            } else {
                &self.rules
            },
            version: self.level,
            blocking: false,
        }
    }
}

fn apply(rule: &str, rules: &mut Rules) {
    let setting = RuleSetting::read(rule).expect("a rule of the model");
    setting.apply(rules);
}
