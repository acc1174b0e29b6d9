//! Reports the corrupt segments of a directory before it is recovered.

use std::sync::Arc;
use std::{fmt, io};

use fencepost_storage::Disk;
use fencepost_storage::replica::{COORDINATOR_LOGS, Contents, CorruptSegment};
use itertools::Itertools;
use serde::Serialize;

#[derive(Serialize)]
pub(crate) struct Segment {
    topic: String,
    partition: i32,
    path: String,
    intact_below: i64,
    end_offset: i64,
}

impl Segment {
    pub(crate) fn describe_loss(&self) -> String {
        let consequence = match self.topic.as_str() {
            "__consumer_offsets" => {
                " Its groups lose the offsets that they have not committed again since. Check every group's offsets before you start its consumers, or they may process records twice."
            }
            "__transaction_state" => {
                " Its producers are not fenced, and their transactions can be left open: stop them, and after the start run `fencepost txn hanging --min-age 0s --abort`."
            }
            _ => " Other partitions keep their parts of those transactions.",
        };
        format!(
            "{}-{} loses its records from offset {} to before {}.{consequence}\n",
            self.topic, self.partition, self.intact_below, self.end_offset
        )
    }
}

impl fmt::Display for Segment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}-{} has a corrupt batch at offset {} of a segment that ends at offset {} ({})",
            self.topic, self.partition, self.intact_below, self.end_offset, self.path
        )
    }
}

/// `is_selected` receives the name of each topic.
pub(super) fn find(
    disk: &Arc<dyn Disk>,
    contents: &Contents,
    is_selected: fn(&str) -> bool,
) -> io::Result<Vec<Segment>> {
    let topics = &contents.metadata.topics;
    let selected = topics.iter().filter(|(_, topic)| is_selected(&topic.name));
    let corrupt =
        fencepost_cluster::corrupt_segments(disk, &selected.map(|(id, _)| *id).collect())?;
    let name = |segment: CorruptSegment| (topics[&segment.at.topic].name.clone(), segment);
    let mut segments = named(corrupt.into_iter().map(name));
    segments.sort_by(|a, b| a.topic.cmp(&b.topic));
    Ok(segments)
}

/// Each segment comes with the name of its topic.
pub(crate) fn named(segments: impl IntoIterator<Item = (String, CorruptSegment)>) -> Vec<Segment> {
    let segment = |(topic, segment): (_, CorruptSegment)| Segment {
        topic,
        partition: segment.at.partition,
        path: segment.path,
        intact_below: segment.offsets.start.get(),
        end_offset: segment.offsets.end.get(),
    };
    segments.into_iter().map(segment).collect()
}

/// A leader loads these whole, and exits at a corrupt batch.
pub(super) fn check_internal_topics(disk: &Arc<dyn Disk>, contents: &Contents) -> io::Result<()> {
    let segments = find(disk, contents, |name| COORDINATOR_LOGS.contains(&name))?;
    if segments.is_empty() {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "{}, so this member could not lead. Recover another member's directory, or add --drop-corrupt-records",
        segments.iter().join(", and ")
    )))
}

pub(super) fn describe(segments: &[Segment]) -> String {
    if segments.is_empty() {
        return "Every batch is intact.".to_owned();
    }
    format!(
        "{}\nPrefer another directory. If there is none, recover this one with --drop-corrupt-records.",
        segments.iter().join("\n")
    )
}
