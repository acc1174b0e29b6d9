//! Reading ahead changes when the disk is read, and never what a consumer receives.

use fencepost::batch::RecordBatch;
use fencepost::types::{Offset, Timestamp};

use super::support::at;
use super::topic::{Topic, batch};
use crate::{Fsync, Metadata, Random};

const MAX_BYTES: usize = 1_000;

fn read(topic: &Topic, from: Offset, below: Offset) -> std::io::Result<Vec<RecordBatch>> {
    topic.storage.reader.read(at(0), from, below, MAX_BYTES)
}

fn random_offset(random: &mut Random, from: Offset, to: Offset) -> Offset {
    Offset::new(from.get() + random.below((to.get() - from.get() + 1) as u64) as i64)
}

#[test]
fn a_planned_read_returns_what_the_log_holds_when_it_is_requested() {
    let settings = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "300"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    for seed in 0..40 {
        let random = &mut Random::new(seed);
        let mut topic = Topic::new(Fsync::Group, &settings);
        topic.append(batch(0, "0=first"));
        topic.checkpoint(0);
        let mut start = Offset::ZERO;
        // A truncation never reaches compacted records.
        let mut compacted = Offset::ZERO;
        for step in 0..60 {
            topic.append(batch(step, &format!("{}={step}", random.below(3))));
            let from = random_offset(random, start, topic.end);
            let ahead = topic.storage.reader.plan_read(at(0), from, MAX_BYTES);
            // Otherwise the consumer's request overtakes the thread that reads ahead.
            if random.chance(80) {
                ahead.unwrap().run();
            }
            match random.below(10) {
                0..4 => topic.checkpoint(step),
                4 | 5 => {
                    let now = Timestamp::from_millis(step);
                    topic.storage.background.compact(now).unwrap();
                    compacted = topic.end;
                }
                6 | 7 => {
                    let to = random_offset(random, start.max(compacted), topic.end);
                    topic.change(Metadata::Truncated { at: at(0), to });
                    topic.end = to;
                    topic.append(batch(step, "0=replacement"));
                    topic.checkpoint(step);
                }
                8 => {
                    start = random_offset(random, start, from);
                    let offset = start;
                    topic.change(Metadata::LogStart { at: at(0), offset });
                    topic.checkpoint(step);
                }
                _ => {}
            }
            let below = random_offset(random, start, topic.end);
            let planned = read(&topic, from, below).unwrap();
            let mut unplanned = read(&topic, from, below).unwrap();
            assert_eq!(planned.is_empty(), unplanned.is_empty(), "seed {seed}");
            // A read ends with its segment, which a checkpoint may have changed.
            while unplanned.len() < planned.len() {
                let next = unplanned.last().unwrap().next_offset();
                let more = read(&topic, next, below).unwrap();
                assert!(!more.is_empty(), "seed {seed}");
                unplanned.extend(more);
            }
            assert_eq!(planned, unplanned[..planned.len()], "seed {seed}");
        }
    }
}

#[test]
fn a_planned_read_is_verified_and_served_once() {
    let mut topic = Topic::new(Fsync::Group, &[]);
    topic.append(batch(0, "a=1"));
    topic.checkpoint(0);
    let mut files = topic.disk.files().into_iter();
    let is_segment = |path: &str| path.ends_with("00000000000000000000.log");
    let (path, size) = files.find(|(path, _)| is_segment(path)).unwrap();
    let read_ahead = || {
        let reader = &topic.storage.reader;
        reader
            .plan_read(at(0), Offset::ZERO, MAX_BYTES)
            .unwrap()
            .run();
    };

    read_ahead();
    topic.disk.corrupt(&path, size - 1);
    assert_eq!(read(&topic, Offset::ZERO, topic.end).unwrap().len(), 1);
    assert!(read(&topic, Offset::ZERO, topic.end).is_err());
    read_ahead();
    assert!(read(&topic, Offset::ZERO, topic.end).is_err());
}
