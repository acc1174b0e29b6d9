//! Fetch: offsets, byte limits, sessions and waiting. An incremental fetch must amount to the full fetch that it stands for.

use std::collections::BTreeMap;

use fencepost::batch::scan;
use fencepost_codec::ErrorCode;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::fetch_request::FetchPartition;
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::{FetchRequest, FetchResponse};

use super::records::Comparison;
use super::request::Request;
use super::view::{SLACK, Verdict, View, WRONG_RESPONSE, ensure, same_parts};
use crate::reference::{Batch, Bounds, TopicRef};

const WRONG_WAIT: &str = "wrong-wait";
/// The longest that a simulated worker takes to read one partition's segments, in milliseconds.
const SEGMENT_READ: i64 = 4;

/// What a client has requested in its session, and the last result for each partition.
#[derive(Debug, Default)]
pub(super) struct FetchSession(BTreeMap<(TopicRef, i32), (FetchPartition, PartitionData)>);

struct Fetch<'a> {
    view: &'a View<'a>,
    request: &'a Request,
    is_read_committed: bool,
}

/// What a partition had for a fetch.
#[derive(Default)]
struct Available {
    /// The size of the first batch, if it was readable when the request arrived.
    bytes: Option<usize>,
    /// When that batch became readable.
    since: Option<i64>,
}

impl FetchSession {
    pub(super) fn check(
        &mut self,
        view: &View<'_>,
        request: &Request,
        fetch: &FetchRequest,
        response: &FetchResponse,
    ) -> Verdict {
        if response.error_code != 0 {
            ensure!(
                response.error_code == ResponseError::FetchSessionIdNotFound.code(),
                WRONG_RESPONSE,
                "{} for a valid session",
                ErrorCode(response.error_code)
            );
            return Ok(());
        }
        let is_incremental = fetch.session_epoch > 0;
        self.update(fetch, is_incremental);
        let results = Vec::from_iter(response.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|it| {
                (
                    (
                        TopicRef::new(&topic.topic, topic.topic_id),
                        it.partition_index,
                    ),
                    it,
                )
            })
        }));
        let expected = self
            .0
            .keys()
            .filter(|key| !is_incremental || results.iter().any(|it| it.0 == **key));
        same_parts(expected, results.iter().map(|it| &it.0))?;
        if is_incremental && results.len() < self.0.len() {
            view.reach("incremental fetch");
        }
        let max_bytes = view
            .conditions
            .fetch_max_bytes
            .min(fetch.max_bytes as usize);
        let (mut batches, mut total) = (BTreeMap::new(), 0);
        for (key, data) in &results {
            let records = data.records.clone().unwrap_or_default();
            let (wanted, last) = self.0.get_mut(key).expect("the parts are the same");
            let parsed = Vec::from_iter(scan(records.clone()).batches.into_iter().map(Batch::new));
            ensure!(
                parsed.iter().map(Batch::bytes).sum::<usize>() == records.len(),
                WRONG_RESPONSE,
                "the records of {key:?} are corrupt"
            );
            // KIP-74: only the first batch of a response may exceed the limits.
            let is_exempt = records.is_empty() || total == 0 && parsed.len() == 1;
            total += records.len();
            ensure!(
                is_exempt
                    || records.len() <= wanted.partition_max_bytes as usize && total <= max_bytes,
                WRONG_RESPONSE,
                "{} bytes of {key:?} exceed its limit of {} or the total of {max_bytes}",
                records.len(),
                wanted.partition_max_bytes
            );
            *last = (*data).clone().with_records(None);
            batches.insert(key, parsed);
        }
        let check = Fetch {
            view,
            request,
            is_read_committed: fetch.isolation_level == 1,
        };
        let limits: usize = self
            .0
            .values()
            .map(|it| it.0.partition_max_bytes as usize)
            .sum();
        let mut ready_at = request.arrived + i64::from(fetch.max_wait_ms);
        for (key, (wanted, data)) in &self.0 {
            let batches = batches.get(key);
            let available = check.partition(key, wanted, data, batches.map(Vec::as_slice))?;
            let fits =
                |bytes| bytes <= wanted.partition_max_bytes as usize && total + limits <= max_bytes;
            let is_starved = batches.is_none_or(Vec::is_empty)
                && available.bytes.is_some_and(|it| total == 0 || fits(it));
            ensure!(
                !is_starved,
                WRONG_RESPONSE,
                "a fetch at offset {} of {key:?} returns none of its records",
                wanted.fetch_offset
            );
            ready_at = ready_at.min(
                available
                    .since
                    .filter(|_| fetch.min_bytes <= 1)
                    .unwrap_or(i64::MAX),
            );
        }
        let waited = view.now - request.arrived;
        let is_calm = view.conditions.is_fast && view.conditions.stable_since < request.arrived;
        // If the response's limit may not fit two partitions' reads, each of hundreds of partitions is read by a job of its own.
        let reading = SEGMENT_READ * self.0.len() as i64;
        let delay = view.now - ready_at.max(request.arrived);
        ensure!(
            !is_calm || delay <= SLACK + reading,
            WRONG_WAIT,
            "a fetch of {} partitions waits {waited} ms, until {delay} ms after it could complete",
            self.0.len()
        );
        let may_wait = total == 0
            && fetch.min_bytes > 0
            && !self.0.is_empty()
            && results
                .iter()
                .all(|it| it.1.error_code == 0 && it.1.diverging_epoch.epoch < 0);
        ensure!(
            !may_wait || waited >= fetch.max_wait_ms.into(),
            WRONG_WAIT,
            "an empty fetch waits {waited} of {} ms",
            fetch.max_wait_ms
        );
        Ok(())
    }

    fn update(&mut self, fetch: &FetchRequest, is_incremental: bool) {
        if !is_incremental {
            self.0.clear();
        }
        for topic in &fetch.topics {
            for wanted in &topic.partitions {
                let key = (
                    TopicRef::new(&topic.topic, topic.topic_id),
                    wanted.partition,
                );
                let unreported = || {
                    (
                        wanted.clone(),
                        PartitionData::default().with_high_watermark(-1),
                    )
                };
                self.0.entry(key).or_insert_with(unreported).0 = wanted.clone();
            }
        }
        for topic in &fetch.forgotten_topics_data {
            for partition in &topic.partitions {
                self.0
                    .remove(&(TopicRef::new(&topic.topic, topic.topic_id), *partition));
            }
        }
    }
}

