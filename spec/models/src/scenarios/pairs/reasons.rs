//! Why Kafka's own rules violate a property under these faults, with each reason listed once. A test checks that every
//! violation in [`found`] has a reason, and that every reason is used.

use super::{ClientSet, FaultCombination, Faults, found};
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::properties::PROPERTIES;
use fencepost_spec::scenario::RuleSet::{self, *};
use fencepost_spec::system::{Budgets, Fault};
use itertools::Itertools;

/// The explanation of a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reason {
    /// The one or two faults that it requires.
    pub faults: &'static [Fault],
    /// The casts that it applies to; all if empty.
    pub casts: &'static [ClientSet],
    /// The rule sets that it applies to.
    pub rules: &'static [RuleSet],
    /// The violated properties.
    pub breaks: &'static [Id],
    /// Why, in a sentence.
    pub description: &'static str,
    /// The upstream issue or proposal, as in `KAFKA-17754`.
    pub reported: Option<&'static str>,
}

const ANY: &[RuleSet] = &RuleSet::ALL;
/// Until the upgrade the old rules apply.
const OLD: &[RuleSet] = &[Tv1, Upgrade];

/// The model is coarser than Kafka here: spec/README.md, "Abstractions".
const SWAPPED: &str =
    "two verification responses for one batch are swapped, which is impossible in Kafka";
const RETRY_AFTER_FAIL_OVER: &str = "a retried InitProducerId is fenced after a failover";

const MARKER_COMPACTED: &str =
    "the cleaner removes a marker that an offline replica has not fetched";

const DEPOSED_FENCES: &str = "a deposed coordinator fences the next transaction's EndTxn";

