//! Routes requests to coordinators and partition leaders, connecting on demand.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use kafka_protocol::messages::MetadataRequest;

use crate::{
    Connection, CoordinatorKey, Endpoint, ErrorCode, TopicPartition, VersionRange, WireError,
};

/// The timeout for a response that was blocked.
const BLOCKED_TIMEOUT: Duration = Duration::from_secs(20);

/// GROUP_AUTHORIZATION_FAILED and TRANSACTIONAL_ID_AUTHORIZATION_FAILED, which waiting does not fix.
const DENIED: [ErrorCode; 2] = [ErrorCode(30), ErrorCode(53)];

/// An advertised host and port. Brokers behind a TLS load balancer differ in the name only.
type Address = (String, u16);

/// Connections to the brokers of one cluster, with cached leaders and coordinators.
///
/// It waits for a leader or coordinator to exist, but never repeats the caller's request: the caller sees every response.
#[derive(Debug)]
pub struct Router {
    bootstrap: Endpoint,
    timeout: Duration,
    deadline: Instant,
    avoids_coordinator: bool,
    open: BTreeMap<Address, Connection>,
    coordinators: BTreeMap<String, Address>,
    leaders: BTreeMap<TopicPartition, Address>,
    /// Leaders that [`Self::reset`] keeps.
    pinned: BTreeMap<TopicPartition, Address>,
    routed_to_a_group: bool,
    /// The destination of the last request.
    last: Option<Address>,
    supported: Option<BTreeMap<i16, RangeInclusive<i16>>>,
}

impl Router {
    /// No connection yet; `timeout` holds for each read and write, `deadline` for all waiting.
    pub fn new(bootstrap: Endpoint, timeout: Duration, deadline: Instant) -> Self {
        Self {
            bootstrap,
            timeout,
            deadline,
            avoids_coordinator: false,
            open: BTreeMap::new(),
            coordinators: BTreeMap::new(),
            leaders: BTreeMap::new(),
            pinned: BTreeMap::new(),
            routed_to_a_group: false,
            last: None,
            supported: None,
        }
    }

    /// Makes its connections fall back to these versions, as after [`Connection::negotiate`].
    #[doc(hidden)]
    #[must_use]
    pub fn with_versions(mut self, apis: &BTreeMap<i16, VersionRange>) -> Self {
        let ranges = apis
            .iter()
            .map(|(key, range)| (*key, range.min..=range.max));
        self.supported = Some(ranges.collect());
        self
    }

    /// Sets a new deadline, for cleanup.
    pub const fn set_deadline(&mut self, deadline: Instant) {
        self.deadline = deadline;
    }

    /// Makes [`Self::coordinator`] return a broker that is not the coordinator.
    pub const fn avoid_coordinator(&mut self, avoids: bool) {
        self.avoids_coordinator = avoids;
    }

    /// Whether a group coordinator was looked up.
    pub const fn has_routed_to_a_group(&self) -> bool {
        self.routed_to_a_group
    }

    /// A router with the same routes, separate connections and another timeout.
    pub fn fork(&self, timeout: Duration) -> Self {
        Self {
            coordinators: self.coordinators.clone(),
            leaders: self.leaders.clone(),
            supported: self.supported.clone(),
            ..Self::new(self.bootstrap.clone(), timeout, self.deadline)
        }
    }

    /// How long each read and write may take.
    pub const fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Waits for the responses that are still to come.
    pub fn discard_pending_responses(&mut self) -> Result<(), WireError> {
        for connection in self.open.values_mut() {
            if connection.has_pending_response() {
                connection.discard_response(BLOCKED_TIMEOUT)?;
            }
        }
        Ok(())
    }

    /// The last request, as in `EndTxn v4`, or the connection that it would have needed.
    pub fn last_request(&self) -> Option<String> {
        let address @ (host, port) = self.last.as_ref()?;
        let request = self.open.get(address).and_then(Connection::last_request);
        Some(request.unwrap_or_else(|| format!("a connection to {host}:{port}")))
    }

    /// The bootstrap broker.
    pub fn any(&mut self) -> Result<&mut Connection, WireError> {
        self.at(self.bootstrap.address())
    }

    /// The broker that Metadata names as the controller, or the bootstrap broker if it names none.
    #[doc(hidden)]
    pub fn controller(&mut self) -> Result<&mut Connection, WireError> {
        let request = MetadataRequest::default().with_topics(Some(Vec::new()));
        let response = self.any()?.call_within(4..=12, &request)?;
        let mut brokers = response.brokers.iter();
        let controller = brokers.find(|it| it.node_id == response.controller_id);
        let address =
            controller.and_then(|it| Some((it.host.to_string(), it.port.try_into().ok()?)));
        self.at(address.unwrap_or_else(|| self.bootstrap.address()))
    }

