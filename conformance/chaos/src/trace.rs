//! What the application did in one run, as its proxies saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitStatus;
use std::time::Instant;

use fencepost_broker::protocol::ErrorCode;
use fencepost_conformance::recording::{PartitionId, RecordedRequest};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use serde::Serialize;

use crate::config::Config;
use crate::fault::Step;
use crate::traffic::{Body, Message};

/// A request of the application, or something that happened to it.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// The application's process, numbered from 1 in the order of starting.
    pub instance: usize,
    /// The request with its main fields, or what happened.
    pub text: String,
    /// For a request: `ok`, the error's name, or `no response`.
    pub response: Option<String>,
    /// Whether this is the injected fault.
    pub is_fault: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Trace {
    pub(crate) events: Vec<Event>,
    /// The event of each request that has no response yet.
    pending: BTreeMap<(usize, u64), usize>,
    pub(crate) steps: BTreeSet<Step>,
    pub(crate) has_connected: bool,
    pub(crate) has_joined: bool,
    pub(crate) has_aborted: bool,
    pub(crate) has_plain_output: bool,
    /// The partitions whose offsets each group is expected to commit, including intermediate topics.
    pub(crate) consumed: BTreeMap<String, BTreeSet<PartitionId>>,
    pub(crate) fetched: BTreeSet<PartitionId>,
    pub(crate) produced: BTreeSet<String>,
    pub(crate) last_output: Option<Instant>,
    pub(crate) exit_status: Option<ExitStatus>,
    /// When each instance first fetched.
    pub(crate) first_fetch: BTreeMap<usize, Instant>,
    /// The last error of each instance that a client library passes on to the application instead of retrying.
    pub(crate) surfaced_errors: BTreeMap<usize, String>,
}

impl Trace {
    pub(crate) fn note(&mut self, instance: usize, text: impl Into<String>) {
        self.push(instance, text.into(), None, false);
    }

    pub(crate) fn fault(&mut self, instance: usize, text: &str) {
        self.push(instance, text.to_owned(), None, true);
    }

    fn push(&mut self, instance: usize, text: String, response: Option<String>, is_fault: bool) {
        self.events.push(Event {
            instance,
            text,
            response,
            is_fault,
        });
    }

    pub(crate) fn observe(&mut self, message: &Message, config: &Config) {
        self.has_connected = true;
        self.has_aborted |= message.is_abort();
        match &message.body {
            Body::Join(_) => self.has_joined = true,
            Body::OtherRequest => {}
            Body::Request(request) => {
                self.learn(message.instance, request, config);
                if let Some((step, exchange)) = message.step().zip(message.exchange) {
                    self.steps.insert(step);
                    self.pending.insert(exchange, self.events.len());
                    let text = format!("{step:?}{}", fields(request));
                    self.push(
                        message.instance,
                        text,
                        Some("no response".to_owned()),
                        false,
                    );
                }
            }
            Body::Response(code) => {
                let Some(event) = message.exchange.and_then(|it| self.pending.remove(&it)) else {
                    return;
                };
                let error = ResponseError::try_from_code(*code);
                let name = error.map_or("ok".to_owned(), |_| ErrorCode(*code).name());
                if error.is_some_and(|it| {
                    !it.is_retriable() && it != ResponseError::ConcurrentTransactions
                }) {
                    self.surfaced_errors.insert(message.instance, name.clone());
                }
                self.events[event].response = Some(name);
            }
        }
    }

    fn learn(&mut self, instance: usize, request: &RecordedRequest, config: &Config) {
        match request {
            RecordedRequest::Produce { batches, .. } => {
                for batch in batches {
                    self.produced.insert(batch.at.0.clone());
                    if config.outputs.contains(&batch.at.0) {
                        self.last_output = Some(Instant::now());
                        self.has_plain_output |= !batch.transactional;
                    }
                }
            }
            RecordedRequest::Fetch { partitions, .. } => {
                self.first_fetch
                    .entry(instance)
                    .or_insert_with(Instant::now);
                self.fetched
                    .extend(partitions.iter().map(|it| it.0.clone()));
            }
            RecordedRequest::TxnOffsetCommit { group, offsets, .. }
            | RecordedRequest::OffsetCommit { group, offsets } => {
                let consumed = self.consumed.entry(group.clone()).or_default();
                consumed.extend(offsets.iter().map(|it| it.0.clone()));
            }
            RecordedRequest::OffsetFetch { groups, .. } => {
                for (group, partitions) in groups.iter().filter(|it| it.0 == config.group) {
                    let consumed = self.consumed.entry(group.clone()).or_default();
                    consumed.extend(partitions.iter().flatten().cloned());
                }
            }
            _ => {}
        }
    }
}

fn fields(request: &RecordedRequest) -> String {
    match request {
        RecordedRequest::EndTxn { commit: true, .. } => " commit".to_owned(),
        RecordedRequest::EndTxn { commit: false, .. } => " abort".to_owned(),
        RecordedRequest::Produce { batches, .. } => batches
            .iter()
            .map(|it| format!(" {} to {}-{}", it.count, it.at.0.escape_debug(), it.at.1))
            .join(","),
        RecordedRequest::TxnOffsetCommit { offsets, .. }
        | RecordedRequest::OffsetCommit { offsets, .. } => offsets
            .iter()
            .sorted()
            .map(|((topic, partition), offset)| {
                format!(" {}-{partition}={offset}", topic.escape_debug())
            })
            .join(","),
        _ => String::new(),
    }
}
