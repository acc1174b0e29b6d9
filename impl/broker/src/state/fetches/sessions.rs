//! Fetch sessions (KIP-227): after the first fetch, requests and responses contain only the partitions that changed.
//!
//! A session also tracks which partitions may have something to report, so an incremental fetch reads no idle partition.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{self, TopicPartition};
use fencepost_storage::{FileRange, RecentRange};
use indexmap::IndexMap;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::fetch_response::PartitionData;
use uuid::Uuid;

use crate::state::topics::MAX_TOPIC_NAME;

/// The epoch of a request that creates a session.
const INITIAL_EPOCH: i32 = 0;
/// The epoch of a request that has no session, or closes one.
const FINAL_EPOCH: i32 = -1;
/// Kafka's `MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`.
const MIN_EVICTION: Duration = Duration::from_secs(120);
/// The most partitions in all sessions together. Beyond it, clients fetch without a session.
const MAX_CACHED_PARTITIONS: usize = 500_000;

/// The session fields of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SessionRequest {
    pub(crate) session_id: i32,
    pub(crate) epoch: i32,
    /// Whether the request version identifies topics by ID.
    pub(crate) by_id: bool,
}

/// A partition as the request identifies it, by topic name or by topic ID.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub(crate) topic: types::TopicName,
    pub(crate) id: Uuid,
    pub(crate) partition: i32,
}

/// The fetch position and limit for one partition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Wanted {
    /// `None` for an unknown topic ID.
    pub(crate) at: Option<TopicPartition>,
    pub(crate) offset: i64,
    pub(crate) max_bytes: usize,
    pub(crate) leader_epoch: i32,
    /// Negative if the client does not check for truncation.
    pub(crate) last_fetched_epoch: i32,
}

/// Partitions in the order in which they are read.
pub(crate) type Partitions = IndexMap<Key, Wanted>;

/// The kind of a fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Context {
    Sessionless,
    /// Creates a session if the cache has space.
    Full {
        by_id: bool,
    },
    /// Valid while the session is at `epoch`.
    Incremental {
        id: i32,
        epoch: i32,
    },
}

/// One partition of a response.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PartitionResponse {
    /// Its records are empty, so that batches reach the socket without being copied.
    pub(crate) data: PartitionData,
    pub(crate) batches: Vec<Bytes>,
    /// The segment file from which they were read.
    pub(crate) file: Option<FileRange>,
    /// Batches that are sent from their file instead.
    pub(crate) recent: Option<RecentRange>,
}

impl PartitionResponse {
    pub(super) fn has_records(&self) -> bool {
        !self.batches.is_empty() || self.recent.is_some()
    }
}

impl From<PartitionData> for PartitionResponse {
    fn from(data: PartitionData) -> Self {
        Self {
            data,
            batches: Vec::new(),
            file: None,
            recent: None,
        }
    }
}

/// The content of a Fetch response.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct SessionResponse {
    pub(crate) error: Option<ResponseError>,
    pub(crate) session_id: i32,
    pub(crate) partitions: Vec<(Key, PartitionResponse)>,
}

impl SessionResponse {
    pub(super) fn rejected(error: ResponseError) -> Self {
        Self {
            error: Some(error),
            session_id: 0,
            partitions: Vec::new(),
        }
    }
}

/// A partition of a session.
#[derive(Debug)]
struct Cached {
    wanted: Wanted,
    /// Its position in the read order.
    rank: u64,
    /// The high watermark and log start offset that the client knows.
    reported: Option<(i64, i64)>,
    /// Whether the log changed after the current fetch began to read.
    is_touched: bool,
}

impl Cached {
    /// Records a read, and returns whether the response must include it. The first success after an error is included too.
    fn update(&mut self, read: &PartitionResponse) -> bool {
        let data = &read.data;
        let offsets =
            (data.error_code == 0).then_some((data.high_watermark, data.log_start_offset));
        std::mem::replace(&mut self.reported, offsets) != offsets
            || offsets.is_none()
            || read.has_records()
            || data.diverging_epoch.epoch >= 0
    }
}

#[derive(Debug, Default)]
struct Session {
    /// The epoch of the next request.
    epoch: i32,
    by_id: bool,
    created: Duration,
    used: Duration,
    partitions: HashMap<Key, Cached>,
    /// The partitions that may have something to report, by rank.
    active: BTreeMap<u64, Key>,
    last_rank: u64,
}

impl Session {
    fn touch(&mut self, key: &Key) {
        if let Some(cached) = self.partitions.get_mut(key) {
            cached.is_touched = true;
            self.active
                .entry(cached.rank)
                .or_insert_with(|| key.clone());
        }
    }

