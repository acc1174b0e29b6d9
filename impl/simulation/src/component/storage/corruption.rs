//! Files are removed, shortened or corrupted. Derived ones are rebuilt, the other records stay readable, and the operator learns
//! exactly what is lost.

use std::sync::Arc;

use fencepost::batch::scan;
use fencepost::types::Offset;
use fencepost_storage::{
    Disk, Finding, Fsync, Metadata, OpenError, Options, Random, SimDisk, Storage, replica,
};

use super::fixture::{Fixture, HEALTHY, JOURNAL_FILE_BYTES, TOPIC, files, partition};
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    check_ownership(random);
    for corruption in [
        lose_derived_files,
        corrupt_batch,
        lose_records,
        block_partition,
        corrupt_journal,
    ] {
        let configs = [("index.interval.bytes", pick(random, &["0", "600", "4096"]))];
        let fixture = &mut Fixture::new(random, Fsync::Group, &configs);
        fixture.produce(0, 20, random);
        // A log without a producer has no snapshot.
        while !fixture
            .log(0)
            .batches
            .iter()
            .any(|it| it.producer().is_some())
        {
            fixture.produce(0, 1, random);
        }
        fixture.checkpoint(0);
        corruption(fixture, random);
    }
}

fn random_file(fixture: &Fixture, extension: &str, random: &mut Random) -> (String, Vec<u8>) {
    pick(random, &Vec::from_iter(files(&fixture.disk, extension)))
}

fn shorten(fixture: &Fixture, path: &str) {
    fixture
        .disk
        .open(path)
        .and_then(|it| it.set_len(it.len()? - 1))
        .expect(HEALTHY);
}

#[track_caller]
fn startup_error(fixture: &Fixture) -> String {
    fixture.disk.kill();
    let opened = Storage::open(Arc::new(fixture.disk.clone()), fixture.options);
    opened.map(drop).expect_err("data is missing").to_string()
}

fn lose_derived_files(fixture: &mut Fixture, random: &mut Random) {
    for extension in [".index", ".timeindex", ".txnindex", ".snapshot"] {
        let mut before = files(&fixture.disk, extension);
        // The first snapshot has no records to be rebuilt from.
        before.retain(|path, bytes| !bytes.is_empty() && !path.ends_with("00000.snapshot"));
        let Some(path) = before
            .keys()
            .nth(random.below(before.len().max(1) as u64) as usize)
        else {
            continue;
        };
        let is_active = files(&fixture.disk, extension).keys().next_back() == Some(path);
        match is_active && random.chance(50) {
            true => shorten(fixture, path),
            false => fixture.disk.remove(path).expect(HEALTHY),
        }
        let log = fixture.log(0);
        log.check_recovered(&fixture.restart());
        assert_ne!(
            fixture.findings(),
            "",
            "the repair of {path} is not reported"
        );
        assert_eq!(
            files(&fixture.disk, extension).get(path),
            before.get(path),
            "{path}"
        );
        log.check_reads(&fixture.storage.reader, random);
    }
    fixture.checkpoint(0);
    fixture.restart();
    assert_eq!(fixture.findings(), "");
}

fn corrupt_batch(fixture: &mut Fixture, random: &mut Random) {
    const LENGTH: u64 = 9;
    let (path, bytes) = random_file(fixture, ".log", random);
    let batches = scan(bytes.clone().into()).batches;
    let index = random.below(batches.len() as u64) as usize;
    let position = batches[..index]
        .iter()
        .map(|it| it.bytes().len() as u64)
        .sum::<u64>();
    let (mut victim, end) = (&batches[index], batches[batches.len() - 1].next_offset());
    // The base offset, length, magic, checksum and first record.
    let field = pick(random, &[6, LENGTH, 16, 18, 62]);
    if random.chance(20) {
        shorten(fixture, &path);
        victim = &batches[batches.len() - 1];
    } else {
        fixture.disk.corrupt(&path, position + field);
    }
    let (log, reader) = (fixture.log(0), &fixture.storage.reader);
    let mut lost = Vec::new();
    for batch in &log.batches {
        match reader.read(
            log.at,
            batch.base_offset(),
            log.end(),
            pick(random, &[1, 2000]),
        ) {
            Ok(read) => {
                assert!(!read.is_empty() && log.since(batch.base_offset()).starts_with(&read))
            }
            Err(_) => lost.push(batch),
        }
    }
    assert!(
        lost.first() == Some(&victim),
        "byte {field} of batch {index} in {path}"
    );
    // Without its length, the next batch is found only through the index.
    let last = lost[lost.len() - 1].last_offset();
    assert!(
        lost.len() == 1 || field == LENGTH && last < end,
        "byte {field} makes {} batches unreadable",
        lost.len()
    );
    let findings = reader.take_findings();
    let range = format!("offset {} to {last} ", victim.base_offset());
    let is_exact = |it: &Finding| {
        it.to_string().contains(&range)
            && !it.is_past(last)
            && it.is_past(Offset::new(last.get() + 1))
    };
    assert!(
        !findings.is_empty() && findings.iter().all(is_exact),
        "{range}: {findings:?}"
    );
}

