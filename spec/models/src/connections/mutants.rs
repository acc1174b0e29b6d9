//! For each clause of the broker's rules, a bug that shows why it is needed.

use super::rules::{FirstSequence, Retires, Rules, When};
use fencepost_spec::properties::Id::{self, *};

/// A bug injected into the broker.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// The scenario that kills it.
    pub scenario: &'static str,
    /// A property that it violates there.
    pub violates: Id,
    pub(super) edit: fn(&mut Rules),
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "N01",
        description: "As in Kafka, EndTxn retires no connection, so a late abort splits the next transaction.",
        scenario: "connections-retry",
        violates: S1,
        edit: |rules| rules.end_retires = false,
    },
    Mutant {
        id: "N02",
        description: "A retired connection may still add partitions, which begins a transaction.",
        scenario: "connections-retry",
        violates: S7,
        edit: |rules| rules.fences_additions = false,
    },
    Mutant {
        id: "N03",
        description: "As in Kafka, TxnOffsetCommit retires no connection, so a late copy overwrites a newer offset.",
        scenario: "connections-retry",
        violates: S6,
        edit: |rules| rules.offsets_retire = false,
    },
    Mutant {
        id: "N04",
        description: "A request retires only older connections, although a pool may retry on an older one.",
        scenario: "connections-pool",
        violates: S1,
        edit: |rules| rules.retires = Retires::Older,
    },
    Mutant {
        id: "N05",
        description: "No abort retires connections for writes, so an abandoned batch joins the next transaction.",
        scenario: "connections-abandon",
        violates: S2,
        edit: |rules| rules.abort_retires_writes = false,
    },
    Mutant {
        id: "N06",
        description: "An abort marker retires every connection for writes on the coordinator's own shard too, including the one that carried the abort.",
        scenario: "connections-abandon",
        violates: S7,
        edit: |rules| rules.marker_retires_writes = When::Always,
    },
    Mutant {
        id: "N07",
        description: "A node that leads again serves the connections from before its election.",
        scenario: "connections-elections",
        violates: S1,
        edit: |rules| rules.election_retires = When::Never,
    },
    Mutant {
        id: "N08",
        description: "A node retires its connections at its first election too, although none can have a late request.",
        scenario: "connections-elections",
        violates: S7,
        edit: |rules| rules.election_retires = When::Always,
    },
    Mutant {
        id: "N09",
        description: "A connection stays retired in the producer's next epoch.",
        scenario: "connections-committer",
        violates: S7,
        edit: |rules| rules.new_epoch_resets = false,
    },
    Mutant {
        id: "N10",
        description: "A request with an earlier epoch resets the fence, as one with a later epoch does.",
        scenario: "connections-bump",
        violates: S6,
        edit: |rules| rules.ignores_old_epochs = false,
    },
    Mutant {
        id: "N11",
        description: "A follower forwards transactional requests, which hides their connection from the leader.",
        scenario: "connections-elections",
        violates: S1,
        edit: |rules| rules.follower_redirects = false,
    },
    Mutant {
        id: "N12",
        description: "A node that leads again leaves KafkaJS's retired connections open, and rejects its next commit.",
        scenario: "connections-elections",
        violates: S7,
        edit: |rules| rules.election_closes = false,
    },
    Mutant {
        id: "N13",
        description: "Any request after a rejected one renews its connection, although a client may have sent both before it left.",
        scenario: "connections-pipeline",
        violates: S1,
        edit: |rules| rules.only_retry_renews = false,
    },
    Mutant {
        id: "N14",
        description: "An abort marker from another shard retires no connection, so abandoned batches join the next transaction.",
        scenario: "connections-reuse",
        violates: S2,
        edit: |rules| rules.marker_retires_writes = When::Never,
    },
    Mutant {
        id: "N15",
        description: "As in Kafka, an unknown producer may start at any sequence number, so its second batch overtakes a rejected first one.",
        scenario: "connections-overtake",
        violates: S1,
        edit: |rules| rules.first_sequence = FirstSequence::Any,
    },
    Mutant {
        id: "N16",
        description: "An unknown producer may start at the lowest sequence number that the leader has seen, although another node has rejected a lower one.",
        scenario: "connections-overtake-election",
        violates: S1,
        edit: |rules| rules.first_sequence = FirstSequence::Lowest,
    },
    Mutant {
        id: "N17",
        description: "A batch that is rejected before its partition sees it holds back no later batch.",
        scenario: "connections-overtake",
        violates: S1,
        edit: |rules| rules.notes_every_batch = false,
    },
    Mutant {
        id: "N18",
        description: "An unknown producer must start at sequence 0, so one whose state has expired can never write again.",
        scenario: "connections-overtake",
        violates: S7,
        edit: |rules| rules.first_sequence = FirstSequence::Zero,
    },
    Mutant {
        id: "N19",
        description: "As in Kafka, InitProducerId retires no connection, so a late copy aborts its own producer's transaction.",
        scenario: "connections-init",
        violates: S7,
        edit: |rules| rules.init_retires = false,
    },
];
