//! When checkpoints and retention are due, how the backlog is counted, and when files are reused or removed.

use std::time::Duration;

use fencepost::batch::scan;
use fencepost::types::Timestamp;
use fencepost_broker::maintenance::{Host, Report, Schedule, Scheduler};
use fencepost_broker::node::Clock;
use fencepost_storage::{Fsync, Metadata, Random};

use super::fixture::{
    Fixture, HEALTHY, JOURNAL_FILE_BYTES, TOPIC, config, files, limit_space, partition,
};

struct Tick {
    millis: u64,
    reports: Vec<Report>,
}

impl Host for Tick {
    fn clock(&self) -> Clock {
        Clock {
            now: Timestamp::from_millis(self.millis as i64),
            elapsed: Duration::from_millis(self.millis),
        }
    }

    fn report(&mut self, report: Report) {
        self.reports.push(report);
    }

    fn is_stopping(&self) -> bool {
        false
    }
}

pub(in crate::component) fn check(random: &mut Random) {
    let fixture = &mut Fixture::new(random, Fsync::Group, &[]);
    fixture.checkpoint(0);
    check_schedule(fixture, random);
    check_retention(fixture, random);
    check_full_disk(fixture, random);
}

fn check_schedule(fixture: &mut Fixture, random: &mut Random) {
    let (mut schedule, age) = (Schedule::default(), 2 + random.below(6));
    (schedule.checkpoint_age, schedule.checkpoint_bytes) = (Duration::from_millis(age), 1500);
    schedule.retention = Duration::from_millis(7);
    let mut scheduler = Scheduler::new(schedule, Duration::ZERO);
    let (mut backlog, mut since) = (0, None);
    for millis in 1..50 {
        if random.chance(60) {
            fixture.produce(0, 1, random);
            backlog += fixture
                .log(0)
                .batches
                .last()
                .map_or(0, |it| it.bytes().len());
            since = since.or(Some(millis));
        }
        let (background, shortfall) = (&mut fixture.storage.background, random.below(2));
        assert_eq!(
            [background.waiting_bytes(), background.new_bytes()],
            [backlog; 2]
        );
        limit_space(
            &fixture.disk,
            backlog as u64 + 2 * JOURNAL_FILE_BYTES - shortfall,
        );
        assert_eq!(
            [
                background.is_low_on_space().expect(HEALTHY),
                fixture.storage.reader.is_low_on_space()
            ],
            [shortfall > 0; 2]
        );
        fixture.disk.set_capacity(u64::MAX);
        let mut tick = Tick {
            millis,
            reports: Vec::new(),
        };
        scheduler.tick(background, &mut tick).expect(HEALTHY);
        let is_due =
            backlog >= schedule.checkpoint_bytes || since.is_some_and(|it| millis >= it + age);
        assert_eq!(
            tick.reports
                .iter()
                .any(|it| matches!(it, Report::Stored(_))),
            is_due,
            "{backlog} bytes since {since:?} at {millis}"
        );
        assert_eq!(
            tick.reports
                .iter()
                .any(|it| matches!(it, Report::Expired(_))),
            millis % 7 == 0
        );
        if is_due {
            (backlog, since) = (0, None);
            let counts = [".wal", "journal/spare", "journal/", "reserve"].map(|it| {
                fixture
                    .disk
                    .files()
                    .iter()
                    .filter(|file| file.0.contains(it))
                    .count()
            });
            assert_eq!(counts, [1, 1, 2, 1], "{:?}", fixture.disk.files());
            assert!(
                fixture.disk.open_files() <= 4,
                "released journal files stay open"
            );
        }
    }
    fixture.checkpoint(0);
}

/// The first segment expires exactly at its size or time limit, and its files go after `file.delete.delay.ms`.
fn check_retention(fixture: &mut Fixture, random: &mut Random) {
    fixture.produce(0, 20, random);
    fixture.checkpoint(0);
    let mut segments = files(&fixture.disk, ".log");
    let (path, bytes) = segments.pop_first().expect("the log has records");
    let batches = scan(bytes.into()).batches;
    let (at, offset) = (partition(0), batches[batches.len() - 1].next_offset());
    let newest = batches
        .iter()
        .map(|it| it.header().max_timestamp.as_millis())
        .max()
        .unwrap_or(0);
    let rest = segments.values().map(|it| it.len() as i64).sum();
    for (key, largest) in [("retention.bytes", rest), ("retention.ms", 999 - newest)] {
        for limit in [largest + 1, largest] {
            let config = config(&[(key, &limit.to_string()), ("file.delete.delay.ms", "10")]);
            fixture.change(Metadata::TopicConfigured { id: TOPIC, config });
            let expired = fixture
                .storage
                .background
                .expired(Timestamp::from_millis(1000));
            assert_eq!(
                expired.first().map(|it| it.1 >= offset),
                (limit == largest).then_some(true),
                "{key}={limit}"
            );
        }
    }
    fixture.change(Metadata::LogStart { at, offset });
    for time in [1000, 1009] {
        fixture.checkpoint(time);
        assert_eq!(
            Vec::from_iter(files(&fixture.disk, &path).into_keys()),
            [format!("{path}.deleted")]
        );
        assert!(fixture.storage.background.is_waiting());
    }
    match random.chance(50) {
        true => fixture.checkpoint(1010),
        false => drop(fixture.restart()),
    }
    assert_eq!(files(&fixture.disk, ".deleted").len(), 0);
}

/// Without a free byte, the broker can still restart and delete data.
fn check_full_disk(fixture: &mut Fixture, random: &mut Random) {
    fixture.change(Metadata::TopicConfigured {
        id: TOPIC,
        config: config(&[]),
    });
    fixture.checkpoint(2000);
    fixture.produce(1, 5, random);
    limit_space(&fixture.disk, 0);
    match random.below(3) {
        0 => drop(fixture.restart()),
        1 => fixture.checkpoint(2000),
        _ => {}
    }
    fixture.change(Metadata::LogStart {
        at: partition(0),
        offset: fixture.log(0).end(),
    });
    fixture.checkpoint(2000);
    assert_eq!(fixture.storage.reader.stored(partition(0)).0, 0);
    fixture.disk.lose_power();
    let recovered = fixture.restart();
    for log in [0, 1].map(|it| fixture.log(it)) {
        log.check_recovered(&recovered);
        log.check_reads(&fixture.storage.reader, random);
    }
}
