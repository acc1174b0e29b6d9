//! Appends, truncations, deletions and checkpoints, interrupted by I/O errors and power loss. Recovery must keep a prefix of the
//! entries that includes every acknowledged one.

use std::io;

use fencepost::types::Timestamp;
use fencepost_storage::{Entry, Fsync, Metadata, Random};

use super::fixture::{Fixture, TOPIC, files};
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    let configs = [
        ("index.interval.bytes", pick(random, &["0", "600"])),
        ("preallocate", pick(random, &["true", "false"])),
    ];
    let fixture = &mut Fixture::new(random, Fsync::Group, &configs);
    // Checkpoints sync many partitions in bulk.
    let partitions = pick(random, &[2, 2, 2, 2, 40]);
    for index in 0..partitions {
        fixture.append(fixture.log(index).next_batch(random));
    }
    fixture.write();
    for _ in 0..4 {
        let mut acknowledged = fixture.entries.len();
        let at = fixture.disk.operations() + 1 + random.below(100 * partitions as u64);
        match random.below(3) {
            0 => fixture.disk.fail_at(at),
            1 => fixture.disk.fill_at(at),
            _ => fixture.disk.cut_power_at(at),
        }
        for _ in 0..8 {
            if write(fixture, random).is_err() {
                assert!(
                    fixture.disk.operations() >= at,
                    "a write fails without a fault"
                );
                assert!(
                    fixture.storage.writer.write(&[]).is_err(),
                    "a failed journal accepts writes"
                );
                break;
            }
            acknowledged = fixture.entries.len();
            if random.chance(40) {
                let result = fixture
                    .storage
                    .background
                    .checkpoint(Timestamp::from_millis(0));
                if fixture.disk.operations() < at {
                    result.expect("no fault has occurred");
                    fixture.log(0).check_reads(&fixture.storage.reader, random);
                }
            }
        }
        fixture.disk.lose_power();
        let recovered = fixture.restart();
        let kept = fixture.storage.journal.last().0 as usize;
        assert!(
            (acknowledged..=fixture.entries.len()).contains(&kept),
            "{kept} of {acknowledged} entries"
        );
        fixture.entries.truncate(kept);
        for log in [0, partitions - 1].map(|it| fixture.log(it)) {
            log.check_recovered(&recovered);
            log.check_reads(&fixture.storage.reader, random);
        }
    }
    check_returning_topic(fixture, random);
    fixture.change(Metadata::TopicDeleted { id: TOPIC });
    if random.chance(50) {
        fixture.restart();
    }
    fixture.checkpoint(0);
    assert_eq!(
        Vec::from_iter(files(&fixture.disk, "topics/").keys()),
        ["topics/mounted"]
    );
    fixture.disk.lose_power();
    let recovered = fixture.restart();
    assert!(recovered.partitions.is_empty() && recovered.metadata.topics.is_empty());
}

/// A recovery of the controller can bring a deleted topic back under its ID, before the old files are removed.
fn check_returning_topic(fixture: &mut Fixture, random: &mut Random) {
    fixture.checkpoint(0);
    let creation = fixture.entries[0].clone();
    fixture.change(Metadata::TopicDeleted { id: TOPIC });
    fixture.entries.clear();
    fixture.append(creation);
    fixture.produce(0, 1 + random.below(8), random);
    fixture.checkpoint(0);
    fixture.disk.lose_power();
    let recovered = fixture.restart();
    fixture.log(0).check_recovered(&recovered);
    fixture.log(0).check_reads(&fixture.storage.reader, random);
}

/// Writes several groups at once.
fn write(fixture: &mut Fixture, random: &mut Random) -> io::Result<()> {
    let mut groups = Vec::new();
    for _ in 0..=random.below(4) {
        let log = fixture.log(pick(random, &[0, 0, 1]));
        let (at, offset) = (log.at, log.random_offset(random));
        let boundary = log.since(offset).first().map(|it| it.base_offset());
        fixture.append(match (random.below(16), boundary) {
            (0, _) if offset > log.start => Entry::Metadata(Metadata::LogStart { at, offset }),
            (1, Some(to)) if to >= log.start => Entry::Metadata(Metadata::Truncated { at, to }),
            _ => log.next_batch(random),
        });
        groups.extend(fixture.storage.journal.take_group());
    }
    assert_eq!(
        fixture.storage.writer.write(&groups)?.0,
        fixture.entries.len() as u64
    );
    Ok(())
}
