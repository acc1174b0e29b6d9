//! A broker's configuration, with the rules under which the model describes that broker.

use super::summary::{Actor, Difference};
use fencepost_spec::actors::Context;
use fencepost_spec::rules::{ProtocolRules, Setting as RuleSetting};
use fencepost_spec::types::TransactionVersion;
use fencepost_spec_models::scenarios::fencepost::{DIFFERENCES, FENCED_MARKER, Scope};

#[derive(Clone, Debug)]
pub(super) struct Setting {
    /// `transaction.version`.
    pub level: TransactionVersion,
    rules: ProtocolRules,
}

impl Setting {
    /// Both versions, with the differences of the coordinator's state machine.
    pub(super) fn of_coordinator() -> impl Iterator<Item = Self> {
        let levels = [TransactionVersion::Tv2, TransactionVersion::Tv1].into_iter();
        levels.map(Self::new)
    }

    /// The rules of `--rules fencepost`.
    pub(super) fn default_broker() -> Self {
        let level = TransactionVersion::Tv2;
        let mut rules = ProtocolRules::kafka(level);
        for rule in DIFFERENCES.iter().flat_map(|it| it.default_rules()) {
            rules.set(&RuleSetting::read(rule).expect("a rule of the model"));
        }
        Self { level, rules }
    }

    fn new(level: TransactionVersion) -> Self {
        let mut rules = ProtocolRules::kafka(level);
        rules.two_phase = true;
        for difference in DIFFERENCES {
            let applies = match difference.scope {
                Scope::StateMachines(_) | Scope::DefaultFix => true,
                Scope::Producer(_) | Scope::OneStep(_) | Scope::Node(..) => false,
                Scope::Adapted(_) => difference.rule == FENCED_MARKER.rule,
            };
            if applies {
                rules.set(&RuleSetting::read(difference.rule).expect("a rule of the model"));
            }
        }
        Self { level, rules }
    }

    pub(super) fn change_model(&mut self, rule: &RuleSetting) {
        self.rules.set(rule);
    }

    /// A difference that was found under this setting.
    pub(super) fn difference(
        &self,
        actor: Actor,
        steps: Vec<String>,
        differences: Vec<String>,
    ) -> Difference {
        Difference {
            actor,
            transaction_version: match self.level {
                TransactionVersion::Tv1 => 1,
                TransactionVersion::Tv2 => 2,
            },
            protocol_fixes: true,
            steps,
            differences,
        }
    }

    /// What the model's handlers read.
    pub(super) fn context(&self) -> Context<'_> {
        Context::new(&self.rules, self.level, false)
    }
}
