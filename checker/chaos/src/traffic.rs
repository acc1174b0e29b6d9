//! Hands the requests and responses that reach a proxy to the run's thread, which decides when each goes on.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, ThreadId};
use std::time::Instant;

use bytes::Bytes;
use fencepost_conformance::recording::{
    Fetched, Interceptor, PartitionId, RecordedRequest, RecordedResponse, Sent, TopicNames,
};
use kafka_protocol::messages::{ApiKey, MetadataRequest};

use crate::fault::Step;
use crate::frame::{Frame, Member};
use crate::process::Tripwire;

/// A frame that waits in a proxy. Dropping it closes its connection.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) instance: usize,
    /// Equal for a request and its response.
    pub(crate) exchange: Option<(usize, u64)>,
    pub(crate) body: Body,
    /// Empty for a response.
    pub(crate) frame: Frame,
    pub(crate) arrived: Instant,
    pub(crate) forwarded: Arc<OnceLock<Instant>>,
    gate: Sender<()>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Body {
    Request(RecordedRequest),
    /// JoinGroup or ConsumerGroupHeartbeat.
    Join(ApiKey),
    OtherRequest,
    /// The first error code of a response, or 0.
    Response(i16, RecordedResponse),
    /// The partitions of a Fetch response that have batches.
    Delivery(Vec<Delivered>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Delivered {
    pub(crate) partition: PartitionId,
    pub(crate) first_offset: i64,
    pub(crate) next_offset: i64,
    /// False if the batches are only markers.
    pub(crate) has_records: bool,
}

impl Delivered {
    fn of(fetched: &Fetched) -> Option<Self> {
        Some(Self {
            partition: fetched.at.clone(),
            first_offset: fetched.batches.first()?.offset,
            next_offset: fetched.batches.last()?.last + 1,
            has_records: fetched.batches.iter().any(|it| it.marker.is_none()),
        })
    }
}

/// What a run's requests show beyond the fields of [`RecordedRequest`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Details {
    /// API keys and versions.
    pub(crate) versions: BTreeSet<(i16, i16)>,
    /// The topics of Metadata requests.
    pub(crate) looked_up: BTreeSet<String>,
    /// The group members of each instance.
    pub(crate) members: BTreeMap<usize, Members>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    pub(crate) known: BTreeSet<Member>,
    /// Whether a consumer has joined, and has not used its member ID yet.
    pub(crate) is_incomplete: bool,
}

pub(crate) fn transactional_id(request: &RecordedRequest) -> Option<&String> {
    use RecordedRequest::*;
    match request {
        InitProducerId { id, .. } | Produce { id, .. } => id.as_ref(),
        AddPartitions { id, .. }
        | AddOffsets { id, .. }
        | TxnOffsetCommit { id, .. }
        | EndTxn { id, .. } => Some(id),
        _ => None,
    }
}

impl Message {
    pub(crate) fn forward(self) {
        self.forwarded.get_or_init(Instant::now);
        // The connection may have closed meanwhile.
        let _ = self.gate.send(());
    }

    pub(crate) fn step(&self) -> Option<Step> {
        let Body::Request(request) = &self.body else {
            return None;
        };
        Some(match request {
            RecordedRequest::InitProducerId { id: Some(_), .. } => Step::InitProducerId,
            RecordedRequest::AddPartitions { .. } => Step::AddPartitionsToTxn,
            RecordedRequest::Produce { .. } => Step::Produce,
            RecordedRequest::AddOffsets { .. } => Step::AddOffsetsToTxn,
            RecordedRequest::TxnOffsetCommit { .. } => Step::TxnOffsetCommit,
            RecordedRequest::EndTxn { .. } => Step::EndTxn,
            RecordedRequest::OffsetCommit { .. } => Step::OffsetCommit,
            _ => return None,
        })
    }

    pub(crate) fn transactional_id(&self) -> Option<&String> {
        match &self.body {
            Body::Request(request) => transactional_id(request),
            _ => None,
        }
    }

    /// Whether this is a Fetch response with records of these topics.
    pub(crate) fn delivers(&self, topics: &[String]) -> bool {
        let is_wanted = |it: &Delivered| it.has_records && topics.contains(&it.partition.0);
        matches!(&self.body, Body::Delivery(all) if all.iter().any(is_wanted))
    }

    /// The batches of a Produce request.
    pub(crate) fn batches(&self) -> &[Sent] {
        match &self.body {
            Body::Request(RecordedRequest::Produce { batches, .. }) => batches,
            _ => &[],
        }
    }

    pub(crate) fn is_offset_fetch(&self) -> bool {
        matches!(
            self.body,
            Body::Request(RecordedRequest::OffsetFetch { .. })
        )
    }

    pub(crate) fn is_abort(&self) -> bool {
        matches!(
            self.body,
            Body::Request(RecordedRequest::EndTxn { commit: false, .. })
        )
    }
}

/// The interceptor of one instance's proxy.
pub(crate) struct Tap {
    pub(crate) instance: usize,
    pub(crate) messages: Sender<Message>,
    pub(crate) details: Arc<Mutex<Details>>,
    pub(crate) topic_names: Arc<TopicNames>,
    /// Tripped by an OffsetCommit.
    pub(crate) tripwire: Arc<Tripwire>,
    /// The request that each connection's thread has inspected, and submits next.
    pub(crate) inspected: Mutex<HashMap<ThreadId, Frame>>,
}

impl Tap {
    fn submit(&self, exchange: Option<u64>, body: Body) -> bool {
        let (gate, opened) = mpsc::channel();
        let frame = lock(&self.inspected).remove(&thread::current().id());
        let message = Message {
            instance: self.instance,
            exchange: exchange.map(|it| (self.instance, it)),
            body,
            frame: frame.unwrap_or_default(),
            arrived: Instant::now(),
            forwarded: Arc::default(),
            gate,
        };
        self.messages.send(message).is_ok() && opened.recv().is_ok()
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Interceptor for Tap {
    fn topic_names(&self) -> Option<Arc<TopicNames>> {
        Some(Arc::clone(&self.topic_names))
    }

    fn inspect(&self, api_key: i16, version: i16, frame: &Bytes) {
        if api_key == ApiKey::OffsetCommit as i16 {
            self.tripwire.trip();
        }
        let mut details = lock(&self.details);
        let frame = Frame(frame.clone());
        details.versions.insert((api_key, version));
        if let Some(member) = frame.member() {
            let members = details.members.entry(self.instance).or_default();
            members.is_incomplete = member.id.is_empty();
            members
                .known
                .extend((!members.is_incomplete).then_some(member));
        } else if let Some(request) = frame.decode::<MetadataRequest>() {
            let names = request
                .topics
                .into_iter()
                .flatten()
                .filter_map(|it| it.name);
            details.looked_up.extend(names.map(|it| it.to_string()));
        }
        lock(&self.inspected).insert(thread::current().id(), frame);
    }

    fn request(&self, api_key: i16, recorded: Option<(u64, &RecordedRequest)>) -> bool {
        match (ApiKey::try_from(api_key), recorded) {
            (Ok(api @ (ApiKey::JoinGroup | ApiKey::ConsumerGroupHeartbeat)), _) => {
                self.submit(None, Body::Join(api))
            }
            (_, Some((exchange, request))) => {
                self.submit(Some(exchange), Body::Request(request.clone()))
            }
            (_, None) => self.submit(None, Body::OtherRequest),
        }
    }

    fn response(&self, exchange: u64, response: &RecordedResponse) -> bool {
        let error = match response {
            RecordedResponse::Identity { error, .. } | RecordedResponse::Plain { error } => {
                Some(*error)
            }
            RecordedResponse::Each { verdicts } => {
                verdicts.iter().map(|it| it.error).find(|it| *it != 0)
            }
            RecordedResponse::Produce { written } => {
                written.iter().map(|it| it.error).find(|it| *it != 0)
            }
            RecordedResponse::Offsets { groups } => groups
                .iter()
                .flat_map(|it| it.offsets.iter().map(|it| it.2).chain([it.error]))
                .find(|it| *it != 0),
            RecordedResponse::Fetch { partitions } => {
                let delivered = partitions.iter().filter_map(Delivered::of).collect();
                return self.submit(Some(exchange), Body::Delivery(delivered));
            }
        };
        self.submit(
            Some(exchange),
            Body::Response(error.unwrap_or(0), response.clone()),
        )
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::process::Command;

    use rustix::process::{WaitId, WaitIdOptions, waitid};

    use super::*;
    use crate::process::ProcessTree;

    #[test]
    fn an_offset_commit_stops_the_application_before_the_run_sees_it() {
        let tree = ProcessTree::spawn(Command::new("sleep").arg("60")).unwrap();
        let tap = Tap {
            instance: 1,
            messages: mpsc::channel().0,
            details: Arc::default(),
            topic_names: Arc::default(),
            tripwire: Arc::default(),
            inspected: Mutex::default(),
        };
        tap.tripwire.set(Some(tree.group()));
        tap.inspect(ApiKey::OffsetCommit as i16, 8, &Bytes::new());
        let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        let status = waitid(WaitId::Pgid(tree.group().id()), options).unwrap();
        assert!(status.unwrap().stopped());
    }
}
