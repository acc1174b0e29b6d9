//! Shows and changes the members of a Fencepost cluster.
//!
//! Sends quorum requests to any member, which forwards them to the leader. Changes are retried through elections.

mod status;

use std::time::{Duration, Instant};

use fencepost_wire::{Backoff, Connection, Endpoint, WireError};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, EndQuorumEpochRequest, MetadataRequest,
    RemoveRaftVoterRequest, TopicName, add_raft_voter_request, describe_quorum_request,
    end_quorum_epoch_request,
};
use kafka_protocol::protocol::{Request, StrBytes};

use crate::error::{Error, check_sasl_is_not_required};
pub use status::Status;

/// How long one AddRaftVoter waits for the new member.
const ADD_TIMEOUT_MS: i32 = 3000;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
const BACKOFF: Duration = Duration::from_millis(100);

/// [`Error::Unreachable`] is retriable, and every other failure is final.
pub struct Admin {
    /// The first one is used until it fails.
    endpoints: Vec<Endpoint>,
    backoff: Backoff,
}

impl Admin {
    /// `endpoints` must not be empty. A change fails once it has made no progress for `timeout`.
    pub fn new(endpoints: Vec<Endpoint>, timeout: Duration) -> Self {
        Self {
            endpoints,
            backoff: Backoff::constant(BACKOFF, timeout),
        }
    }

    /// The leader's view if any endpoint reaches it. The second round covers a request that was forwarded to a lost leader.
    pub fn status(&mut self) -> Result<Status, Error> {
        let (mut leaderless, mut failures) = (None, Vec::new());
        for _ in 0..2 * self.endpoints.len() {
            match self.describe() {
                Ok(status @ Status { leader: None, .. }) => leaderless = Some(status),
                Err(Error::Unreachable(failure)) if failures.contains(&failure) => {}
                Err(Error::Unreachable(failure)) => failures.push(failure),
                Err(error) if failures.is_empty() && leaderless.is_none() => return Err(error),
                Err(error) => failures.push(error.to_string()),
                Ok(status) => return Ok(status),
            }
            self.endpoints.rotate_left(1);
        }
        leaderless.ok_or_else(|| Error::Unreachable(failures.join("; ")))
    }

    /// Waits until every voter has responded to the leader, and has what was committed when the wait began. Returns whether that
    /// happened in time, and the last status.
    pub fn await_voters(&mut self, timeout: Duration) -> Result<(bool, Status), Error> {
        let (mut backoff, mut goal) = (Backoff::constant(BACKOFF, timeout), None);
        loop {
            let requested = Instant::now();
            let result = self.status().map(|status| {
                let is_done = status.leader.is_some() && {
                    let (entries, since) =
                        *goal.get_or_insert((status.committed_entries, Instant::now()));
                    status
                        .have_voters_replicated(entries, requested.saturating_duration_since(since))
                };
                (is_done, status)
            });
            match result {
                Ok((false, _)) | Err(Error::Unreachable(_)) if backoff.wait() => {}
                result => return result,
            }
        }
    }

    /// Adds a voter. Calls `on_progress` before each attempt while the node is catching up.
    pub fn add(
        &mut self,
        node: i32,
        address: &str,
        on_progress: impl Fn(),
    ) -> Result<Status, Error> {
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let listener = add_raft_voter_request::Listener::default()
            .with_name("CONTROLLER".into())
            .with_host(host.trim_matches(['[', ']']).to_owned().into())
            .with_port(port.parse().unwrap_or_default());
        let request = AddRaftVoterRequest::default()
            .with_cluster_id(None)
            .with_timeout_ms(ADD_TIMEOUT_MS)
            .with_voter_id(node)
            .with_listeners(vec![listener]);
        self.prepare()?;
        self.retry(|admin, status| {
            if status.is_catching_up(node) {
                on_progress();
                admin.backoff.restart();
            }
            let response = admin.call(0, &request)?;
            check(response.error_code, response.error_message)
        })?;
        self.retry(|_, status| Ok(status))
    }

    pub fn remove(&mut self, node: i32) -> Result<Status, Error> {
        if !self.prepare()?.has(node) {
            return Err(Error::Rejected(format!(
                "node {node} is not a member of the cluster"
            )));
        }
        self.retry(|admin, status| {
            if status.has(node) {
                let response = admin.call(
                    0,
                    &RemoveRaftVoterRequest::default()
                        .with_cluster_id(None)
                        .with_voter_id(node),
                )?;
                check(response.error_code, response.error_message)?;
            } else if status.leader != Some(node) {
                return Ok(status);
            }
            Err(Error::Unreachable(format!("node {node} has not left yet")))
        })
    }

