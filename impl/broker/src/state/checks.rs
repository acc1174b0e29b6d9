//! Validation of Produce records against their topic's configs.
//!
//! It runs on the thread that read the request, because batches may be large or compressed. The node's thread never opens one.

use std::collections::HashMap;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{CheckedRecords, RecordRules};
use fencepost::types::Timestamp;
use fencepost_storage::compression::KafkaCodecs;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{ApiKey, ProduceRequest};
use kafka_protocol::protocol::Decodable;
use uuid::Uuid;

use super::lookups::Lookup;
use crate::clock::Shift;
use crate::protocol::apis::Api;
use crate::protocol::compression::CompressionConfig;
use crate::protocol::rejection::error_from_code;
use crate::protocol::split;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::security::authorization::authorizer::Authorizer;
use crate::security::session::Session;

const PRODUCE: i16 = 0;
/// The attributes byte of a batch, its codec bits and its transactional bit.
const ATTRIBUTES: usize = 22;
const COMPRESSION: u8 = 7;
const TRANSACTIONAL: u8 = 0x10;
/// Smaller uncompressed requests are cheap to validate.
const MANY_BYTES: usize = 256 << 10;
/// The most record errors (KIP-467) in one response.
const MAX_RECORD_ERRORS: usize = 10_000;

/// A request frame without its length prefix.
#[derive(Debug)]
pub struct Request {
    pub(crate) frame: Bytes,
    /// Present for a Produce request whose records have been validated.
    pub(crate) writes: Option<ValidatedProduce>,
    pub(crate) session: Arc<Session>,
    /// Set only in a cluster.
    pub(crate) lookup: Lookup,
}

impl Request {
    pub(crate) fn new(frame: Bytes, session: Arc<Session>) -> Self {
        Self {
            frame,
            writes: None,
            session,
            lookup: Lookup::default(),
        }
    }
}

impl From<Bytes> for Request {
    fn from(frame: Bytes) -> Self {
        Self::new(frame, Session::anonymous())
    }
}

/// A Produce request whose records have not been validated.
#[derive(Debug)]
pub struct Unchecked {
    frame: Bytes,
    request: ProduceRequest,
    version: i16,
    session: Arc<Session>,
    /// What a cluster member has added to a request that its node validates again.
    pub(crate) lookup: Lookup,
}

impl Unchecked {
    /// Decodes a Produce request.
    ///
    /// # Errors
    /// Returns the frame if it is another request, or one that the node will reject.
    pub fn read(frame: Bytes) -> Result<Self, Bytes> {
        Self::read_in(frame, &Session::anonymous())
    }

    /// As [`Self::read`], for a request of this session.
    pub(crate) fn read_in(frame: Bytes, session: &Arc<Session>) -> Result<Self, Bytes> {
        if !frame.starts_with(&PRODUCE.to_be_bytes()) {
            return Err(frame);
        }
        let read = || {
            let (head, mut body) = split(frame.clone()).ok()?;
            let api = Api::find(head.api_key, head.version)?;
            api.check(head.version, &body).ok()?;
            let request = ProduceRequest::decode(&mut body, head.version).ok()?;
            Some((request, head.version))
        };
        match read() {
            Some((request, version)) => Ok(Self {
                frame,
                request,
                version,
                session: Arc::clone(session),
                lookup: Lookup::default(),
            }),
            None => Err(frame),
        }
    }

    /// Whether validation is too slow for a thread that serves other connections.
    #[must_use]
    pub fn takes_long(&self) -> bool {
        self.frame.len() > MANY_BYTES || has_attribute(&self.request, COMPRESSION)
    }
}

/// Only the first batch of a partition counts, because validation rejects a second one.
fn has_attribute(request: &ProduceRequest, bits: u8) -> bool {
    let partitions = request.topic_data.iter().flat_map(|it| &it.partition_data);
    partitions
        .filter_map(|it| it.records.as_ref()?.get(ATTRIBUTES))
        .any(|it| it & bits != 0)
}

/// The transactional ID to authorize. The batches decide, not the presence of the ID (CVE-2018-17196).
pub(crate) fn transaction_of(request: &ProduceRequest) -> Option<Resource<'_>> {
    let id = request
        .transactional_id
        .as_ref()
        .map_or("", |it| it.as_str());
    has_attribute(request, TRANSACTIONAL).then_some(Resource::TransactionalId(id))
}

/// A Produce request and the result of its validation.
#[derive(Debug)]
pub(crate) struct ValidatedProduce {
    pub(crate) request: ProduceRequest,
    /// For each topic, the ID whose rules were applied. `None` for an unknown topic.
    pub(crate) topics: Vec<Option<Uuid>>,
    /// For each partition, in request order. `None` for an unknown or unauthorized topic.
    pub(crate) records: Vec<Option<Result<CheckedRecords, RejectedBatch>>>,
    /// The version of the ACLs, if they kept a batch from being validated.
    denied_at: Option<u64>,
}

/// A batch that does not reach its partition.
#[derive(Debug)]
pub(crate) struct RejectedBatch {
    pub(crate) error: ResponseError,
    pub(crate) message: Option<String>,
    /// The invalid records by index, if the rest are valid.
    pub(crate) records: Vec<(i32, ErrorCode)>,
}

impl From<ResponseError> for RejectedBatch {
    fn from(error: ResponseError) -> Self {
        Self {
            error,
            message: None,
            records: Vec::new(),
        }
    }
}

