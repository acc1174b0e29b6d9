//! A handler's request context, through which it submits operations to the state machines.

use std::collections::BTreeMap;
use std::hash::Hash;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use fencepost::connection_fence::RequestKind;
use fencepost::coordinator::{self, Authorization, Claim, Correlation, partition_for};
use fencepost::group;
use fencepost::types::{GroupId, RequestId, Timestamp, TopicPartition, TransactionalId};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::BrokerId;
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

use crate::protocol::Head;
use crate::protocol::limits::MAX_RESPONSE_BYTES;
use crate::protocol::rejection::{ApiError, RequestError};
use crate::security::authorization::access::{Access, Verdict};
use crate::security::session::{Endpoint, Session};
use crate::state::checks::ValidatedProduce;
use crate::state::config::NodeConfig;
use crate::state::fence::RequestFence;
use crate::state::fetches::Fetch;
use crate::state::hooks::{Hooks, Rights};
use crate::state::lookups::Lookup;
use crate::state::pending::{Body, Finish, Outcome, Pending, RevocationResponse, Waiter};
use crate::state::queue::{Queue, Work};

/// How often a request may name the same resource, where each mention is expensive.
const MAX_REPEATS: usize = 8;

/// The result of a handler.
pub(crate) enum Response {
    Ready(Bytes),
    Revocation(RevocationResponse),
    /// Built when each operation has its outcome.
    Deferred(Vec<Option<Outcome>>, Finish),
    Fetch(Fetch),
}

/// An error closes the connection.
pub(super) type Handled = Result<Response, RequestError>;

/// One request while its handler runs.
pub(super) struct RequestContext<'a> {
    pub(super) head: &'a Head,
    pub(super) host: Option<IpAddr>,
    pub(super) fence: Option<RequestFence<'a>>,
    pub(super) lookup: Lookup,
    pub(super) session: Arc<Session>,
    /// Whether the response may refer to files, instead of holding all its bytes.
    pub(super) can_send_files: bool,
    pub(super) access: Access,
    /// Already checked against the schema and the size limits.
    pub(super) body: Bytes,
    /// The decoded and validated form of a Produce request.
    pub(super) writes: Option<ValidatedProduce>,
    pub(super) now: Timestamp,
    pub(super) hooks: &'a mut dyn Hooks,
    pub(super) operations: Operations<'a>,
}

/// The operations that a request has submitted.
pub(super) struct Operations<'a> {
    request: u64,
    offsets_partitions: i32,
    pending: &'a mut Pending,
    queue: &'a mut Queue,
    outcomes: Vec<Option<Outcome>>,
    /// The connection fence's error, which every further operation gets.
    fenced: Option<ResponseError>,
}

impl<'a> Operations<'a> {
    pub(super) fn new(
        request: u64,
        offsets_partitions: i32,
        pending: &'a mut Pending,
        queue: &'a mut Queue,
    ) -> Self {
        Self {
            request,
            offsets_partitions,
            pending,
            queue,
            outcomes: Vec::new(),
            fenced: None,
        }
    }
}

