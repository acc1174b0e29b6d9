//! The inputs of a coordinator, and which of them a search tries in a state.

use fencepost_spec::actors::coordinator::Role;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::TransactionVersion::{Tv1, Tv2};
use fencepost_spec::types::*;
use itertools::{Itertools, iproduct};

use crate::scope::{Focus, Scope};
use crate::state::{FIRST_ID, State};

/// `transaction.max.timeout.ms`, as in the driver.
pub(crate) const MAX_TIMEOUT_MS: u64 = 900_000;
/// One result for each arm of Kafka's handlers.
const APPEND_RESULTS: &str = "NONE NOT_ENOUGH_REPLICAS NOT_LEADER_OR_FOLLOWER MESSAGE_TOO_LARGE";
/// Those in lower case close the connection, and say what the metadata then shows.
const MARKER_RESULTS: &str = "NONE NOT_LEADER_OR_FOLLOWER INVALID_PRODUCER_EPOCH UNKNOWN_TOPIC_ID \
                              disconnect leader-offline no-leader topic-deleted";
/// What one response can hold for different partitions.
const MIXED_RESULTS: [&str; 3] = ["NONE", "NOT_LEADER_OR_FOLLOWER", "INVALID_PRODUCER_EPOCH"];
/// The first has one record in each read. Log.java builds them.
const LAYOUTS: [&str; 4] = ["", "one-batch", "one-read", "compacted"];
/// The high watermark is below the log's last record.
pub(crate) const UNREPLICATED: &str = "unreplicated";
pub(crate) const CORRUPT: &str = "CORRUPT_MESSAGE";

