//! Scenarios and mutants, described in the same way for every model.

use fencepost_runs::dispatch;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, Profile, RuleSet};
use fencepost_spec_models::{
    cluster, connections, consumer_group, journal, offsets, replicas, shards,
};
use std::sync::Arc;

/// The models, in the order in which reports list them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Protocol,
    Journal,
    Offsets,
    Cluster,
    Replicas,
    ConsumerGroup,
    Shards,
    Connections,
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Protocol => "protocol",
            Self::Journal => "journal",
            Self::Offsets => "offsets",
            Self::Cluster => "cluster",
            Self::Replicas => "replicas",
            Self::ConsumerGroup => "consumer group",
            Self::Shards => "shards",
            Self::Connections => "connections",
        }
    }
}

/// A scenario's entry in the catalogue of its model.
#[derive(Clone, Debug)]
pub enum Source {
    Protocol(Arc<Entry>),
    Journal(&'static journal::catalogue::Entry),
    Offsets(&'static offsets::catalogue::Entry),
    Cluster(&'static cluster::Entry),
    Replicas(&'static replicas::Entry),
    ConsumerGroup(&'static consumer_group::Entry),
    Shards(&'static shards::Entry),
    Connections(&'static connections::Entry),
}

/// A bounded configuration of a model.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub name: String,
    pub description: String,
    pub profile: Profile,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: Vec<(RuleSet, Vec<Id>)>,
    pub kind: Kind,
    pub source: Source,
}

/// The small scenarios of the shards model.
const DEFAULT_SHARDS: [&str; 3] = ["shards-elections", "shards-pipeline", "shards-offsets"];

const HOLDS: &[(RuleSet, &[Id])] = &[(RuleSet::Tv1, &[]), (RuleSet::Tv2, &[])];

impl From<Source> for Scenario {
    fn from(source: Source) -> Self {
        let owned = |runs: &[(RuleSet, &[Id])]| {
            Vec::from_iter(runs.iter().map(|(rules, ids)| (*rules, ids.to_vec())))
        };
        let (kind, profile, runs) = match &source {
            Source::Protocol(it) => (Kind::Protocol, it.profile, it.runs.clone()),
            Source::Journal(it) => (Kind::Journal, it.profile, owned(it.runs)),
            Source::Offsets(it) => (Kind::Offsets, Profile::Default, owned(it.runs)),
            Source::Cluster(it) => (Kind::Cluster, it.profile, owned(it.runs)),
            Source::Replicas(it) => (Kind::Replicas, it.profile, owned(it.runs)),
            Source::ConsumerGroup(it) => (Kind::ConsumerGroup, Profile::Default, owned(it.runs)),
            Source::Connections(it) => (Kind::Connections, it.profile, owned(it.runs)),
            Source::Shards(it) if DEFAULT_SHARDS.contains(&it.name) => {
                (Kind::Shards, Profile::Default, owned(HOLDS))
            }
            Source::Shards(_) => (Kind::Shards, Profile::Nightly, owned(HOLDS)),
        };
        Self {
            name: dispatch!(Source, &source, |it| it.name.to_owned()),
            description: dispatch!(Source, &source, |it| it.description.to_owned()),
            profile,
            runs,
            kind,
            source,
        }
    }
}

impl From<Entry> for Scenario {
    fn from(entry: Entry) -> Self {
        Source::Protocol(Arc::new(entry)).into()
    }
}

impl Scenario {
    /// The properties that the unmodified rules are known to violate.
    pub fn known_violations(&self, rules: RuleSet) -> Vec<Id> {
        let run = self.runs.iter().filter(|(set, _)| *set == rules);
        run.flat_map(|(_, ids)| ids).copied().collect()
    }

    /// Its entry if it belongs to the protocol model, the only one with scenario files and rule changes.
    pub fn entry(&self) -> Option<&Entry> {
        let Source::Protocol(entry) = &self.source else {
            return None;
        };
        Some(entry)
    }

    /// Its identifier in a trace or URL: its name, or the whole text of a user-defined scenario.
    pub fn key(&self) -> &str {
        self.entry().map_or(&self.name, Entry::word)
    }

    pub fn rule_sets(&self) -> impl Iterator<Item = RuleSet> {
        self.runs.iter().map(|(rules, _)| *rules)
    }
}

/// A bug injected into a model's rules.
#[derive(Debug)]
pub struct Mutant {
    pub id: &'static str,
    pub kind: Kind,
    pub description: &'static str,
    /// The public bug that it reproduces, or `-`.
    pub bug: &'static str,
    /// Upstream references, such as `KAFKA-17754`.
    pub references: &'static [&'static str],
    pub plans: Vec<MutantPlan>,
}

impl Mutant {
    /// A mutant that reproduces no public bug.
    pub(super) fn new(
        kind: Kind,
        id: &'static str,
        description: &'static str,
        plans: impl Iterator<Item = MutantPlan>,
    ) -> Self {
        Self {
            id,
            kind,
            description,
            bug: "-",
            references: &[],
            plans: plans.collect(),
        }
    }
}

/// Where a mutant is checked, and the expected result.
#[derive(Clone, Copy, Debug)]
pub struct MutantPlan {
    pub scenario: &'static str,
    pub rules: RuleSet,
    /// Whether fair cycles are searched instead of states.
    pub fair: bool,
    pub expected: Expected,
}

impl MutantPlan {
    /// The plans of a mutant that violates `property` in one scenario, under each of these rule sets.
    pub(super) fn killing(
        scenario: &'static str,
        rule_sets: impl IntoIterator<Item = RuleSet>,
        property: impl Into<Id> + Copy,
    ) -> impl Iterator<Item = Self> {
        rule_sets.into_iter().map(move |rules| Self {
            scenario,
            rules,
            fair: false,
            expected: Expected::Killed(property.into()),
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    /// The mutant violates a property that holds without it.
    Killed(Id),
    /// Another guard masks the mutant; with that guard disabled too, the property is violated.
    Equivalent(Id, &'static str),
    /// The property is violated without the mutant too, for this reason.
    KnownLimit(Id, &'static str),
    /// A search of states cannot detect the mutant, for this reason.
    Pending(&'static str),
}

impl Expected {
    pub fn property(self) -> Option<Id> {
        match self {
            Self::Killed(id) | Self::Equivalent(id, _) | Self::KnownLimit(id, _) => Some(id),
            Self::Pending(_) => None,
        }
    }
}
