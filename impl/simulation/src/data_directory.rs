//! Checks the files of an idle broker against the reference model and the topic configs. Responses do not show whether the journal
//! is reused, segments roll, indexes are usable, or retention and compaction free any space.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Buf;
use fencepost::batch::scan;
use fencepost_storage::{Config, Disk, Position, SimDisk};
use itertools::Itertools;

use crate::monitor::{Failure, RETENTION_DELAY_MS, ensure};
use crate::reference::{Batch, Log, Reference, Topic, number};

/// A file differs from the committed journal, or violates a topic config.
const WRONG_FILE: &str = "wrong-file";
/// Something is still on disk that should have been deleted.
const UNRECLAIMED: &str = "unreclaimed-space";

type Verdict = Result<(), Failure>;

/// The broker settings that the files depend on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub segment_bytes: i64,
    /// Whether one compaction pass can index every key.
    pub compacts_at_once: bool,
}

struct Segment {
    path: String,
    base: i64,
    batches: Vec<Batch>,
    index: Vec<u8>,
    time_index: Vec<u8>,
}

impl Segment {
    fn read(disk: &SimDisk, path: &str, base: i64) -> Result<Self, Failure> {
        let read = |extension| {
            let path = format!("{path}.{extension}");
            let bytes = disk
                .open(&path)
                .and_then(|it| it.read_vec(it.len()? as usize, 0));
            bytes.map_err(|error| (WRONG_FILE, format!("{path}: {error}")))
        };
        let log = read("log")?;
        let length = log.len() as i64;
        let segment = Self {
            path: path.to_owned(),
            base,
            batches: Vec::from_iter(scan(log.into()).batches.into_iter().map(Batch::new)),
            index: read("index")?,
            time_index: read("timeindex")?,
        };
        ensure!(
            segment.bytes() == length,
            WRONG_FILE,
            "{path}.log has {length} bytes, of which {} are batches",
            segment.bytes()
        );
        Ok(segment)
    }

    fn bytes(&self) -> i64 {
        self.batches.iter().map(|it| it.bytes() as i64).sum()
    }
}

pub(crate) fn check(disk: &SimDisk, reference: &Reference, limits: Limits) -> Verdict {
    let paths = Vec::from_iter(disk.files().into_iter().map(|it| it.0));
    let journal = paths.iter().filter(|it| it.starts_with("journal/"));
    ensure!(
        journal.clone().count() <= 3,
        UNRECLAIMED,
        "the journal has more than two files and a spare: {:?}",
        journal.collect_vec()
    );
    let mut directories = BTreeMap::<&str, Vec<&str>>::new();
    for path in &paths {
        if let Some((directory, name)) = path.rsplit_once('/')
            && directory.starts_with("topics/")
        {
            directories.entry(directory).or_default().push(name);
        }
    }
    for topic in reference.live() {
        for (partition, log) in topic.logs.iter().enumerate() {
            let directory = format!("topics/{}-{partition}", topic.id);
            let mut names = directories.remove(directory.as_str()).unwrap_or_default();
            // The cleaner may still be replacing segments.
            names.retain(|it| limits.compacts_at_once || !it.ends_with(".log.deleted"));
            let stored = StoredLog {
                topic,
                log,
                segments: segments(disk, &directory, &names)?,
                limits,
            };
            stored
                .check(reference.defaults.latest())
                .map_err(|(property, why)| {
                    (property, format!("{}-{partition}: {why}", topic.name))
                })?;
        }
    }
    ensure!(
        directories.is_empty(),
        UNRECLAIMED,
        "{:?} belong to no partition",
        directories.keys()
    );
    Ok(())
}

fn segments(disk: &SimDisk, directory: &str, names: &[&str]) -> Result<Vec<Segment>, Failure> {
    let mut segments = Vec::new();
    for name in names.iter().sorted() {
        let (stem, extension) = name.split_once('.').unwrap_or((name, ""));
        let Ok(base) = stem.parse() else { continue };
        if extension == "log" {
            segments.push(Segment::read(disk, &format!("{directory}/{stem}"), base)?);
        }
        let is_of_segment = ["log", "index", "timeindex", "txnindex"].contains(&extension)
            && names.contains(&format!("{stem}.log").as_str());
        ensure!(
            is_of_segment || extension == "snapshot",
            UNRECLAIMED,
            "{directory}/{name} belongs to no segment"
        );
    }
    let snapshots = names.iter().filter(|it| it.ends_with(".snapshot")).count();
    ensure!(
        snapshots <= segments.len() + 2,
        UNRECLAIMED,
        "{directory} has {snapshots} producer snapshots for {} segments",
        segments.len()
    );
    Ok(segments)
}

