//! Sends quorum requests to any member, which forwards them to the leader of the right shard.

use std::io::ErrorKind::{PermissionDenied, UnexpectedEof, WouldBlock};
use std::time::{Duration, Instant};

use fencepost_client::{Connection, Endpoint, WireError};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, EndQuorumEpochRequest, MetadataRequest, TopicName,
    describe_quorum_request,
};
use kafka_protocol::protocol::{Request, StrBytes};

use super::status::ShardStatus;
use crate::error::{Error, check_sasl_within};

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// A command that has succeeded near its deadline can still report the result.
const MIN_RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct QuorumClient {
    /// The first one is used until it fails.
    endpoints: Vec<Endpoint>,
    /// When the timeout began, and its length.
    timeout: (Instant, Duration),
}

impl QuorumClient {
    pub(super) fn new(endpoints: Vec<Endpoint>) -> Self {
        Self {
            endpoints,
            timeout: (Instant::now(), Duration::MAX),
        }
    }

    pub(super) fn time_out_after(&mut self, timeout: Duration) {
        self.timeout = (Instant::now(), timeout);
    }

    pub(super) fn remaining(&self) -> Duration {
        self.timeout.1.saturating_sub(self.timeout.0.elapsed())
    }

    /// A member that does not respond leaves half of the time to the others.
    fn response_timeout(&self) -> Duration {
        let shares = if self.endpoints.len() > 1 { 2 } else { 1 };
        (self.remaining() / shares).clamp(MIN_RESPONSE_TIMEOUT, RESPONSE_TIMEOUT)
    }

    /// The view of the shard's leader if any endpoint reaches it, or `None` if there is no such shard. The second round covers a
    /// request that was forwarded to a lost leader.
    pub(super) fn describe(&mut self, shard: u16) -> Result<Option<ShardStatus>, Error> {
        let (mut leaderless, mut failures) = (None, Vec::new());
        // A shard without a leader leaves half of the time to the other shards.
        let reserved = self.remaining() / 2;
        for attempt in 0..2 * self.endpoints.len() {
            let began = Instant::now();
            match self.describe_once(shard) {
                Ok(Some(status @ ShardStatus { leader: None, .. })) => leaderless = Some(status),
                // This member has not learned of the shard yet.
                Ok(None) if leaderless.is_some() => {}
                Err(Error::Unreachable(failure)) if failures.contains(&failure) => {}
                Err(Error::Unreachable(failure)) => failures.push(failure),
                Err(error) if failures.is_empty() && leaderless.is_none() => return Err(error),
                Err(error) => failures.push(error.to_string()),
                Ok(status) => return Ok(status),
            }
            self.endpoints.rotate_left(1);
            let has_waited = began.elapsed() >= MIN_RESPONSE_TIMEOUT;
            let needed = leaderless.as_ref().map_or(Duration::ZERO, |_| reserved);
            // A refused connection takes no time, so the next member is tried even after the timeout.
            if self.remaining() <= needed && (has_waited || attempt + 1 >= self.endpoints.len()) {
                break;
            }
        }
        leaderless
            .map(Some)
            .ok_or_else(|| Error::Unreachable(failures.join("; ")))
    }

    /// Learns the addresses of the shard's members, in case a change removes the bootstrap node.
    pub(super) fn discover(&mut self, shard: &ShardStatus) -> Result<(), Error> {
        // Kafka's brokers serve the other quorum APIs too, where they change its controllers.
        if !self.connect()?.supports::<EndQuorumEpochRequest>() {
            return Err(Error::Rejected(format!(
                "{} is not a Fencepost broker",
                self.endpoints[0]
            )));
        }
        for member in self.members_of(shard)? {
            if self
                .endpoints
                .iter()
                .all(|known| known.address() != member.address())
            {
                self.endpoints.push(member);
            }
        }
        Ok(())
    }

    /// Replaces another shard's view with that of the shard's own members, which may be reachable from here.
    pub(super) fn confirm(&self, status: ShardStatus) -> ShardStatus {
        let ask_members = || {
            let endpoints = self.members_of(&status).ok()?;
            let mut members = Self::new(endpoints);
            members.time_out_after(RESPONSE_TIMEOUT.min(self.remaining() / 2));
            members.describe(status.shard).ok()?
        };
        status
            .is_indirect
            .then(ask_members)
            .flatten()
            .unwrap_or(status)
    }