impl RequestContext<'_> {
    pub(super) fn version(&self) -> i16 {
        self.head.version
    }

    pub(super) fn decode<R: Decodable>(&self) -> Result<R, RequestError> {
        R::decode(&mut self.body.clone(), self.version())
            .map_err(|error| RequestError::Malformed(error.to_string()))
    }

    pub(super) fn rights(&self) -> Rights {
        self.hooks.rights()
    }

    /// A verdict for the transaction coordinator, which decides its precedence among other errors.
    pub(super) fn authorization(&self, verdict: Verdict) -> Authorization {
        verdict.map_or(Authorization::Denied, |()| self.rights().all)
    }

    /// Passes an authorized TV1 request through the connection fence. Call it before submitting any operation.
    ///
    /// `content` tells it from other requests of its API in flight. A retry may list its partitions in another order.
    pub(super) fn admit_tv1(
        &mut self,
        id: &TransactionalId,
        claim: Claim,
        kind: RequestKind,
        content: impl Hash,
    ) -> Result<(), RequestError> {
        if let Some(fence) = &mut self.fence {
            let content = (self.head.api_key, content);
            self.operations.fenced = fence.admit(id, claim, kind, content, self.now)?;
        }
        Ok(())
    }

    /// Whether the connection fence has rejected the request.
    pub(super) fn is_fenced(&self) -> bool {
        self.operations.fenced.is_some()
    }

    /// Passes an authorized InitProducerId through the connection fence. `content` is the same in its retry.
    pub(super) fn admit_init(
        &mut self,
        id: &TransactionalId,
        content: impl Hash,
    ) -> Result<(), RequestError> {
        if let Some(fence) = &mut self.fence {
            self.operations.fenced = fence.admit_init(id, content, self.now)?;
        }
        Ok(())
    }

    /// The ID, host and port of each live broker that has the client's listener.
    pub(super) fn brokers(&self, config: &NodeConfig) -> Vec<(BrokerId, StrBytes, i32)> {
        let topology = &config.topology;
        match (&topology.cluster, &self.session.listener) {
            (None, None) => vec![broker(
                topology.node,
                &config.advertised.0,
                config.advertised.1,
            )],
            (None, Some(own)) => vec![broker(topology.node, &own.host, own.port)],
            (Some(cluster), _) => self.on_own_listener(&cluster.brokers.live),
        }
    }

    /// As [`Self::brokers`], for the stopped brokers that recently led the cluster.
    pub(super) fn former_leaders(&self, config: &NodeConfig) -> Vec<(BrokerId, StrBytes, i32)> {
        let cluster = config.topology.cluster.as_ref();
        cluster.map_or_else(Vec::new, |it| {
            self.on_own_listener(&it.brokers.former_leaders)
        })
    }

    /// As [`Self::brokers`], for those of the shards from which no heartbeats arrive.
    pub(super) fn unreachable_brokers(
        &self,
        config: &NodeConfig,
    ) -> Vec<(BrokerId, StrBytes, i32)> {
        let cluster = config.topology.cluster.as_ref();
        cluster.map_or_else(Vec::new, |it| self.on_own_listener(&it.brokers.unreachable))
    }

    /// As [`Self::brokers`], for the voters that are offline. One whose address is unknown has an empty host and port -1.
    pub(super) fn offline_brokers(&self, config: &NodeConfig) -> Vec<(BrokerId, StrBytes, i32)> {
        let topology = &config.topology;
        let Some(cluster) = &topology.cluster else {
            return Vec::new();
        };
        let known = self.on_own_listener(&cluster.last_seen);
        let voters = topology
            .shards()
            .flat_map(|shard| topology.replicas_of(shard));
        let offline = voters.filter(|id| !topology.is_online(*id)).map(|id| {
            let found = known.iter().find(|broker| broker.0 == id);
            found.cloned().unwrap_or((id, StrBytes::default(), -1))
        });
        offline.collect()
    }

    fn on_own_listener(
        &self,
        brokers: &BTreeMap<i32, Vec<Endpoint>>,
    ) -> Vec<(BrokerId, StrBytes, i32)> {
        let listener = self.session.listener.as_ref();
        let listed = brokers.iter().filter_map(|(id, endpoints)| {
            let endpoint = endpoints
                .iter()
                .find(|it| listener.is_none_or(|own| own.name == it.name))?;
            Some(broker(*id, &endpoint.host, endpoint.port))
        });
        listed.collect()
    }

    /// The client's address in the form that Kafka stores for group members.
    pub(super) fn client_host(&self) -> String {
        self.host
            .map_or_else(String::new, |host| format!("/{host}"))
    }

    /// Adds an operation whose outcome is already known.
    pub(super) fn complete(&mut self, outcome: Outcome) {
        self.operations.outcomes.push(Some(outcome));
    }

    pub(super) fn reject(&mut self, error: ResponseError) {
        self.complete(Outcome::Rejected(error));
    }

    /// Adds an operation whose outcome arrives later under the returned token.
    pub(super) fn defer(&mut self) -> u64 {
        let Operations {
            request,
            pending,
            outcomes,
            ..
        } = &mut self.operations;
        outcomes.push(None);
        pending.register(Waiter::Operation {
            request: *request,
            index: outcomes.len() - 1,
        })
    }

    /// Adds an operation for a state machine. `at` is the partition that it concerns, if any.
    pub(super) fn submit(
        &mut self,
        at: Option<&TopicPartition>,
        work: impl FnOnce(RequestId) -> Work,
    ) {
        if let Some(error) = self.operations.fenced {
            return self.reject(error);
        }
        if let Some(error) = self.hooks.reject(self.head.api_key, at) {
            return self.reject(error);
        }
        let token = self.defer();
        self.notify(work(RequestId(token)));
    }

    pub(super) fn submit_to_coordinator(&mut self, request: coordinator::Request) {
        self.submit(None, |id| {
            coordinator::Input::Request(Correlation(id.0), request).into()
        });
    }

    pub(super) fn submit_to_group(
        &mut self,
        group: &str,
        event: impl FnOnce(RequestId, GroupId) -> group::Event,
    ) {
        let partition = self.group_partition(group);
        self.submit(None, |id| {
            Work::Group(partition, event(id, GroupId::new(group)))
        });
    }

    /// The partition of `__consumer_offsets` that holds a group.
    pub(super) fn group_partition(&self, group: &str) -> i32 {
        partition_for(group, self.operations.offsets_partitions)
    }

    /// Queues an input that has no outcome.
    pub(super) fn notify(&mut self, work: impl Into<Work>) {
        self.operations.queue.push(work);
    }

    pub(super) fn respond(self, response: &impl Encodable) -> Handled {
        encode_limited(self.version(), response).map(Response::Ready)
    }

    /// Responds to a change of ACLs or credentials. `build` gets the error, if any, that replaces each success.
    ///
    /// A shard without the controller serves clients from its own copy, so a revocation succeeds only once every shard has it.
    pub(super) fn respond_to_access_change<R: Encodable>(
        self,
        may_revoke: bool,
        build: impl Fn(Result<(), ApiError>) -> R,
    ) -> Handled {
        if !may_revoke {
            return self.respond(&build(Ok(())));
        }
        let timeout = ApiError::new(
            ResponseError::RequestTimedOut,
            "The change is stored, but a shard has not confirmed it and may still grant the old access. Repeat the request when \
             every shard is reachable.",
        );
        Ok(Response::Revocation(RevocationResponse {
            confirmed: encode_limited(self.version(), &build(Ok(())))?,
            timed_out: encode_limited(self.version(), &build(Err(timeout)))?,
        }))
    }

    /// Responds when all operations are complete.
    pub(super) fn respond_to_all<R: Encodable>(
        self,
        build: impl FnOnce(Vec<Outcome>) -> R + Send + 'static,
    ) -> Handled {
        let version = self.version();
        self.respond_encoded(move |outcomes| encode_limited(version, &build(outcomes)).map(Some))
    }

    /// Responds when the request's only operation is complete.
    pub(super) fn respond_to_one<R: Encodable>(
        self,
        build: impl FnOnce(Outcome) -> R + Send + 'static,
    ) -> Handled {
        self.respond_to_all(|mut outcomes| build(outcomes.swap_remove(0)))
    }

    pub(super) fn respond_encoded(
        self,
        build: impl FnOnce(Vec<Outcome>) -> Body + Send + 'static,
    ) -> Handled {
        Ok(Response::Deferred(
            self.operations.outcomes,
            Box::new(build),
        ))
    }
}

