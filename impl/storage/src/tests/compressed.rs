//! Compaction of compressed batches, including those that earlier releases stored.

use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};

use super::support::at;
use super::topic::{Topic, batch};
use crate::checkpoint::Checkpoint;
use crate::compression::tests::{CODECS, Verdict, framings, recompressed};
use crate::issued::{self, Issued};
use crate::{Disk, Fsync};

/// Every batch gets its own segment.
fn compacted() -> Topic {
    let config = [
        ("cleanup.policy", "compact"),
        ("segment.bytes", "1"),
        ("min.cleanable.dirty.ratio", "0"),
        ("delete.retention.ms", "100"),
    ];
    Topic::new(Fsync::Group, &config)
}

#[test]
fn every_codec_is_compacted_and_kept() {
    for codec in CODECS {
        let mut topic = compacted();
        for records in ["a=1 b=1 c=1", "a=2 a=3", "a=4 b", "x=1"] {
            topic.append(recompressed(&batch(0, records), codec));
        }
        assert_eq!(topic.compact(0), "c=1 a=4 b x=1");
        topic.append(recompressed(&batch(0, "y=1"), codec));
        assert_eq!(topic.compact(100), "c=1 a=4 x=1 y=1");
        topic.restart();
        let codecs = topic
            .batches()
            .into_iter()
            .map(|it| it.header().compression);
        assert_eq!(codecs.collect::<Vec<_>>(), [codec; 4]);
    }
}

#[test]
fn every_framing_that_was_ever_accepted_is_compacted() {
    for (name, stored, verdict) in framings(&batch(0, "a=1 b=1")) {
        if verdict != Verdict::Rejected {
            let mut topic = compacted();
            for batch in [stored, batch(0, "a=2"), batch(0, "x=1")] {
                topic.append(batch);
            }
            assert_eq!(topic.compact(0), "b=1 a=2 x=1", "{name}");
        }
    }
}

/// Earlier releases marked a section as clean without reading its compressed batches.
#[test]
fn an_upgrade_does_not_resurrect_a_deleted_value() {
    for was_downgraded in [false, true] {
        let mut topic = compacted();
        topic.append(recompressed(&batch(0, "a=1"), CODECS[0]));
        topic.append(
            batch(0, "a")
                .with_delete_horizon(Timestamp::from_millis(5))
                .unwrap(),
        );
        topic.append(batch(0, "x=1"));
        topic.append(batch(0, "y=1"));
        topic.checkpoint(0);

        let disk = &topic.disk;
        let mut checkpoint = Checkpoint::read(disk).unwrap().unwrap();
        Arc::make_mut(checkpoint.partitions.get_mut(&at(0)).unwrap()).compacted_to = Offset::new(2);
        checkpoint.write(disk).unwrap();
        Checkpoint::take_name(disk).unwrap();
        if !was_downgraded {
            disk.remove(issued::NAME).unwrap();
        }
        let old = Issued {
            term: 2,
            ..Issued::default()
        };
        old.write(disk).unwrap();

        // The first start crashes before it writes a checkpoint.
        topic.restart();
        topic.restart();
        assert_eq!(topic.compact(10), "x=1 y=1");

        topic.restart();
        topic.checkpoint(10);
        let operations = topic.disk.operations();
        topic.compact(10);
        assert_eq!(topic.disk.operations(), operations, "recompacted only once");
    }
}
