//! What compaction keeps, and when: `min.compaction.lag.ms`, `max.compaction.lag.ms` and `delete.retention.ms` (KIP-534).

use std::collections::BTreeMap;

use fencepost::batch::{Compression, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_storage::{Entry, Fsync, Random};

use super::fixture::{Fixture, HEALTHY, files, limit_space, partition};
use crate::component::batches::{decode, encode};
use crate::swarm::pick;

const COMPACT: (&str, &str) = ("cleanup.policy", "compact");
const ANY_RATIO: (&str, &str) = ("min.cleanable.dirty.ratio", "0");

pub(in crate::component) fn check(random: &mut Random) {
    check_contents(random);
    check_lags(random);
    check_obstacles(random);
}

fn compact(fixture: &mut Fixture, time: i64) {
    fixture
        .storage
        .background
        .compact(Timestamp::from_millis(time))
        .expect(HEALTHY);
}

fn lose_power_while_compacting(fixture: &mut Fixture, time: i64, random: &mut Random) {
    fixture.checkpoint(time);
    let at = fixture.disk.operations() + 1 + random.below(60);
    fixture.disk.cut_power_at(at);
    let background = &mut fixture.storage.background;
    let result = background.compact(Timestamp::from_millis(time));
    assert!(
        result.is_ok() || fixture.disk.operations() >= at,
        "a pass fails without a fault: {result:?}"
    );
    fixture.disk.lose_power();
    fixture.restart();
}

/// Appends a record, always with the same key. With 2,000 bytes it has a segment to itself.
fn append(fixture: &mut Fixture, time: i64, bytes: usize) {
    let record = NewRecord::new(
        Timestamp::from_millis(time),
        Some("filler".into()),
        Some(vec![0; bytes].into()),
    );
    let batch = encode(fixture.log(0).end().get(), vec![record], Compression::None);
    fixture.append(Entry::Batch {
        at: partition(0),
        batch,
    });
    fixture.write();
}

fn stored_batches(fixture: &Fixture) -> usize {
    fixture.log(0).read_all(&fixture.storage.reader).len()
}

fn check_contents(random: &mut Random) {
    let fixture = &mut Fixture::new(
        random,
        Fsync::Group,
        &[COMPACT, ANY_RATIO, ("delete.retention.ms", "50")],
    );
    fixture.produce(0, 20, random);
    while fixture.log(0).transactions().0.is_some() {
        fixture.produce(0, 1, random);
    }
    let log = fixture.log(0);
    let (_, aborted) = log.transactions();
    let is_aborted = |offset: Offset| aborted.iter().any(|it| (it.0..it.1).contains(&offset));
    let committed = log.batches.iter().filter(|it| {
        !(it.header().is_control || it.header().is_transactional && is_aborted(it.base_offset()))
    });
    let latest = BTreeMap::from_iter(committed.flat_map(decode).map(|it| (it.1.key.clone(), it)));
    let mut expected = BTreeMap::from_iter(latest.into_values());
    let markers = log
        .batches
        .iter()
        .filter(|it| it.header().is_control)
        .count();
    for time in [1000, 1049, 1050, 1100] {
        // A pass needs a dirty segment.
        append(fixture, time, 2000);
        if random.chance(50) {
            lose_power_while_compacting(fixture, time, random);
        }
        compact(fixture, time);
        expected.retain(|_, it| it.value.is_some() || time < 1050);
        let stored = log.read_all(&fixture.storage.reader);
        let (control, data): (Vec<_>, Vec<_>) =
            stored.iter().partition(|it| it.header().is_control);
        assert!(
            BTreeMap::from_iter(data.iter().copied().flat_map(decode)) == expected,
            "other records at {time}"
        );
        for batch in &data {
            let records = decode(batch);
            let has_tombstone = records.iter().any(|it| it.1.value.is_none());
            assert!(
                time >= 1050 || batch.delete_horizon().is_some() == has_tombstone,
                "{:?}",
                batch.header()
            );
            assert!(
                records
                    .iter()
                    .map(|it| it.1.timestamp)
                    .max()
                    .is_none_or(|it| it == batch.header().max_timestamp)
            );
        }
        let transactional = Vec::from_iter(
            stored
                .iter()
                .filter(|it| it.header().is_transactional)
                .map(|it| it.header().is_control),
        );
        let needed = transactional
            .windows(2)
            .filter(|it| *it == [false, true])
            .count();
        match time {
            1050 => {}
            1100 => assert_eq!(control.len(), needed, "markers outlive their records"),
            _ => assert_eq!(control.len(), markers, "a marker is removed early"),
        }
        if random.chance(30) {
            fixture.restart();
        }
    }
}

fn check_lags(random: &mut Random) {
    // Three records with one key are written at 10 ms.
    let is_minimum = pick(random, &[true, false]);
    let configs = match is_minimum {
        true => [COMPACT, ANY_RATIO, ("min.compaction.lag.ms", "100")],
        false => [
            COMPACT,
            ("min.cleanable.dirty.ratio", "1"),
            ("max.compaction.lag.ms", "100"),
        ],
    };
    // The maximum lag must be exceeded. It then compacts even the active segment, whatever the ratio.
    let bytes = if is_minimum { 2000 } else { 10 };
    let due = if is_minimum { 110 } else { 111 };
    let left = if is_minimum { 2 } else { 1 };
    let fixture = &mut Fixture::new(random, Fsync::Group, &configs);
    (0..3).for_each(|_| append(fixture, 10, bytes));
    fixture.checkpoint(10);
    for (time, expected) in [(due - 1, 3), (due, left)] {
        compact(fixture, time);
        assert_eq!(
            stored_batches(fixture),
            expected,
            "at {time} under {configs:?}"
        );
    }
    fixture.checkpoint(due);
    let operations = fixture.disk.operations();
    compact(fixture, due);
    assert_eq!(
        fixture.disk.operations(),
        operations,
        "a clean log is rewritten"
    );
}

/// A pass that cannot finish leaves the log as it was. Its error is reported once, and a later pass succeeds.
fn check_obstacles(random: &mut Random) {
    let fixture = &mut Fixture::new(random, Fsync::Group, &[COMPACT, ANY_RATIO]);
    (0..4).for_each(|_| append(fixture, 0, 2000));
    fixture.checkpoint(0);
    let (now, before) = (Timestamp::from_millis(0), files(&fixture.disk, "topics/"));
    let (background, disk) = (&mut fixture.storage.background, &fixture.disk);
    match random.below(4) {
        0 => {
            limit_space(disk, fixture.options.journal_file_bytes);
            assert_eq!(
                [(); 2].map(|()| background.compact(now).is_err()),
                [true, false]
            );
            disk.set_capacity(u64::MAX);
        }
        1 => {
            let (path, _) = files(disk, ".log")
                .pop_first()
                .expect("there are four segments");
            disk.corrupt(&path, 100);
            assert!(background.compact(now).is_err());
            disk.corrupt(&path, 100);
            background
                .compact(now)
                .expect("the log is skipped until a restart");
            fixture.restart();
        }
        2 => background.compact_while(now, |_| false).expect(HEALTHY),
        _ => {
            background.set_cleaner_io_limit(2000.0);
            background.compact(now).expect(HEALTHY);
        }
    }
    assert!(
        files(&fixture.disk, "topics/") == before,
        "the pass has changed a file"
    );
    (1..15).for_each(|seconds| compact(fixture, seconds * 1000));
    assert_eq!(stored_batches(fixture), 2);
}
