//! The clients that a fault combination runs against: four small sets, each exposing behaviour that the others cannot.

use super::Faults;
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::Fault;

/// The faults that affect only group members.
const OF_GROUP: [Fault; 4] = [
    Fault::OffsetExpiry,
    Fault::Rebalance,
    Fault::MemberExpiry,
    Fault::StaticReplacement,
];

/// The faults that need a second member.
const OF_MEMBERS: [Fault; 3] = [
    Fault::Rebalance,
    Fault::MemberExpiry,
    Fault::StaticReplacement,
];

/// A set of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ClientSet {
    /// One producer that keeps running.
    Alone,
    /// One producer that crashes and never restarts, so only the coordinator can end its open transaction.
    Gone,
    /// Two instances of one id, the older one still writing.
    Two,
    /// A group member that processes its input, or two members if a fault changes the membership.
    Group,
}

impl ClientSet {
    /// Every cast.
    pub const ALL: [Self; 4] = [Self::Alone, Self::Gone, Self::Two, Self::Group];

    /// Its keyword in scenario names.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alone => "alone",
            Self::Gone => "gone",
            Self::Two => "two",
            Self::Group => "group",
        }
    }

    /// Its description, as the beginning of a sentence.
    pub fn description(self) -> &'static str {
        match self {
            Self::Alone => "One producer with two transactions",
            Self::Gone => "One producer that may crash",
            Self::Two => "Two instances of one transactional ID",
            Self::Group => "Consume-transform-produce members of a group",
        }
    }

    /// Whether these faults apply to it.
    pub(crate) fn is_affected_by(self, faults: Faults) -> bool {
        let of_group = faults.members().any(|fault| OF_GROUP.contains(&fault))
            || faults.has(Fault::OffsetsFailOver);
        // A fault inside a broker multiplies the state space, so its pairs get the larger sets only if they need them.
        let is_large = faults.has_variation() && faults.count() > 1;
        let anybody = faults.has(Fault::ArbitraryClient);
        match self {
            Self::Alone => !of_group,

            Self::Two if is_large && !faults.has(Fault::PausedHandler) => false,
            Self::Two if needs_new_leader(faults) => false,
            Self::Group if is_large => of_group,
            Self::Gone | Self::Two => !of_group && !anybody,
            // An arbitrary client multiplies the state space, so it is added only to the smallest scenarios.
            Self::Group => of_group || !anybody,
        }
    }

    /// The scenario before the combination's faults are added.
    pub(super) fn scenario(self, faults: Faults) -> Scenario {
        let p = Workload::sending(&[0], 1);
        match self {
            Self::Alone if needs_new_leader(faults) && faults.has(Fault::ArbitraryClient) => {
                Scenario::plain(vec![p], 1)
            }
            Self::Group if needs_new_leader(faults) => {
                let mut members = vec![Workload::processing(0, 1)];
                members.extend(
                    faults
                        .has(Fault::StaticReplacement)
                        .then(|| Workload::sending(&[0], 0)),
                );
                Scenario::plain(members, 1)
            }
            Self::Alone => Scenario::plain(vec![Workload::sending(&[0], 2)], 1),
            // As in Kafka, the timer fires again if its first attempt had no effect.
            Self::Gone => Scenario::plain(vec![p], 1)
                .fault(Fault::ProducerCrash, 1)
                .fault(Fault::Timer, 2),
            Self::Two => Scenario::plain(vec![p.clone(), p], 1),
            Self::Group if faults.members().any(|fault| OF_MEMBERS.contains(&fault)) => {
                let members = vec![Workload::processing(0, 1), Workload::processing(1, 1)];
                Scenario::plain(members, 1)
            }
            Self::Group => {
                let member = Workload::processing(0, 2);
                let transactions = 2;
                Scenario::plain(
                    vec![Workload {
                        transactions,
                        ..member
                    }],
                    1,
                )
            }
        }
    }
}

/// Whether [`prepared_for`] adds changes of the coordinator. The larger scenarios then keep one transaction, to stay below a million states.
fn needs_new_leader(faults: Faults) -> bool {
    faults.has(Fault::UnreplicatedTail) || faults.has(Fault::LateCallback)
}

/// Adds a budget for `fault`, and whatever the fault needs to have an effect.
pub(super) fn with(scenario: Scenario, fault: Fault) -> Scenario {
    match fault {
        // The cleaner removes the data in one pass and the marker in the next.
        Fault::Compaction => scenario.fault(fault, 2).with_follower(),
        Fault::Promotion => scenario.fault(fault, 1).with_follower(),
        // With immediate replication a failover would lose nothing.
        Fault::FailOver => scenario.fault(fault, 1).replica_behind(),
        // The rule set provides the upgrade.
        Fault::Upgrade => scenario,
        // The scenario with a crashing producer may already have a budget for this fault.
        _ => {
            let n = scenario.budgets.left(fault).max(1);
            scenario.fault(fault, n)
        }
    }
}

/// Adds whatever `fault` needs to have an effect.
pub(super) fn prepared_for(scenario: Scenario, fault: Fault) -> Scenario {
    let elections = scenario.budgets.left(Fault::Election);
    match fault {
        // One change of the leader keeps the records, and the next truncates them. A restart has fewer states than an election.
        Fault::UnreplicatedTail => scenario.fault(Fault::CoordinatorCrash, 2 - elections),
        Fault::LateCallback => with(scenario, Fault::Election),
        Fault::OffsetsFailOver => scenario.replica_behind(),
        _ => scenario,
    }
}
