//! Which levels a broker can run, and why not.

use std::io::ErrorKind::{ConnectionReset, UnexpectedEof};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use fencepost_client::{
    ApiVersionsResponse, Connection, CoordinatorKey, Endpoint, ErrorCode, InitProducerId, Router,
    WireError,
};
use kafka_protocol::messages::ApiKey;
use serde::Serialize;

use super::case::{Case, Level, Need};
use super::context::TRANSIENT;
use super::error::SuiteError;
use super::managed_broker::Configuration;
use super::prefix::fresh_prefix;
use super::steps::coordinator::lacks_two_phase;
use super::versions::negotiate;

/// A level on this broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LevelRow {
    /// The level's command-line name.
    pub level: String,
    /// Cases of the level, without those of other levels.
    pub cases: usize,
    /// Cases whose needs the broker meets.
    pub can_run: usize,
    /// What is missing, each with the number of cases that it keeps from running.
    pub missing: Vec<String>,
}

/// The broker's capabilities.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Probe {
    /// Version of these fields.
    pub schema_version: u32,
    /// Always true: probing finds nothing.
    pub ok: bool,
    /// HOST:PORT.
    pub broker: String,
    /// The finalized `transaction.version`.
    pub transaction_version: i16,
    /// The levels.
    pub levels: Vec<LevelRow>,
}

/// A probe with its notes and side effects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Probed {
    /// The broker's capabilities.
    #[serde(flatten)]
    pub probe: Probe,
    /// Further observations.
    pub notes: Vec<String>,
    /// Created resources that cannot be deleted.
    pub left: Vec<String>,
}

/// Capabilities that ApiVersions does not show.
struct Found {
    answer: ApiVersionsResponse,
    brokers: usize,
    /// Why cases of two-phase commit are skipped, if they are.
    no_two_phase: Option<&'static str>,
}

/// Queries a broker's capabilities. `timeout` applies to connecting and to each read and write.
///
/// # Errors
/// [`SuiteError`] if no broker responds to ApiVersions.
pub fn probe(bootstrap: SocketAddr, timeout: Duration) -> Result<Probe, SuiteError> {
    Ok(probed(bootstrap, timeout)?.probe)
}

/// Reports which levels a broker supports, and what probing has left behind.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn probed(bootstrap: SocketAddr, timeout: Duration) -> Result<Probed, SuiteError> {
    probe_on(&bootstrap.into(), timeout)
}

/// Probes a listener of any security protocol, and reports what that has left behind.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn probe_on(bootstrap: &Endpoint, timeout: Duration) -> Result<Probed, SuiteError> {
    let response = api_versions(bootstrap, timeout)?;
    let mut route = Router::new(bootstrap.clone(), timeout, Instant::now() + timeout);
    // If Metadata fails, assume one broker, as a run would.
    let brokers = route.any().and_then(Connection::brokers);
    let mut left = Vec::new();
    let no_two_phase = match lacks_request(&response, ApiKey::InitProducerId as i16, 6) {
        true => None,
        false => probe_two_phase(&mut route, &mut left).unwrap_or(Some(
            "the broker lacks support for InitProducerId v6 with enable2Pc",
        )),
    };
    let found = Found {
        brokers: brokers.map_or(1, |it| it.len()),
        no_two_phase,
        answer: response,
    };
    let cases = super::all();
    let levels = Level::ALL
        .into_iter()
        .map(|level| level_row(level, &cases, &found))
        .collect();
    let probe = Probe {
        schema_version: super::report::SCHEMA_VERSION,
        ok: true,
        broker: bootstrap.to_string(),
        transaction_version: found.answer.transaction_version(),
        levels,
    };
    Ok(Probed {
        probe,
        notes: no_transactions(&found.answer).into_iter().collect(),
        left,
    })
}

/// Only InitProducerId reveals whether two-phase commit is enabled, and it leaves a transactional ID behind.
fn probe_two_phase(
    route: &mut Router,
    left: &mut Vec<String>,
) -> Result<Option<&'static str>, WireError> {
    let id = format!("{}-probe", fresh_prefix());
    let flags = InitProducerId {
        enable_2pc: true,
        ..InitProducerId::plain(&id)
    };
    let error = loop {
        let coordinator = route.coordinator(CoordinatorKey::Transaction(&id))?;
        let error = coordinator.init_producer_id(6, flags)?.error;
        if !TRANSIENT.contains(&error.0) || !route.pause(Duration::from_millis(20)) {
            break error;
        }
        route.reset();
    };
    if error == ErrorCode::NONE {
        left.push(format!("transactional ID {id}"));
    }
    Ok(lacks_two_phase(error, false))
}