    fn members_of(&self, shard: &ShardStatus) -> Result<Vec<Endpoint>, Error> {
        let members = self.brokers()?.into_iter().filter(|(id, _)| shard.has(*id));
        Ok(members.map(|(_, endpoint)| endpoint).collect())
    }

    /// The running brokers of all shards, with their node IDs.
    pub(super) fn brokers(&self) -> Result<Vec<(i32, Endpoint)>, Error> {
        let request = MetadataRequest::default()
            .with_topics(Some(Vec::new()))
            .with_allow_auto_topic_creation(false);
        let brokers = self.call(12, &request)?.brokers.into_iter();
        let endpoints = brokers.filter_map(|broker| {
            let endpoint = self.endpoints[0].sibling(&broker.host, broker.port.try_into().ok()?);
            Some((broker.node_id.0, endpoint))
        });
        Ok(endpoints.collect())
    }

    fn describe_once(&self, shard: u16) -> Result<Option<ShardStatus>, Error> {
        let partition =
            describe_quorum_request::PartitionData::default().with_partition_index(shard.into());
        let topic = describe_quorum_request::TopicData::default()
            .with_topic_name(quorum_topic())
            .with_partitions(vec![partition]);
        let response = self.call(
            2,
            &DescribeQuorumRequest::default().with_topics(vec![topic]),
        )?;
        check(response.error_code, response.error_message.clone())?;
        let mut partitions = response.topics.iter().flat_map(|it| &it.partitions);
        let quorum = partitions.find(|it| {
            it.partition_index == i32::from(shard)
                && it.error_code != ResponseError::UnknownTopicOrPartition.code()
        });
        Ok(quorum.map(|it| ShardStatus::new(shard, it, &response.nodes)))
    }

    pub(super) fn call<R: Request>(&self, version: i16, request: &R) -> Result<R::Response, Error> {
        let mut connection = self.connect()?;
        // A single node describes a quorum too, but cannot change it.
        if connection.version::<R>(version..=version).is_err()
            || !connection.supports::<AddRaftVoterRequest>()
        {
            return Err(Error::Rejected(format!(
                "{} is not a member of a cluster; see `fencepost help cluster init`",
                self.endpoints[0]
            )));
        }
        let limited = connection.set_timeout(self.response_timeout());
        limited
            .and_then(|()| connection.call(version, request))
            .or_else(|error| {
                if !matches!(&error, WireError::Io(cause) if cause.kind() == WouldBlock) {
                    check_sasl_within(&self.endpoints[0], self.response_timeout())?;
                }
                Err(self.failure(error))
            })
    }

    fn connect(&self) -> Result<Connection, Error> {
        Connection::connect(&self.endpoints[0], self.response_timeout())
            .and_then(Connection::negotiate)
            .map_err(|error| self.failure(error))
    }

    fn failure(&self, error: WireError) -> Error {
        let endpoint = &self.endpoints[0];
        match error {
            WireError::Io(error) if error.kind() == PermissionDenied => {
                Error::Rejected(format!("{endpoint}: {error}"))
            }
            WireError::Io(error) if error.kind() == UnexpectedEof => Error::Unreachable(format!(
                "{endpoint} closed the connection, as a node does until it has joined a cluster with a leader; see its log"
            )),
            WireError::Io(error) if error.kind() == WouldBlock => Error::Unreachable(format!(
                "{endpoint} did not respond in time: it is stalled, or reaches no leader"
            )),
            error => Error::Unreachable(format!("{endpoint}: {error}")),
        }
    }
}

pub(super) fn quorum_topic() -> TopicName {
    TopicName("__cluster_metadata".into())
}

pub(super) fn check(code: i16, message: Option<StrBytes>) -> Result<(), Error> {
    let Some(error) = ResponseError::try_from_code(code) else {
        return Ok(());
    };
    let message = match message.filter(|it| !it.is_empty()) {
        _ if error == ResponseError::ClusterAuthorizationFailed => {
            "not authorized: status needs Describe on the cluster, and a change needs Alter"
                .to_owned()
        }
        Some(message) => message.replace(char::is_control, " "),
        None => error.to_string(),
    };
    Err(if error.is_retriable() {
        Error::Unreachable(message)
    } else {
        Error::Rejected(message)
    })
}
