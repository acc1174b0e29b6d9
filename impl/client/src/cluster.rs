//! Cluster metadata and connections: routes requests to leaders and coordinators, and retries when they move.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{MetadataRequest, MetadataResponse};

use crate::{Backoff, Connection, CoordinatorKey, Endpoint, RequestError, TopicPartition};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Once the timeout has passed, the brokers that do respond can still be used.
const MIN_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

type Result<T> = std::result::Result<T, RequestError>;

/// A broker's `node.id`.
pub type BrokerId = i32;
/// The outcome of a request for each of its partitions.
pub type PerPartition<T> = BTreeMap<TopicPartition, Result<T>>;

/// The brokers and partition leaders of a cluster, with a connection to each broker that has been used.
#[derive(Debug)]
pub struct Cluster {
    bootstrap: Vec<Endpoint>,
    retry_timeout: Duration,
    /// The time spent on failed connections and between retries. Successive operations share it, so that an outage costs one
    /// timeout in all.
    lost: Duration,
    brokers: BTreeMap<BrokerId, (String, u16)>,
    /// A failure stays here until the next refresh, so that a dead broker costs one timeout per attempt.
    connections: BTreeMap<BrokerId, Result<Connection>>,
    /// -1 for a partition without a leader.
    leaders: BTreeMap<TopicPartition, BrokerId>,
}

impl Cluster {
    /// Loads the metadata. Later requests are retried for `retry_timeout`, which also limits the wait for a response.
    ///
    /// # Errors
    /// Without retrying, if no bootstrap address responds.
    pub fn connect(bootstrap: Vec<Endpoint>, retry_timeout: Duration) -> Result<Self> {
        let mut cluster = Self {
            bootstrap,
            retry_timeout,
            lost: Duration::ZERO,
            brokers: BTreeMap::new(),
            connections: BTreeMap::new(),
            leaders: BTreeMap::new(),
        };
        cluster.refresh()?;
        Ok(cluster)
    }

    /// Reloads brokers and leaders. On failure the previous metadata stays.
    pub fn refresh(&mut self) -> Result<()> {
        self.connections.retain(|_, it| it.is_ok());
        let response = self.on_any(metadata)?;
        let brokers = response.brokers.iter().filter_map(|it| {
            let port = u16::try_from(it.port).ok()?;
            Some((it.node_id.0, (it.host.to_string(), port)))
        });
        self.brokers = brokers.collect();
        self.leaders.clear();
        for topic in &response.topics {
            let Some(name) = &topic.name else { continue };
            for it in &topic.partitions {
                let partition = TopicPartition::new(name, it.partition_index);
                self.leaders.insert(partition, it.leader_id.0);
            }
        }
        Ok(())
    }

    /// Whether connections use TLS or SASL.
    #[must_use]
    pub fn is_secured(&self) -> bool {
        self.bootstrap[0].config().is_secured()
    }

    /// The brokers in the metadata, in ascending order.
    #[must_use]
    pub fn brokers(&self) -> Vec<BrokerId> {
        self.brokers.keys().copied().collect()
    }

