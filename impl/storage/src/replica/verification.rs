//! Reads a stopped broker's logs with the code of a start and of a fetch, to report or to give up their corrupt records.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use fencepost::types::Offset;
use uuid::Uuid;

use crate::checkpoint::Checkpoint;
use crate::dry_run::DryRun;
use crate::findings::Findings;
use crate::metadata::PartitionId;
use crate::segments::{self, Kind, LogFiles, Segment, StoredLog};
use crate::settings::Defaults;
use crate::sync_failure::SyncFailure;
use crate::{Disk, METADATA_TOPIC_ID, OpenError, Options};

/// These also lose the records before a corrupt segment, so that each key has its latest value or none. An older value could commit
/// another transaction, or leave offsets pending for ever.
pub const COORDINATOR_LOGS: [&str; 2] = ["__consumer_offsets", "__transaction_state"];

/// A segment with a batch that cannot be served.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct CorruptSegment {
    pub at: PartitionId,
    pub path: String,
    /// From the end of the leading intact batches to the end of the segment.
    pub offsets: Range<Offset>,
}

/// Fails if a start could not load a partition of these topics. It changes no file.
pub(crate) fn corrupt_segments(
    disk: Arc<dyn Disk>,
    options: &Options,
    topics: &BTreeSet<Uuid>,
) -> Result<Vec<CorruptSegment>, OpenError> {
    let disk = DryRun::new(disk);
    let mut logs = Checkpoint::read_existing(&disk)?.partitions;
    logs.retain(|at, _| topics.contains(&at.topic));
    let (failure, findings) = (SyncFailure::default(), Findings::default());
    let mut corrupt = Vec::new();
    for (at, log) in logs {
        let files = LogFiles::new(
            &disk,
            &failure,
            &findings,
            at,
            options.producer_expiration_ms,
        );
        let found = verify(&files, at, &log);
        corrupt.extend(found.map_err(|error| OpenError::io(&disk, segments::DIR, error))?);
    }
    Ok(corrupt)
}

fn verify(
    files: &LogFiles<'_>,
    at: PartitionId,
    log: &StoredLog,
) -> io::Result<Vec<CorruptSegment>> {
    let log = files.swap(log)?;
    files.producers(&log)?;
    files.aborted(&log)?;
    let segments = log.segments.iter();
    segments
        .filter_map(|segment| verify_segment(files, at, segment, log.start).transpose())
        .collect()
}

fn verify_segment(
    files: &LogFiles<'_>,
    at: PartitionId,
    segment: &Segment,
    log_start: Offset,
) -> io::Result<Option<CorruptSegment>> {
    let (name, mut offsets) = (Kind::Log.name(segment.base), segment.base..segment.end);
    let scanned = files.scan_while(segment, 0, log_start, |batch| {
        offsets.start = batch.next_offset();
        Ok(true)
    });
    // A scan does not open an empty segment.
    match scanned.and_then(|_| files.open(&name)) {
        Err(error) if segments::is_unusable(&error) => Ok(Some(CorruptSegment {
            at,
            path: files.display(&name),
            offsets,
        })),
        other => other.map(|_| None),
    }
}

/// Gives up the unreadable records, except those of the metadata log, without which ACLs would change. Returns the topic of each
/// such segment too.
pub(crate) fn drop_corrupt_records(
    disk: &dyn Disk,
    options: Options,
) -> io::Result<Vec<(String, CorruptSegment)>> {
    let defaults = Defaults {
        options,
        config: Default::default(),
        producer_check_ms: 0,
    };
    let mut checkpoint = Checkpoint::read_existing(disk).map_err(io::Error::other)?;
    let (failure, findings) = (SyncFailure::default(), Findings::default());
    let files = |at| {
        LogFiles::new(
            disk,
            &failure,
            &findings,
            at,
            defaults.options.producer_expiration_ms,
        )
    };
    let save = |checkpoint: &Checkpoint| {
        checkpoint
            .write(disk)
            .and_then(|()| Checkpoint::take_name(disk))
    };
    let swap = |checkpoint: &mut Checkpoint| {
        for (at, log) in &mut checkpoint.partitions {
            files(*at).create_dir()?;
            if log.segments.iter().any(|segment| segment.is_swapping) {
                *log = Arc::new(files(*at).swap(log)?);
            }
        }
        disk.sync_dir(segments::DIR)?;
        save(checkpoint)
    };
    // After a crash, a half-written replacement must not pass for the output of an earlier compaction.
    swap(&mut checkpoint)?;
    let mut dropped = Vec::new();
    for (at, log) in &mut checkpoint.partitions {
        let Some(topic) = checkpoint
            .metadata
            .topics
            .get(&at.topic)
            .filter(|_| at.topic != METADATA_TOPIC_ID)
        else {
            continue;
        };
        let original = log.clone();
        if LogFiles::are_gone(&original, &files(*at).names()?) {
            *log = Arc::new(original.emptied());
            let (path, offsets) = (
                disk.display(&segments::dir(*at)),
                original.start..original.end,
            );
            dropped.push((
                topic.name.clone(),
                CorruptSegment {
                    at: *at,
                    path,
                    offsets,
                },
            ));
        }
        for (number, segment) in original.segments.iter().enumerate() {
            if log.segments.contains(segment)
                && let Some(mut corrupt) =
                    verify_segment(&files(*at), *at, segment, original.start)?
            {
                if COORDINATOR_LOGS.contains(&topic.name.as_str()) {
                    corrupt.offsets = log.start..segment.end;
                    Arc::make_mut(log).delete_below(segment.end);
                } else {
                    let limits = defaults.of(&checkpoint.metadata, *at).segments();
                    corrupt.offsets =
                        files(*at).salvage(&original, number, Arc::make_mut(log), limits)?;
                }
                dropped.push((topic.name.clone(), corrupt));
            }
        }
    }
    save(&checkpoint)?;
    swap(&mut checkpoint).map(|()| dropped)
}
