//! Recent batches on a real disk: which a fetch selects, and what puts them in doubt.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use fencepost::types::Offset;
use tempfile::TempDir;

use super::support::{at, create_topic, open, records, small};
use crate::{Disk, Fsync, Random, RealDisk, RecentRange, SimDisk, Storage, segments};

const END: Offset = Offset::new(i64::MAX);

type Event = fn(&Written);

struct Written {
    directory: TempDir,
    storage: Storage,
}

impl Written {
    /// `None` if the temporary directory's file system has no recent batches.
    fn empty() -> Option<Self> {
        let directory = tempfile::tempdir().unwrap();
        let disk = RealDisk::new(directory.path()).unwrap();
        let (mut storage, _) = open(&disk, small(Fsync::Group)).unwrap();
        storage.journal.append(create_topic(1));
        if disk.watch("format").is_none() {
            let line = "SKIPPED: recent batches need TMPDIR on ext4 or XFS, without noatime";
            writeln!(io::stderr(), "{line}").unwrap();
            return None;
        }
        Some(Self { directory, storage })
    }

    /// Two batches of one record each, in one segment.
    fn two_batches() -> Option<Self> {
        let mut written = Self::empty()?;
        (0..2).for_each(|offset| written.append(offset));
        // File times may be coarse.
        std::thread::sleep(Duration::from_millis(20));
        Some(written)
    }

    fn append(&mut self, offset: i64) {
        self.storage.produce(at(0), records(offset, &[9_000], 1));
        self.storage.checkpoint(0);
    }

    fn select(&self, from: i64) -> Option<RecentRange> {
        let (reader, from) = (&self.storage.reader, Offset::new(from));
        reader.select_recent(at(0), from, END, usize::MAX, Instant::now())
    }

    fn segment_name() -> String {
        format!("{}/{:020}.log", segments::dir(at(0)), 0)
    }

    fn segment(&self) -> PathBuf {
        self.directory.path().join(Self::segment_name())
    }

    fn overwrite(&self, position: u64, byte: u8) {
        let file = File::options().write(true).open(self.segment()).unwrap();
        file.write_all_at(&[byte], position).unwrap();
    }

    fn evict(&self) {
        let disk = RealDisk::read_only(self.directory.path());
        disk.open(&Self::segment_name()).unwrap().evict();
    }
}

#[test]
fn a_fetch_selects_the_batches_that_it_would_read() {
    let Some(mut real) = Written::empty() else {
        return;
    };
    let (mut simulated, _) = open(&SimDisk::new(1), small(Fsync::Group)).unwrap();
    simulated.journal.append(create_topic(1));
    let (mut random, mut end) = (Random::new(1), 0);
    for _ in 0..20 {
        for _ in 0..=random.below(8) {
            let sizes = vec![random.below(3_000) as usize; 1 + random.below(3) as usize];
            real.storage.produce(at(0), records(end, &sizes, 1));
            simulated.produce(at(0), records(end, &sizes, 1));
            end += sizes.len() as i64;
        }
        real.storage.checkpoint(0);
        simulated.checkpoint(0);
        for _ in 0..50 {
            let from = Offset::new(random.below(end as u64 + 1) as i64);
            let below = Offset::new(from.get() + random.below(40) as i64);
            let max_bytes = random.below(30_000) as usize;
            let expected = simulated
                .reader
                .read(at(0), from, below, max_bytes)
                .unwrap();
            let reader = &real.storage.reader;
            let Some(range) = reader.select_recent(at(0), from, below, max_bytes, Instant::now())
            else {
                assert_eq!(expected, []);
                continue;
            };
            assert_eq!(range.read().unwrap(), expected);
            let bytes = Vec::from_iter(expected.iter().flat_map(|it| it.bytes().to_vec()));
            assert_eq!(range.bytes(), bytes.len());
            assert_eq!(Some(&range.last_byte()), bytes.last());
        }
    }
}

#[test]
fn whatever_may_change_the_cached_pages_puts_them_in_doubt() {
    let events: [(&str, Event); 7] = [
        ("a write", |it| it.overwrite(100, 0)),
        ("a truncation", |it| fs::write(it.segment(), "").unwrap()),
        ("a deletion", |it| fs::remove_file(it.segment()).unwrap()),
        ("a replacement", |it| {
            let other = it.directory.path().join("other");
            fs::write(
                &other,
                vec![0; fs::metadata(it.segment()).unwrap().len() as usize],
            )
            .unwrap();
            fs::rename(other, it.segment()).unwrap();
        }),
        ("another reader", |it| drop(fs::read(it.segment()))),
        ("an ordinary fetch", |it| {
            drop(it.storage.reader.read(at(0), Offset::ZERO, END, 1))
        }),
        ("a read from the disk", |it| {
            it.evict();
            it.select(0).unwrap().read().unwrap();
        }),
    ];
    for (event, happen) in events {
        let Some(written) = Written::two_batches() else {
            return;
        };
        let range = written.select(0).unwrap();
        assert!(range.read().is_ok() && range.is_intact());
        happen(&written);
        assert!(!range.is_intact() && written.select(0).is_none(), "{event}");
    }
}

#[test]
fn an_append_does_not_hide_what_happened_before_it() {
    let events: [Event; 2] = [|it| it.overwrite(100, 0), Written::evict];
    for happen in events {
        let Some(mut written) = Written::two_batches() else {
            return;
        };
        let range = written.select(0).unwrap();
        happen(&written);
        (2..4).for_each(|offset| written.append(offset));
        assert!(!range.is_intact() && written.select(0).is_none());
        assert!(written.select(3).is_some());
    }
}

#[test]
fn verification_covers_the_fields_that_the_checksum_omits() {
    // The base offset, the length, the leader epoch, and a record.
    for position in [7, 11, 15, 100] {
        let Some(written) = Written::two_batches() else {
            return;
        };
        let range = written.select(0).unwrap();
        written.overwrite(position, 0x55);
        let error = range.read().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidData);
    }
}

#[test]
fn batches_are_recent_for_half_a_minute() {
    let Some(written) = Written::two_batches() else {
        return;
    };
    let later = Instant::now() + Duration::from_secs(30);
    let reader = &written.storage.reader;
    assert!(
        reader
            .select_recent(at(0), Offset::ZERO, END, 1, later)
            .is_none()
    );
    assert!(written.select(0).is_some());
}
