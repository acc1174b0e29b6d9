//! Bit flips in a compacted segment, where a batch can move without overlapping its neighbours.

use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use super::support::at;
use super::topic::{Topic, batch};
use crate::{Disk, Fsync};

const SEGMENT: &str = "00000000000000000000";
/// The offsets that compaction retains: after a gap, between two gaps, before a gap, and next to no gap.
const RETAINED: [i64; 7] = [0, 8, 16, 17, 18, 24, 31];

pub(super) fn compacted() -> (Topic, Vec<RecordBatch>) {
    let config = [("cleanup.policy", "compact"), ("segment.ms", "1000")];
    let mut topic = Topic::new(Fsync::Group, &config);
    for offset in 0..32 {
        let key = RETAINED.iter().find(|it| **it >= offset).unwrap();
        topic.append(batch(0, &format!("{key}={offset}")));
    }
    topic.append(batch(2000, "active=1"));
    topic.checkpoint(2000);
    topic.compact(2000);
    // Reads then go to the files.
    topic.restart();
    let mut batches = topic.batches();
    batches.pop();
    let offsets = batches.iter().map(|it| it.base_offset().get());
    assert!(offsets.eq(RETAINED));
    (topic, batches)
}

fn path(topic: &Topic, extension: &str) -> String {
    let mut paths = topic.disk.files().into_iter().map(|it| it.0);
    let name = format!("{SEGMENT}.{extension}");
    paths.find(|it| it.ends_with(&name)).unwrap()
}

/// The batches that cannot be read at their own offset. A read that succeeds must return the batches that follow its offset.
fn unreadable(topic: &Topic, batches: &[RecordBatch]) -> Vec<usize> {
    let mut failed = Vec::new();
    for (from, max_bytes) in (0..32).flat_map(|it| [(it, 1), (it, 1000)]) {
        let (from, end) = (Offset::new(from), Offset::new(32));
        let first = batches.partition_point(|it| it.next_offset() <= from);
        match topic.storage.reader.read(at(0), from, end, max_bytes) {
            Ok(read) => assert!(!read.is_empty() && batches[first..].starts_with(&read)),
            Err(_) => failed.extend((batches[first].base_offset() == from).then_some(first)),
        }
    }
    failed.dedup();
    failed
}

#[test]
fn a_batch_that_moves_within_a_gap_is_not_served() {
    let (mut topic, batches) = compacted();
    let log = path(&topic, "log");
    for is_rebuilt in [false, true] {
        if is_rebuilt {
            topic.disk.remove(&path(&topic, "index")).unwrap();
            topic
                .disk
                .sync_dir(log.rsplit_once('/').unwrap().0)
                .unwrap();
            topic.restart();
        }
        let mut position = 0;
        for (number, batch) in batches.iter().enumerate() {
            for bit in 0..8 {
                topic.disk.flip_bits(&log, position + 7, 1 << bit);
                assert!(unreadable(&topic, &batches).contains(&number), "bit {bit}");
                topic.disk.flip_bits(&log, position + 7, 1 << bit);
            }
            position += batch.bytes().len() as u64;
        }
        assert_eq!(unreadable(&topic, &batches), []);
    }
}

#[test]
fn a_corrupt_index_entry_hides_only_a_batch_that_could_be_where_it_says() {
    let (topic, batches) = compacted();
    let index = path(&topic, "index");
    for (number, offset) in RETAINED.into_iter().enumerate() {
        let previous = number.checked_sub(1).map_or(-1, |it| RETAINED[it]);
        let gap = previous + 1..RETAINED.get(number + 1).copied().unwrap_or(32);
        for (byte, bit) in (0..8).flat_map(|byte| (0..8).map(move |bit| (byte, bit))) {
            let at = 8 * number as u64 + byte;
            topic.disk.flip_bits(&index, at, 1 << bit);
            let is_plausible = byte == 3 && gap.contains(&(offset ^ (1 << bit)));
            let expected = Vec::from_iter(is_plausible.then_some(number));
            assert_eq!(
                unreadable(&topic, &batches),
                expected,
                "byte {at}, bit {bit}"
            );
            topic.disk.flip_bits(&index, at, 1 << bit);
        }
    }
}
