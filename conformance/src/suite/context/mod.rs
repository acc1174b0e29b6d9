//! The context of a running case: the broker, the oracle and the exchanges so far.
//!
//! A case uses the model's producer IDs, epochs and partitions. Each request goes to both the broker and the oracle. After a
//! response that is not allowed, the case continues without the oracle for as long as its guarantees are judged.

mod config;
mod faults;
mod features;
pub(super) mod format;
mod group;
mod observed;
mod outcome;
mod producers;
mod topics;
mod transcript;

use std::collections::BTreeSet;
use std::sync::{Arc, RwLock};
use std::time::{Duration, Instant};

use fencepost_client::{ErrorCode, Producer, Router, WireError, timed_out};
use fencepost_spec::coverage::Cell;
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::message::Message;
use fencepost_spec::system::State;
use fencepost_spec::types::{Identity, ProducerEpoch};

use crate::oracle::{Allowed, ModelResponse, Oracle, Suspicion};
use crate::suite::guarantees::History;
use faults::Faults;
use features::Features;
use format::exchange;
use group::Group;
use producers::{Producers, UNASSIGNED};
use topics::Topics;
use transcript::Transcript;

pub(super) use config::{RunConfig, rules_of};
pub(super) use fencepost_spec::types::TransactionResult::{Abort, Commit};
pub(super) use observed::Observed;
pub(super) use outcome::{Outcome, Stop};
pub use transcript::Exchange;

/// The wire value of [`UNASSIGNED`], far above any block of producer IDs.
const UNASSIGNED_ON_THE_WIRE: i64 = i64::MAX / 2;
/// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER: a correct broker may return
/// these at any time, and the client retries.
pub(super) const TRANSIENT: [i16; 4] = [14, 15, 16, 6];
/// UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, REQUEST_TIMED_OUT, NETWORK_EXCEPTION, both NOT_ENOUGH_REPLICAS errors,
/// CONCURRENT_TRANSACTIONS and KAFKA_STORAGE_ERROR: clients also retry these.
pub(super) const RETRIABLE: [i16; 8] = [3, 5, 7, 13, 19, 20, 51, 56];
/// UNKNOWN_TOPIC_OR_PARTITION and NOT_ENOUGH_REPLICAS: the request was not applied. A broker may return one of them once, to see
/// whether the client still wants that request, and has no earlier batch to retry.
const DEFERRING: [i16; 2] = [3, 19];
/// The attempts at a request without the oracle. Their delays double, and add up to five seconds.
const ATTEMPTS: u32 = 11;
/// The delay before a request is repeated.
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(5);
/// The time allowed for a blocked request to reach the broker.
const ARRIVAL_TIMEOUT: Duration = Duration::from_millis(250);

/// The context of one case. The functions of `steps` act on it.
#[derive(Debug)]
pub(super) struct TestContext {
    pub router: Router,
    pub oracle: Oracle,
    /// The responses that the oracle has accepted.
    pub responses: Vec<ModelResponse>,
    /// In a replay, whether the broker can have the trace's defect.
    pub suspicion: Suspicion,
    pub features: Features,
    pub producers: Producers,
    pub topics: Topics,
    pub group: Group,
    pub faults: Faults,
    pub transcript: Transcript,
    pub verifications: Arc<RwLock<()>>,
    pub history: History,
    /// How long the outcome of a request may take to become visible.
    pub outcome_limit: Duration,
    /// The first response that was not allowed.
    difference: Option<String>,
    is_comparing: bool,
    mode: SendMode,
    cells: BTreeSet<Cell>,
}

/// How requests are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SendMode {
    /// To the right broker, retrying retriable errors while another response is possible.
    Retrying,
    /// Once, accepting any allowed response.
    Once,
    /// To a broker that does not coordinate the ID, or no longer.
    WrongBroker,
    /// On a separate connection, without awaiting the blocked response.
    Blocked,
}

impl TestContext {
    /// A context with unique names. Nothing is created yet.
    pub(super) fn new(config: &RunConfig, case: &str) -> Self {
        let name = config.name(case);
        let deadline = Instant::now() + config.case_limit;
        let mut oracle = Oracle::new(config.rules.clone());
        oracle.name(UNASSIGNED, UNASSIGNED_ON_THE_WIRE);
        let mut history = History::default();
        if config.verdicts.is_none() {
            history.waive();
        }
        Self {
            router: Router::new(config.bootstrap.clone(), config.timeout, deadline)
                .with_versions(&config.apis),
            oracle,
            features: Features::new(config.apis.clone(), config.transaction_version),
            producers: Producers::new(&name),
            topics: Topics::new(&name),
            group: Group::new(&name),
            faults: Faults::new(config.judge.clone()),
            transcript: Transcript::default(),
            verifications: Arc::clone(&config.verifications),
            history,
            outcome_limit: config.outcome_limit,
            difference: None,
            is_comparing: true,
            mode: SendMode::Retrying,
            responses: Vec::new(),
            suspicion: Suspicion::Untestable,
            cells: BTreeSet::new(),
        }
    }

