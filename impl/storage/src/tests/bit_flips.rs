//! Bit flips in segments and their indexes: every intact batch is readable, and nothing else is returned.

use std::collections::BTreeSet;
use std::io::ErrorKind;

use fencepost::batch::RecordBatch;
use fencepost::types::{Offset, Timestamp};

use super::support::{at, create_topic, open, records, small, write};
use crate::{Disk, Entry, Fsync, Options, Random, Reader, SimDisk, Storage};

/// The leader epoch in a batch header. It is restored from the checkpoint, so its corruption hides no batch.
const EPOCH: std::ops::Range<u64> = 12..16;
const HEADER: u64 = 61;

/// A log of many batches of two records in three segments, with several index entries in each.
fn many_batches(disk: &SimDisk) -> (Storage, Vec<RecordBatch>) {
    let (mut storage, _) = open(disk, small(Fsync::Group)).unwrap();
    storage.journal.append(create_topic(1));
    let sizes = |number: usize| [200 + 37 * (number % 29), 300];
    let batches: Vec<_> = (0..130)
        .map(|number| records(2 * number as i64, &sizes(number), 1))
        .collect();
    for batch in &batches {
        let (at, batch) = (at(0), batch.clone());
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    let now = Timestamp::from_millis(0);
    storage.background.checkpoint(now).unwrap();
    (storage, batches)
}

/// The files of one kind, with their lengths.
fn files(disk: &SimDisk, ending: &str) -> Vec<(String, u64)> {
    let files = disk.files().into_iter();
    files.filter(|(path, _)| path.ends_with(ending)).collect()
}

/// The file and byte position of each batch.
fn places(disk: &SimDisk, batches: &[RecordBatch]) -> Vec<(String, u64)> {
    let mut places = Vec::new();
    for (path, length) in files(disk, ".log") {
        let mut position = 0;
        while position < length {
            let batch = &batches[places.len()];
            places.push((path.clone(), position));
            position += batch.bytes().len() as u64;
        }
    }
    assert_eq!(places.len(), batches.len());
    places
}

fn read(reader: &Reader, from: i64) -> std::io::Result<Vec<RecordBatch>> {
    reader.read(at(0), Offset::new(from), Offset::new(260), 5000)
}

/// Checks that every intact batch is readable and no other is. Returns the unreadable ones.
fn unread(reader: &Reader, batches: &[RecordBatch]) -> Vec<usize> {
    let mut unread = Vec::new();
    for (number, batch) in batches.iter().enumerate() {
        for offset in [batch.base_offset(), batch.last_offset()] {
            match read(reader, offset.get()) {
                Ok(found) => {
                    let is_right = found.iter().eq(batches[number..].iter().take(found.len()));
                    assert!(is_right && !found.is_empty(), "other batches at {offset}");
                }
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::InvalidData, "{error}");
                    unread.push(number);
                }
            }
        }
    }
    unread.dedup();
    unread
}

#[test]
fn all_but_the_corrupt_batch_is_readable() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let places = places(&disk, &batches);
    assert!(files(&disk, ".log").len() == 3);
    for number in [0, 20, 44, 61, 62, 63, 64, 65, 66, 67, 68, 69, 70, 128, 129] {
        let (path, position) = &places[number];
        // The records, the checksum and what it covers.
        for byte in [17, 22, 60, HEADER + 1, HEADER + 400] {
            disk.corrupt(path, position + byte);
            assert_eq!(unread(&storage.reader, &batches), [number], "byte {byte}");
            disk.corrupt(path, position + byte);
        }
    }
    assert_eq!(unread(&storage.reader, &batches), []);
}

#[test]
fn reads_resume_at_the_next_index_entry_after_a_corrupt_header() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let places = places(&disk, &batches);
    for number in [0, 66, 129] {
        let (path, position) = &places[number];
        for byte in (0..HEADER).filter(|byte| !EPOCH.contains(byte)) {
            disk.corrupt(path, position + byte);
            let unread = unread(&storage.reader, &batches);
            assert_eq!(unread[0], number, "byte {byte}");
            let last = unread[unread.len() - 1];
            // An index entry comes after 4096 bytes.
            let bytes: usize = batches[number + 1..=last]
                .iter()
                .map(|it| it.bytes().len())
                .sum();
            assert!(
                bytes <= 4096 + 1500,
                "byte {byte} of batch {number} hides {bytes} bytes"
            );
            disk.corrupt(path, position + byte);
        }
    }
}

#[test]
fn every_bit_outside_the_checksum_is_verified_or_restored() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let places = places(&disk, &batches);
    let last_of_segment = places.iter().rposition(|it| it.0 == places[0].0).unwrap();
    for number in [0, 21, last_of_segment, last_of_segment + 1, 129] {
        let (path, position) = &places[number];
        for (byte, bit) in [7, 12, 15]
            .into_iter()
            .flat_map(|it| (0..8).map(move |bit| (it, bit)))
        {
            disk.flip_bits(path, position + byte, 1 << bit);
            let expected = Vec::from_iter((!EPOCH.contains(&byte)).then_some(number));
            assert_eq!(
                unread(&storage.reader, &batches),
                expected,
                "bit {bit} of byte {byte}"
            );
            disk.flip_bits(path, position + byte, 1 << bit);
        }
    }
    let findings = storage.reader.take_findings();
    assert!(
        findings
            .iter()
            .any(|it| it.to_string().contains("corrupt leader epoch"))
    );
}

