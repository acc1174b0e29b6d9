//! A test case: a stable ID, prerequisites, the rule's source, and steps.

use std::panic::RefUnwindSafe;

use super::context::{Outcome, TestContext};
use super::managed_broker::Configuration;

/// The requirement level, as in RFC 2119.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Requirement {
    /// Required by a KIP, or relied on by clients.
    Must,
    /// Kafka's behaviour; a deviation needs a reason.
    Should,
    /// Kafka does so; a difference is reported as inconclusive.
    May,
}

impl Requirement {
    /// Its name in reports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Must => "MUST",
            Self::Should => "SHOULD",
            Self::May => "MAY",
        }
    }
}

/// Which part of the suite a case belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// Required of every transactional broker. Fast, and cleans up after itself.
    Core,
    /// Finer points of Kafka 4.4.0.
    Full,
    /// DescribeTransactions, DescribeProducers, ListTransactions (KIP-664).
    Admin,
    /// Sends requests of a faulty peer, and leaves IDs in Prepare* until the coordinator reloads. Not for a shared broker.
    Fault,
    /// Two-phase commit (KIP-939).
    TwoPhase,
    /// Waits for the broker's timers.
    Slow,
}

impl Level {
    /// Every level.
    pub const ALL: [Self; 6] = [
        Self::Core,
        Self::Full,
        Self::Admin,
        Self::Fault,
        Self::TwoPhase,
        Self::Slow,
    ];

    /// Its command-line name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Core => "core",
            Self::Full => "full",
            Self::Admin => "admin",
            Self::Fault => "fault",
            Self::TwoPhase => "2pc",
            Self::Slow => "slow",
        }
    }

    /// Parses a command-line name.
    #[must_use]
    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == word)
    }

    /// Whether a run of `self` includes cases of `other`: `full` includes `core`.
    #[must_use]
    pub fn includes(self, other: Self) -> bool {
        self == other || (self == Self::Full && other == Self::Core)
    }
}

/// A prerequisite of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Need {
    /// A request in this version.
    Api {
        /// Kafka's API key.
        key: i16,
        /// Kafka's name of the request.
        name: &'static str,
        /// The version that the case sends, or one with the same rules.
        version: i16,
    },
    /// A cluster whose finalized `transaction.version` is at least this.
    TransactionVersion(i16),
    /// A second broker, which does not coordinate.
    SecondBroker,
    /// A broker that we started in this configuration, and may pause or restart.
    Judge(Configuration),
    /// A broker that we started as one node, or that a command restarts.
    Restart,
}

/// The need for one version of a request, as in `api!(EndTxn, 5)`.
macro_rules! api {
    ($key:ident, $version:expr) => {
        $crate::suite::Need::Api {
            key: kafka_protocol::messages::ApiKey::$key as i16,
            name: stringify!($key),
            version: $version,
        }
    };
}
pub(super) use api;

impl std::fmt::Display for Need {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Api { name, version, .. } => write!(f, "{name} v{version}"),
            Self::TransactionVersion(level) => write!(f, "transaction.version {level}"),
            Self::SecondBroker => f.write_str("a second broker"),
            Self::Restart => {
                f.write_str("a way to restart it (--restart, --serve, --kafka one-node)")
            }
            Self::Judge(configuration) => {
                let kafka = configuration.name();
                write!(
                    f,
                    "a process that the suite can pause and kill (--serve, --kafka {kafka})"
                )
            }
        }
    }
}

/// Steps that are held as data.
pub(super) trait Script: std::fmt::Debug + Sync + RefUnwindSafe {
    /// Runs the steps.
    fn execute(&self, s: &mut TestContext) -> Outcome;
}

/// The steps of a case.
#[derive(Clone, Copy, Debug)]
pub(super) enum Body {
    /// A Rust function.
    Written(fn(&mut TestContext) -> Outcome),
    /// A random walk, and its seed.
    Seeded(fn(&mut TestContext, u64) -> Outcome, u64),
    /// A path of the transition tour, or the requests of a trace.
    Scripted(&'static dyn Script),
}

impl Body {
    /// Runs the steps.
    pub(super) fn execute(self, s: &mut TestContext) -> Outcome {
        match self {
            Self::Written(steps) => steps(s),
            Self::Seeded(steps, seed) => steps(s, seed),
            Self::Scripted(script) => script.execute(s),
        }
    }
}

/// A case of the suite.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// `area/nn`. It is permanent and never reused.
    pub id: &'static str,
    /// A short name, words joined by dashes.
    pub name: &'static str,
    /// The requirement level, as in RFC 2119.
    pub requirement: Requirement,
    /// Which part of the suite.
    pub level: Level,
    /// Its prerequisites.
    pub needs: &'static [Need],
    /// The KIP and section, the issue, or "observed on Kafka 4.4.0".
    pub source: &'static str,
    /// The rule, as a sentence.
    pub title: &'static str,
    pub(super) body: Body,
}

impl Case {
    /// Whether it kills and restarts the broker.
    pub(super) fn restarts(&self) -> bool {
        self.needs.contains(&Need::Restart)
    }

    /// The part of the ID before the slash.
    #[must_use]
    pub fn area(&self) -> &'static str {
        self.id.split('/').next().unwrap_or(self.id)
    }
}