#[derive(Clone, Copy)]
pub(crate) enum Input<'a> {
    InitProducerId(Option<Identity>, u64),
    /// Without a version, it only verifies.
    AddPartitions(Identity, PartitionSet, Option<TransactionVersion>),
    EndTxn(Identity, TransactionResult, TransactionVersion),
    /// The result of the outstanding append with this index.
    AppendResult(usize, &'a str),
    /// The results of a request's first partition, and of the others.
    MarkerResult(usize, [&'a str; 2]),
    /// A timer runs at the first millisecond at which it is due, or at the one before.
    TimeoutScan {
        is_due: bool,
    },
    ExpirationScan {
        is_due: bool,
    },
    Election {
        wins: bool,
        keeps_append: bool,
    },
    /// The broker resigns without a new epoch, because its replica is deleted.
    Deletion,
    /// With a layout or a fault of the log.
    Load(&'a str),
    Upgrade,
}

impl Input<'_> {
    /// The text for both the driver and the report.
    pub(crate) fn text(self, state: &State) -> String {
        let stale = |epoch| if state.is_stale(epoch) { "stale-" } else { "" };
        let when = |is_due| if is_due { "when due" } else { "1 ms early" };
        match self {
            Self::InitProducerId(None, timeout) => {
                format!("InitProducerId -1/-1 timeout={timeout}")
            }
            Self::InitProducerId(Some(producer), timeout) => {
                format!("InitProducerId {producer} timeout={timeout}")
            }
            Self::AddPartitions(producer, partitions, version) => {
                let mode = version.map_or("verify-only".to_owned(), |version| version.to_string());
                format!(
                    "AddPartitionsToTxn {producer} {} {mode}",
                    names(partitions.iter())
                )
            }
            Self::EndTxn(producer, result, version) => {
                format!("EndTxn {producer} {result} {version}")
            }
            Self::AppendResult(index, result) => {
                let stale = stale(state.appends[index].sender.epoch);
                format!("{stale}append-result #{index} {result}")
            }
            Self::MarkerResult(index, [first, others]) => {
                let markers = &state.markers[index];
                let stale = stale(markers[0].coordinator_epoch);
                let partitions = names(markers.iter().map(|marker| marker.partition));
                let mut results = first.to_owned();
                if first.starts_with(char::is_uppercase) {
                    results += &format!(",{others}").repeat(markers.len() - 1);
                }
                format!("{stale}marker-result #{index} {partitions} {results}")
            }
            Self::TimeoutScan { is_due } => format!("timeout-scan {}", when(is_due)),
            Self::ExpirationScan { is_due } => format!("expiration-scan {}", when(is_due)),
            Self::Election { wins, keeps_append } => {
                let verb = if wins { "elect" } else { "resign" };
                verb.to_owned() + if keeps_append { " append-survives" } else { "" }
            }
            Self::Deletion => "resign replica-deleted".to_owned(),
            Self::Load(log) => format!("load {log}").trim_end().to_owned(),
            Self::Upgrade => "upgrade to tv2".to_owned(),
        }
    }
}

pub(crate) fn names(partitions: impl Iterator<Item = PartitionIndex>) -> String {
    partitions.map(|index| format!("p{}", index.0)).join(",")
}

impl Scope {
    pub(crate) fn contains(&self, state: &State) -> bool {
        state.slot().metadata.is_none_or(|metadata| {
            let rotations = i32::from(metadata.producer_id.0 - FIRST_ID.0);
            let position = (rotations << 15) + i32::from(metadata.producer_epoch.0);
            (0..=self.bumps).contains(&(position - i32::from(self.start.unwrap_or(0))))
        })
    }

    /// `errors` names every error code of the build.
    pub(crate) fn inputs<'a>(
        &self,
        state: &State,
        errors: &'a str,
        may_upgrade: bool,
    ) -> Vec<Input<'a>> {
        let mut inputs = Vec::new();
        let senders = state.appends.iter().map(|append| append.sender.epoch);
        let mut senders = senders.chain(
            state
                .markers
                .iter()
                .map(|markers| markers[0].coordinator_epoch),
        );
        let has_stale = senders.any(|epoch| state.is_stale(epoch));
        if has_stale && self.focus != Focus::StaleCallbacks {
            return vec![Input::MarkerResult(0, ["NONE"; 2])];
        }
        let results = |usual: &'a str, epoch| {
            let is_beside_stale = has_stale && !state.is_stale(epoch);
            let usual = if is_beside_stale { "NONE" } else { usual };
            let others = errors
                .split(' ')
                .take_while(|_| self.focus == Focus::ErrorCodes);
            usual.split(' ').chain(others).unique()
        };
        for (index, append) in state.appends.iter().enumerate() {
            // A log does not return a coordinator's errors.
            let possible = results(APPEND_RESULTS, append.sender.epoch)
                .filter(|result| !result.contains("COORDINATOR"))
                .filter(|result| *result != "NONE" || !append.is_truncated);
            inputs.extend(possible.map(|result| Input::AppendResult(index, result)));
        }
        for (index, markers) in state.markers.iter().enumerate() {
            let mut all = Vec::from_iter(
                results(MARKER_RESULTS, markers[0].coordinator_epoch).map(|result| [result; 2]),
            );
            if markers.len() > 1 {
                let pairs = iproduct!(MIXED_RESULTS, MIXED_RESULTS);
                all.extend(pairs.filter(|(a, b)| a != b).map(<[_; 2]>::from));
            }
            inputs.extend(all.into_iter().map(|pair| Input::MarkerResult(index, pair)));
        }
        self.requests(state, &mut inputs);
        for is_due in [false, true] {
            inputs.extend([
                Input::TimeoutScan { is_due },
                Input::ExpirationScan { is_due },
            ]);
        }
        let role = state.coordinator.role;
        let is_appending = !state.appends.is_empty();
        let election = |wins, keeps_append| Input::Election { wins, keeps_append };
        let may_move = !has_stale && (!is_appending || self.focus == Focus::StaleCallbacks);
        let may_upgrade = may_upgrade && state.version == Tv1;
        let others = [
            (election(true, false), role == Role::Follower),
            (
                election(true, is_appending),
                may_move && role == Role::Leader,
            ),
            (election(false, false), may_move && role != Role::Follower),
            (election(false, true), may_move && is_appending),
            (Input::Deletion, may_move && role != Role::Follower),
            (Input::Upgrade, may_upgrade && self.focus == Focus::Requests),
        ];
        inputs.extend(
            others
                .into_iter()
                .filter_map(|(input, is_enabled)| is_enabled.then_some(input)),
        );
        if role == Role::Loading {
            inputs.extend(LAYOUTS.map(Input::Load));
        }
        if role == Role::Loading && state.logged.0.is_some() {
            inputs.push(Input::Load(UNREPLICATED));
            inputs.extend((self.focus == Focus::ErrorCodes).then_some(Input::Load(CORRUPT)));
        }
        inputs
    }

    fn requests(&self, state: &State, inputs: &mut Vec<Input<'_>>) {
        let metadata = state.slot().metadata.or(state.logged.0);
        let (id, epoch) = metadata.map_or((FIRST_ID.0, 0), |it| {
            (it.producer_id.0, it.producer_epoch.0)
        });
        let mut producers = vec![(id, epoch)];
        let mut versions = vec![state.version];
        inputs.push(Input::InitProducerId(None, MAX_TIMEOUT_MS));
        if self.focus == Focus::Requests && state.coordinator.role == Role::Leader {
            // A rotation goes to the next higher ID, so these include the previous and the next one.
            let epochs = [epoch - 1, epoch - 2, epoch.saturating_add(1), 0, 32766];
            producers.extend(epochs.map(|epoch| (id, epoch.max(0))));
            producers.extend([epoch, 32765, 32766, 32767].map(|epoch| (id - 1, epoch)));
            producers.extend([0, 32766].map(|epoch| (id + 1, epoch)));
            versions = vec![Tv1, Tv2];
            inputs.extend(
                [0, MAX_TIMEOUT_MS + 1].map(|timeout| Input::InitProducerId(None, timeout)),
            );
        }
        let lists: &[&[u8]] = match self.focus {
            Focus::TwoPartitions => &[&[0], &[1], &[0, 1]],
            Focus::OneLeader => &[&[2], &[0, 1, 2]],
            _ => &[&[0]],
        };
        let sets = lists.iter().map(|list| {
            let partitions = list.iter().copied().map(PartitionIndex);
            partitions.fold(PartitionSet::EMPTY, PartitionSet::with)
        });
        for (id, epoch) in producers.into_iter().unique() {
            let producer = Identity::new(ProducerId(id), ProducerEpoch(epoch));
            inputs.push(Input::InitProducerId(Some(producer), MAX_TIMEOUT_MS));
            let modes = versions.iter().copied().map(Some).chain([None]);
            for (partitions, mode) in iproduct!(sets.clone(), modes) {
                inputs.push(Input::AddPartitions(producer, partitions, mode));
            }
            for (result, version) in iproduct!([Commit, Abort], &versions) {
                inputs.push(Input::EndTxn(producer, result, *version));
            }
        }
    }
}