/// Every reason. A reason for a single fault also covers the pairs that include it.
pub const REASONS: &[Reason] = &[
    Reason {
        faults: &[Fault::Leaderless],
        casts: &[],
        rules: ANY,
        breaks: &[S1, S2, S3, S4, S5, S6, S7, L1, L3, L4],
        description: "a marker is dropped while its partition has no leader",
        reported: Some("KAFKA-20734"),
    },
    Reason {
        faults: &[Fault::Promotion, Fault::Compaction],
        casts: &[],
        rules: ANY,
        breaks: &[S2, S3, S4, S6, S7, S10, L1],
        description: MARKER_COMPACTED,
        reported: None,
    },
    Reason {
        faults: &[Fault::OperatorMarker],
        casts: &[],
        rules: ANY,
        breaks: &[S1, S2, S3, S4, S6, L1],
        description: "an operator's abort marker bypasses a coordinator that commits",
        reported: Some("KIP-664"),
    },
    Reason {
        faults: &[Fault::ArbitraryClient],
        casts: &[],
        rules: ANY,
        breaks: &[S1, S2, S3, S4, S6, S7, L1, L2, L3, L4],
        description: "another client with the same transactional ID ends or joins its transactions",
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendRequest],
        casts: &[],
        rules: OLD,
        breaks: &[S1, S2, S3, S4, S6, S7],
        description: "a late request ends or joins the next transaction",
        reported: Some("KAFKA-17754"),
    },
    Reason {
        faults: &[Fault::ResendMarker],
        casts: &[],
        rules: OLD,
        breaks: &[S1, S2, S3, S4, S6, S7],
        description: "a late marker ends the next transaction",
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendMarker],
        casts: &[ClientSet::Two],
        rules: &[Tv2],
        breaks: &[S7],
        description: "a duplicate fencing marker clears the new instance's verification guard",
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendBatch],
        casts: &[],
        rules: OLD,
        breaks: &[S7],
        description: "a late duplicate makes the next first batch out of order",
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendRequest, Fault::ResendBatch],
        casts: &[],
        rules: OLD,
        breaks: &[L1],
        description: SWAPPED,
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendRequest, Fault::GiveUp],
        casts: &[ClientSet::Group],
        rules: OLD,
        breaks: &[L1, L3, L4],
        description: SWAPPED,
        reported: None,
    },
    Reason {
        faults: &[Fault::ResendBatch, Fault::GiveUp],
        casts: &[],
        rules: OLD,
        breaks: &[S2, S4, S5, S6, L1],
        description: SWAPPED,
        reported: None,
    },
    Reason {
        faults: &[Fault::GiveUp, Fault::Election],
        casts: &[],
        rules: OLD,
        breaks: &[S7],
        description: RETRY_AFTER_FAIL_OVER,
        reported: Some("KAFKA-20357"),
    },
    Reason {
        faults: &[Fault::GiveUp, Fault::CoordinatorCrash],
        casts: &[],
        rules: OLD,
        breaks: &[S7],
        description: RETRY_AFTER_FAIL_OVER,
        reported: Some("KAFKA-20357"),
    },
    Reason {
        faults: &[Fault::Election, Fault::Upgrade],
        casts: &[ClientSet::Alone, ClientSet::Group],
        rules: &[Upgrade],
        breaks: &[S7],
        description: RETRY_AFTER_FAIL_OVER,
        reported: Some("KAFKA-20357"),
    },
    Reason {
        faults: &[Fault::CoordinatorCrash, Fault::Upgrade],
        casts: &[ClientSet::Alone, ClientSet::Group],
        rules: &[Upgrade],
        breaks: &[S7],
        description: RETRY_AFTER_FAIL_OVER,
        reported: Some("KAFKA-20357"),
    },
    Reason {
        faults: &[Fault::GiveUp, Fault::Election],
        casts: &[],
        rules: &[Tv2],
        breaks: &[S7],
        description: DEPOSED_FENCES,
        reported: None,
    },
    Reason {
        faults: &[Fault::Election, Fault::TopicDeletion],
        casts: &[],
        rules: &[Tv2],
        breaks: &[S7],
        description: DEPOSED_FENCES,
        reported: None,
    },
    Reason {
        faults: &[Fault::Upgrade],
        casts: &[ClientSet::Two],
        rules: &[Upgrade],
        breaks: &[S8],
        description: "a fenced instance's EndTxn v5 passes as a retry of its successor's v4, and returns the successor's producer ID and epoch",
        reported: None,
    },
    Reason {
        faults: &[Fault::GiveUp, Fault::Upgrade],
        casts: &[ClientSet::Two],
        rules: &[Upgrade],
        breaks: &[L1],
        description: "a fenced instance's TV2 verification entry lets its successor's TV1 guard survive a marker",
        reported: None,
    },
    Reason {
        faults: &[Fault::OffsetExpiry],
        casts: &[],
        rules: ANY,
        breaks: &[S6],
        description: "the offsets of an active group without a subscription expire, and its input is processed again",
        reported: Some("KIP-211"),
    },
];

/// Violations that need more than a fault pair, such as several transactions of two instances, or that a shorter one of
/// [`REASONS`] hides. Random walks through a crowded scenario find them.
pub const CROWDED: &[Reason] = &[
    Reason {
        faults: &[Fault::ResendRequest, Fault::Upgrade],
        casts: &[],
        rules: &[Upgrade],
        breaks: &[S7],
        description: "a delayed copy of an epoch bump aborts its sender's next transaction",
        reported: None,
    },
    Reason {
        faults: &[Fault::GiveUp],
        casts: &[],
        rules: OLD,
        breaks: &[S7],
        description: "an older instance's delayed epoch bump fences the newest",
        reported: None,
    },
    Reason {
        faults: &[Fault::GiveUp, Fault::IdExpiry],
        casts: &[],
        rules: OLD,
        breaks: &[S5],
        description: "after its transactional ID expires, an older instance's epoch bump fences the newest",
        reported: None,
    },
    Reason {
        faults: &[Fault::IdExpiry, Fault::Upgrade],
        casts: &[],
        rules: &[Upgrade],
        breaks: &[S5],
        description: "after its transactional ID expires, an older instance's bump for the upgrade fences the newest",
        reported: None,
    },
];