    /// How long a timed-out transaction may block consumers: 90 s by default. Kafka looks for such transactions every 10 s.
    pub(super) fn hang_limit(&self) -> Duration {
        self.outcome_limit * 3
    }

    /// Whether the oracle still follows the broker.
    pub(super) const fn is_comparing(&self) -> bool {
        self.is_comparing
    }

    pub(super) const fn stop_comparing(&mut self) {
        self.is_comparing = false;
    }

    /// Runs steps that compare the broker with the model, unless it has already differed. A difference ends the case only if its
    /// guarantees are not judged.
    pub(super) fn comparing(&mut self, steps: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        if self.is_comparing {
            let difference = match steps(self) {
                Err(Stop::Wrong(difference)) => difference,
                Err(Stop::ResponseFailure(failure)) if failure.is_malformed() => {
                    let failure = self.transcript.record_failure(failure, &self.router);
                    self.router.reset();
                    failure.to_string()
                }
                other => return other,
            };
            self.difference.get_or_insert(difference);
            self.stop_comparing();
        }
        let fatal = self
            .difference
            .clone()
            .filter(|_| !self.history.is_judged());
        fatal.map_or(Ok(()), |difference| Err(Stop::Wrong(difference)))
    }

    /// Skips the case, because the response that differed only shows a missing prerequisite.
    pub(super) fn skip_instead(&mut self, reason: &str) -> Stop {
        self.difference = None;
        Stop::Skip(reason.to_owned())
    }

    /// The case's exchanges, and its first difference or else why it ended early.
    pub(super) fn finish(&mut self, outcome: Outcome) -> (Vec<Exchange>, Option<Stop>) {
        let mut stop = outcome.err();
        if let Some(Stop::ResponseFailure(failure)) = stop {
            stop = Some(Stop::ResponseFailure(
                self.transcript.record_failure(failure, &self.router),
            ));
        }
        let exchanges = std::mem::take(&mut self.transcript).into_exchanges();
        (exchanges, self.difference.take().map(Stop::Wrong).or(stop))
    }

    /// Sets how later requests are sent.
    pub(super) fn set_mode(&mut self, mode: SendMode) {
        self.mode = mode;
        let has_coordinator = !self.faults.is_coordinator_unloaded();
        self.router
            .avoid_coordinator(mode == SendMode::WrongBroker && has_coordinator);
    }

    /// The cells that the last request of the model may have taken.
    #[must_use]
    pub(super) const fn cells(&self) -> &BTreeSet<Cell> {
        &self.cells
    }

    /// The producer ID and epoch that the active ID's client holds.
    #[must_use]
    pub(super) fn me(&self) -> Identity {
        self.producers.identity()
    }

    /// The producer ID and epoch that the active ID's coordinator holds, as far as the model knows.
    #[must_use]
    pub(super) fn stored(&self) -> Identity {
        let stored = self.oracle.any_state().and_then(|state| {
            state.coordinators[0].slots[usize::from(self.producers.model_id().0)].metadata
        });
        stored.map_or_else(|| self.me(), |metadata| metadata.identity())
    }

    /// The client's producer ID at another epoch.
    #[must_use]
    pub(super) fn at(&self, epoch: i16) -> Identity {
        Identity::new(self.me().producer_id, ProducerEpoch(epoch))
    }

    /// An unassigned producer ID, at the client's epoch.
    #[must_use]
    pub(super) fn unassigned(&self) -> Identity {
        Identity::new(UNASSIGNED, self.me().producer_epoch)
    }

    /// The wire values of a model producer ID and epoch.
    pub(super) fn wire(&self, identity: Identity) -> Producer {
        Producer {
            id: self
                .oracle
                .real(identity.producer_id)
                .unwrap_or(UNASSIGNED_ON_THE_WIRE),
            epoch: identity.producer_epoch.0,
        }
    }