/// The validation rules of a node's topics. Clones share them across threads.
#[derive(Clone, Debug, Default)]
pub struct Checks {
    known: Arc<RwLock<Known>>,
}

type TopicRules = (RecordRules, CompressionConfig);

#[derive(Debug, Default)]
struct Known {
    ids: HashMap<String, Uuid>,
    rules: HashMap<Uuid, (Arc<str>, TopicRules)>,
    authorizer: Authorizer,
    shift: Shift,
}

impl Checks {
    /// Validates the records of a request. Unauthorized batches are not opened. `now` is the system time.
    #[must_use]
    pub fn check(&self, unchecked: Unchecked, now: Timestamp) -> Request {
        let validator = Validator {
            version: unchecked.version,
            frame_bytes: unchecked.frame.len(),
            now: self.read().shift.of(now),
            codecs: KafkaCodecs::for_request(),
            record_errors_left: MAX_RECORD_ERRORS,
        };
        let access = Access::new(
            &self.read().authorizer,
            &unchecked.session,
            ApiKey::Produce,
            now,
        );
        Request {
            writes: Some(self.writes(unchecked.request, &access, validator)),
            frame: unchecked.frame,
            session: unchecked.session,
            lookup: unchecked.lookup,
        }
    }

    /// Whether a topic of the request sets `compression.type`, which can make even a small request slow.
    pub(crate) fn may_recompress(&self, unchecked: &Unchecked) -> bool {
        let topics = unchecked.request.topic_data.iter();
        let mut rules = topics.filter_map(|it| self.rules(&it.name, it.topic_id));
        rules.any(|(.., (_, compression))| compression.rules.codec.is_some())
    }

    fn writes(
        &self,
        request: ProduceRequest,
        access: &Access,
        mut validator: Validator,
    ) -> ValidatedProduce {
        let (version, mut denied_at) = (access.authorizer().version(), None);
        let may_transact = transaction_of(&request).is_none_or(|it| access.allows(it));
        let (mut topics, mut records) = (Vec::new(), Vec::new());
        for topic in &request.topic_data {
            // The lock is released before validation, so that the node never waits for it.
            let known = self.rules(&topic.name, topic.topic_id);
            topics.push(known.as_ref().map(|(id, ..)| *id));
            let rules = known.and_then(|(_, name, rules)| {
                if may_transact && access.allows(Resource::Topic(&name)) {
                    return Some(rules);
                }
                // The handler reports the denial.
                denied_at = Some(version);
                None
            });
            for data in &topic.partition_data {
                let given = data.records.clone().unwrap_or_default();
                records.push(rules.map(|rules| validator.validate(given, &rules)));
            }
        }
        ValidatedProduce {
            request,
            topics,
            records,
            denied_at,
        }
    }

    /// Whether a batch that was not validated may have become authorized since.
    pub(crate) fn has_stale_denial(&self, writes: &ValidatedProduce) -> bool {
        writes
            .denied_at
            .is_some_and(|it| it != self.read().authorizer.version())
    }

    fn rules(&self, name: &str, id: Uuid) -> Option<(Uuid, Arc<str>, TopicRules)> {
        let known = self.read();
        let id = match id.is_nil() {
            true => *known.ids.get(name)?,
            false => id,
        };
        known
            .rules
            .get(&id)
            .map(|(name, rules)| (id, Arc::clone(name), *rules))
    }

    pub(crate) fn set_rules(
        &self,
        name: &str,
        id: Uuid,
        rules: RecordRules,
        compression: CompressionConfig,
    ) {
        let mut known = self.write();
        known.ids.insert(name.to_owned(), id);
        known.rules.insert(id, (name.into(), (rules, compression)));
    }

    pub(crate) fn forget(&self, name: &str, id: Uuid) {
        let mut known = self.write();
        known.ids.remove(name);
        known.rules.remove(&id);
    }

    pub(crate) fn set_authorizer(&self, authorizer: &Authorizer) {
        self.write().authorizer = authorizer.clone();
    }

    pub(crate) fn set_shift(&self, shift: Shift) {
        self.write().shift = shift;
    }

    // No update can panic half-way, so a poisoned lock is safe to use.
    fn read(&self) -> RwLockReadGuard<'_, Known> {
        self.known.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Known> {
        self.known.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Validates the batches of one request, within limits that they share.
struct Validator {
    version: i16,
    frame_bytes: usize,
    now: Timestamp,
    codecs: KafkaCodecs,
    record_errors_left: usize,
}

impl Validator {
    fn validate(
        &mut self,
        mut records: Bytes,
        (rules, compression): &TopicRules,
    ) -> Result<CheckedRecords, RejectedBatch> {
        if records.len() < self.frame_bytes / 2 {
            // A slice would keep the whole frame in memory for as long as the log caches the batch.
            records = Bytes::copy_from_slice(&records);
        }
        self.codecs.set_levels(compression.levels);
        let result = CheckedRecords::validate(
            records,
            self.version,
            rules,
            &compression.rules,
            &self.codecs,
            self.now,
        );
        result.map_err(|rejection| {
            let count = rejection.record_errors.len().min(self.record_errors_left);
            self.record_errors_left -= count;
            RejectedBatch {
                error: error_from_code(rejection.reason.code()),
                message: rejection.message,
                records: rejection.record_errors[..count].to_vec(),
            }
        })
    }
}

#[cfg(test)]
mod tests;
