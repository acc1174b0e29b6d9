//! Sends a request to both the broker and the oracle, and compares their responses.

use std::time::Duration;

use fencepost_client::{ErrorCode, Producer, Router, WireError};
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::message::Message;
use fencepost_spec::types::{Identity, ProducerEpoch};

use super::format::exchange;
use super::outcome::ResponseFailure;
use super::retry::{Attempts, Next, still_failing};
use super::{Exchange, Observed, Outcome, RETRY_DELAY, SendMode, Stop, TRANSIENT, TestContext};
use crate::oracle::Allowed;

/// The time allowed for a blocked request to reach the broker.
const ARRIVAL_TIMEOUT: Duration = Duration::from_millis(250);

impl TestContext {
    /// Sends `message` to the oracle and, through `send`, to the broker, retrying retriable errors. `to_wire` maps the model's errors
    /// to this version's codes.
    pub(crate) fn check(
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
        // The comparison has already retried whatever a client would.
        let result = compared.and_then(|()| match last {
            Some(observed) => Ok(observed),
            None => {
                let is_blocked = self.faults.are_markers_blocked();
                self.retry_unless(|_| is_blocked, send)
            }
        });
        let Some(observed) = result.as_ref().ok().copied().or(last) else {
            // The request may still be applied, at any time.
            self.history.waive();
            return result;
        };
        let Producer { id, epoch } = observed.producer;
        let mut issued = None;
        if observed.error == ErrorCode::NONE && id >= 0 {
            let name = self.oracle.name_freely(id);
            issued = name.map(|name| Identity::new(name, ProducerEpoch(epoch)));
        }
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

    fn compare_response(
        &mut self,
        request: &str,
        message: &Message,
        to_wire: impl Fn(ModelError) -> ModelError,
        mut send: impl FnMut(&mut Router) -> Result<Observed, WireError>,
    ) -> Outcome {
        let mut attempts = Attempts::new(self);
        loop {
            let allowed = self.allowed_responses(request, message)?;
            let observed = match send(&mut self.router).map_err(ResponseFailure::from) {
                Ok(observed) => observed,
                Err(failure) if attempts.after_failure(&mut self.router, &failure) => {
                    self.record_retry(request, message, &allowed, "no response");
                    continue;
                }
                Err(failure) => {
                    return Err(self.record_failure(request, failure, &allowed, &to_wire));
                }
            };
            let error = observed.error;
            let is_match = |it: &&Allowed| observed.matches(&self.oracle, &it.answer, &to_wire);
            let matching = Vec::from_iter(allowed.iter().filter(is_match));
            self.cells = matching.iter().filter_map(|it| it.cell).collect();
            if matching.is_empty() {
                match attempts.after_error(&mut self.router, error) {
                    Next::Retry => self.record_retry(request, message, &allowed, error),
                    Next::TimeOut => {
                        let failure = still_failing(error);
                        return Err(self.record_failure(request, failure, &allowed, &to_wire));
                    }
                    Next::Accept => {
                        let response = self.record_exchange(request, observed, &allowed, &to_wire);
                        return Err(Stop::Wrong(format!("{request}: {response}")));
                    }
                }
                continue;
            }
            let is_other = |it: &Allowed| to_wire(it.answer.error).number() != error.0;
            let is_final = self.mode != SendMode::Retrying
                || !matching.iter().any(|it| it.answer.error.is_retriable())
                || !allowed.iter().any(is_other);
            self.follow(request, message, observed, &matching, &to_wire);
            if is_final {
                self.record_exchange(request, observed, &allowed, &to_wire);
                return Ok(());
            }
            if TRANSIENT.contains(&error.0) {
                self.router.reset();
            }
            if !self.router.pause(RETRY_DELAY) {
                let response = self.record_exchange(request, observed, &allowed, &to_wire);
                let reason = format!("{request}: {response} until the case timed out");
                return Err(Stop::Unclear(reason));
            }
        }
    }

    fn allowed_responses(&self, request: &str, message: &Message) -> Result<Vec<Allowed>, Stop> {
        let allowed = match self.mode {
            SendMode::WrongBroker => self.oracle.allowed_elsewhere(message),
            SendMode::Retrying | SendMode::Once | SendMode::Blocked => {
                self.oracle.allowed_responses(message)
            }
        };
        if allowed.is_empty() {
            let reason = format!("the model has no response to {request}");
            return Err(Stop::Unclear(reason));
        }
        Ok(allowed)
    }

    /// Narrows the oracle to the states that give the broker's response. `matching` is not empty.
    fn follow(
        &mut self,
        request: &str,
        message: &Message,
        observed: Observed,
        matching: &[&Allowed],
        to_wire: &impl Fn(ModelError) -> ModelError,
    ) {
        self.suspicion.follow(
            message,
            |response| observed.matches(&self.oracle, response, to_wire),
            || format!("{request} -> {}", observed.text(&self.oracle)),
        );
        let response = matching[0].answer;
        if let Some(identity) = response.identity {
            self.oracle.name(identity.producer_id, observed.producer.id);
        }
        self.responses.push(response);
        self.oracle.observe(matching.iter().copied());
    }

    /// Records an attempt whose failure the model does not explain. The broker may have applied it even so.
    fn record_retry(
        &mut self,
        request: &str,
        message: &Message,
        allowed: &[Allowed],
        failure: impl std::fmt::Display,
    ) {
        self.transcript
            .push_unless_repeated(Exchange::retried(request, failure));
        if self.faults.is_in_process() {
            return;
        }
        // An idempotent producer ID that no client has received changes nothing, and needs no name.
        if matches!(message, Message::InitProducerId(init) if init.transactional_id.is_none()) {
            return;
        }
        self.has_unknown_outcome = true;
        self.suspicion.follow_unknown_outcome(message);
        self.oracle.include(allowed);
    }

    /// Adds the exchange to the transcript, and returns the text of its response.
    fn record_exchange(
        &mut self,
        request: &str,
        observed: Observed,
        allowed: &[Allowed],
        to_wire: &impl Fn(ModelError) -> ModelError,
    ) -> String {
        let response = observed.text(&self.oracle);
        let exchange = exchange(request, response.clone(), allowed, to_wire);
        self.transcript.push(exchange);
        response
    }

    /// Keeps the request and its allowed responses for the report.
    fn record_failure(
        &mut self,
        request: &str,
        failure: ResponseFailure,
        allowed: &[Allowed],
        to_wire: &impl Fn(ModelError) -> ModelError,
    ) -> Stop {
        self.transcript
            .set_failed(exchange(request, String::new(), allowed, to_wire));
        Stop::ResponseFailure(failure)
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
            Err(error) => return Err(self.record_failure(request, error.into(), &[], &|it| it)),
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
}