struct StoredLog<'a> {
    topic: &'a Topic,
    log: &'a Log,
    segments: Vec<Segment>,
    limits: Limits,
}

impl StoredLog<'_> {
    fn check(&self, defaults: &Config) -> Verdict {
        let config = self.topic.configs.latest();
        let has_policy = |name| {
            let policy = config.get("cleanup.policy");
            policy.map_or("delete", String::as_str).contains(name)
        };
        // Otherwise a segment may have been written under any of several configs.
        let is_fixed = self.topic.configs.since(Position(0)).all(|it| it == config);
        let is_intact = !self.topic.was_compacted() && !self.topic.is_internal();
        self.check_contents(is_intact)?;
        for (at, segment) in self.segments.iter().enumerate() {
            let interval = number(config, "index.interval.bytes").unwrap_or(4096);
            let is_compacted = !is_intact && segment.index.len() == 8 * segment.batches.len();
            check_index(segment, (is_fixed && !is_compacted).then_some(interval))?;
            check_time_index(segment, at + 1 < self.segments.len())?;
        }
        if is_fixed && is_intact {
            self.check_rolls(config, defaults)?;
        }
        let bounds = self.log.bounds.latest();
        if bounds.stable < bounds.end {
            return Ok(());
        }
        if has_policy("delete") && !self.topic.is_internal() {
            let limit = [config, defaults].map(|it| number(it, "retention.bytes"));
            self.check_size(limit[0].or(limit[1]).filter(|it| *it >= 0))?;
        }
        if has_policy("compact") && self.limits.compacts_at_once {
            let ratio = config.get("min.cleanable.dirty.ratio");
            self.check_compaction(ratio.and_then(|it| it.parse().ok()).unwrap_or(0.5))?;
        }
        Ok(())
    }

    fn check_contents(&self, is_intact: bool) -> Verdict {
        let bounds = self.log.bounds.latest();
        for (segment, next) in self.segments.iter().tuple_windows() {
            ensure!(
                next.base > bounds.start,
                UNRECLAIMED,
                "{} is below the log start offset {}",
                segment.path,
                bounds.start
            );
            ensure!(
                segment
                    .batches
                    .iter()
                    .all(|it| segment.base <= it.base() && it.next() <= next.base),
                WRONG_FILE,
                "{} has offsets of another segment",
                segment.path
            );
        }
        let stored = self.segments.iter().flat_map(|it| &it.batches);
        let stored = stored.filter(|it| it.next() > bounds.start);
        let committed = self.log.from(bounds.start).iter().map(|it| &it.batch);
        let is_complete = match is_intact {
            true => (stored.map(|it| it.raw.bytes())).eq(committed.map(|it| it.raw.bytes())),
            false => stored.last().map(Batch::next) == committed.last().map(Batch::next),
        };
        ensure!(
            is_complete,
            WRONG_FILE,
            "the segments do not hold the batches of {bounds:?}"
        );
        Ok(())
    }

    /// As in Kafka's `LogSegment.shouldRoll`, a batch begins a new segment if and only if it exceeds a limit.
    fn check_rolls(&self, config: &Config, defaults: &Config) -> Verdict {
        let limit = |name, default| number(config, name).unwrap_or(default);
        let bytes = limit("internal.segment.bytes", self.limits.segment_bytes);
        let (ms, index_bytes) = (
            limit("segment.ms", i64::MAX),
            limit("segment.index.bytes", i64::MAX),
        );
        let retention = number(config, "retention.ms").or_else(|| number(defaults, "retention.ms"));
        // A segment whose timestamps are past retention rolls too, or each append would make it young again.
        let is_past_retention = |batches: &[Batch], next: &Batch| {
            let appended = self
                .log
                .bounds
                .at(self.log.from(next.base())[0].position)
                .time;
            let newest = batches.iter().map(Batch::max_timestamp).max().unwrap_or(0);
            retention.is_some_and(|ms| ms >= 0 && appended + RETENTION_DELAY_MS - newest > ms)
        };
        let fits = |before: &[Batch], batch: &Batch| {
            before.first().is_none_or(|first| {
                let size: usize = before.iter().chain([batch]).map(Batch::bytes).sum();
                size as i64 <= bytes && batch.max_timestamp() - first.max_timestamp() <= ms
            })
        };
        for (at, segment) in self.segments.iter().enumerate() {
            let batches = &segment.batches;
            ensure!(
                (0..batches.len()).all(|it| fits(&batches[..it], &batches[it]))
                    && segment.index.len().max(segment.time_index.len()) as i64 <= index_bytes,
                WRONG_FILE,
                "{} has not rolled under {config:?}",
                segment.path
            );
            let next = self.segments.get(at + 1).and_then(|it| it.batches.first());
            let has_full_index =
                segment.index.len().max(segment.time_index.len() + 16) as i64 + 8 > index_bytes;
            ensure!(
                has_full_index
                    || next.is_none_or(|it| !fits(batches, it) || is_past_retention(batches, it)),
                WRONG_FILE,
                "{} has rolled early under {config:?}",
                segment.path
            );
        }
        Ok(())
    }

    fn check_size(&self, limit: Option<i64>) -> Verdict {
        let rest: i64 = self.segments.iter().skip(1).map(Segment::bytes).sum();
        ensure!(
            limit.is_none_or(|it| rest < it),
            UNRECLAIMED,
            "{rest} bytes follow the oldest segment, and retention.bytes is {limit:?}"
        );
        Ok(())
    }

    /// The clean section has no aborted record and no key twice, so the dirty section begins at the first such record or earlier.
    fn check_compaction(&self, max_ratio: f64) -> Verdict {
        let closed = &self.segments[..self.segments.len().saturating_sub(1)];
        let (mut keys, start) = (BTreeSet::new(), self.log.bounds.latest().start);
        let first_dirty = closed.iter().position(|segment| {
            let data = segment
                .batches
                .iter()
                .filter(|it| !it.raw.header().is_control);
            let mut records = data
                .flat_map(Batch::records)
                .filter(|it| it.offset >= start);
            records.any(|record| {
                self.log.from(record.offset)[0].is_aborted()
                    || record.key.as_ref().is_some_and(|it| !keys.insert(it))
            })
        });
        let bytes = |segments: &[Segment]| segments.iter().map(Segment::bytes).sum::<i64>() as f64;
        let dirty = bytes(&closed[first_dirty.unwrap_or(closed.len())..]);
        ensure!(
            dirty <= max_ratio * bytes(closed),
            UNRECLAIMED,
            "{dirty} of {} bytes are not compacted, and min.cleanable.dirty.ratio is {max_ratio}",
            bytes(closed)
        );
        Ok(())
    }
}

