//! A snapshot gives its receiver the sender's files, durably, and leaves nothing of the data that it replaces.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fencepost::types::{LeaderEpoch, Timestamp};
use fencepost_storage::replica::{self, Directory, EncodedGroup, Export, ReplicaStore};
use fencepost_storage::{Config, Disk, Entry, Fsync, Metadata, Random};

use super::fixture::{Fixture, HEALTHY, files, partition};
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    let (mut sender, mut source) = convert(random);
    let (receiver, mut target) = convert(random);
    for generation in 1..=2 {
        if random.chance(40) {
            target.discard(None).expect(HEALTHY);
            if random.chance(50) {
                target = reopen(&receiver, generation - 1);
            }
            assert!(target.is_discarded() && target.lead(LeaderEpoch::new(9)).is_err());
            assert_eq!(files(&receiver.disk, ".log").len(), 0);
        }
        // An abandoned transfer.
        let chunk = source
            .export()
            .and_then(|mut it| it.next_chunk(1))
            .expect(HEALTHY);
        target
            .begin_import()
            .and_then(|()| target.import(chunk))
            .expect(HEALTHY);

        let (log, expected) = (sender.log(0), partition_files(&sender, ""));
        let export = source.export().expect(HEALTHY);
        // The export must not see this checkpoint, nor lose files to it.
        apply(&mut sender, &mut source, random);
        assert_eq!(
            transfer(export, false, &mut target, random).expect(HEALTHY),
            generation
        );
        source
            .background()
            .checkpoint(Timestamp::from_millis(0))
            .expect(HEALTHY);
        if random.chance(50) {
            target
                .install()
                .and_then(|()| target.remove_other_generations())
                .expect(HEALTHY);
        } else {
            target = reopen(&receiver, generation);
        }
        let directory = format!("snapshot-{generation}/");
        assert!(
            partition_files(&receiver, &directory) == expected,
            "{:?} is not {:?}",
            receiver.disk.files(),
            expected.keys()
        );
        for (path, _) in receiver.disk.files() {
            let is_data = [
                "checkpoint",
                "discarded",
                "snapshot-",
                "journal/",
                "reserve",
            ]
            .iter()
            .any(|it| path.starts_with(it));
            assert!(!is_data || path.starts_with(&directory), "{path} is left");
        }
        let state = target.lead(LeaderEpoch::new(9)).expect(HEALTHY);
        assert_eq!(state.reader.take_findings(), []);
        log.check_recovered(&state.recovered);
        log.check_reads(&state.reader, random);
    }
    check_corrupt_sender(&sender, &mut source, &mut target, random);
}

/// Corruption must not spread: an index is rebuilt, and a corrupt batch that has not been deleted fails the transfer.
fn check_corrupt_sender(
    sender: &Fixture,
    source: &mut ReplicaStore,
    target: &mut ReplicaStore,
    random: &mut Random,
) {
    let extension = pick(random, &[".log", ".txnindex"]);
    let Some((path, bytes)) = files(&sender.disk, extension)
        .into_iter()
        .rfind(|it| !it.1.is_empty())
    else {
        return;
    };
    sender.disk.corrupt(&path, pick(random, &[6, 9, 17, 30]));
    let result = transfer(source.export().expect(HEALTHY), true, target, random);
    // No consumer can read a deleted batch, so its corruption need not fail the transfer.
    let is_deleted = extension == ".log" && first_batch_end(&bytes) <= sender.log(0).start.get();
    if !is_deleted {
        assert_eq!(result.is_err(), extension == ".log", "{path}: {result:?}");
    }
    if result.is_ok() {
        let state = target
            .install()
            .and_then(|()| target.lead(LeaderEpoch::new(9)));
        sender
            .log(0)
            .check_recovered(&state.expect(HEALTHY).recovered);
    }
}

/// The offset after a segment's first batch, from its base offset and last offset delta.
fn first_batch_end(segment: &[u8]) -> i64 {
    let base = i64::from_be_bytes(segment[..8].try_into().expect("eight bytes"));
    let delta = i32::from_be_bytes(segment[23..27].try_into().expect("four bytes"));
    base + i64::from(delta) + 1
}

fn partition_files(fixture: &Fixture, prefix: &str) -> BTreeMap<String, Vec<u8>> {
    // Only Kafka's tools read the leader epoch file, which each checkpoint replaces.
    let all = files(&fixture.disk, "topics/0")
        .into_iter()
        .filter(|it| !it.0.ends_with("leader-epoch-checkpoint"));
    all.map(|(path, bytes)| (path.replacen(prefix, "", 1), bytes))
        .collect()
}

fn convert(random: &mut Random) -> (Fixture, ReplicaStore) {
    let mut fixture = Fixture::new(random, Fsync::Group, &[("index.interval.bytes", "0")]);
    fixture.produce(0, 12, random);
    fixture.disk.kill();
    let disk: Arc<dyn Disk> = Arc::new(fixture.disk.clone());
    replica::convert(&disk, fixture.options, "member", |_| Ok("first".into())).expect(HEALTHY);
    let store = reopen(&fixture, 0);
    (fixture, store)
}

fn reopen(fixture: &Fixture, generation: u64) -> ReplicaStore {
    fixture.disk.lose_power();
    let disk = Arc::new(fixture.disk.clone());
    assert!(
        fencepost_storage::Storage::open(disk.clone(), fixture.options).is_err(),
        "a single node opens a replica"
    );
    let store =
        Directory::open(disk, fixture.options).and_then(|it| it.store(generation, Config::new()));
    store.expect("the replica opens")
}

/// Applies each part of a new group twice, as a replay may.
fn apply(fixture: &mut Fixture, store: &mut ReplicaStore, random: &mut Random) {
    let (mut applier, _) = store.follow(partition(1)).expect(HEALTHY);
    let (known, mut observed) = (fixture.entries.len(), 0);
    let offset = fixture.log(0).end();
    for _ in 0..6 {
        fixture.append(fixture.log(0).next_batch(random));
    }
    fixture.append(Entry::Metadata(Metadata::LogStart {
        at: partition(0),
        offset,
    }));
    let group = fixture
        .storage
        .journal
        .take_group()
        .expect("entries were appended");
    for part in EncodedGroup::split(group, pick(random, &[0, 1000])) {
        for _ in 0..2 {
            applier
                .apply(&part, |_| observed += 1)
                .expect("the parts are consecutive");
        }
    }
    assert_eq!(
        (applier.checkpointed().0, known + observed),
        (known as u64, fixture.entries.len())
    );
    store
        .background()
        .checkpoint(Timestamp::from_millis(0))
        .expect(HEALTHY);
    assert_eq!(applier.checkpointed().0, fixture.entries.len() as u64);
}

fn transfer(
    mut export: Export,
    is_corrupt: bool,
    target: &mut ReplicaStore,
    random: &mut Random,
) -> io::Result<u64> {
    const LARGEST_PART: usize = 2500;
    // The receiver's own log has the same name and leader epochs, but other records.
    match random.chance(60) && !is_corrupt {
        true => export.skip(target.begin_round(export.manifest())?)?,
        false => target.begin_import()?,
    }
    loop {
        let limit = pick(random, &[1, 500, 3000]);
        let chunk = export.next_chunk(limit)?;
        assert!(
            chunk.len() <= limit + LARGEST_PART,
            "{} bytes instead of {limit}",
            chunk.len()
        );
        if let Some(generation) = target.import(chunk)? {
            return Ok(generation);
        }
    }
}