    /// Records a read of an incremental fetch, and returns whether the response must include it.
    fn update(&mut self, key: &Key, read: &PartitionResponse) -> bool {
        let data = &read.data;
        let Some(cached) = self.partitions.get_mut(key) else {
            return false;
        };
        if read.has_records() {
            // It goes last, so that no partition starves when every response is full.
            self.active.remove(&cached.rank);
            self.last_rank += 1;
            cached.rank = self.last_rank;
            self.active.insert(cached.rank, key.clone());
        } else if data.error_code == 0
            && cached.wanted.offset >= data.high_watermark
            && !cached.is_touched
        {
            self.active.remove(&cached.rank);
        }
        cached.update(read)
    }
}

/// The session cache.
#[derive(Debug, Default)]
pub(super) struct Sessions {
    /// `max.incremental.fetch.session.cache.slots`.
    slots: usize,
    open: BTreeMap<i32, Session>,
    subscribers: HashMap<TopicPartition, Vec<(i32, Key)>>,
    cached_partitions: usize,
}

impl Sessions {
    pub(super) fn new(slots: usize) -> Self {
        Self {
            slots,
            ..Self::default()
        }
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.slots);
    }

    /// Applies a request to its session. Returns the partitions of a full fetch; [`Self::start_read`] has those of an incremental one.
    /// After an error, the client sends a full fetch.
    pub(super) fn begin(
        &mut self,
        request: SessionRequest,
        partitions: Partitions,
        forgotten: &[Key],
        now: Duration,
    ) -> Result<(Context, Partitions), ResponseError> {
        let SessionRequest {
            session_id: id,
            epoch,
            by_id,
        } = request;
        if matches!(epoch, INITIAL_EPOCH | FINAL_EPOCH) {
            self.close(id);
            let context = if epoch == FINAL_EPOCH {
                Context::Sessionless
            } else {
                Context::Full { by_id }
            };
            return Ok((context, partitions));
        }
        let session = self
            .open
            .get_mut(&id)
            .ok_or(ResponseError::FetchSessionIdNotFound)?;
        if session.epoch != epoch {
            return Err(ResponseError::InvalidFetchSessionEpoch);
        }
        if session.by_id != by_id {
            return Err(ResponseError::FetchSessionTopicIdError);
        }
        let epoch = next_epoch(epoch);
        (session.epoch, session.used) = (epoch, now);
        for (key, wanted) in &partitions {
            self.subscribe(id, key, wanted);
        }
        for key in forgotten {
            self.unsubscribe(id, key);
        }
        if self.cached_partitions > MAX_CACHED_PARTITIONS || !is_cacheable(&partitions) {
            self.close(id);
            return Err(ResponseError::FetchSessionIdNotFound);
        }
        if self.open[&id].partitions.is_empty() {
            self.close(id);
            return Ok((Context::Sessionless, partitions));
        }
        Ok((Context::Incremental { id, epoch }, Partitions::new()))
    }

    /// The partitions that an incremental fetch has to read now.
    pub(super) fn start_read(&mut self, id: i32, epoch: i32) -> Partitions {
        let Some(session) = self.open.get_mut(&id).filter(|it| it.epoch == epoch) else {
            return Partitions::new();
        };
        let active = session.active.values().filter_map(|key| {
            let cached = session.partitions.get_mut(key)?;
            cached.is_touched = false;
            Some((key.clone(), cached.wanted.clone()))
        });
        active.collect()
    }

    /// Whether an append could still add something to the response.
    pub(super) fn may_wait(&self, context: Context, partitions: &Partitions) -> bool {
        match context {
            Context::Incremental { id, epoch } => {
                self.open.get(&id).is_some_and(|it| it.epoch == epoch)
            }
            Context::Sessionless | Context::Full { .. } => !partitions.is_empty(),
        }
    }

    /// Builds the response from the data of each partition. A new session gets the first free ID from `random` on.
    pub(super) fn end(
        &mut self,
        context: Context,
        partitions: Partitions,
        data: Vec<PartitionResponse>,
        (random, now): (u64, Duration),
    ) -> SessionResponse {
        let mut session_id = 0;
        if let Context::Full { by_id } = context
            && is_cacheable(&partitions)
            && self.make_space(partitions.len(), now)
        {
            session_id = self.free_id(random);
            self.open.insert(
                session_id,
                Session {
                    epoch: next_epoch(INITIAL_EPOCH),
                    by_id,
                    created: now,
                    used: now,
                    ..Session::default()
                },
            );
            for ((key, wanted), data) in partitions.iter().zip(&data) {
                self.subscribe(session_id, key, wanted).update(data);
            }
        }
        let mut partitions: Vec<_> = partitions.into_keys().zip(data).collect();
        if let Context::Incremental { id, epoch } = context {
            session_id = id;
            match self.open.get_mut(&id) {
                Some(session) if session.epoch == epoch => {
                    partitions.retain(|(key, data)| session.update(key, data))
                }
                Some(_) => {
                    return SessionResponse {
                        session_id,
                        ..SessionResponse::rejected(ResponseError::InvalidFetchSessionEpoch)
                    };
                }
                None => return SessionResponse::rejected(ResponseError::FetchSessionIdNotFound),
            }
        }
        SessionResponse {
            error: None,
            session_id,
            partitions,
        }
    }

    /// Records that a log changed, and returns the sessions that include it.
    pub(super) fn touch(&mut self, at: &TopicPartition) -> Vec<i32> {
        let subscribers = self.subscribers.get(at).into_iter().flatten();
        subscribers
            .filter_map(|(id, key)| {
                self.open.get_mut(id)?.touch(key);
                Some(*id)
            })
            .collect()
    }

    pub(super) fn touch_all(&mut self) {
        for (id, key) in self.subscribers.values().flatten() {
            self.open.entry(*id).and_modify(|it| it.touch(key));
        }
    }

    /// Adds a partition to an open session or updates it.
    fn subscribe(&mut self, id: i32, key: &Key, wanted: &Wanted) -> &mut Cached {
        let session = self.open.get_mut(&id).expect("the session is open");
        let cached = session.partitions.entry(key.clone()).or_insert_with(|| {
            self.cached_partitions += 1;
            session.last_rank += 1;
            Cached {
                wanted: Wanted {
                    at: None,
                    ..*wanted
                },
                rank: session.last_rank,
                reported: None,
                is_touched: false,
            }
        });
        // A topic ID keeps the name that it first resolved to, even after the topic is deleted.
        let at = cached.wanted.at.take().or_else(|| {
            let at = wanted.at.clone()?;
            self.subscribers
                .entry(at.clone())
                .or_insert_with(|| Vec::with_capacity(1))
                .push((id, key.clone()));
            Some(at)
        });
        cached.wanted = Wanted { at, ..*wanted };
        session.active.insert(cached.rank, key.clone());
        cached
    }

    fn unsubscribe(&mut self, id: i32, key: &Key) {
        if let Some(session) = self.open.get_mut(&id)
            && let Some(cached) = session.partitions.remove(key)
        {
            session.active.remove(&cached.rank);
            self.release(id, key, cached);
        }
    }

    fn close(&mut self, id: i32) {
        for (key, cached) in self
            .open
            .remove(&id)
            .into_iter()
            .flat_map(|it| it.partitions)
        {
            self.release(id, &key, cached);
        }
    }

    fn release(&mut self, id: i32, key: &Key, cached: Cached) {
        self.cached_partitions -= 1;
        if let Some(at) = cached.wanted.at
            && let Some(subscribers) = self.subscribers.get_mut(&at)
        {
            subscribers.retain(|it| (it.0, &it.1) != (id, key));
            if subscribers.is_empty() {
                self.subscribers.remove(&at);
            }
        }
    }

    /// Whether a session of `size` partitions fits. As in Kafka, it may evict an idle session, or an old one that is smaller.
    fn make_space(&mut self, size: usize, now: Duration) -> bool {
        let fits = |it: &Self| {
            it.open.len() < it.slots && it.cached_partitions + size <= MAX_CACHED_PARTITIONS
        };
        if fits(self) {
            return true;
        }
        let idle = self
            .open
            .iter()
            .min_by_key(|(_, it)| it.used)
            .filter(|(_, it)| now.saturating_sub(it.used) > MIN_EVICTION);
        let old = self
            .open
            .iter()
            .filter(|(_, it)| it.used.saturating_sub(it.created) > MIN_EVICTION);
        let smaller = old
            .min_by_key(|(_, it)| it.partitions.len())
            .filter(|(_, it)| it.partitions.len() < size);
        if let Some((id, _)) = idle.or(smaller) {
            self.close(*id);
        }
        fits(self)
    }

    /// A positive ID: 0 means that there is no session.
    fn free_id(&self, random: u64) -> i32 {
        let nth = |offset: u64| random.wrapping_add(offset) % (i32::MAX as u64) + 1;
        (0..)
            .filter_map(|offset| i32::try_from(nth(offset)).ok())
            .find(|id| !self.open.contains_key(id))
            .unwrap_or_default()
    }
}

/// Names that no topic can have are not cached, which bounds the memory per partition.
fn is_cacheable(partitions: &Partitions) -> bool {
    partitions
        .keys()
        .all(|it| it.topic.as_str().len() <= MAX_TOPIC_NAME)
}

/// Epochs wrap around, skipping the initial epoch.
fn next_epoch(epoch: i32) -> i32 {
    epoch.checked_add(1).unwrap_or(INITIAL_EPOCH + 1)
}

#[cfg(test)]
mod tests;