/// Each entry has the last offset and the position of a batch. One is due after more than `interval` bytes, except that
/// compaction indexes every batch.
fn check_index(segment: &Segment, interval: Option<i64>) -> Verdict {
    let mut entries = segment.index.chunks(8).peekable();
    let (mut position, mut indexed) = (0, 0);
    for batch in &segment.batches {
        let entry = [batch.next() - 1 - segment.base, position].map(|it| (it as i32).to_be_bytes());
        let has_entry = entries.next_if_eq(&entry.as_flattened()).is_some();
        ensure!(
            interval.is_none_or(|it| has_entry == (position - indexed > it)),
            WRONG_FILE,
            "{}.index violates the interval {interval:?} at position {position}",
            segment.path
        );
        if has_entry {
            indexed = position;
        }
        position += batch.bytes() as i64;
    }
    ensure!(
        entries.next().is_none(),
        WRONG_FILE,
        "{}.index has an entry for no batch",
        segment.path
    );
    Ok(())
}

/// Each entry has a batch that raised the maximum timestamp. A closed segment's last entry has the last such batch.
fn check_time_index(segment: &Segment, is_closed: bool) -> Verdict {
    let entry = |mut it: &[u8]| Some((it.try_get_i64().ok()?, it.try_get_i32().ok()?.into()));
    let mut entries = segment.time_index.chunks(12).map(entry).peekable();
    let (mut maximum, mut is_indexed) = (-1, true);
    for batch in segment
        .batches
        .iter()
        .filter(|it| it.raw.header().record_count > 0)
    {
        if batch.max_timestamp() > maximum {
            maximum = batch.max_timestamp();
            let expected = Some((maximum, batch.next() - 1 - segment.base));
            is_indexed = entries.next_if_eq(&expected).is_some();
        }
    }
    ensure!(
        entries.next().is_none() && (is_indexed || !is_closed),
        WRONG_FILE,
        "{}.timeindex does not match the batches",
        segment.path
    );
    Ok(())
}
