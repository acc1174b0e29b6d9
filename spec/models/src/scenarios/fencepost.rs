//! The one description of our broker: how it differs from Kafka 4.4.0. [`limits`](super::limits) has the violations that remain.
//!
//! `--rules fencepost`, lockstep and `replay --on impl` read it. Tests compare it with the "Fencepost:" entries of
//! `conformance/findings.md`.

use Evidence::{Lockstep, Replay, Tests};
use Scope::{Adapted, DefaultFix, Node, OneStep, Producer, StateMachines};
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::scenario::Scenario;
use fencepost_spec::system::Fault;
use fencepost_spec::system::Fault::{
    LateCallback, OffsetsFailOver, UnexpectedError, UnreplicatedTail,
};
use fencepost_spec::types::TransactionVersion::Tv2;

/// A rule that our broker has instead of Kafka's.
#[derive(Clone, Copy, Debug)]
pub struct Difference {
    /// The rule and our value as `--rule` takes them, or else the name of an [`Adapted`] difference.
    pub rule: &'static str,
    /// How the two brokers differ.
    pub reason: &'static str,
    /// What implements it.
    pub scope: Scope,
    /// The experiments on Kafka whose outcome it changes.
    pub findings: &'static [&'static str],
}

/// What implements a difference, which decides how lockstep treats it.
#[derive(Clone, Copy, Debug)]
pub enum Scope {
    /// The state machines always have it. It can affect the runs that the function selects.
    StateMachines(fn(&Scenario, &ProtocolRules) -> bool),
    /// The state machines take two of Kafka's steps as one, in the runs that the function selects. They can still follow a trace of
    /// Kafka, unless a request arrives between those steps.
    OneStep(fn(&Scenario) -> bool),
    /// Our own producer has it, in the runs that the function selects. Only lockstep runs that producer, so `--rules fencepost` lacks it.
    Producer(fn(&Scenario, &ProtocolRules) -> bool),
    /// The broker always has it, but the state machines can follow a trace of Kafka without it.
    DefaultFix,
    /// The node around the state machines has it, under this name in reports.
    Node(&'static str, Evidence),
    /// Lockstep adapts or excludes the steps that it affects. These rules have the same effect.
    Adapted(&'static [&'static str]),
}

/// What shows that the node has a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// Lockstep compares the node's decision with the protocol model's.
    Lockstep,
    /// The protocol model assumes it. The model of this scenario checks it, and is replayed on the node.
    Replay(&'static str),
    /// The protocol model assumes it, and only the broker's own tests check it.
    Tests,
}

