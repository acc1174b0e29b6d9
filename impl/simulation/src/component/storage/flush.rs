//! With `fsync=never`, the journal is fsynced exactly when metadata, `flush.messages` or `flush.ms` require it.

use std::time::Duration;

use fencepost_storage::{
    Config, DYNAMIC_DEFAULT_PREFIX, Fsync, METADATA_TOPIC_ID, Metadata, Random,
};

use super::fixture::{Fixture, HEALTHY, TOPIC};
use crate::swarm::pick;

const UNLIMITED: i64 = i64::MAX;

/// `flush.messages` and `flush.ms`, of the topic or as the cluster's defaults.
#[derive(Clone, Copy, Debug, Default)]
struct Limits {
    messages: Option<i64>,
    interval_ms: Option<i64>,
}

impl Limits {
    fn random(random: &mut Random) -> Self {
        let mut maybe = |values: &[i64]| random.chance(60).then(|| pick(random, values));
        Self {
            messages: maybe(&[1, 5, UNLIMITED]),
            interval_ms: maybe(&[0, 3, UNLIMITED]),
        }
    }

    fn config(self, prefix: &str) -> Config {
        let pairs = [
            ("flush.messages", self.messages),
            ("flush.ms", self.interval_ms),
        ];
        let pair =
            |(key, value): (_, Option<i64>)| Some((format!("{prefix}{key}"), value?.to_string()));
        pairs.into_iter().filter_map(pair).collect()
    }
}

pub(in crate::component) fn check(random: &mut Random) {
    let fixture = &mut Fixture::new(random, Fsync::Never, &[]);
    // A new journal file would be fsynced too.
    fixture.options.journal_file_bytes = 1 << 20;
    fixture.restart();
    fixture.change(Metadata::TopicCreated {
        id: METADATA_TOPIC_ID,
        name: "metadata".into(),
        partitions: 1,
        config: Config::new(),
    });
    let mut topic = Limits::default();
    let mut cluster = Limits::default();
    let mut now = 0;
    let mut durable = 0;
    for _ in 0..5 {
        let (limits, id, prefix) = match random.below(2) {
            0 => (&mut topic, TOPIC, ""),
            _ => (&mut cluster, METADATA_TOPIC_ID, DYNAMIC_DEFAULT_PREFIX),
        };
        *limits = Limits::random(random);
        let config = limits.config(prefix);
        fixture.change(Metadata::TopicConfigured { id, config });
        durable = fixture.entries.len();
        if random.chance(20) {
            fixture.restart();
        }
        let messages = topic.messages.or(cluster.messages).unwrap_or(UNLIMITED);
        let interval = topic
            .interval_ms
            .or(cluster.interval_ms)
            .unwrap_or(UNLIMITED);
        // The records of each partition since the last fsync, and the time of the first.
        let (mut unflushed, mut oldest) = ([0; 2], None);
        for _ in 0..12 {
            let (index, flushes) = (random.below(3) as usize, fixture.storage.writer.flushes());
            let mut is_due = false;
            // In one step of three, only time passes.
            if let Some(count) = unflushed.get_mut(index) {
                let log = fixture.log(index as i32);
                fixture.append(log.next_batch(random));
                *count += fixture.log(index as i32).end().get() - log.end().get();
                (is_due, oldest) = (*count >= messages || interval == 0, oldest.or(Some(now)));
                let group = fixture
                    .storage
                    .journal
                    .take_group()
                    .expect("a batch was appended");
                let writer = &mut fixture.storage.writer;
                assert_eq!(writer.is_quick(&group), messages.min(interval) == UNLIMITED);
                writer.write(&[group]).expect(HEALTHY);
                assert_eq!(
                    writer.flushes() - flushes,
                    u64::from(is_due),
                    "{unflushed:?} under {topic:?} and {cluster:?}"
                );
            }
            is_due |= oldest.is_some_and(|it| now - it >= interval);
            let writer = &mut fixture.storage.writer;
            writer
                .flush_if_due(Duration::from_millis(now as u64))
                .expect(HEALTHY);
            assert_eq!(
                writer.flushes() - flushes,
                u64::from(is_due),
                "{oldest:?} at {now} under {topic:?} and {cluster:?}"
            );
            if is_due {
                (unflushed, oldest, durable) = ([0; 2], None, fixture.entries.len());
            }
            now += random.below(3) as i64;
        }
    }
    fixture.disk.lose_power();
    fixture.restart();
    assert!(
        fixture.storage.journal.last().0 >= durable as u64,
        "an fsynced entry is lost"
    );
}