    /// Sends `message` to the oracle and, through `send`, to the broker, retrying retriable errors. `to_wire` maps the model's errors
    /// to this version's codes.
    pub(super) fn check(
        &mut self,
        request: &str,
        message: &Message,
        to_wire: impl Fn(ModelError) -> ModelError,
        mut send: impl FnMut(&mut Router) -> Result<Observed, WireError>,
    ) -> Result<Observed, Stop> {
        if self.mode == SendMode::Blocked {
            self.history.waive();
            return self.send_blocked(request, message, send);
        }
        let mut last = None;
        let compared = self.comparing(|s| {
            s.compare_response(request, message, to_wire, |router| {
                last = None;
                send(router).inspect(|observed| last = Some(*observed))
            })
        });
        let result = compared.and_then(|()| match last {
            Some(observed) if self.is_comparing || !self.would_retry(observed) => Ok(observed),
            Some(_) | None => self.send_as_client(send),
        });
        let Some(observed) = result.as_ref().ok().copied().or(last) else {
            // The request may still be applied, at any time.
            self.history.waive();
            return result;
        };
        let Producer { id, epoch } = observed.producer;
        let is_issued = observed.error == ErrorCode::NONE && id >= 0;
        let name = is_issued.then(|| self.oracle.name_freely(id)).flatten();
        let issued = name.map(|name| Identity::new(name, ProducerEpoch(epoch)));
        let answer = observed.text(&self.oracle);
        self.history.request(
            format!("{request} -> {answer}"),
            message,
            observed.error,
            issued,
        );
        if last != Some(observed) {
            self.transcript.push(Exchange {
                request: request.to_owned(),
                answer,
                ..Exchange::default()
            });
        }
        result
    }

    fn would_retry(&self, Observed { error, .. }: Observed) -> bool {
        let can_succeed = self.mode != SendMode::WrongBroker && !self.faults.are_markers_blocked();
        can_succeed && (TRANSIENT.contains(&error.0) || RETRIABLE.contains(&error.0))
    }

    /// Retries after retriable errors and closed connections.
    fn send_as_client(
        &mut self,
        mut send: impl FnMut(&mut Router) -> Result<Observed, WireError>,
    ) -> Result<Observed, Stop> {
        for attempt in 0..ATTEMPTS - 1 {
            match send(&mut self.router).map_err(Stop::from) {
                Ok(observed) if self.would_retry(observed) => {}
                // A broker that disconnects every time does not implement the request.
                Err(Stop::ResponseFailure(failure)) if failure.is_malformed() && attempt < 5 => {}
                result => return result,
            }
            self.router.reset();
            if !self.router.pause(RETRY_DELAY * (1 << attempt)) {
                break;
            }
        }
        Ok(send(&mut self.router)?)
    }

    fn compare_response(
        &mut self,
        request: &str,
        message: &Message,
        to_wire: impl Fn(ModelError) -> ModelError,
        mut send: impl FnMut(&mut Router) -> Result<Observed, WireError>,
    ) -> Outcome {
        let mut retried = None;
        loop {
            let allowed = match self.mode {
                SendMode::WrongBroker => self.oracle.allowed_elsewhere(message),
                SendMode::Retrying | SendMode::Once | SendMode::Blocked => {
                    self.oracle.allowed_responses(message)
                }
            };
            if allowed.is_empty() {
                return Err(Stop::Unclear(format!(
                    "the model has no response to {request}"
                )));
            }
            let observed = match send(&mut self.router) {
                Ok(observed) => observed,
                Err(error) => return Err(self.record_failure(request, error, &allowed, &to_wire)),
            };
            let matching: Vec<&Allowed> = allowed
                .iter()
                .filter(|it| observed.matches(&self.oracle, &it.answer, &to_wire))
                .collect();
            let other = allowed
                .iter()
                .any(|it| to_wire(it.answer.error).number() != observed.error.0);
            let again = if matching.is_empty() {
                let is_deferred =
                    DEFERRING.contains(&observed.error.0) && retried != Some(observed.error);
                is_deferred || TRANSIENT.contains(&observed.error.0)
            } else {
                let retries = self.mode == SendMode::Retrying;
                retries && other && matching.iter().any(|it| it.answer.error.is_retriable())
            };
            let first = matching.first().map(|it| it.answer);
            let cells = matching.iter().filter_map(|it| it.cell);
            self.cells = cells.collect();
            if first.is_some() {
                self.suspicion.follow(
                    message,
                    |response| observed.matches(&self.oracle, response, &to_wire),
                    || format!("{request} -> {}", observed.text(&self.oracle)),
                );
            }
            if let Some(identity) = first.and_then(|response| response.identity) {
                self.oracle.name(identity.producer_id, observed.producer.id);
            }
            if let Some(response) = first {
                self.responses.push(response);
                self.oracle.observe(matching.into_iter());
            }
            if again {
                if TRANSIENT.contains(&observed.error.0) {
                    self.router.reset();
                }
                if !self.router.pause(RETRY_DELAY) {
                    if TRANSIENT.contains(&observed.error.0) {
                        let error = timed_out(&format!("a response other than {}", observed.error));
                        return Err(self.record_failure(request, error, &allowed, &to_wire));
                    }
                    let response = observed.text(&self.oracle);
                    let why = format!("{request}: {response} until the case timed out");
                    self.transcript
                        .push(exchange(request, response, &allowed, &to_wire));
                    return Err(Stop::Unclear(why));
                }
                retried = Some(observed.error);
                continue;
            }
            if let Some(error) = retried.filter(|_| first.is_none()) {
                self.transcript.push(Exchange {
                    request: request.to_owned(),
                    answer: format!("{error}, retried"),
                    ..Exchange::default()
                });
            }
            let exchange = exchange(request, observed.text(&self.oracle), &allowed, &to_wire);
            self.transcript.push(exchange);
            return match first {
                Some(_) => Ok(()),
                None => Err(Stop::Wrong(format!(
                    "{request}: {}",
                    observed.text(&self.oracle)
                ))),
            };
        }
    }

