//! The names of the variants of Kafka's rules. `fencepost_spec_models::scenarios` has their settings.

use super::rule_set::RuleSet;

/// The name of the repaired protocol on the command line and in scenario files.
pub const TV2_FIXED: &str = "tv2-fixed";

/// The name of Kafka's development branch on the command line and in scenario files.
pub const TRUNK: &str = "trunk";

/// The rules that a scenario's own settings change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    /// Kafka 4.4.0.
    Release,
    /// The changes merged into Kafka since 4.4.0.
    Trunk,
    /// TV2 with the fixes for its known violations.
    Fixed,
    /// Our broker.
    Fencepost,
}

impl Variant {
    /// Its value of `--rules` under a rule set.
    pub fn name(self, rules: RuleSet) -> &'static str {
        match (self, rules) {
            (Self::Release, _) => rules.name(),
            (Self::Trunk, _) => TRUNK,
            (Self::Fixed, _) => TV2_FIXED,
            (Self::Fencepost, RuleSet::Tv1) => "fencepost-tv1",
            (Self::Fencepost, RuleSet::Tv2) => "fencepost",
            (Self::Fencepost, RuleSet::Upgrade) => "fencepost-upgrade",
        }
    }
}