    /// Every partition that the caller may describe, including those of internal topics.
    pub fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.leaders.keys()
    }

    /// The leader according to the last refresh.
    pub fn leader(&self, partition: &TopicPartition) -> Result<BrokerId> {
        let unknown = RequestError::Rejected("Metadata", ResponseError::UnknownTopicOrPartition);
        match self.leaders.get(partition).ok_or(unknown)? {
            leader if self.brokers.contains_key(leader) => Ok(*leader),
            _ => Err(RequestError::NoLeader),
        }
    }

    /// The backoff for one operation, to pass to [`Self::prepare_retry`].
    #[must_use]
    pub const fn backoff(&self) -> Backoff {
        Backoff::exponential(self.retry_timeout)
    }

    /// Waits and refreshes the metadata before a retry; false once the timeout has passed.
    pub fn prepare_retry(&mut self, backoff: &mut Backoff) -> bool {
        let began = Instant::now();
        if !backoff.wait_at_most(self.retry_timeout.saturating_sub(self.lost)) {
            return false;
        }
        self.lost += began.elapsed();
        // If this fails, so does the retry, which reports the cause.
        let _ = self.refresh();
        true
    }

    /// One attempt on one broker.
    pub fn on_broker<T>(
        &mut self,
        id: BrokerId,
        request: impl FnOnce(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        let (began, timeout) = (Instant::now(), self.request_timeout());
        let offline =
            || RequestError::Connection(format!("broker {id} is not in the cluster metadata"));
        let (host, port) = self.brokers.get(&id).ok_or_else(offline)?;
        let slot = self
            .connections
            .entry(id)
            .or_insert_with(|| open(&self.bootstrap[0].sibling(host, *port), timeout));
        let connection = slot.as_mut().map_err(|error| {
            self.lost += began.elapsed();
            error.clone()
        })?;
        connection.set_timeout(timeout)?;
        let began = Instant::now();
        match request(connection) {
            Err(RequestError::Connection(cause)) => {
                // `request` may have had many responses before the one that failed.
                self.lost += began.elapsed().min(timeout);
                let error = RequestError::Connection(format!("{host}:{port}: {cause}"));
                *slot = Err(error.clone());
                Err(error)
            }
            result => result,
        }
    }

    /// One attempt on the first broker that responds, preferring open connections.
    pub fn on_any<T>(&mut self, request: impl Fn(&mut Connection) -> Result<T>) -> Result<T> {
        let mut brokers = self.brokers();
        brokers.sort_by_key(|id| !self.connections.contains_key(id));
        for id in brokers {
            match self.on_broker(id, &request) {
                Err(RequestError::Connection(_)) => {}
                result => return result,
            }
        }
        let mut failures = Vec::new();
        for endpoint in &self.bootstrap {
            let began = Instant::now();
            match open(endpoint, self.request_timeout()).map(|mut broker| request(&mut broker)) {
                Err(RequestError::Connection(cause)) => failures.push(cause),
                Ok(Err(RequestError::Connection(cause))) => {
                    failures.push(format!("{endpoint}: {cause}"))
                }
                result => return result?,
            }
            self.lost += began.elapsed();
        }
        Err(RequestError::Connection(failures.join("; ")))
    }

    /// A retry timeout of zero only disables retries.
    fn request_timeout(&self) -> Duration {
        let remaining = self.retry_timeout.saturating_sub(self.lost);
        match self.retry_timeout.is_zero() {
            true => REQUEST_TIMEOUT,
            false => remaining.clamp(MIN_REQUEST_TIMEOUT, REQUEST_TIMEOUT),
        }
    }

    /// An outage that ended in time does not count against the next.
    fn end_operation(&mut self) {
        if self.lost < self.retry_timeout {
            self.lost = Duration::ZERO;
        }
    }

    /// Runs `request` on the coordinator of a transactional ID, looking it up again before every retry.
    pub fn on_coordinator<T>(
        &mut self,
        id: &str,
        mut request: impl FnMut(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        let mut backoff = self.backoff();
        loop {
            let coordinator = self.on_any(|broker| {
                let found = broker.find_coordinator(CoordinatorKey::Transaction(id))?;
                RequestError::check("FindCoordinator", found.error.0).map(|()| found.node_id)
            });
            match coordinator.and_then(|it| self.on_broker(it, &mut request)) {
                Err(error) if error.is_retriable() && self.prepare_retry(&mut backoff) => {}
                result => {
                    self.end_operation();
                    return result;
                }
            }
        }
    }

    /// Runs `request` on each leader for up to `batch_size` of its partitions at a time, and retries the partitions that
    /// fail. The result has an entry for every partition.
    pub fn on_leaders<T>(
        &mut self,
        mut pending: Vec<TopicPartition>,
        batch_size: usize,
        mut request: impl FnMut(&mut Connection, &[TopicPartition]) -> Result<PerPartition<T>>,
    ) -> PerPartition<T> {
        let mut results = PerPartition::new();
        let mut backoff = self.backoff();
        loop {
            let mut by_leader: BTreeMap<BrokerId, Vec<TopicPartition>> = BTreeMap::new();
            for partition in &pending {
                match self.leader(partition) {
                    Ok(leader) => by_leader.entry(leader).or_default().push(partition.clone()),
                    Err(error) => results.extend([(partition.clone(), Err(error))]),
                }
            }
            for (leader, partitions) in by_leader {
                for batch in partitions.chunks(batch_size) {
                    let mut response = self.on_broker(leader, |it| request(it, batch));
                    results.extend(batch.iter().map(|it| (it.clone(), take(&mut response, it))));
                }
            }
            pending.retain(|it| results[it].as_ref().is_err_and(RequestError::is_retriable));
            if pending.is_empty() || !self.prepare_retry(&mut backoff) {
                self.end_operation();
                return results;
            }
        }
    }

    /// Sends one request for each partition to its leader, and retries after retriable errors.
    pub fn on_each_leader<T>(
        &mut self,
        partitions: Vec<TopicPartition>,
        mut request: impl FnMut(&mut Connection, &TopicPartition) -> Result<T>,
    ) -> PerPartition<T> {
        self.on_leaders(partitions, 1, |leader, batch| {
            let value = request(leader, &batch[0])?;
            Ok([(batch[0].clone(), Ok(value))].into())
        })
    }
}

/// Removes one partition's part of a batched response.
pub fn take<T>(response: &mut Result<PerPartition<T>>, partition: &TopicPartition) -> Result<T> {
    let parts = response.as_mut().map_err(|error| error.clone())?;
    let omitted = || RequestError::Permanent("the response omits the partition".to_owned());
    parts.remove(partition).ok_or_else(omitted)?
}

fn open(endpoint: &Endpoint, timeout: Duration) -> Result<Connection> {
    let connection = Connection::connect(endpoint, timeout).and_then(Connection::negotiate);
    connection.map_err(|error| match RequestError::from(error) {
        RequestError::Permanent(cause) => RequestError::Permanent(format!("{endpoint}: {cause}")),
        error => RequestError::Connection(format!("{endpoint}: {error}")),
    })
}

fn metadata(broker: &mut Connection) -> Result<MetadataResponse> {
    let request = MetadataRequest::default()
        .with_topics(None)
        .with_allow_auto_topic_creation(false);
    let response = broker.call_within(4..=12, &request)?;
    // A broker that is still starting reports an empty cluster, which must not read as "no transactions".
    if response.brokers.is_empty() {
        return Err(RequestError::Connection(
            "Metadata lists no brokers".to_owned(),
        ));
    }
    Ok(response)
}
