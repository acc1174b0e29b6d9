//! What happened in one run, in the order in which the broker acted.

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use fencepost_codec::ErrorCode;
use fencepost_conformance::recording::{PartitionId, RecordedRequest, RecordedResponse, Sent};
use itertools::Itertools;
use serde::Serialize;

use crate::frame::Frame;
use crate::traffic::{Body, Delivered, Message};

/// A request of the application, or something that happened to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Event {
    /// The application's process, numbered from 1 in the order of starting.
    pub instance: usize,
    /// The request with its main fields, or what happened.
    pub text: String,
    /// For a request: `ok`, the error's name, or `no response`.
    pub response: Option<String>,
    /// Whether the fault kept the response from the application, or delayed it.
    pub is_withheld: bool,
    /// Whether this is the injected fault.
    pub is_fault: bool,
}

#[derive(Debug)]
pub(crate) enum Fact {
    Request(Box<Exchange>),
    Fetched(Delivered),
    /// A JoinGroup, before which an eager consumer has given up its partitions.
    Rejoins,
    Assigned(Vec<PartitionId>),
    /// A ListOffsets for these partitions, and whether it has `read_committed`.
    Listed(Vec<PartitionId>, bool),
    /// The transaction with this transactional ID has timed out, or all have.
    TimedOut(Option<String>),
    MarkerDelayed,
    MarkerArrived,
    Sigterm,
    LostDir,
    Ended(String),
    Fault(String),
    Note(String),
}

#[derive(Debug)]
pub(crate) struct Exchange {
    id: Option<(usize, u64)>,
    name: String,
    pub(crate) request: RecordedRequest,
    pub(crate) frame: Frame,
    pub(crate) response: Option<RecordedResponse>,
    /// The first error code of the response, or 0.
    pub(crate) code: Option<i16>,
    pub(crate) is_withheld: bool,
    forwarded: Arc<OnceLock<Instant>>,
}

impl Exchange {
    /// Whether the request only came before the previous transaction's markers.
    pub(crate) fn is_routine(&self) -> bool {
        self.code == Some(kafka_protocol::ResponseError::ConcurrentTransactions.code())
    }

    /// A request that has reached the broker counts as applied if its sender was killed before the response.
    pub(crate) fn is_applied(&self) -> bool {
        self.forwarded.get().is_some() && self.code.is_none_or(|it| it == 0)
    }
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) instance: usize,
    pub(crate) fact: Fact,
    time: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct History(pub(crate) Vec<Entry>);

impl History {
    pub(crate) fn add(&mut self, instance: usize, fact: Fact) {
        self.add_at(Instant::now(), instance, fact);
    }

    pub(crate) fn add_at(&mut self, time: Instant, instance: usize, fact: Fact) {
        self.0.push(Entry {
            instance,
            fact,
            time,
        });
    }

    pub(crate) fn add_request(
        &mut self,
        name: String,
        request: &RecordedRequest,
        message: &Message,
    ) {
        let exchange = Exchange {
            id: message.exchange,
            name,
            request: request.clone(),
            frame: message.frame.clone(),
            response: None,
            code: None,
            is_withheld: false,
            forwarded: Arc::clone(&message.forwarded),
        };
        self.add(message.instance, Fact::Request(Box::new(exchange)));
    }

    /// Adds a response to its request.
    pub(crate) fn complete(&mut self, response: &Message) -> Option<&mut Exchange> {
        let exchange = self.0.iter_mut().rev().find_map(|it| match &mut it.fact {
            Fact::Request(it) if it.id == response.exchange => Some(it),
            _ => None,
        })?;
        if let Body::Response(code, content) = &response.body {
            (exchange.code, exchange.response) = (Some(*code), Some(content.clone()));
        }
        Some(exchange)
    }

    /// Moves each request to the time at which it left the proxy, where a fault may have held it.
    pub(crate) fn sort(&mut self) {
        self.0.sort_by_key(|entry| {
            let forwarded = entry.exchange().and_then(|it| it.forwarded.get());
            *forwarded.unwrap_or(&entry.time)
        });
    }

