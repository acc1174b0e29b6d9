//! Whose behaviour each run of a profile shows.

use crate::args::{Check, CheckProfile, RulesArg};
use crate::model::{Kind, Target};

/// Whose behaviour a run shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Subject {
    /// That of our broker.
    Fencepost,
    /// That of Kafka, or of the variant of it that the arguments select.
    Kafka,
    /// That of Kafka's actors on our own journal, cluster, shards or connection fence.
    Hybrid,
    /// That of a repair which a scenario has built in.
    Repair,
}

impl Subject {
    pub(super) fn of(args: &Check, target: &Target) -> Self {
        if target.is_on_fencepost() {
            return Self::Fencepost;
        }
        match target.scenario.kind {
            Kind::Journal | Kind::Cluster | Kind::Shards | Kind::Connections => Self::Hybrid,
            Kind::Replicas | Kind::ConsumerGroup
                if target.scenario.name.ends_with("-fixed") && args.rules.variant().is_none() =>
            {
                Self::Repair
            }
            Kind::Protocol | Kind::Offsets | Kind::Replicas | Kind::ConsumerGroup => Self::Kafka,
        }
    }
}

/// Whether the arguments leave the rules as Kafka's release has them.
pub(super) fn is_about_kafka(args: &Check) -> bool {
    args.rules.variant().is_none() && args.mutant.is_none() && args.inputs.changes.is_empty()
}

/// Whether the default profile is searched under our broker's rules and under Kafka's.
pub(super) fn is_about_both(args: &Check) -> bool {
    args.is_of_all()
        && args.profile == CheckProfile::Default
        && args.rules == RulesArg::All
        && is_about_kafka(args)
}