/// The broker starts without records only after the operator has given them up.
fn lose_records(fixture: &mut Fixture, random: &mut Random) {
    let (path, _) = random_file(fixture, ".log", random);
    match random.chance(50) {
        true => shorten(fixture, &path),
        false => fixture.disk.remove(&path).expect(HEALTHY),
    }
    let (error, directory) = (startup_error(fixture), format!("topics/{TOPIC}-0"));
    assert!(error.contains(&format!("move {directory}")), "{error}");
    fixture.disk.remove_dir(&directory).expect(HEALTHY);
    fixture.disk.remove("topics/mounted").expect(HEALTHY);
    assert!(startup_error(fixture).contains("mount"));
    fixture.disk.create("topics/mounted").expect(HEALTHY);
    assert!(startup_error(fixture).contains(&format!("{directory} are missing")));
    let end = fixture.log(0).end();
    fixture.disk.kill();
    let dropped = replica::drop_corrupt_records(&fixture.disk).expect(HEALTHY);
    let offsets = Vec::from_iter(
        dropped
            .into_iter()
            .map(|(_, it)| (it.offsets.start, it.offsets.end)),
    );
    assert_eq!(offsets, [(Offset::ZERO, end)]);
    for _ in 0..2 {
        let log = &fixture.restart().partitions[&partition(0)];
        assert_eq!((log.log_start_offset, log.log_end_offset), (end, end));
        fixture.checkpoint(0);
    }
}

/// A partition that cannot be written stays in the journal, and does not hold up the others.
fn block_partition(fixture: &mut Fixture, random: &mut Random) {
    let (snapshot, _) = files(&fixture.disk, ".snapshot")
        .pop_last()
        .expect("a checkpoint writes one");
    fixture.disk.break_sector(&snapshot, 0);
    for is_first in [true, false] {
        fixture.produce(0, 3, random);
        fixture.produce(1, 3, random);
        fixture.checkpoint(0);
        let reader = &fixture.storage.reader;
        assert_eq!(
            [0, 1].map(|it| reader.is_stuck(partition(it))),
            [true, false]
        );
        assert_eq!(reader.stored(partition(1)).1, fixture.log(1).end());
        assert_eq!(fixture.findings().contains("cannot be written"), is_first);
        assert!(fixture.storage.background.is_waiting());
    }
    let (at, offset) = (partition(1), Offset::new(1));
    fixture.change(Metadata::LogStart { at, offset });
    fixture.checkpoint(0);
    fixture.disk.mend();
    if random.chance(70) {
        fixture.disk.lose_power();
        fixture.restart();
    }
    fixture.checkpoint(0);
    for log in [0, 1].map(|it| fixture.log(it)) {
        assert!(!fixture.storage.reader.is_stuck(log.at));
        log.check_reads(&fixture.storage.reader, random);
    }
}

/// Acknowledged entries must not be mistaken for a torn write.
fn corrupt_journal(fixture: &mut Fixture, random: &mut Random) {
    fixture.restart();
    let (path, _) = files(&fixture.disk, ".wal")
        .pop_last()
        .expect("a start begins a file");
    fixture.produce(0, 1, random);
    let batch = fixture.log(0).batches.pop().expect("it was just appended");
    match random.below(3) {
        0 => fixture.storage.writer.rest().expect(HEALTHY),
        1 => fixture.produce(0, 1, random),
        _ => {
            fixture.restart();
            fixture.produce(0, 1, random);
            if random.chance(50) {
                fixture.disk.remove(&path).expect(HEALTHY);
                return assert!(startup_error(fixture).contains("journal"));
            }
        }
    }
    let position = files(&fixture.disk, &path)[&path]
        .windows(batch.bytes().len())
        .position(|it| it == batch.bytes());
    fixture.disk.corrupt(
        &path,
        position.expect("the journal has the batch") as u64 + random.below(60),
    );
    assert!(startup_error(fixture).contains("journal"));
}

/// A directory that another program, process or release owns is left alone.
fn check_ownership(random: &mut Random) {
    let (disk, file) = (
        SimDisk::new(0),
        pick(random, &["meta.properties", "lost+found", ".nfs1"]),
    );
    let options = Options {
        journal_file_bytes: JOURNAL_FILE_BYTES,
        ..Options::default()
    };
    let open = || Storage::open(Arc::new(disk.clone()), options);
    disk.create(file).expect(HEALTHY);
    if file == "meta.properties" {
        return assert!(
            matches!(open(), Err(OpenError::NotOurs { .. })) && disk.files().len() == 1
        );
    }
    let first = open().expect("the file system has created that file");
    assert!(matches!(open(), Err(OpenError::Locked { .. })));
    drop(first);
    disk.create("format")
        .and_then(|it| it.write_at(b"fencepost data 999\n", 0))
        .expect(HEALTHY);
    assert!(matches!(open(), Err(OpenError::Newer { .. })));
}