impl Reason {
    /// The scenario lines that remove this cause.
    fn remedy(&self) -> &'static [&'static str] {
        use Fault::{
            ArbitraryClient, Compaction, CoordinatorCrash, Election, GiveUp, IdExpiry, Leaderless,
            OffsetExpiry, OperatorMarker, Promotion, ResendBatch, ResendMarker, ResendRequest,
            TopicDeletion, Upgrade,
        };
        const LATE_WRITE: &str = "rule: assume.no_late_write=on";
        match (self.faults, self.rules) {
            ([Leaderless], _) => &["rule: markers.drop_leaderless=off"],
            ([Promotion, Compaction], _) => &["rule: storage.compact_after_replicas=on"],
            ([OperatorMarker], _) => &["faults: operator-marker 0"],
            ([ArbitraryClient], _) => &["faults: stranger 0"],
            ([OffsetExpiry], _) => &["faults: offset-expiry 0"],
            ([ResendRequest], _) => &["rule: assume.no_late_coordinator_request=on", LATE_WRITE],
            ([ResendMarker], [Tv2]) => &["rule: repair.guard_only_for_tv1=on"],
            ([ResendMarker], _) => &["rule: assume.no_late_marker=on"],
            ([ResendBatch], _) => &["rule: repair.sequence_follows_state=on"],
            // The swapped response lets a write pass after its transaction has ended.
            ([ResendRequest, ResendBatch] | [ResendRequest | ResendBatch, GiveUp], _) => {
                &[LATE_WRITE]
            }
            ([GiveUp, Election] | [Election, TopicDeletion], [Tv2]) => {
                &["rule: log.refused_completion_clears_pending=off"]
            }
            ([GiveUp, Election | CoordinatorCrash] | [Election | CoordinatorCrash, Upgrade], _) => {
                &["rule: log.log_last_epoch=on"]
            }
            ([Upgrade], _) => &["rule: repair.retry_needs_tv2=on"],
            ([GiveUp, Upgrade], _) => &["rule: repair.entry_version_follows_epoch=on"],
            ([GiveUp] | [ResendRequest, Upgrade], _) => &["rule: init.ongoing_compares_epoch=on"],
            ([GiveUp, IdExpiry] | [IdExpiry, Upgrade], _) => {
                &["rule: repair.bump_needs_mapping=on"]
            }
            _ => &[],
        }
    }

    /// Whether it explains this run's violation of this property.
    pub fn explains(&self, combination: FaultCombination, rules: RuleSet, id: Id) -> bool {
        self.faults
            .iter()
            .all(|fault| combination.faults.has(*fault))
            && (self.casts.is_empty() || self.casts.contains(&combination.cast))
            && self.rules.contains(&rules)
            && self.breaks.contains(&id)
    }
}

/// The listed reason for which this run violates this property.
pub(super) fn of(combination: FaultCombination, rules: RuleSet, id: Id) -> Option<&'static Reason> {
    REASONS
        .iter()
        .find(|reason| reason.explains(combination, rules, id))
}

/// What goes wrong under a fault inside a broker, its upstream issue, and the rules that repair it; `None` for any other fault.
fn inside_broker(
    fault: Fault,
) -> Option<(&'static str, Option<&'static str>, &'static [&'static str])> {
    Some(match fault {
        Fault::UnreplicatedTail => (
            "a new coordinator acts on records above the high watermark",
            Some("KAFKA-21349"),
            &[
                "rule: later.load_waits_for_high_watermark=on",
                // Any election also forgets the last epoch, which the log omits.
                "rule: log.log_last_epoch=on",
            ],
        ),
        Fault::PausedHandler => (
            "a thread releases the lock between its check, its fence, its abort and the completion",
            None,
            &[
                "rule: repair.timeout_rechecks_transaction=on",
                "rule: repair.fence_is_exclusive=on",
                "rule: repair.prepare_stays_pending=on",
            ],
        ),
        Fault::LateCallback => (
            "a callback of an earlier coordinator epoch changes the new cache",
            None,
            &["rule: repair.callbacks_check_epoch=on"],
        ),
        Fault::OffsetsFailOver => (
            "a deposed group coordinator returns a stale committed offset",
            None,
            &["rule: repair.group_confirms_leadership=on"],
        ),
        Fault::UnexpectedError => (
            "the coordinator gives up after an error of an append, a marker or a load",
            None,
            &["rule: repair.errors_are_retried=on"],
        ),
        _ => return None,
    })
}