impl Difference {
    /// Its rules in `--rules fencepost`.
    pub fn default_rules(&'static self) -> &'static [&'static str] {
        match self.scope {
            StateMachines(_) | OneStep(_) | DefaultFix | Node(..) => {
                std::slice::from_ref(&self.rule)
            }
            Producer(_) => &[],
            Adapted(rules) => rules,
        }
    }
}

/// The replicas model has it in its `-fixed` scenarios.
pub const COMPACTION: Difference = Difference {
    rule: "storage.compact_after_replicas=on",
    reason: "a lagging Kafka replica can miss a compacted marker, and Fencepost's replicas cannot",
    scope: StateMachines(|scenario, _| {
        scenario.budgets.has(Fault::Compaction) && scenario.follower
    }),
    findings: &["compacted_marker", "compacted_tombstone"],
};

/// The replicas model has it too.
pub const CLEANER: Difference = Difference {
    rule: "repair.cleaner_keeps_last_entry=on",
    reason: "our cleaner keeps a marker or a tombstone until its delete horizon, and does not empty a marker that producer state needs",
    scope: StateMachines(|scenario, _| scenario.budgets.has(Fault::Compaction)),
    findings: &[],
};

/// Lockstep also excludes a request to the deposed group coordinator.
pub const DEPOSED_GROUP: Difference = Difference {
    rule: "repair.group_confirms_leadership=on",
    reason: "a deposed Kafka group coordinator serves OffsetFetch, and Fencepost's needs a quorum",
    scope: StateMachines(|scenario, _| scenario.budgets.has(OffsetsFailOver)),
    findings: &[],
};

/// `--rules fencepost` makes these elections clean.
pub const UNCLEAN_ELECTION: Difference = Difference {
    rule: "unclean.leader.election.enable=true",
    reason: "Fencepost's Raft cluster never elects a replica that lacks a committed record, so only its state machines take this step",
    scope: Adapted(&[]),
    findings: &["unclean_election"],
};

/// The consumer group model has it in its `-fixed` scenario.
pub const LAGGING_MEMBER: Difference = Difference {
    rule: "lagging_member_commits=own-partitions",
    reason: "Kafka lets a KIP-848 member behind the group epoch commit any partition, and Fencepost only those that it holds (F8)",
    scope: Adapted(&[]),
    findings: &["two_revocations"],
};

/// Only an arbitrary client meets it, or a takeover before an upgrade.
pub const KEEP_PREPARED: Difference = Difference {
    rule: "repair.keep_prepared_needs_tv2=on",
    reason: "the model accepts keepPreparedTxn with TV1, which KIP-939 does not specify, and Fencepost rejects it",
    scope: StateMachines(|scenario, rules| {
        let may_keep =
            rules.two_phase || scenario.workloads.iter().any(|it| it.takes_over.is_some());
        scenario.budgets.has(Fault::ArbitraryClient) || rules.transaction_version != Tv2 && may_keep
    }),
    findings: &[],
};

/// With [`UNREPLICATED_SNAPSHOT`], it makes recovery from a snapshot agree with a replay of the log.
pub const SNAPSHOTS: Difference = Difference {
    rule: "repair.snapshot_keeps_batches=on",
    reason: "after a restart Kafka knows only the last batch of each producer in its snapshot, and Fencepost all that the log has",
    scope: StateMachines(|scenario, _| scenario.budgets.has(Fault::Snapshot)),
    findings: &[],
};

/// It matters if the snapshot differs from a replay of the log, as it does after a producer expires or the log is compacted.
pub const UNREPLICATED_SNAPSHOT: Difference = Difference {
    rule: "repair.recovery_ignores_unreplicated_snapshot=on",
    reason: "Kafka recovers from a snapshot above the high watermark, and Fencepost replays the log",
    scope: StateMachines(|scenario, _| {
        scenario.budgets.has(Fault::Snapshot) && scenario.pace.replica_behind
    }),
    findings: &[],
};

/// Kafka's group returns UNSTABLE_OFFSET_COMMIT in between.
pub const APPLIED_MARKER: Difference = Difference {
    rule: "repair.append_applies_marker=on",
    reason: "Kafka's group applies a marker after it has appended it, and Fencepost's in the same step",
    scope: OneStep(|scenario| scenario.offsets),
    findings: &[],
};

/// Lockstep excludes the steps of this fault.
pub const ONE_THREAD: Difference = Difference {
    rule: "paused-handler=0",
    reason: "one thread runs Fencepost's handlers and timers, so none can pause halfway",
    scope: Adapted(&[
        "repair.timeout_rechecks_transaction=on",
        "repair.fence_is_exclusive=on",
        "repair.prepare_stays_pending=on",
    ]),
    findings: &[],
};

/// Only the coordinator's induction compares these retries. In a scenario, the other markers can already arrive at any later time.
pub const FENCED_MARKER: Difference = Difference {
    rule: "repair.fenced_marker_stops_only_itself=on",
    reason: "after one partition has fenced a marker, Kafka retries no other marker of the transaction, and Fencepost does",
    scope: Adapted(&[]),
    findings: &[],
};

const CONNECTION_FENCE: Difference = Difference {
    rule: "repair.connection_fence=on",
    reason: "our broker rejects a request that its producer has retried or aborted on another connection",
    scope: Node("the connection fence", Replay("connections-retry")),
    findings: &[],
};

/// Every difference that a model can show.
pub const DIFFERENCES: &[Difference] = &[
    Difference {
        rule: "markers.drop_leaderless=off",
        reason: "Kafka drops the marker of a leaderless partition, and Fencepost retries it",
        scope: StateMachines(|scenario, _| scenario.budgets.has(Fault::Leaderless)),
        findings: &["leaderless"],
    },
    COMPACTION,
    CLEANER,
    Difference {
        rule: "client.drain_before_bump=on",
        reason: "Kafka's idempotent producer renumbers batches that are in flight, and Fencepost's waits for them",
        scope: Producer(|scenario, _| {
            let is_idempotent = |workload: &Workload| workload.transactional_id.is_none();
            scenario.workloads.iter().any(is_idempotent)
        }),
        findings: &[],
    },
    Difference {
        rule: "client.end_waits_for_registration=on",
        reason: "the EndTxn of Kafka's producer can overtake its first batch, and that of Fencepost's cannot",
        scope: Producer(|_, rules| rules.transaction_version == Tv2),
        findings: &[],
    },
    Difference {
        rule: "repair.late_failure_bumps=on",
        reason: "Kafka's TV1 producer does not bump its epoch if a batch fails during an abort, and Fencepost's does",
        scope: Producer(|_, rules| rules.allow.abort_in_flight),
        findings: &[],
    },
    Difference {
        rule: "repair.retry_needs_tv2=on",
        reason: "Kafka can return the epoch of a TV1 successor to a fenced instance's EndTxn v5, and Fencepost rejects the request",
        scope: StateMachines(|scenario, rules| {
            rules.upgrade || scenario.budgets.has(Fault::ArbitraryClient)
        }),
        findings: &["zombie_abort"],
    },
    Difference {
        rule: "later.load_waits_for_high_watermark=on",
        reason: "Kafka's coordinator loads unreplicated records, and Fencepost's only committed ones",
        scope: StateMachines(|scenario, _| scenario.budgets.has(UnreplicatedTail)),
        findings: &["unreplicated_commit", "unreplicated_begin"],
    },
    Difference {
        rule: "repair.callbacks_check_epoch=on",
        reason: "Kafka runs the callbacks of an earlier coordinator epoch, and Fencepost ignores them",
        scope: StateMachines(|scenario, _| scenario.budgets.has(LateCallback)),
        findings: &[],
    },
    Difference {
        rule: "repair.internal_errors_are_retried=on",
        reason: "after a rare error Kafka drops a completion or serves a partial load, and Fencepost does not",
        scope: StateMachines(|scenario, _| scenario.budgets.has(UnexpectedError)),
        findings: &[],
    },
    DEPOSED_GROUP,
    Difference {
        rule: "repair.coordinator_confirms_leadership=on",
        reason: "our coordinator responds only after a quorum has confirmed its leadership",
        scope: Node(
            "a leader confirms its leadership",
            Replay("cluster-stale-leader"),
        ),
        findings: &["stale_verification", "stale_rejection", "failed_completion"],
    },
    CONNECTION_FENCE,
    Difference {
        rule: "repair.first_batch_goes_first=on",
        reason: "Kafka lets a new producer's second batch overtake a rejected first one, and our broker does not",
        scope: Node("first batches go first", Replay("connections-overtake")),
        findings: &[],
    },
    Difference {
        rule: "assume.no_late_marker=on",
        reason: "our node writes its own markers at once, and a shard discards one that others have overtaken",
        scope: Node("no marker arrives late", Replay("shards-elections")),
        findings: &["duplicate_marker"],
    },
    Difference {
        rule: "repair.operator_marker_asks_coordinator=on",
        reason: "our broker rejects an operator's marker that would split a transaction",
        scope: Node("no operator splits a transaction", Lockstep),
        findings: &["operator_abort"],
    },
    Difference {
        rule: "repair.operator_marker_keeps_epochs=on",
        reason: "our broker rejects an operator's marker that would fence the producer or its coordinator",
        scope: Node("no operator raises an epoch", Lockstep),
        findings: &[],
    },
    Difference {
        rule: "repair.log_has_no_size_limit=on",
        reason: "our transaction log accepts a record of any size",
        scope: Node("the transaction log takes any record", Tests),
        findings: &[],
    },
    Difference {
        rule: "repair.bump_needs_mapping=on",
        reason: "Kafka lets a fenced producer resume once its transactional ID is deleted, and Fencepost does not",
        scope: DefaultFix,
        findings: &["expired_id"],
    },
    Difference {
        rule: "repair.entry_version_follows_epoch=on",
        reason: "Kafka can keep a TV1 verification valid across a marker, and Fencepost cannot",
        scope: DefaultFix,
        findings: &["mixed_versions"],
    },
    default_fix(
        "end_txn.cell=tv2:complete_abort:commit:retry:TRANSACTION_ABORTABLE",
        &["late_commit"],
    ),
    default_fix("log.refused_completion_clears_pending=off", &[]),
    default_fix("repair.guard_only_for_tv1=on", &["expired_batch"]),
    default_fix("init.ongoing_compares_epoch=on", &["late_bump"]),
    default_fix("log.log_last_epoch=on", &["retried_bump"]),
    default_fix("repair.aborting_bump_can_be_retried=on", &["aborting_bump"]),
    default_fix(
        "repair.last_bump_can_be_retried=on",
        &["retried_last_bump", "retried_rotation"],
    ),
    default_fix("repair.retried_bump_keeps_outcome=on", &["bump_copy"]),
    default_fix("repair.sequence_follows_state=on", &["late_duplicate"]),
    Difference {
        rule: "repair.reused_sequence_is_rejected=on",
        reason: "Kafka acknowledges a batch that reuses the sequences of an aborted one, and Fencepost rejects it",
        scope: DefaultFix,
        findings: &[],
    },
    UNCLEAN_ELECTION,
    LAGGING_MEMBER,
    KEEP_PREPARED,
    SNAPSHOTS,
    UNREPLICATED_SNAPSHOT,
    Difference {
        rule: "repair.append_applies_record=on",
        reason: "a Kafka fetch can run between a record's append and its application, and a Fencepost fetch cannot",
        scope: StateMachines(|scenario, _| scenario.pace.apply_lag),
        findings: &[],
    },
    APPLIED_MARKER,
    ONE_THREAD,
    FENCED_MARKER,
];

const fn default_fix(rule: &'static str, findings: &'static [&'static str]) -> Difference {
    Difference {
        rule,
        reason: "Kafka rejects a healthy producer without these, and Fencepost does not",
        scope: DefaultFix,
        findings,
    }
}

/// The rules of `--rules fencepost`.
pub(super) fn default_rules() -> impl Iterator<Item = &'static str> {
    let rules = DIFFERENCES.iter().flat_map(Difference::default_rules);
    rules.copied()
}

/// Gives our broker's rules to the actors of a model that has its own storage, replication and elections.
pub fn apply_to_actors(rules: &mut ProtocolRules) {
    let fixes = DIFFERENCES.iter();
    let fixes = fixes.filter(|difference| matches!(difference.scope, DefaultFix));
    apply(fixes.chain([&CONNECTION_FENCE]), rules);
}

/// Gives our broker's rules to the replicas model.
pub fn apply_to_replicas(rules: &mut ProtocolRules) {
    apply_to_actors(rules);
    apply([&COMPACTION, &CLEANER], rules);
}

fn apply<'a>(differences: impl IntoIterator<Item = &'a Difference>, rules: &mut ProtocolRules) {
    for difference in differences {
        let setting = Setting::read(difference.rule).expect("a rule of the model");
        rules.set(&setting);
    }
}
