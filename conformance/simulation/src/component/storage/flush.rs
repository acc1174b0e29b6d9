//! With `fsync=never`, the journal is fsynced exactly when metadata, `flush.messages` or `flush.ms` require it.

use std::time::Duration;

use fencepost_storage::{
    Config, DYNAMIC_DEFAULT_PREFIX, Fsync, METADATA_TOPIC_ID, Metadata, Random,
};

use super::fixture::{Fixture, HEALTHY, TOPIC};
use crate::swarm::pick;

const KEYS: [&str; 2] = ["flush.messages", "flush.ms"];
const UNLIMITED: i64 = i64::MAX;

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
    let (mut layers, mut now, mut durable) = ([[None; 2]; 2], 0, 0);
    for _ in 0..5 {
        let layer = random.below(2) as usize;
        layers[layer] = [[1, 5, UNLIMITED], [0, 3, UNLIMITED]]
            .map(|it| random.chance(60).then(|| pick(random, &it)));
        let (id, prefix) = [(TOPIC, ""), (METADATA_TOPIC_ID, DYNAMIC_DEFAULT_PREFIX)][layer];
        let config = KEYS
            .iter()
            .zip(layers[layer])
            .filter_map(|(key, value)| Some((format!("{prefix}{key}"), value?.to_string())));
        fixture.change(Metadata::TopicConfigured {
            id,
            config: config.collect(),
        });
        durable = fixture.entries.len();
        if random.chance(20) {
            fixture.restart();
        }
        let [messages, interval] =
            [0, 1].map(|it| layers[0][it].or(layers[1][it]).unwrap_or(UNLIMITED));
        let (mut unflushed, mut oldest) = ([0; 2], None);
        for _ in 0..12 {
            let (index, flushes) = (random.below(3) as usize, fixture.storage.writer.flushes());
            let mut is_due = false;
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
                    "{unflushed:?} under {layers:?}"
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
                "{oldest:?} at {now} under {layers:?}"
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
