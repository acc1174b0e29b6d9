//! A broker's configuration, with the rules under which the model describes that broker.

use fencepost_spec::actors::Context;
use fencepost_spec::rules::{ProtocolRules, Setting as RuleSetting};
use fencepost_spec::scenario::fencepost::{DIFFERENCES, FENCED_MARKER, Scope};
use fencepost_spec::types::TransactionVersion;

#[derive(Clone, Debug)]
pub(super) struct Setting {
    /// `transaction.version`.
    pub level: TransactionVersion,
    /// `transaction.protocol.fixes.enable`.
    pub has_fixes: bool,
    rules: ProtocolRules,
}

impl Setting {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let levels = [TransactionVersion::Tv2, TransactionVersion::Tv1].into_iter();
        levels.flat_map(|level| [false, true].map(|has_fixes| Self::new(level, has_fixes)))
    }

    fn new(level: TransactionVersion, has_fixes: bool) -> Self {
        let mut rules = ProtocolRules::kafka(level);
        rules.two_phase = true;
        for difference in DIFFERENCES {
            let applies = match difference.scope {
                Scope::StateMachines(_) | Scope::DefaultFix => true,
                Scope::Optional => has_fixes,
                Scope::Producer(_) | Scope::Node => false,
                Scope::Adapted(_) => difference.rule == FENCED_MARKER.rule,
            };
            if applies {
                rules.set(&RuleSetting::read(difference.rule).expect("a rule of the model"));
            }
        }
        Self {
            level,
            has_fixes,
            rules,
        }
    }

    pub(super) fn change_model(&mut self, rule: &RuleSetting) {
        self.rules.set(rule);
    }

    /// What the model's handlers read.
    pub(super) fn context(&self) -> Context<'_> {
        Context::new(&self.rules, self.level, false)
    }
}
