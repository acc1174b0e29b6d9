//! Appends, truncations, deletions and checkpoints, interrupted by I/O errors, kills and power loss. Recovery must keep a prefix of the
//! entries that includes every acknowledged one.

use std::io;
use std::sync::Arc;

use fencepost::types::Timestamp;
use fencepost_storage::{Entry, Fsync, Metadata, Random, Storage};

use super::fixture::{Fixture, TOPIC, files};
use crate::swarm::pick;

const DELETION: Entry = Entry::Metadata(Metadata::TopicDeleted { id: TOPIC });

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
    for _ in 0..8 {
        let fault_at = plan_fault(fixture, 100 * partitions as u64, random);
        let mut acknowledged = work(fixture, fault_at, random);
        fixture.disk.mend();
        if fixture.disk.operations() >= fault_at && random.chance(50) {
            // The page cache survives a kill. What the broker recovers from it may be served, so it must survive the power loss too.
            fixture.disk.kill_instead();
            recover(fixture, acknowledged, partitions, random);
            acknowledged = fixture.entries.len();
        }
        fixture.disk.lose_power();
        if random.chance(30) {
            lose_power_while_recovering(fixture, random);
        }
        recover(fixture, acknowledged, partitions, random);
        // The crash came between the topic's deletion and its return.
        if fixture.entries.last() == Some(&DELETION) {
            fixture.append(fixture.entries[0].clone());
            fixture.write();
        }
    }
    check_deletion(fixture, random);
}

/// Returns the number of the first disk operation that the fault can affect.
fn plan_fault(fixture: &Fixture, within: u64, random: &mut Random) -> u64 {
    let disk = &fixture.disk;
    let snapshots = Vec::from_iter(files(disk, ".snapshot").into_keys());
    let now = disk.operations();
    let fault_at = now + 1 + random.below(within);
    match random.below(4) {
        0 => disk.fail_at(fault_at),
        1 => disk.fill_at(fault_at),
        // Checkpoints leave out a log whose producer snapshot is unreadable, so the journal must keep its entries.
        2 if !snapshots.is_empty() => {
            disk.break_sector(&snapshots[random.below(snapshots.len() as u64) as usize], 0);
            return now;
        }
        _ => disk.cut_power_at(fault_at),
    }
    fault_at
}

/// Writes and takes checkpoints, until a write fails. Returns the number of acknowledged entries.
fn work(fixture: &mut Fixture, fault_at: u64, random: &mut Random) -> usize {
    let background = &mut fixture.storage.background;
    background.set_bounds(|production| pick(random, &[1, 2, production]));
    let mut acknowledged = fixture.entries.len();
    for _ in 0..8 {
        if write(fixture, random).is_err() {
            assert!(
                fixture.disk.operations() >= fault_at,
                "a write fails without a fault"
            );
            assert!(
                fixture.storage.writer.write(&[]).is_err(),
                "a failed journal accepts writes"
            );
            break;
        }
        acknowledged = fixture.entries.len();
        let now = Timestamp::from_millis(0);
        let is_whole = random.chance(25);
        let result = if is_whole {
            fixture.storage.background.checkpoint(now)
        } else if random.chance(30) {
            fixture.storage.background.checkpoint_step(now)
        } else {
            continue;
        };
        if fixture.disk.operations() >= fault_at {
            continue;
        }
        result.expect("no fault has occurred");
        // A step may defer this log, whose newest batches are then only in the journal.
        if is_whole {
            fixture.log(0).check_reads(&fixture.storage.reader, random);
        }
    }
    acknowledged
}

/// Writes several groups at once.
fn write(fixture: &mut Fixture, random: &mut Random) -> io::Result<()> {
    let mut groups = Vec::new();
    if random.chance(4) {
        // A recovery of the controller can bring a deleted topic back under its ID, before the old files are removed.
        for entry in [DELETION, fixture.entries[0].clone()] {
            fixture.append(entry);
            groups.extend(fixture.storage.journal.take_group());
        }
    }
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

fn lose_power_while_recovering(fixture: &Fixture, random: &mut Random) {
    let disk = &fixture.disk;
    disk.cut_power_at(disk.operations() + 1 + random.below(40));
    let opened = Storage::open(Arc::new(disk.clone()), fixture.options);
    assert!(
        opened.is_ok() || disk.is_off(),
        "recovery fails without a fault"
    );
    disk.lose_power();
}

fn recover(fixture: &mut Fixture, acknowledged: usize, partitions: i32, random: &mut Random) {
    let recovered = fixture.restart();
    let kept = fixture.storage.journal.last().0 as usize;
    assert!(
        (acknowledged..=fixture.entries.len()).contains(&kept),
        "{kept} of {acknowledged} entries"
    );
    // Recovery rebuilds a damaged transaction index, which would hide a missing fsync.
    let findings = fixture.findings();
    assert!(!findings.contains(".txnindex"), "{findings}");
    fixture.entries.truncate(kept);
    for log in [0, partitions - 1].map(|index| fixture.log(index)) {
        log.check_recovered(&recovered);
        if recovered.partitions.contains_key(&log.at) {
            log.check_reads(&fixture.storage.reader, random);
        }
    }
}

/// A deleted topic leaves no files, and stays deleted.
fn check_deletion(fixture: &mut Fixture, random: &mut Random) {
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