    /// Sleeps briefly. Returns false after the deadline.
    pub fn pause(&self, pause: Duration) -> bool {
        std::thread::sleep(pause);
        Instant::now() < self.deadline
    }

    /// The coordinator of a transactional ID or a group.
    pub fn coordinator(&mut self, key: CoordinatorKey<'_>) -> Result<&mut Connection, WireError> {
        let name = match key {
            CoordinatorKey::Group(id) => {
                self.routed_to_a_group = true;
                format!("group {id}")
            }
            CoordinatorKey::Transaction(id) => format!("transaction {id}"),
        };
        let address = match self.coordinators.get(&name) {
            Some(address) => address.clone(),
            None => {
                let address = self.find_coordinator(key)?;
                self.coordinators.insert(name, address.clone());
                address
            }
        };
        if self.avoids_coordinator {
            let other = self.other_than(address)?;
            return self.at(other);
        }
        self.at(address)
    }

    fn other_than(&mut self, coordinator: Address) -> Result<Address, WireError> {
        for broker in self.any()?.brokers()? {
            let address = (broker.host, broker.port);
            if address != coordinator {
                return Ok(address);
            }
        }
        Err(timed_out("a second broker"))
    }

    fn find_coordinator(&mut self, key: CoordinatorKey<'_>) -> Result<Address, WireError> {
        loop {
            let found = self.any()?.find_coordinator(key)?;
            if found.error == ErrorCode::NONE {
                let port = u16::try_from(found.port)
                    .map_err(|_| WireError::Malformed(format!("port {}", found.port)))?;
                return Ok((found.host, port));
            }
            if DENIED.contains(&found.error) {
                return Err(std::io::Error::new(
                    std::io::ErrorKind::PermissionDenied,
                    format!("FindCoordinator returned {}", found.error),
                )
                .into());
            }
            if !self.pause(Duration::from_millis(20)) {
                return Err(timed_out(&format!("a coordinator: {}", found.error)));
            }
        }
    }

    /// The leader of a partition, once it has one.
    pub fn leader(&mut self, partition: &TopicPartition) -> Result<&mut Connection, WireError> {
        let address = match self.leaders.get(partition) {
            Some(address) => address.clone(),
            None => {
                let address = self.find_leader(partition)?;
                self.leaders.insert(partition.clone(), address.clone());
                address
            }
        };
        self.at(address)
    }

    /// Whether this coordinator also leads the partition, so that their requests share a connection.
    pub fn leads(
        &mut self,
        coordinator: CoordinatorKey<'_>,
        partition: &TopicPartition,
    ) -> Result<bool, WireError> {
        self.coordinator(coordinator)?;
        let address = self.last.clone();
        self.leader(partition)?;
        Ok(self.last == address)
    }

    /// Keeps a partition's cached leader across resets, for requests after Metadata has stopped listing the partition.
    pub fn pin_leader(&mut self, partition: &TopicPartition) {
        if let Some(address) = self.leaders.get(partition) {
            self.pinned.insert(partition.clone(), address.clone());
        }
    }

    fn find_leader(&mut self, partition: &TopicPartition) -> Result<Address, WireError> {
        loop {
            let (_, leaders) = self.any()?.leaders(&partition.topic)?;
            let leader = leaders
                .iter()
                .find(|it| it.partition == partition.partition && it.leader >= 0);
            if let Some(leader) = leader {
                let brokers = self.any()?.brokers()?;
                if let Some(broker) = brokers.iter().find(|broker| broker.id == leader.leader) {
                    return Ok((broker.host.clone(), broker.port));
                }
            }
            if !self.pause(Duration::from_millis(10)) {
                return Err(timed_out("a partition's leader"));
            }
        }
    }

    fn at(&mut self, address: Address) -> Result<&mut Connection, WireError> {
        self.last = Some(address.clone());
        match self.open.entry(address) {
            std::collections::btree_map::Entry::Occupied(open) => Ok(open.into_mut()),
            std::collections::btree_map::Entry::Vacant(entry) => {
                let (host, port) = entry.key();
                let endpoint = self.bootstrap.sibling(host, *port);
                let mut connection = Connection::connect(&endpoint, self.timeout)?;
                connection.supported.clone_from(&self.supported);
                Ok(entry.insert(connection))
            }
        }
    }

    /// Clears the routes and closes all connections, so that a late response cannot be mistaken for the next one.
    pub fn reset(&mut self) {
        self.open.clear();
        self.last = None;
        self.forget_routes();
    }

    /// Makes the next request look up its leader or coordinator again. The connections stay open.
    pub fn forget_routes(&mut self) {
        self.coordinators.clear();
        self.leaders.clone_from(&self.pinned);
    }
}

/// The error for a wait that timed out.
pub fn timed_out(what: &str) -> WireError {
    WireError::Io(std::io::Error::new(
        std::io::ErrorKind::TimedOut,
        format!("timed out waiting for {what}"),
    ))
}