    pub fn transfer_leader(&mut self, to: Option<i32>) -> Result<Status, Error> {
        let from = self.prepare()?.leader;
        self.retry(|admin, status| {
            if to.map_or(status.leader != from, |_| status.leader == to) {
                return Ok(status);
            }
            let partition = end_quorum_epoch_request::PartitionData::default()
                .with_leader_epoch(status.term)
                .with_preferred_successors(to.into_iter().collect());
            let topic = end_quorum_epoch_request::TopicData::default()
                .with_topic_name(quorum_topic())
                .with_partitions(vec![partition]);
            let code = admin
                .call(
                    0,
                    &EndQuorumEpochRequest::default().with_topics(vec![topic]),
                )?
                .error_code;
            // The leader also rejects an outdated term, which the next attempt corrects.
            if code != 0 && admin.status()?.term == status.term {
                let reason = "the successor must be another voter that responds and has caught up";
                check(code, Some(reason.into()))?;
            }
            Err(Error::Unreachable(
                "leadership has not moved yet".to_owned(),
            ))
        })
    }

    /// Waits for a leader, and learns the other members' addresses in case the change removes the bootstrap node.
    fn prepare(&mut self) -> Result<Status, Error> {
        self.retry(|admin, status| {
            // Kafka's brokers serve the other quorum APIs too, where they change its controllers.
            if !admin.connect()?.supports::<EndQuorumEpochRequest>() {
                return Err(Error::Rejected(format!(
                    "{} is not a Fencepost broker",
                    admin.endpoints[0]
                )));
            }
            for broker in admin
                .call(
                    12,
                    &MetadataRequest::default().with_topics(Some(Vec::new())),
                )?
                .brokers
            {
                let sibling = u16::try_from(broker.port)
                    .map(|port| admin.endpoints[0].sibling(&broker.host, port));
                admin.endpoints.extend(sibling);
            }
            Ok(status)
        })
    }

    /// Runs `attempt` with the leader's current view until it succeeds.
    fn retry<T>(
        &mut self,
        attempt: impl Fn(&mut Self, Status) -> Result<T, Error>,
    ) -> Result<T, Error> {
        loop {
            let result = self.status().and_then(|status| match status.leader {
                Some(_) => attempt(self, status),
                None => Err(Error::Unreachable("the cluster has no leader".to_owned())),
            });
            match result {
                Err(Error::Unreachable(_)) if self.backoff.wait() => {}
                result => return result,
            }
        }
    }

    fn describe(&self) -> Result<Status, Error> {
        let topic = describe_quorum_request::TopicData::default()
            .with_topic_name(quorum_topic())
            .with_partitions(vec![Default::default()]);
        let response = self.call(
            2,
            &DescribeQuorumRequest::default().with_topics(vec![topic]),
        )?;
        check(response.error_code, response.error_message.clone())?;
        Status::new(&response)
            .ok_or_else(|| Error::Unreachable(format!("{} knows no voters", self.endpoints[0])))
    }

    fn call<R: Request>(&self, version: i16, request: &R) -> Result<R::Response, Error> {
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
        connection.call(version, request).or_else(|error| {
            check_sasl_is_not_required(&self.endpoints[0])?;
            Err(self.failure(error))
        })
    }

    fn connect(&self) -> Result<Connection, Error> {
        Connection::connect(&self.endpoints[0], RESPONSE_TIMEOUT)
            .and_then(Connection::negotiate)
            .map_err(|error| self.failure(error))
    }

    fn failure(&self, error: WireError) -> Error {
        use std::io::ErrorKind::{PermissionDenied, UnexpectedEof};
        let endpoint = &self.endpoints[0];
        match error {
            WireError::Io(error) if error.kind() == PermissionDenied => {
                Error::Rejected(format!("{endpoint}: {error}"))
            }
            WireError::Io(error) if error.kind() == UnexpectedEof => Error::Unreachable(format!(
                "{endpoint} closed the connection, as a node does until it has joined a cluster with a leader; see its log"
            )),
            error => Error::Unreachable(format!("{endpoint}: {error}")),
        }
    }
}

fn quorum_topic() -> TopicName {
    TopicName("__cluster_metadata".into())
}

fn check(code: i16, message: Option<StrBytes>) -> Result<(), Error> {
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
