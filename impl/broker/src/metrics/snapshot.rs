//! A snapshot of the node for the metrics endpoint.

use std::collections::BTreeMap;

use fencepost::coordinator::{
    LedPartition, Ownership, Slot, TransactionMetadata, TransactionState,
};
use fencepost::group::consumer::ConsumerGroupState;
use fencepost::group::{GroupCoordinator, GroupPhase};
use fencepost::types::{Timestamp, TopicPartition};

use super::usage::Usage;
use crate::metadata_log::Note;
use crate::state::State;
use crate::state::budget::{Pool, transaction_bytes};
use crate::state::rejections::Rejection;
use crate::state::replicas::{Groups, Replicas};
use crate::state::topics::{Topics, is_internal};
use crate::state::topology::Topology;

/// Only the partitions with the largest lag are reported.
const MOST_LAGS: usize = 50;

/// The states of groups, of the classic protocol and of the consumer protocol.
const STATES: [&str; 6] = [
    GroupPhase::Empty.name(),
    GroupPhase::PreparingRebalance.name(),
    GroupPhase::CompletingRebalance.name(),
    ConsumerGroupState::Assigning.name(),
    ConsumerGroupState::Reconciling.name(),
    GroupPhase::Stable.name(),
];

/// The node's gauges. Transactions are shared structurally, so that another thread can count them.
#[derive(Debug)]
pub(crate) struct Measured {
    pub(crate) topics: usize,
    pub(crate) partitions: usize,
    pub(crate) topology: Topology,
    pub(crate) rejections: Vec<Rejection>,
    /// Markers and verifications that await a response from another shard.
    pub(super) shard_requests: usize,
    /// The high watermark minus the last stable offset, where it is positive.
    pub(crate) lags: Vec<(TopicPartition, i64)>,
    /// How many groups are in each state.
    pub(crate) groups: [(&'static str, usize); 6],
    pub(super) usage: Usage,
    pub(crate) acls: usize,
    pub(super) last_backup_ms: Option<i64>,
    /// Denied operations by API key.
    pub(crate) denials: BTreeMap<i16, u64>,
    pub(crate) fenced_requests: u64,
    client_state: [usize; 3],
    pub(super) max_client_state_bytes: usize,
    now: Timestamp,
    coordinated: Vec<LedPartition>,
}

/// Transactions that have begun and are not complete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct OpenTransactions {
    pub(crate) count: usize,
    /// The age of the oldest.
    pub(crate) oldest_ms: i64,
}

impl Measured {
    pub(crate) fn of(state: &State) -> Self {
        let Replicas { topics, groups, .. } = &state.replicas;
        // The outbox lacks the markers for a shard without a leader, so those are counted in the transactions.
        let requests = state.outbox.tokens();
        let verifications = requests.filter(|token| state.pending.is_verification(*token));
        Self {
            topics: topics.iter().filter(|(name, _)| !is_internal(name)).count(),
            partitions: own_partitions(topics),
            lags: lags(topics),
            rejections: Rejection::current(
                &state.store,
                topics,
                &state.config.topology,
                &state.metadata,
            ),
            topology: state.config.topology.clone(),
            shard_requests: state.remote_markers().count() + verifications.count(),
            groups: groups_by_state(groups),
            usage: Usage::of(state),
            acls: state.metadata.authorizer().acls().len(),
            last_backup_ms: state
                .controller
                .notes
                .get(&Note::LastBackup)
                .and_then(|text| text.parse().ok()),
            denials: state.config.denials.counts(),
            fenced_requests: state.config.fenced_requests.count(),
            client_state: state.budget.measured(),
            max_client_state_bytes: state.config.max_client_state_bytes,
            now: state.timers.now(),
            coordinated: state
                .coordinator
                .partitions()
                .values()
                .filter_map(led)
                .cloned()
                .collect(),
        }
    }

    /// Only transactional IDs can be measured outside the node's thread.
    pub(super) fn client_state_bytes(&self, pool: Pool) -> usize {
        match pool {
            Pool::Transactions => transaction_bytes(self.coordinated.iter()),
            Pool::Groups | Pool::Producers => self.client_state[pool as usize],
        }
    }

    pub(crate) fn open_transactions(&self) -> OpenTransactions {
        let ids = self
            .coordinated
            .iter()
            .flat_map(|it| it.transactions().values());
        let open = ids.map(Slot::current).filter(|it| is_open(it.state));
        open.fold(OpenTransactions::default(), |all, it| OpenTransactions {
            count: all.count + 1,
            oldest_ms: all.oldest_ms.max(age(it, self.now)),
        })
    }
}

fn own_partitions(topics: &Topics) -> usize {
    let user = topics.iter().filter(|(name, _)| !is_internal(name));
    user.flat_map(|(_, it)| topics.shards_of(it))
        .filter(|it| *it == topics.shard)
        .count()
}

fn lags(topics: &Topics) -> Vec<(TopicPartition, i64)> {
    let all = topics.iter().flat_map(|(name, topic)| {
        let replicas = (0..).zip(&topic.partitions);
        replicas.map(move |(index, replica)| {
            let lag = replica.high_watermark().get() - replica.last_stable_offset().get();
            (lag, name, index)
        })
    });
    let mut all: Vec<(i64, &str, i32)> = all.filter(|(lag, ..)| *lag > 0).collect();
    all.sort_unstable_by(|one, other| other.cmp(one));
    let worst = all.into_iter().take(MOST_LAGS);
    worst
        .map(|(lag, name, index)| (TopicPartition::new(name, index), lag))
        .collect()
}

fn groups_by_state(groups: &Groups) -> [(&'static str, usize); 6] {
    let classic = groups.iter().flat_map(GroupCoordinator::groups);
    let classic = classic.map(|(_, group)| group.phase().name());
    let consumers = groups.iter();
    let consumers = consumers.flat_map(|it| it.consumer_groups().unwrap_or_default());
    let mut counts = STATES.map(|state| (state, 0));
    for state in classic.chain(consumers.map(|(_, state)| state.name())) {
        if let Some((_, count)) = counts.iter_mut().find(|(name, _)| *name == state) {
            *count += 1;
        }
    }
    counts
}

fn led(ownership: &Ownership) -> Option<&LedPartition> {
    match ownership {
        Ownership::Led(led) => Some(led),
        Ownership::Loading(_) => None,
    }
}

fn age(of: &TransactionMetadata, now: Timestamp) -> i64 {
    of.start_timestamp
        .map_or(0, |began| now.millis_since(began))
}

fn is_open(state: TransactionState) -> bool {
    match state {
        TransactionState::Ongoing
        | TransactionState::PrepareCommit
        | TransactionState::PrepareAbort
        | TransactionState::PrepareEpochFence => true,
        TransactionState::Empty
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort
        | TransactionState::Dead => false,
    }
}
