//! The scenarios of the connections model, with their known violations.

use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Profile;
use fencepost_spec::scenario::RuleSet::{self, Tv1};

/// Which requests to one broker share a pool of connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    /// All of them, as in the Java client.
    Shared,
    /// Coordinator requests do not share one with writes, as in librdkafka.
    SeparateWrites,
    /// Another process commits, as Flink's committer may.
    SeparateCommits,
}

/// After which transactions the producer bumps its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bumps {
    Never,
    AfterAbandonedWrite,
    Always,
}

/// How the producer differs from the Java client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Client {
    Java,
    /// Whether the producer may abort, as librdkafka does, without waiting for the response to a coordinator request.
    Pipelining,
    /// Whether the producer fails if the fence rejects a coordinator request, as KafkaJS does, so that a new leader closes its retired connections.
    WithoutRetries,
    /// Whether the producer abandons only batches, and reuses their sequence numbers, as librdkafka does.
    ReusingSequences,
}

/// The budget of each fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Faults {
    pub timeouts: u8,
    pub abandoned_writes: u8,
    pub elections: u8,
    pub restarts: u8,
    pub rejections: u8,
    pub evictions: u8,
}

impl Faults {
    pub(super) fn named(self) -> impl Iterator<Item = (&'static str, u8)> {
        let all = [
            ("resent-request", self.timeouts),
            ("given-up-produce", self.abandoned_writes),
            ("election", self.elections),
            ("broker-restart", self.restarts),
            ("rejected-request", self.rejections),
            ("producer-eviction", self.evictions),
        ];
        all.into_iter().filter(|(_, budget)| *budget > 0)
    }
}

/// The bounds of a search. Each transaction writes its batches and an offset, and then commits or aborts.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The number of transactions.
    pub transactions: u8,
    /// One or two.
    pub shards: usize,
    /// The most connections in each of the client's pools.
    pub pool_size: u8,
    /// The partition of each batch of a transaction.
    pub batches: &'static [u8],
    /// Whether each transaction has one batch fewer than the one before.
    pub(super) shrinks: bool,
    /// Whether the producer begins with InitProducerId. Otherwise it has its epoch already.
    pub(super) initializes: bool,
    pub(super) layout: Layout,
    pub(super) bumps: Bumps,
    pub(super) client: Client,
    pub(super) faults: Faults,
}

impl Scenario {
    /// The budget of each fault that has one.
    pub fn faults(&self) -> impl Iterator<Item = (&'static str, u8)> + use<> {
        self.faults.named()
    }

    /// Whether the producer retries a coordinator request that the fence has rejected. KafkaJS does not.
    pub fn client_retries(&self) -> bool {
        self.client != Client::WithoutRetries
    }

    /// Whether a follower may become a leader.
    pub fn has_elections(&self) -> bool {
        self.faults.elections > 0
    }
}

/// A named scenario.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What happens in it, which is also the cause of its known violations.
    pub description: &'static str,
    /// The smallest profile that has it.
    pub profile: Profile,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    pub(super) scenario: Scenario,
}

impl Entry {
    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<&'static Self> {
        let mut all = CATALOGUE.iter();
        all.find(|entry| entry.name.eq_ignore_ascii_case(name))
    }

    const fn holding(name: &'static str, description: &'static str, scenario: Scenario) -> Self {
        Self {
            name,
            description,
            profile: Profile::Default,
            runs: &[(Tv1, &[])],
            scenario,
        }
    }
}

const TIMEOUT: Faults = Faults {
    timeouts: 1,
    abandoned_writes: 0,
    elections: 0,
    restarts: 0,
    rejections: 0,
    evictions: 0,
};

const ABANDONED_WRITE: Faults = Faults {
    abandoned_writes: 1,
    ..TIMEOUT
};

const RETRIES: Scenario = Scenario {
    transactions: 2,
    shards: 1,
    pool_size: 1,
    batches: &[0],
    shrinks: false,
    initializes: false,
    layout: Layout::Shared,
    bumps: Bumps::Never,
    client: Client::Java,
    faults: Faults {
        timeouts: 2,
        ..TIMEOUT
    },
};

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry::holding(
        "connections-retry",
        "Fencepost's connection fence: a TV1 producer retries on a new connection, and the original arrives at any later time.",
        Scenario {
            layout: Layout::SeparateWrites,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-pool",
        "Fencepost's connection fence: a TV1 producer sends each request on either connection of a pool, so it may retry on the older one.",
        Scenario {
            pool_size: 2,
            faults: TIMEOUT,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-abandon",
        "Fencepost's connection fence: a TV1 producer with one connection abandons a write, aborts and keeps its epoch. The broker may restart.",
        Scenario {
            faults: Faults {
                restarts: 1,
                ..ABANDONED_WRITE
            },
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-bump",
        "Fencepost's connection fence: a TV1 producer abandons a write to another shard, aborts and bumps its epoch.",
        Scenario {
            transactions: 3,
            shards: 2,
            bumps: Bumps::AfterAbandonedWrite,
            faults: ABANDONED_WRITE,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-committer",
        "Fencepost's connection fence: as in Flink, each TV1 transaction has a new epoch, and another process commits it.",
        Scenario {
            layout: Layout::SeparateCommits,
            bumps: Bumps::Always,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-elections",
        "Fencepost's connection fence: on either of two shards, the leadership leaves a node and returns while a TV1 request to it is delayed.",
        Scenario {
            shards: 2,
            client: Client::WithoutRetries,
            faults: Faults {
                elections: 2,
                ..TIMEOUT
            },
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-pipeline",
        "Fencepost's connection fence: a TV1 producer sends its abort behind another request, and both are delayed. The leadership may leave and return.",
        Scenario {
            client: Client::Pipelining,
            faults: Faults {
                elections: 2,
                ..TIMEOUT
            },
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-reuse",
        "Fencepost's connection fence: a TV1 producer abandons batches to another shard, aborts, and reuses their sequence numbers.",
        Scenario {
            shards: 2,
            batches: &[0, 0],
            shrinks: true,
            client: Client::ReusingSequences,
            faults: ABANDONED_WRITE,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-unprotected",
        "Fencepost's connection fence: a TV1 producer takes no precaution. It abandons a write, aborts on a connection that it has kept, and keeps its epoch.",
        Scenario {
            layout: Layout::SeparateWrites,
            faults: ABANDONED_WRITE,
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-init",
        "Fencepost's connection fence: a producer retries its first InitProducerId, and the original arrives at any later time. The leadership may leave and return.",
        Scenario {
            transactions: 1,
            initializes: true,
            faults: Faults {
                elections: 2,
                ..TIMEOUT
            },
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-overtake",
        "First batches on Fencepost: a producer pipelines three batches to two partitions. Any request may be rejected, and the producer's state may expire.",
        Scenario {
            batches: &[0, 1, 1],
            layout: Layout::SeparateWrites,
            client: Client::ReusingSequences,
            faults: Faults {
                timeouts: 0,
                rejections: 2,
                evictions: 1,
                ..TIMEOUT
            },
            ..RETRIES
        },
    ),
    Entry::holding(
        "connections-overtake-election",
        "First batches on Fencepost: a new producer pipelines three batches to two partitions, while the leadership leaves and returns.",
        Scenario {
            transactions: 1,
            batches: &[0, 1, 1],
            layout: Layout::SeparateWrites,
            faults: Faults {
                timeouts: 0,
                elections: 2,
                rejections: 1,
                ..TIMEOUT
            },
            ..RETRIES
        },
    ),
];