/// Otherwise every fetch at that offset would read a gigabyte.
#[test]
fn a_corrupt_batch_length_is_rejected_before_reading() {
    let disk = SimDisk::new(1);
    let options = Options {
        segment_bytes: 100 << 20,
        ..small(Fsync::Group)
    };
    let (mut storage, _) = open(&disk, options).unwrap();
    storage.journal.append(create_topic(1));
    for base in 0..4 {
        let (at, batch) = (at(0), records(base, &[3 << 20], 1));
        storage.journal.append(Entry::Batch { at, batch });
    }
    write(&mut storage).unwrap();
    let now = Timestamp::from_millis(0);
    storage.background.checkpoint(now).unwrap();
    assert_eq!(read(&storage.reader, 0).unwrap().len(), 1);
    // Four MiB more.
    disk.corrupt(&files(&disk, ".log")[0].0, 9);
    let error = read(&storage.reader, 0).unwrap_err().to_string();
    assert!(error.contains("invalid batch length"), "{error}");
    for offset in 1..4 {
        let found = read(&storage.reader, offset).unwrap();
        assert_eq!(found[0].base_offset(), Offset::new(offset));
    }
}

#[test]
fn random_corruption_never_returns_a_wrong_batch() {
    for seed in 0..30 {
        let disk = SimDisk::new(seed);
        let (storage, batches) = many_batches(&disk);
        let places = places(&disk, &batches);
        let mut segments = [files(&disk, ".log"), files(&disk, "index")].concat();
        segments.retain(|(_, length)| *length > 0);
        let mut random = Random::new(seed);
        let (mut changed, mut corrupt) = (BTreeSet::new(), BTreeSet::new());
        for _ in 0..1 + random.below(12) {
            let (path, length) = &segments[random.below(segments.len() as u64) as usize];
            let byte = random.below(*length);
            let lies_before = |(it, position): &(String, u64)| it == path && *position <= byte;
            let number = places.iter().rposition(lies_before);
            let in_batch = number.map(|it| byte - places[it].1);
            if changed.insert((path, byte)) {
                disk.corrupt(path, byte);
                corrupt.extend(number.filter(|_| !in_batch.is_some_and(|it| EPOCH.contains(&it))));
            }
        }
        let unread = unread(&storage.reader, &batches);
        let are_rejected = corrupt.iter().all(|it| unread.contains(it));
        let few = 12 * corrupt.len();
        assert!(
            are_rejected && unread.len() <= few,
            "seed {seed}: {unread:?}"
        );
    }
}

/// Any read that overlaps a bad sector fails.
#[test]
fn batches_around_a_bad_sector_are_readable() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let places = places(&disk, &batches);
    for number in [0, 66, 129] {
        let (path, position) = &places[number];
        disk.break_sector(path, *position + 100);
        let unread = unread(&storage.reader, &batches);
        assert!(unread.contains(&number) && unread.len() <= 12, "{unread:?}");
    }
    let findings = storage.reader.take_findings();
    assert!(
        findings
            .iter()
            .any(|it| it.to_string().contains("os error 5"))
    );
}

#[test]
fn the_rest_of_a_truncated_segment_is_readable() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let places = places(&disk, &batches);
    let (path, position) = &places[20];
    disk.open(path).unwrap().set_len(position + 100).unwrap();
    let lost: Vec<usize> = (20..130).filter(|it| places[*it].0 == *path).collect();
    assert_eq!(unread(&storage.reader, &batches), lost);
}

#[test]
fn a_corrupt_index_hides_no_batch() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    for (path, length) in files(&disk, ".index") {
        // One of each entry's bytes, and each of them somewhere.
        for byte in (0..length).step_by(5) {
            disk.corrupt(&path, byte);
            assert_eq!(unread(&storage.reader, &batches), [], "{path} at {byte}");
            disk.corrupt(&path, byte);
        }
    }
    for (path, length) in files(&disk, ".timeindex") {
        for byte in (0..length).step_by(5) {
            disk.corrupt(&path, byte);
            for batch in batches.iter().step_by(7) {
                let time = batch.header().max_timestamp;
                let found = storage.reader.find_time(at(0), time).unwrap().unwrap();
                assert_eq!(found.base_offset(), batch.base_offset(), "{path} at {byte}");
            }
            disk.corrupt(&path, byte);
        }
    }
    for (path, _) in files(&disk, ".index") {
        disk.remove(&path).unwrap();
    }
    assert_eq!(unread(&storage.reader, &batches), []);
}

#[test]
fn timestamp_lookup_fails_rather_than_skip_a_corrupt_batch() {
    let disk = SimDisk::new(1);
    let (storage, batches) = many_batches(&disk);
    let (path, position) = &places(&disk, &batches)[66];
    disk.corrupt(path, position + HEADER + 1);
    for (number, batch) in batches.iter().enumerate() {
        let time = batch.header().max_timestamp;
        match storage.reader.find_time(at(0), time) {
            Ok(found) => assert_eq!(found.unwrap().base_offset(), batch.base_offset()),
            // The next entry of the time index shows that the corrupt batch is too old.
            Err(_) => assert!((66..80).contains(&number), "{number}"),
        }
    }
}
