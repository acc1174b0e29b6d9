//! Swarm testing (Groce et al., 2012): each seed enables a random subset of the clients, settings and conditions. A feature that
//! is always on would mask the bugs that need its absence.

use std::time::Duration;

use fencepost_storage::Random;

use crate::plan::{FaultKind, Plan};
use crate::threads::Threads;

/// One seed in this many runs the basic workload unchanged.
const BASIC_EVERY: u64 = 5;
/// One in four of those seeds also stalls TV1 requests.
const STALLS_EVERY: u64 = 4 * BASIC_EVERY;

/// What a seed adds to its [`Plan`]. The default adds nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Swarm {
    pub is_enabled: bool,
    /// Further clients, each with its client number.
    pub clients: Vec<(u64, Role)>,
    /// Whether the basic clients vary their API versions too.
    pub varies_versions: bool,
    pub sizes: Option<Sizes>,
    pub expiry: Option<Expiry>,
    /// The one-way delay of client connections, and their time per byte.
    pub link: (Duration, Duration),
    /// The most padding in a record of a [`Role::Writer`].
    pub padding: u64,
    /// The seed of the broker's internal bounds, if they are lower than in production.
    pub bounds: Option<u64>,
    /// Whether a member of a cluster takes several inputs before it sends anything, as it does under load.
    pub batches_inputs: bool,
    /// Whether some TV1 requests arrive long after their retry, where only the connection fence stops them.
    pub stalls_requests: bool,
    pub threads: Threads,
    /// Whether the scratch topics have a hundred times their partitions, and transactions use most of them.
    pub is_wide: bool,
}

/// A client that uses the scratch topics and groups, which the history checker does not see.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Writer(Guarantee),
    Administrator,
    Recreator,
    Consumer,
    Inspector,
    Committer,
    Member,
    Probe,
    SecurityAdministrator,
    QuorumAdministrator,
}

/// The kinds of producers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guarantee {
    None,
    Idempotent,
    Transactional,
    TwoPhase,
}

/// Sizes are drawn independently, so that each is sometimes below and sometimes above every other.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sizes {
    pub journal_file_bytes: u64,
    pub segment_bytes: u64,
    pub checkpoint_bytes: usize,
    pub checkpoint_age: Duration,
    pub dedupe_buffer_bytes: usize,
    pub fetch_max_bytes: usize,
    pub fetch_session_slots: usize,
    pub tombstone_batch_bytes: usize,
    pub producer_id_block: i32,
    pub transaction_log_partitions: i32,
    pub offsets_partitions: i32,
}

/// Expiration times, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Expiry {
    pub transactional_id_ms: i64,
    /// Whether the broker has memory for expired transactional IDs. If so, it has enough for all, and deletes none.
    pub retains_ids: bool,
    pub producer_ms: i64,
    pub offsets_ms: i64,
}

impl Expiry {
    /// The broker's defaults.
    pub(crate) const DEFAULT: Self = Self {
        transactional_id_ms: 604_800_000,
        retains_ids: true,
        producer_ms: 86_400_000,
        offsets_ms: 604_800_000,
    };
}

pub(crate) fn pick<T: Clone>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize].clone()
}