/// Why this run violates this property, with the upstream issue.
#[doc(hidden)]
pub fn cause(
    combination: FaultCombination,
    rules: RuleSet,
    id: Id,
) -> Option<(&'static str, Option<&'static str>)> {
    let listed = |faults| {
        of(
            FaultCombination {
                faults,
                ..combination
            },
            rules,
            id,
        )
    };
    // A fault inside a broker brings in the elections or restarts that it needs.
    let needed = combination.scenario().budgets;
    let all = needed
        .faults()
        .map(|(fault, _)| fault)
        .chain(combination.faults.members());
    let all = Faults::from_iter(all.filter(|fault| !fault.is_variation()));
    if let Some(reason) = listed(all) {
        return Some((reason.description, reason.reported));
    }
    let suffices = |fault: &Fault| {
        let faults = Faults::from_iter([*fault]);
        found::known_violations(
            FaultCombination {
                faults,
                ..combination
            },
            rules,
        )
        .contains(&id)
    };
    let variations = combination
        .faults
        .members()
        .filter(|fault| fault.is_variation());
    let (cause, issue, _) = inside_broker(variations.max_by_key(suffices)?)?;
    Some((cause, issue))
}

/// The known violations of these faults under this rule set.
#[doc(hidden)]
#[inline]
pub fn known_violations(faults: Faults, rules: RuleSet) -> Vec<Id> {
    let casts = ClientSet::ALL
        .into_iter()
        .filter(|_| faults.has_variation());
    let recorded =
        casts.flat_map(|cast| found::known_violations(FaultCombination { cast, faults }, rules));
    explained(faults, rules)
        .into_iter()
        .chain(recorded)
        .unique()
        .collect()
}

/// The scenario lines that remove every known cause that these faults allow.
pub(crate) fn remedy(budgets: Budgets, rules: RuleSet) -> Option<String> {
    let applies = |reason: &&Reason| {
        // An upgrade has the old rules before it and the new ones after.
        (rules == Upgrade || reason.rules.contains(&rules))
            && reason.faults.iter().all(|fault| budgets.left(*fault) > 0)
    };
    let reasons = REASONS.iter().chain(CROWDED).filter(applies);
    let internal = budgets
        .faults()
        .filter_map(|(fault, _)| inside_broker(fault))
        .flat_map(|(.., lines)| lines);
    let lines = reasons
        .flat_map(Reason::remedy)
        .chain(internal)
        .unique()
        .join(";");
    (!lines.is_empty()).then_some(lines)
}

/// The violations that a reason explains for these faults under this rule set, with any clients.
fn explained(faults: Faults, rules: RuleSet) -> Vec<Id> {
    // An upgrade has the old rules before it and the new ones after.
    let sets = RuleSet::ALL.into_iter();
    let sets: Vec<_> = sets
        .filter(|set| *set == rules || rules == Upgrade)
        .collect();
    let of_any = |id: &Id| {
        let combinations = ClientSet::ALL
            .into_iter()
            .map(|cast| FaultCombination { cast, faults });
        let mut runs =
            combinations.flat_map(|combination| sets.iter().map(move |set| (combination, *set)));
        runs.any(|(combination, set)| {
            let mut reasons = REASONS.iter().chain(CROWDED);
            reasons.any(|reason| reason.explains(combination, set, *id))
        })
    };
    let ids = PROPERTIES.iter().map(|row| row.id);
    ids.filter(of_any).collect()
}