fn encode_limited(version: i16, response: &impl Encodable) -> Result<Bytes, RequestError> {
    encode_within(MAX_RESPONSE_BYTES, version, response)
}

pub(super) fn encode(version: i16, response: &impl Encodable) -> Result<Bytes, RequestError> {
    encode_within(usize::MAX, version, response)
}

fn encode_within(
    limit: usize,
    version: i16,
    response: &impl Encodable,
) -> Result<Bytes, RequestError> {
    let unencodable = |error| RequestError::Unencodable(format!("{error}"));
    let size = response.compute_size(version).map_err(unencodable)?;
    if size > limit {
        return Err(RequestError::Limit(limit, "bytes in its response"));
    }
    let mut out = BytesMut::with_capacity(size);
    response.encode(&mut out, version).map_err(unencodable)?;
    Ok(out.freeze())
}

/// Rejects a request that repeats a resource too often. Its response then stays proportional to the broker's state.
pub(super) fn limit_repeats<K: Eq + Hash>(
    resources: impl IntoIterator<Item = K>,
) -> Result<(), RequestError> {
    match resources.into_iter().counts().into_values().max() > Some(MAX_REPEATS) {
        true => Err(RequestError::Limit(MAX_REPEATS, "mentions of one resource")),
        false => Ok(()),
    }
}

fn broker(id: i32, host: &str, port: u16) -> (BrokerId, StrBytes, i32) {
    (id.into(), host.to_owned().into(), port.into())
}