    /// Sends a request that will block, on a separate connection.
    fn send_blocked(
        &mut self,
        request: &str,
        message: &Message,
        mut send: impl FnMut(&mut Router) -> Result<Observed, WireError>,
    ) -> Result<Observed, Stop> {
        use std::io::ErrorKind::{TimedOut, WouldBlock};
        let mut router = self.router.fork(ARRIVAL_TIMEOUT);
        match send(&mut router) {
            Err(WireError::Io(error)) if matches!(error.kind(), TimedOut | WouldBlock) => {}
            Err(error) => return Err(self.record_failure(request, error, &[], &|it| it)),
            Ok(observed) => {
                let response = observed.text(&self.oracle);
                return Err(Stop::Unclear(format!("{request} returned {response}")));
            }
        }
        self.faults.add_blocked(router);
        self.oracle.send_without_response(message);
        self.transcript.push(Exchange {
            request: request.to_owned(),
            answer: "none yet".to_owned(),
            allowed: vec!["none yet".to_owned()],
            rule: "replication of the log is paused".to_owned(),
        });
        Ok(Observed::error(ErrorCode::NONE))
    }

    /// Keeps the request and its allowed responses for the report.
    fn record_failure(
        &mut self,
        request: &str,
        error: WireError,
        allowed: &[Allowed],
        to_wire: &impl Fn(ModelError) -> ModelError,
    ) -> Stop {
        self.transcript
            .set_failed(exchange(request, String::new(), allowed, to_wire));
        error.into()
    }

    /// Compares a response with what each state of the oracle would show.
    pub(super) fn compare(
        &mut self,
        request: &str,
        response: &str,
        shows: impl Fn(&State) -> String,
        rule: &str,
    ) -> Outcome {
        self.comparing(|s| {
            let allowed: BTreeSet<String> = s.oracle.reachable().iter().map(&shows).collect();
            let fits = |state: &State| shows(state) == response;
            s.oracle.keep(fits);
            s.suspicion
                .follow_read(fits, || format!("{request} -> {response}"));
            let allowed = Vec::from_iter(allowed.iter().map(String::as_str));
            s.expect(request, response, &allowed, rule)
        })
    }

    /// Adds an event without a response to the transcript.
    pub(super) fn note(&mut self, event: String) {
        self.transcript.push(Exchange {
            request: event,
            ..Exchange::default()
        });
    }

    /// A step that the model has no cell for: the response is one of those written in the case.
    pub(super) fn expect(
        &mut self,
        request: &str,
        response: &str,
        allowed: &[&str],
        source: &str,
    ) -> Outcome {
        self.comparing(|s| {
            s.transcript.push(Exchange {
                request: request.to_owned(),
                answer: response.to_owned(),
                allowed: allowed.iter().map(|it| (*it).to_owned()).collect(),
                rule: source.to_owned(),
            });
            if allowed.contains(&response) {
                Ok(())
            } else {
                Err(Stop::Wrong(format!("{request}: {response}")))
            }
        })
    }
}
