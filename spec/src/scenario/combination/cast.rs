//! Who takes part while two faults strike: four small casts, each of which shows what the others cannot.

use super::Faults;
use crate::client::Workload;
use crate::fault::Fault;
use crate::scenario::Scenario;

/// What only members of a group meet.
const OF_GROUP: [Fault; 4] = [
    Fault::OffsetExpiry,
    Fault::Rebalance,
    Fault::MemberExpiry,
    Fault::StaticReplacement,
];

/// What takes a second member.
const OF_MEMBERS: [Fault; 3] = [
    Fault::Rebalance,
    Fault::MemberExpiry,
    Fault::StaticReplacement,
];

/// Who takes part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Cast {
    /// One producer that goes on.
    Alone,
    /// One producer that never comes back: only the coordinator can end what it left open.
    Gone,
    /// Two instances of one id, the older one still writing.
    Two,
    /// A member of a group that processes its input; two of them where membership is at stake.
    Group,
}

impl Cast {
    /// Every cast.
    pub const ALL: [Self; 4] = [Self::Alone, Self::Gone, Self::Two, Self::Group];

    /// Its word in the names of scenarios.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alone => "alone",
            Self::Gone => "gone",
            Self::Two => "two",
            Self::Group => "group",
        }
    }

    /// Who it is, as the beginning of a sentence.
    pub fn says(self) -> &'static str {
        match self {
            Self::Alone => "One producer with two transactions",
            Self::Gone => "One producer that may crash",
            Self::Two => "Two instances of one transactional ID",
            Self::Group => "Consume-transform-produce members of a group",
        }
    }

    /// Whether these faults can strike it.
    pub(crate) fn is_struck(self, faults: Faults) -> bool {
        let of_group = faults.iter().any(|fault| OF_GROUP.contains(&fault));
        let anybody = faults.contains(Fault::Stranger);
        match self {
            Self::Alone => !of_group,
            Self::Gone | Self::Two => !of_group && !anybody,
            // A stranger's requests make each state many: they are tried where least else happens.
            Self::Group => of_group || !anybody,
        }
    }

    /// The scenario before anything else goes wrong.
    pub(super) fn scenario(self, faults: Faults) -> Scenario {
        let p = Workload::sending(&[0], 1);
        match self {
            Self::Alone => Scenario::plain(vec![Workload::sending(&[0], 2)], 1),
            // The timer comes again where the first time came to nothing, as Kafka's does.
            Self::Gone => Scenario::plain(vec![p], 1)
                .fault(Fault::ProducerCrash, 1)
                .fault(Fault::Timer, 2),
            Self::Two => Scenario::plain(vec![p.clone(), p], 1),
            Self::Group if faults.iter().any(|fault| OF_MEMBERS.contains(&fault)) => {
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

/// The same with one of `fault`, and with what the fault needs to do any harm.
pub(super) fn with(scenario: Scenario, fault: Fault) -> Scenario {
    match fault {
        // The cleaner takes the data first and the marker the next time, which waits for every replica.
        Fault::Compaction => scenario.fault(fault, 2).with_follower(),
        Fault::Promotion => scenario.fault(fault, 1).with_follower(),
        // Where everything is replicated at once, a fail-over loses nothing.
        Fault::FailOver => scenario.fault(fault, 1).replica_behind(),
        // The rules of the run bring it along.
        Fault::Upgrade => scenario,
        // Some of it is there already where somebody never comes back.
        _ => {
            let n = scenario.budgets.left(fault).max(1);
            scenario.fault(fault, n)
        }
    }
}