    pub(crate) fn events(&self) -> Vec<Event> {
        self.0.iter().map(Entry::event).collect()
    }
}

impl Entry {
    pub(crate) fn exchange(&self) -> Option<&Exchange> {
        match &self.fact {
            Fact::Request(exchange) => Some(exchange),
            _ => None,
        }
    }

    pub(crate) fn partitions_read(&self) -> &[PartitionId] {
        match &self.fact {
            Fact::Fetched(it) => std::slice::from_ref(&it.partition),
            Fact::Listed(all, _) => all,
            _ => &[],
        }
    }

    pub(crate) fn event(&self) -> Event {
        let names = |all: &[PartitionId]| all.iter().sorted().map(name).join(", ");
        let text = match &self.fact {
            Fact::Request(it) if it.forwarded.get().is_none() => {
                format!("{}{} (lost)", it.name, fields(it))
            }
            Fact::Request(it) => format!("{}{}", it.name, fields(it)),
            Fact::Fetched(it) => format!(
                "fetches {} offsets {} to {}",
                name(&it.partition),
                it.first_offset,
                it.next_offset - 1
            ),
            Fact::Assigned(all) if all.is_empty() => "is assigned no partition".to_owned(),
            Fact::Assigned(all) => format!("is assigned {}", names(all)),
            Fact::Listed(all, true) => format!("lists the stable offsets of {}", names(all)),
            Fact::Listed(all, false) => format!("lists the offsets of {}", names(all)),
            Fact::TimedOut(_) => "has its open transaction timed out".to_owned(),
            Fact::MarkerDelayed => "has its next marker delayed".to_owned(),
            Fact::MarkerArrived => "sees the delayed marker arrive".to_owned(),
            Fact::Rejoins => "rejoins its group".to_owned(),
            Fact::Sigterm => "receives SIGTERM".to_owned(),
            Fact::LostDir => "loses {dir}".to_owned(),
            Fact::Ended(text) | Fact::Fault(text) | Fact::Note(text) => text.clone(),
        };
        Event {
            instance: self.instance,
            text,
            response: self.exchange().map(|it| match it.code {
                None => "no response".to_owned(),
                Some(0) => "ok".to_owned(),
                Some(code) => ErrorCode(code).name(),
            }),
            is_withheld: self.exchange().is_some_and(|it| it.is_withheld),
            is_fault: matches!(self.fact, Fact::Fault(_)),
        }
    }
}

pub(crate) fn name((topic, partition): &PartitionId) -> String {
    format!("{}-{partition}", topic.escape_debug())
}

fn fields(exchange: &Exchange) -> String {
    let batch = |it: &Sent| format!(" {} to {}", it.count, name(&it.at));
    let offset = |partition, offset: i64| match offset {
        ..0 => format!(" {}=none", name(partition)),
        _ => format!(" {}={offset}", name(partition)),
    };
    match &exchange.request {
        RecordedRequest::EndTxn { commit: true, .. } => " commit".to_owned(),
        RecordedRequest::EndTxn { commit: false, .. } => " abort".to_owned(),
        RecordedRequest::OffsetFetch { require_stable, .. } => {
            let groups = match &exchange.response {
                Some(RecordedResponse::Offsets { groups }) => &groups[..],
                _ => &[],
            };
            let offsets = groups
                .iter()
                .flat_map(|it| &it.offsets)
                .filter(|it| it.2 == 0);
            let note = if *require_stable {
                ""
            } else {
                " without require_stable"
            };
            offsets.sorted().map(|it| offset(&it.0, it.1)).join(",") + note
        }
        RecordedRequest::Produce { batches, .. } if batches.iter().all(|it| it.transactional) => {
            batches.iter().map(batch).join(",")
        }
        RecordedRequest::Produce { batches, .. } => {
            batches.iter().map(batch).join(",") + " (no transaction)"
        }
        RecordedRequest::TxnOffsetCommit { offsets, .. }
        | RecordedRequest::OffsetCommit { offsets, .. } => offsets
            .iter()
            .sorted()
            .map(|it| offset(&it.0, it.1))
            .join(","),
        _ => String::new(),
    }
}