impl Fetch<'_> {
    /// `batches` is `None` if the response omits the partition, which claims that `data` still holds.
    fn partition(
        &self,
        key: &(TopicRef, i32),
        wanted: &FetchPartition,
        data: &PartitionData,
        batches: Option<&[Batch]>,
    ) -> Verdict<Available> {
        let (view, since, offset, code) = (
            self.view,
            self.request.since,
            wanted.fetch_offset,
            data.error_code,
        );
        ensure!(
            batches.is_some() || code == 0,
            WRONG_RESPONSE,
            "a session omits {key:?} after an error"
        );
        let Some((topic, log)) = view.partition(&key.0, key.1, since, code)? else {
            return Ok(Available::default());
        };
        view.check_leader_epoch(self.request, topic, wanted.current_leader_epoch, code)?;
        let (before, after) = (log.bounds.at(since), log.bounds.latest());
        let is_right = match ResponseError::try_from_code(code) {
            None if data.diverging_epoch.epoch >= 0 => {
                log.from(offset - 1).first().is_none_or(|it| {
                    it.position > since || it.batch.leader_epoch() > wanted.last_fetched_epoch
                })
            }
            None => (before.start..=after.end).contains(&offset),
            Some(ResponseError::OffsetOutOfRange) => !(after.start..=before.end).contains(&offset),
            Some(ResponseError::CorruptMessage | ResponseError::KafkaStorageError) => {
                view.conditions.is_corrupt
            }
            Some(_) => true,
        };
        ensure!(
            is_right,
            WRONG_RESPONSE,
            "{} and {:?} for offset {offset} of {key:?}, which went from {before:?} to {after:?}",
            ErrorCode(code),
            data.diverging_epoch
        );
        if code != 0 || data.diverging_epoch.epoch >= 0 {
            return Ok(Available::default());
        }
        let occurred =
            |field: fn(&Bounds) -> i64, value| log.bounds.since(since).any(|it| field(it) == value);
        let is_right = occurred(|it| it.end, data.high_watermark)
            && (self.request.version < 5 || occurred(|it| it.start, data.log_start_offset))
            && (batches.is_none() || occurred(|it| it.stable, data.last_stable_offset));
        ensure!(
            is_right,
            WRONG_RESPONSE,
            "{key:?} went from {before:?} to {after:?}, but a fetch reports the start {}, the last stable offset {} and the high watermark {}",
            data.log_start_offset,
            data.last_stable_offset,
            data.high_watermark
        );
        let comparison = Comparison {
            view,
            topic,
            partition: key.1,
            log,
        };
        let batches = batches.unwrap_or_default();
        comparison.check(offset, batches)?;
        let bound = if self.is_read_committed {
            data.last_stable_offset
        } else {
            data.high_watermark
        };
        ensure!(
            batches.last().is_none_or(|it| it.next() <= bound),
            WRONG_RESPONSE,
            "a fetch of {key:?} returns records at or after offset {bound}"
        );
        if self.is_read_committed {
            comparison.check_aborted(
                batches,
                data.aborted_transactions.as_deref().unwrap_or_default(),
            )?;
        }
        let Some(first) = comparison.first_retained(offset).map(|it| &it.batch) else {
            return Ok(Available::default());
        };
        let is_readable = |it: &&Bounds| first.next() <= it.readable(self.is_read_committed);
        // An earlier batch that compaction has not removed yet may be larger.
        let bytes = if topic.was_compacted() {
            usize::MAX
        } else {
            first.bytes()
        };
        Ok(Available {
            bytes: is_readable(&before).then_some(bytes),
            since: log.bounds.since(since).find(is_readable).map(|it| it.time),
        })
    }
}