impl Swarm {
    /// The choices of the plan's seed. Removes from the plan what they replace or contradict.
    pub(crate) fn new(plan: &mut Plan) -> Self {
        if plan.seed.is_multiple_of(BASIC_EVERY) {
            return Self {
                stalls_requests: plan.seed % STALLS_EVERY == STALLS_EVERY - BASIC_EVERY,
                ..Self::default()
            };
        }
        let random = &mut plan.random(6);
        let roles = [
            (25, Role::Writer(Guarantee::None)),
            (45, Role::Writer(Guarantee::Idempotent)),
            (60, Role::Writer(Guarantee::Transactional)),
            (35, Role::Writer(Guarantee::Transactional)),
            (35, Role::Writer(Guarantee::TwoPhase)),
            (60, Role::Administrator),
            (60, Role::Consumer),
            (50, Role::Inspector),
            (40, Role::Committer),
            (30, Role::Member),
            (25, Role::Probe),
        ];
        let clients = (400..)
            .zip(roles)
            .filter(|(_, (percent, _))| random.chance(*percent));
        let internal = &mut plan.random(12);
        let mut swarm = Self {
            is_enabled: true,
            stalls_requests: false,
            is_wide: false,
            bounds: internal.chance(40).then(|| internal.number()),
            batches_inputs: internal.chance(35),
            threads: Threads {
                validate_early: internal.chance(50),
                stall: internal.chance(30),
            },
            clients: clients.map(|(number, (_, role))| (number, role)).collect(),
            varies_versions: random.chance(70),
            sizes: random.chance(70).then(|| Sizes::new(random)),
            expiry: random.chance(30).then(|| Expiry {
                transactional_id_ms: pick(random, &[700, 1500, 3000]),
                retains_ids: plan.seed.is_multiple_of(3),
                producer_ms: pick(random, &[700, 1500, 3000]),
                offsets_ms: pick(random, &[700, 1500, 3000]),
            }),
            link: (
                Duration::from_millis(pick(random, &[0, 0, 0, 5, 40])),
                Duration::from_micros(pick(random, &[0, 0, 0, 1, 10])),
            ),
            padding: pick(random, &[1, 100, 100, 100, 1000, 1000, 12_000]),
        };
        // Their own stream leaves the other choices of a seed as they are without them.
        let own = &mut plan.random(8);
        let administrators = (420..).zip([Role::SecurityAdministrator, Role::QuorumAdministrator]);
        swarm
            .clients
            .extend(administrators.filter(|_| own.chance(30)));
        // The history checker takes an expired offset for a lost one.
        if swarm.expiry.is_some() || random.chance(50) {
            plan.processors.clear();
            plan.watchers = 0;
        }
        if swarm.expiry.is_some() {
            plan.faults
                .retain(|it| !matches!(it.kind, FaultKind::ClockStep(_)));
        }
        if random.chance(60) {
            plan.producers.truncate(random.below(2) as usize);
            plan.readers = 0;
        }
        swarm
    }

    pub(crate) fn widen(&mut self) {
        let writer = Role::Writer(Guarantee::Transactional);
        if !self.has(writer) {
            self.clients.push((402, writer));
        }
        (self.is_wide, self.padding) = (true, 1);
    }

    pub(crate) fn has(&self, role: Role) -> bool {
        self.clients.iter().any(|it| it.1 == role)
    }

    /// Maps the production value of each internal bound to this seed's.
    pub(crate) fn bounds(&self) -> impl FnMut(usize) -> usize {
        let mut random = self.bounds.map(Random::new);
        move |production| match &mut random {
            Some(random) => pick(random, &[1, 1, 2, 1 + production / 4096, production]),
            None => production,
        }
    }

    pub(crate) fn expiry(&self) -> Expiry {
        self.expiry.unwrap_or(Expiry::DEFAULT)
    }

    /// Removes the clients with these indexes.
    pub(crate) fn without(&self, parts: std::ops::Range<usize>) -> Self {
        let (mut swarm, count) = (self.clone(), self.clients.len());
        swarm
            .clients
            .drain(parts.start.min(count)..parts.end.min(count));
        swarm
    }

    /// Describes the choices, for a counterexample.
    pub(crate) fn lines(&self) -> Vec<String> {
        let roles = Vec::from_iter(self.clients.iter().map(|(_, role)| role));
        let clients = (!roles.is_empty()).then(|| format!("further clients: {roles:?}"));
        let sizes = self.sizes.map(|it| format!("{it:?}"));
        let expiry = self.expiry.map(|it| format!("{it:?}"));
        let bounds = self.bounds.map(|_| "low internal bounds".to_owned());
        let stall = self.threads.stall.then(|| "stalling workers".to_owned());
        let wide = self.is_wide.then(|| "hundreds of partitions".to_owned());
        [clients, sizes, expiry, bounds, stall, wide]
            .into_iter()
            .flatten()
            .collect()
    }
}

impl Sizes {
    fn new(random: &mut Random) -> Self {
        Self {
            journal_file_bytes: pick(random, &[16 << 10, 48 << 10, 128 << 10]),
            segment_bytes: pick(random, &[1000, 4000, 40_000, 1 << 30]),
            checkpoint_bytes: pick(random, &[1, 16 << 10, 64 << 20]),
            checkpoint_age: Duration::from_millis(pick(random, &[0, 100, 1000])),
            dedupe_buffer_bytes: pick(random, &[1, 500, 128 << 20]),
            fetch_max_bytes: pick(random, &[1024, 55 << 20, 55 << 20]),
            fetch_session_slots: pick(random, &[0, 1, 1000, 1000]),
            tombstone_batch_bytes: pick(random, &[1, 100, 512 << 10]),
            producer_id_block: pick(random, &[1, 3, 1000]),
            transaction_log_partitions: pick(random, &[1, 2, 3]),
            offsets_partitions: pick(random, &[1, 2, 3]),
        }
    }
}
