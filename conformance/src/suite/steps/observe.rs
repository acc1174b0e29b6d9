//! Reads a case's results as an application would, for the verdict on the guarantees.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, SystemTime};

use fencepost_client::{Batch, BatchView, ErrorCode, Producer};
use fencepost_spec::types::PartitionIndex;
use kafka_protocol::messages::ApiKey;

use super::{coordinator, group};
use crate::oracle::{DATA_PARTITIONS, OFFSETS};
use crate::suite::context::{Outcome, SendMode, Stop, TestContext};
use crate::suite::guarantees::{Guarantee, Read, Violation};

/// Bounds a Fetch loop, far above what a case needs.
pub(super) const MAX_FETCHES: usize = 200;
/// The value of a plain record behind all transactions. The cases' own values fit in a byte.
const SENTINEL: i64 = 1000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A missing record or a blocked consumer counts only after this many earlier reads, however much time has passed.
const MIN_READS: u32 = 3;
const MAX_FAILURES: u32 = 10;

/// What the final reads lack.
pub(crate) enum Missing {
    /// These violations, if any, remained for the whole timeout.
    Overdue(Vec<Violation>),
    /// This one remained, but waiting longer might have resolved it.
    NotAwaited(Violation),
}

/// Aborts what the case left open, and reads until nothing is outstanding or `timeout` has passed. `may_give_up` tells whether a
/// guarantee is worth no more than this number of reads.
pub(crate) fn outcome(
    s: &mut TestContext,
    timeout: Duration,
    may_give_up: impl Fn(Guarantee, u32) -> bool,
) -> Result<Missing, Stop> {
    if !s.history.is_judged() {
        return Ok(Missing::Overdue(Vec::new()));
    }
    s.faults.heal(&mut s.oracle)?;
    s.stop_comparing();
    s.set_mode(SendMode::Retrying);
    s.router.reset();
    let deadline = Instant::now() + timeout;
    s.router.set_deadline(deadline);
    let missing = read_until(s, deadline, &may_give_up)?;
    // If this fails, the blocked consumer remains the only evidence.
    if find_reopened_commits(s, deadline, &may_give_up).is_err() {
        s.router.reset();
    }
    Ok(missing)
}

/// A restart may have reopened a committed transaction, which then blocks consumers as a lost marker does. A new producer instance
/// tells them apart: it aborts an open transaction, and consumers then skip the committed records.
fn find_reopened_commits(
    s: &mut TestContext,
    deadline: Instant,
    may_give_up: impl Fn(Guarantee, u32) -> bool,
) -> Outcome {
    if !s.history.is_blocked_after_restart() {
        return Ok(());
    }
    s.router
        .set_deadline(deadline.max(Instant::now() + s.router.timeout()));
    for _ in 0..2 {
        s.producers.switch();
        if s.history.has_committed(s.producers.model_id()) {
            coordinator::init(s)?;
        }
    }
    // The earlier reads have already judged the hang.
    let is_hang = |guarantee| guarantee == Guarantee::NoHangingTransaction;
    let missing = read_until(s, deadline, |guarantee, reads| match is_hang(guarantee) {
        true => reads > MIN_READS,
        false => may_give_up(guarantee, reads),
    })?;
    if let Missing::Overdue(violations) = missing {
        let losses = violations.into_iter().filter(|it| !is_hang(it.guarantee));
        losses.for_each(|violation| s.history.add(violation));
    }
    Ok(())
}

/// Reads until nothing is outstanding, the deadline has passed, or `may_give_up` allows it for all that is outstanding.
fn read_until(
    s: &mut TestContext,
    deadline: Instant,
    may_give_up: impl Fn(Guarantee, u32) -> bool,
) -> Result<Missing, Stop> {
    let (mut round, mut failures) = (0, 0);
    loop {
        // Only reads that begin after the deadline can convict, however long this thread was suspended.
        let is_last = round >= MIN_READS && Instant::now() >= deadline;
        if let Err(stop) = read_everything(s, round) {
            // A failed read may have been retried for long already.
            if failures == MAX_FAILURES || failures > 0 && Instant::now() >= deadline {
                return Err(stop);
            }
            failures += 1;
            s.router.reset();
        } else {
            let mut outstanding = s.history.outstanding();
            if is_last || outstanding.is_empty() {
                return Ok(Missing::Overdue(outstanding));
            }
            if outstanding
                .iter()
                .all(|it| may_give_up(it.guarantee, round + 1))
            {
                return Ok(Missing::NotAwaited(outstanding.swap_remove(0)));
            }
            (round, failures) = (round + 1, 0);
        }
        std::thread::sleep(POLL_INTERVAL * round.max(failures).min(10));
    }
}

/// Reads the active partition until its timed-out transaction no longer blocks consumers. This cannot wait for the final reads,
/// because the case's next request may end the transaction.
pub(super) fn await_release(s: &mut TestContext, overdue: Instant) -> Outcome {
    let partition = PartitionIndex(s.topics.index());
    let mut reads = 0;
    while s.history.is_judged() {
        let is_last = reads >= MIN_READS && Instant::now() >= overdue;
        reads += 1;
        consume(s, usize::MAX, POLL_INTERVAL)?;
        match s.history.blocked(partition) {
            Some(violation) if is_last => s.history.add(violation),
            Some(_) => {
                std::thread::sleep(POLL_INTERVAL);
                continue;
            }
            None => {}
        }
        break;
    }
    Ok(())
}

