//! Any one file is removed, shortened or made unreadable, after a kill or a torn write. The broker either does not start, or has
//! every acknowledged batch: a read returns it, or an error.

use std::sync::Arc;

use fencepost_storage::{Disk, Fsync, Random, Storage};
use itertools::Itertools;

use super::fixture::{Fixture, HEALTHY, files};
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    for _ in 0..10 {
        let mut fixture = Fixture::new(random, Fsync::Group, &[]);
        for _ in 0..=random.below(4) {
            if random.chance(40) {
                fixture.checkpoint(0);
            }
            if random.chance(30) {
                fixture.restart();
            }
            fixture.produce(pick(random, &[0, 0, 1]), 1 + random.below(30), random);
        }
        let logs = [0, 1].map(|index| fixture.log(index));
        let newest = files(&fixture.disk, ".wal").into_keys().next_back();
        let ending = crash(&mut fixture, random);
        let what = format!(
            "{} after {ending}",
            damage(&fixture, newest.as_ref(), random)
        );
        let Ok((storage, recovered)) =
            Storage::open(Arc::new(fixture.disk.clone()), fixture.options)
        else {
            continue;
        };
        for log in logs.iter().filter(|log| !log.batches.is_empty()) {
            let found = recovered.partitions.get(&log.at);
            assert!(
                found.is_some_and(|found| found.log_start_offset == log.start
                    && found.log_end_offset >= log.end()),
                "acknowledged records are lost: {what}"
            );
            for batch in &log.batches {
                let read = storage
                    .reader
                    .read(log.at, batch.base_offset(), batch.next_offset(), 1);
                assert!(
                    read.is_err() || read.is_ok_and(|read| read.first() == Some(batch)),
                    "a read returns other records: {what}"
                );
            }
        }
    }
}

fn crash(fixture: &mut Fixture, random: &mut Random) -> &'static str {
    if random.chance(50) {
        fixture.disk.kill();
        return "a kill";
    }
    fixture.append(fixture.log(0).next_batch(random));
    fixture
        .disk
        .cut_power_at(fixture.disk.operations() + 1 + random.below(2));
    let group = fixture.storage.journal.take_group();
    // Its result does not matter, because the batch counts as unacknowledged.
    let _ = fixture.storage.writer.write(group.as_slice());
    fixture.disk.lose_power();
    "a torn write"
}

/// Each kind of file is equally likely. `newest` is the last journal file before the crash, whose torn write may begin another.
fn damage(fixture: &Fixture, newest: Option<&String>, random: &mut Random) -> String {
    let disk = &fixture.disk;
    let by_kind = disk
        .files()
        .into_iter()
        .into_group_map_by(|(path, _)| path.rsplit(['.', '/']).next().map(str::to_owned));
    let kinds = Vec::from_iter(by_kind.into_values().sorted());
    let of_kind = pick(random, &kinds);
    let (path, length) = pick(random, &of_kind);
    // A journal file is mostly unused.
    let front = pick(random, &[length, length.min(3000)]);
    let offset = random.below(front.max(1));
    match random.below(3) {
        // Nothing tells the end of the newest journal file from a torn write, and the operator's repair removes it too.
        1 if length > 0 && Some(&path) != newest => {
            disk.open(&path)
                .and_then(|file| file.set_len(offset))
                .expect(HEALTHY);
            format!("{path} is cut from {length} to {offset} bytes")
        }
        2 if length > 0 => {
            disk.break_sector(&path, offset);
            format!("{path} is unreadable at byte {offset}")
        }
        _ => {
            disk.remove(&path).expect(HEALTHY);
            format!("{path} is removed")
        }
    }
}