fn level_row(level: Level, cases: &[Case], found: &Found) -> LevelRow {
    let of_level: Vec<&Case> = cases.iter().filter(|case| case.level == level).collect();
    let mut missing: Vec<(String, usize)> = Vec::new();
    for need in of_level.iter().filter_map(|case| found.lacks(case)) {
        match missing.iter_mut().find(|(it, _)| *it == need) {
            Some((_, count)) => *count += 1,
            None => missing.push((need, 1)),
        }
    }
    let kept: usize = missing.iter().map(|(_, count)| count).sum();
    LevelRow {
        level: level.name().to_owned(),
        cases: of_level.len(),
        can_run: of_level.len() - kept,
        missing: missing
            .iter()
            .map(|(need, count)| format!("{need} ({count} cases)"))
            .collect(),
    }
}

impl Found {
    /// Why a run would skip the case.
    fn lacks(&self, case: &Case) -> Option<String> {
        let second = Need::SecondBroker;
        let alone = self.brokers < 2 && case.needs.contains(&second);
        let of_two_phase = case.level == Level::TwoPhase;
        lacks(case, &self.answer, None, false)
            .or(alone.then_some(second))
            .map(|need| need.to_string())
            .or_else(|| self.no_two_phase.filter(|_| of_two_phase).map(needed))
    }
}

/// Extracts the missing prerequisite from a skip reason.
fn needed(why: &str) -> String {
    match why.strip_prefix("the broker lacks ") {
        Some(what) => what.to_owned(),
        None => format!("two-phase commit: {why}"),
    }
}

/// The APIs that transactional clients need.
const OF_TRANSACTIONS: [ApiKey; 6] = [
    ApiKey::FindCoordinator,
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::EndTxn,
    ApiKey::TxnOffsetCommit,
];

/// The transactional APIs that a broker lacks. Cases that need them are skipped, which would otherwise hide the gap.
///
/// # Errors
/// [`SuiteError`] if no broker responds.
pub fn lacks_transactions(
    bootstrap: SocketAddr,
    timeout: Duration,
) -> Result<Option<String>, SuiteError> {
    Ok(no_transactions(&api_versions(&bootstrap.into(), timeout)?))
}

/// Names the transactional APIs that an ApiVersions response lacks, if there are any.
#[must_use]
pub fn no_transactions(response: &ApiVersionsResponse) -> Option<String> {
    let missing = OF_TRANSACTIONS
        .iter()
        .filter(|key| !response.apis.contains_key(&(**key as i16)));
    let missing = Vec::from_iter(missing.map(|key| format!("{key:?}")));
    (!missing.is_empty()).then(|| {
        let missing = missing.join(", ");
        format!("INCOMPLETE TRANSACTION SUPPORT: the broker does not support {missing}, which transactional clients need")
    })
}

fn lacks_request(response: &ApiVersionsResponse, key: i16, version: i16) -> bool {
    let range = response.apis.get(&key);
    range.is_none_or(|range| negotiate(key, version, *range).is_none())
}

/// ApiVersions of a broker.
pub(super) fn api_versions(
    bootstrap: &Endpoint,
    timeout: Duration,
) -> Result<ApiVersionsResponse, SuiteError> {
    let request = || Connection::connect(bootstrap, timeout)?.api_versions();
    let mut response = request();
    // A broker that closes one connection is still there.
    for _ in 0..2 {
        if matches!(&response, Err(WireError::Io(error)) if matches!(error.kind(), UnexpectedEof | ConnectionReset))
        {
            response = request();
        }
    }
    let response = response.map_err(|error| SuiteError::unreachable(bootstrap, &error))?;
    if response.error == ErrorCode::NONE {
        Ok(response)
    } else {
        Err(SuiteError::NoBroker(format!(
            "{bootstrap}: ApiVersions: {}",
            response.error
        )))
    }
}

/// The first need of a case that a broker does not meet.
pub(super) fn lacks(
    case: &Case,
    response: &ApiVersionsResponse,
    managed: Option<Configuration>,
    has_restart_command: bool,
) -> Option<Need> {
    case.needs.iter().copied().find(|need| match need {
        Need::Api { key, version, .. } => lacks_request(response, *key, *version),
        Need::TransactionVersion(level) => response.transaction_version() < *level,
        // Only the case itself can see how many brokers there are, and skips where there is one.
        Need::SecondBroker => false,
        Need::Restart => !has_restart_command && managed != Some(Configuration::OneNode),
        Need::Judge(configuration) => managed != Some(*configuration),
    })
}