fn read_everything(s: &mut TestContext, round: u32) -> Outcome {
    for _ in 0..2 {
        s.producers.switch();
        if s.history.is_unfinished(s.producers.model_id()) {
            coordinator::init(s)?;
        }
    }
    for index in 0..DATA_PARTITIONS {
        s.topics.select(index);
        if !s.history.must_read(PartitionIndex(index)) {
            continue;
        }
        if round == 1 {
            append_sentinel(s)?;
        }
        // A broker may return nothing to a Fetch that does not wait, which would hide an aborted read.
        let max_wait = (POLL_INTERVAL * round.min(5)).max(Duration::from_millis(1));
        // A consumer may resume at any offset, and needs the aborted transactions that began before it.
        consume(s, 1, max_wait)?;
        consume(s, usize::MAX, max_wait)?;
    }
    if s.history.must_read(OFFSETS) && s.features.supports(ApiKey::OffsetFetch, 7) {
        s.topics.select(0);
        let mut response = group::offset_fetch(s, true)?;
        // For a group without offsets, kfake returns this error where Kafka returns offset -1.
        if response.error == ErrorCode::GROUP_ID_NOT_FOUND {
            (response.error, response.offset) = (ErrorCode::NONE, -1);
        }
        if response.error != ErrorCode::UNSTABLE_OFFSET_COMMIT {
            succeeded("OffsetFetch", response.error)?;
        }
        s.history.offset_fetch(true, response);
    }
    Ok(())
}

/// A consumer that receives this record is not blocked, whatever offsets the broker reports.
fn append_sentinel(s: &mut TestContext) -> Outcome {
    let version = s.features.require(ApiKey::Produce, 11)?;
    let mut batch = Batch::transactional(Producer::NONE, -1, &SENTINEL.to_string());
    batch.transactional = false;
    let partition = s.topics.partition();
    let records = batch.encode_at(SystemTime::now());
    let error = s.retry(|router| {
        let leader = router.leader(&partition)?;
        Ok(leader
            .produce_bytes(version, None, &partition, records.clone())?
            .error)
    })?;
    succeeded("Produce", error)
}

/// Reads the active partition with `read_committed`, using at most `limit` batches of each response.
pub(super) fn consume(s: &mut TestContext, limit: usize, max_wait: Duration) -> Outcome {
    let mut read = Read::default();
    let partition = s.topics.partition();
    for _ in 0..MAX_FETCHES {
        let from = read.position;
        let mut response =
            s.retry(|router| router.leader(&partition)?.poll(&partition, from, max_wait))?;
        if response.error != ErrorCode::NONE {
            return Err(Stop::Unclear(format!(
                "Fetch keeps returning {}",
                response.error
            )));
        }
        let batches = &mut response.batches;
        batches.retain(|batch| batch.last_offset >= read.position);
        batches.truncate(limit);
        read.records
            .extend(delivered(batches, &response.aborted.unwrap_or_default()));
        let (stable, end) = (response.last_stable_offset, response.high_watermark);
        read.position = batches
            .last()
            .map_or(read.position, |last| last.last_offset.saturating_add(1));
        if batches.is_empty() || read.position == end {
            let mut values = Vec::from_iter(read.records.iter().map(|(_, value)| *value));
            read.is_complete = read.position.max(stable) >= end || values.contains(&SENTINEL);
            values.retain(|value| *value != SENTINEL);
            let index = s.topics.index();
            let manner = if limit == 1 { ", batch by batch" } else { "" };
            let text = format!(
                "Fetch read_committed partition {index}{manner} -> records {values:?}, last stable offset {stable}, high watermark {end}"
            );
            s.history.fetch(text, PartitionIndex(index), read);
            return Ok(());
        }
    }
    Err(Stop::Unclear("Fetch never reaches the log end".to_owned()))
}

/// The offsets and values that a `read_committed` consumer hands to the application. It drops the records of a listed producer
/// from the listed offset until that producer's abort marker.
pub(crate) fn delivered(batches: &[BatchView], aborted: &[(i64, i64)]) -> Vec<(i64, i64)> {
    let mut waiting = aborted.to_vec();
    let mut dropping = BTreeSet::new();
    let mut records = Vec::new();
    for batch in batches {
        let begun = waiting.extract_if(.., |(_, first)| *first <= batch.last_offset);
        dropping.extend(begun.map(|(producer, _)| producer));
        if batch.control.is_some_and(|marker| !marker.committed) {
            dropping.remove(&batch.producer.id);
        } else if !(batch.transactional && dropping.contains(&batch.producer.id)) {
            records.extend(batch.records.iter().map(|record| {
                let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
                (record.offset, value.parse().unwrap_or(-1))
            }));
        }
    }
    records
}

fn succeeded(api: &str, error: ErrorCode) -> Outcome {
    if error != ErrorCode::NONE {
        return Err(Stop::Unclear(format!("{api} returns {error}")));
    }
    Ok(())
}
