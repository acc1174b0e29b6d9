//! A named scenario with its rule sets and known violations.

use super::Scenario;
use super::combination::Strike;
use super::fixes::{TV2_FIXED, fix_rules};
use crate::fault::Fault;
use crate::property_id::Id;
use crate::rules::{Rules, Setting};
use crate::types::*;

/// Which rules a run is made under.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RuleSet {
    /// `transaction.version` 0 and 1.
    Tv1,
    /// `transaction.version` 2.
    Tv2,
    /// From TV1 to TV2 inside the run.
    Upgrade,
}

/// In which set a scenario runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Profile {
    /// `fencepost check`.
    Default,
    /// `fencepost check --profile nightly`, beside the default ones.
    Nightly,
    /// Only where a mutant or a trace names it.
    Named,
}

/// A scenario of the catalogue.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What it is about.
    pub says: &'static str,
    /// In which set it runs.
    pub profile: Profile,
    /// Under which rules it runs, and exactly what they break.
    pub runs: &'static [(RuleSet, &'static [Id])],
    pub(super) build: Build,
}

/// Where a scenario comes from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Build {
    /// It is coded here.
    Coded(fn(RuleSet) -> Scenario),
    /// Somebody wrote it down.
    Written(&'static Written),
    /// It is made of faults.
    Strike(Strike),
}

/// What somebody wrote down.
#[derive(Debug)]
pub(super) struct Written {
    /// Who takes part, and which faults.
    pub scenario: Scenario,
    /// Whether the rules start from `tv2-fixed` instead of Kafka's.
    pub fixed: bool,
    /// The rules that were changed.
    pub settings: Vec<Setting>,
    /// The whole of it in one line.
    pub word: String,
}

impl Entry {
    /// The scenario under a rule set.
    pub fn scenario(&self, rules: RuleSet) -> Scenario {
        let scenario = Scenario {
            name: self.name,
            says: self.says,
            ..match self.build {
                Build::Coded(build) => build(rules),
                Build::Written(written) => written.scenario.clone(),
                Build::Strike(strike) => strike.scenario(),
            }
        };
        match rules {
            RuleSet::Upgrade => scenario.fault(Fault::Upgrade, 1),
            RuleSet::Tv1 | RuleSet::Tv2 => scenario,
        }
    }

    /// The right rules for this scenario.
    pub fn rules(&self, rules: RuleSet) -> Rules {
        let version = match rules {
            RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
            RuleSet::Tv2 => TransactionVersion::Tv2,
        };
        let mut value = Rules {
            upgrade: rules == RuleSet::Upgrade,
            verification: self.scenario(rules).verification,
            ..Rules::kafka(version)
        };
        if self.is_fixed() {
            fix_rules(&mut value);
        }
        value.with(self.settings())
    }

    /// Whether it runs under [`tv2-fixed`](Self::fixed).
    pub fn is_fixed(&self) -> bool {
        matches!(self.build, Build::Written(written) if written.fixed)
    }

    /// The value of `--rules` that selects this run.
    pub fn rules_name(&self, rules: RuleSet) -> &'static str {
        if self.is_fixed() {
            TV2_FIXED
        } else {
            rules.name()
        }
    }

    /// The rules that were changed by hand.
    pub fn settings(&self) -> &'static [Setting] {
        match self.build {
            Build::Coded(_) | Build::Strike(_) => &[],
            Build::Written(written) => &written.settings,
        }
    }

    /// The faults that it is made of, and whom they strike; `None` for a scenario that somebody chose.
    pub fn strike(&self) -> Option<Strike> {
        match self.build {
            Build::Strike(strike) => Some(strike),
            Build::Coded(_) | Build::Written(_) => None,
        }
    }

    /// What a trace or an address names it by: its name, or for a scenario that somebody wrote down all that it says.
    pub fn word(&self) -> &'static str {
        match self.build {
            Build::Coded(_) | Build::Strike(_) => self.name,
            Build::Written(written) => &written.word,
        }
    }

    /// Whether it is of the catalogue or of the pairs, as it stands there.
    pub fn is_built_in(&self) -> bool {
        matches!(self.build, Build::Coded(_) | Build::Strike(_))
    }
}

impl RuleSet {
    /// Every rule set.
    pub const ALL: [Self; 3] = [Self::Tv1, Self::Tv2, Self::Upgrade];

    /// Its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Tv1 => "tv1",
            Self::Tv2 => "tv2",
            Self::Upgrade => "upgrade",
        }
    }

    /// The rule set of this name, in letters of either case.
    pub fn parse(name: &str) -> Option<Self> {
        let is_it = |set: &Self| set.name().eq_ignore_ascii_case(name);
        Self::ALL.into_iter().find(is_it)
    }
}
