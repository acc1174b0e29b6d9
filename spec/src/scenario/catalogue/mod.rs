//! The named scenarios, with what each rule set is expected to break.

mod batches;
mod elections;
mod epochs;
mod instances;
mod logs;
mod markers;
mod nightly;
mod offsets;
mod requests;
mod strangers;

use super::Scenario;
use super::pairs::{self, Strike};
use super::written::Written;
use crate::fault::Fault;
use crate::properties::Id;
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
        let value = Rules {
            upgrade: rules == RuleSet::Upgrade,
            verification: self.scenario(rules).verification,
            ..Rules::kafka(version)
        };
        value.with(self.settings())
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

/// The scenario of this name, in letters of either case: of the catalogue, or one made of [faults](pairs).
pub fn find(name: &str) -> Option<&'static Entry> {
    let known = CATALOGUE.iter().find(|e| e.name.eq_ignore_ascii_case(name));
    known.or_else(|| match pairs::named(name).as_slice() {
        [one] => Some(one),
        _ => None,
    })
}

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    requests::SMOKE,
    requests::RETRY,
    markers::MARKERS,
    instances::ZOMBIE,
    requests::TIMER,
    batches::LATE,
    elections::ELECTION,
    elections::RE_ELECTION,
    elections::RE_ELECTION_ONCE,
    elections::STALE_COORDINATOR,
    requests::FAILED_APPEND,
    offsets::OFFSETS,
    offsets::REBALANCE,
    offsets::INPUTS,
    offsets::INPUTS_READ_ON,
    offsets::MEMBER_EXPIRY,
    offsets::STATIC_MEMBER,
    offsets::OFFSETS_RESTART,
    logs::READER,
    logs::READER_ONCE,
    logs::READER_FAIL_OVER,
    logs::STORAGE,
    markers::EVICTION,
    logs::COMPACTION,
    epochs::EXHAUSTION,
    epochs::ROTATION,
    epochs::ROTATION_DELETED_TOPIC,
    epochs::TWO_PHASE,
    batches::UPGRADE,
    batches::PIPELINE,
    batches::IDEMPOTENT,
    requests::ANSWERS,
    elections::MIX,
    nightly::MIX_TIMER,
    nightly::MIX_TWO_PARTITIONS,
    nightly::MIX_EVERYTHING,
    nightly::MIX_TWO_TRANSACTIONS,
    nightly::THREE_INSTANCES_ELECTION,
    nightly::THREE_INSTANCES,
    nightly::ELECTION_TWO_TRANSACTIONS,
    batches::HANGING,
    markers::DELETED_TOPIC,
    instances::EXPIRED_ID,
    requests::CLOCK,
    markers::OPERATOR,
    batches::SEQUENCE_WRAP,
    logs::COMPACTION_REPLICA,
    markers::MISSED_TEST,
    requests::RETRY_EAGER,
    requests::RETRY_ONCE,
    instances::BUMP_RETRY,
    instances::UPGRADE_RETRY,
    instances::LATE_BUMP,
    offsets::OFFSETS_LATE,
    offsets::OFFSETS_ONLY,
    offsets::OFFSETS_ELECTION,
    markers::LOST_MARKER,
    requests::TIMER_ONCE,
    epochs::TWO_PHASE_ROTATION,
    epochs::TWO_PHASE_DOUBLE_OVERFLOW,
    markers::LEADERLESS,
    strangers::ANY_CLIENT,
    strangers::ANY_CLIENT_LAST_EPOCH,
    strangers::ANY_CLIENT_KEPT,
    strangers::ANY_CLIENT_ELECTION,
    epochs::FAILED_FENCE,
    batches::PIPELINE_VERIFICATION,
    strangers::CROWD,
    strangers::CROWD_WIDE,
];
