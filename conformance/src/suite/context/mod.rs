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
mod request;
mod retry;
mod topics;
mod transcript;

use std::collections::BTreeSet;
use std::sync::{Arc, RwLock};
use std::time::{Duration, Instant};

use fencepost_client::{Producer, Router};
use fencepost_spec::coverage::Cell;
use fencepost_spec::system::State;
use fencepost_spec::types::{Identity, ProducerEpoch};

use crate::oracle::{ModelResponse, Oracle, Suspicion};
use crate::suite::guarantees::History;
use faults::Faults;
use features::Features;
use group::Group;
use producers::{Producers, UNASSIGNED};
use topics::Topics;
use transcript::Transcript;

pub(super) use config::{RunConfig, rules_of};
pub(super) use fencepost_spec::types::TransactionResult::{Abort, Commit};
pub(super) use observed::Observed;
pub(super) use outcome::{Outcome, Stop};
pub(super) use retry::{
    MAX_DISCONNECTS, MAX_LAG, RETRY_DELAY, TRANSIENT, first_error, is_busy, is_one_of, is_retriable,
};
pub use transcript::Exchange;

/// The wire value of [`UNASSIGNED`], far above any block of producer IDs.
const UNASSIGNED_ON_THE_WIRE: i64 = i64::MAX / 2;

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
    /// Whether a request was retried that the broker may have applied, so that it may have been applied twice.
    pub has_unknown_outcome: bool,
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
            faults: Faults::new(config),
            transcript: Transcript::default(),
            verifications: Arc::clone(&config.verifications),
            history,
            outcome_limit: config.outcome_limit,
            has_unknown_outcome: false,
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

    /// Repeats `read` for a while until it returns `expected`, because a broker may apply a change asynchronously.
    pub(super) fn expect_soon(
        &mut self,
        request: &str,
        expected: &str,
        source: &str,
        mut read: impl FnMut(&mut Self) -> Result<String, Stop>,
    ) -> Outcome {
        self.comparing(|s| {
            let mut rereads = s.rereads(MAX_LAG);
            let mut response = read(s)?;
            while response != expected && rereads.wait() {
                response = read(s)?;
            }
            s.expect(request, &response, &[expected], source)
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
