//! Backups on simulated disks. The simulator covers transactions across shards, and the end-to-end tests the commands.

mod failures;
mod mount;
mod source;

use std::time::Duration;

use fencepost::batch::{NewRecord, scan};
use fencepost_broker::backup::{Error, Network};
use fencepost_broker::test_support::{Client, requests};
use fencepost_storage::{Disk, Random, SimDisk};

use source::{Interruption, Source, disk_with, files, generations, restore, restored, shared};

const HOUR_MS: i64 = 3_600_000;

fn size(disk: &SimDisk) -> u64 {
    disk.files().iter().map(|(_, length)| length).sum()
}

fn largest_log(disk: &SimDisk) -> String {
    let logs = disk
        .files()
        .into_iter()
        .filter(|(path, _)| path.ends_with(".log"));
    logs.max_by_key(|(_, length)| *length).unwrap().0
}

#[test]
fn every_generation_keeps_its_records_and_no_file_ever_changes() {
    for seed in 0..2 {
        let (mut source, disk, mut random) = (Source::new(), SimDisk::new(seed), Random::new(seed));
        let mut history = Vec::new();
        let mut seen = files(&disk);
        source.keep = Some(Duration::from_millis(10));
        for round in 0..40 {
            source.produce("trickle", &round.to_string());
            // The first round has enough files for a bulk sync.
            for _ in 0..if round == 0 { 100 } else { random.below(5) } {
                let topic = format!("t{}", random.below(if round == 0 { 60 } else { 3 }));
                source.produce(
                    &topic,
                    &round.to_string().repeat(random.below(2000) as usize),
                );
                match random.below(20) {
                    0 | 1 => source.delete(&topic),
                    2 => source.broker.restart(),
                    _ => {}
                }
            }
            source.back_up(&disk).unwrap();
            disk.lose_power();
            history.push(source.topics.clone());
            for (path, bytes) in files(&disk) {
                assert!(*seen.entry(path).or_insert(bytes.clone()) == bytes);
            }
        }
        assert_eq!(generations(&disk), Vec::from_iter(30..=40));
        for number in 30..=40 {
            assert!(
                restored(&disk, number) == history[number as usize - 1],
                "seed {seed}"
            );
        }
        source.back_up(&disk).unwrap();
        let new = files(&disk)
            .into_keys()
            .filter(|path| !seen.contains_key(path));
        assert_eq!(Vec::from_iter(new), ["generations/00000041.json"]);
    }
}

#[test]
fn a_slowly_growing_log_does_not_accumulate_files() {
    let (mut source, disk) = (Source::new(), SimDisk::new(0));
    source.keep = Some(Duration::ZERO);
    for round in 0..50 {
        source.produce("t", &round.to_string());
        source.back_up(&disk).unwrap();
        assert!(disk.files().len() < 24);
    }
    assert!(restored(&disk, 50) == source.topics);
}

#[test]
fn a_broker_that_was_reverted_is_rejected_however_far_it_gets() {
    // With a restart, both histories have the same leader epochs, and only their records differ.
    for restarts in [false, true] {
        let (mut source, disk) = (Source::new(), SimDisk::new(0));
        source.produce("t", "shared");
        let mut reverted = Source::on(disk_with(&files(&source.broker.disk), 0));
        if restarts {
            source.broker.restart();
        }
        (0..3).for_each(|_| source.produce("t", "lost"));
        source.back_up(&disk).unwrap();
        let before = files(&disk);
        for _ in 0..6 {
            let error = reverted.back_up(&disk).unwrap_err();
            assert!(error.to_string().contains("does not descend"), "{error}");
            assert!(files(&disk) == before);
            reverted.produce("t", "anew");
        }
    }
}

#[test]
fn a_generation_outlives_a_corrupt_successor() {
    let (mut source, disk) = (Source::new(), SimDisk::new(0));
    for value in ["small".to_owned(), "large".repeat(1000)] {
        source.produce("t", &value);
        source.back_up(&disk).unwrap();
    }
    let corrupt = largest_log(&disk);
    disk.corrupt(&corrupt, 100);
    source.keep = Some(Duration::ZERO);
    let error = source.back_up(&disk).unwrap_err().to_string();
    assert!(source.warnings[0].contains(&corrupt) && error.contains(&corrupt));
    assert_eq!(restored(&disk, 1)["t"], ["small"]);
    disk.remove(&corrupt).unwrap();
    for _ in 0..2 {
        source.back_up(&disk).unwrap();
    }
    assert_eq!(generations(&disk), [4, 5]);
    assert!(restored(&disk, 4) == source.topics);
}

/// Each byte of a deleted batch's header and record is corrupted in turn, with and without an earlier, intact copy.
#[test]
fn a_corrupt_batch_stops_backups_only_until_it_is_deleted() {
    let mut intact = Source::new();
    ["first", "second", "third", "fourth"]
        .iter()
        .for_each(|value| intact.produce("t", value));
    let earlier = SimDisk::new(0);
    intact.back_up(&earlier).unwrap();
    let (data, earlier) = (files(&intact.broker.disk), files(&earlier));
    let segment = largest_log(&intact.broker.disk);
    let batches = scan(data[&segment].clone().into()).batches;
    let second = batches[0].bytes().len()..batches[0].bytes().len() + batches[1].bytes().len();
    let mut rejected = 0;
    for byte in second {
        let mut source = Source::on(disk_with(&data, 0));
        source.broker.disk.corrupt(&segment, byte as u64);
        for start in [1, 2] {
            let delete = requests::delete_records("t", start);
            source.broker.succeed(2, &delete);
            let disk = SimDisk::new(0);
            match source.back_up(&disk) {
                Ok(_) => assert_eq!(
                    restored(&disk, 1)["t"],
                    intact.topics["t"][start as usize..],
                    "{byte}"
                ),
                // A corrupt length also hides the batches after it.
                Err(error)
                    if start == 1 || (8..12).contains(&(byte - batches[0].bytes().len())) =>
                {
                    assert!(
                        error.to_string().contains("--drop-corrupt-records"),
                        "{error}"
                    );
                    rejected += 1;
                }
                Err(error) => panic!("byte {byte}: {error}"),
            }
        }
        // No checksum covers the leader epoch, so a change to it passes for another history.
        if (12..16).contains(&(byte - batches[0].bytes().len())) {
            continue;
        }
        let disk = disk_with(&earlier, 0);
        source.back_up(&disk).unwrap();
        assert_eq!(restored(&disk, 2)["t"], ["third", "fourth"]);
    }
    assert!(rejected > 60);
}

#[test]
fn room_for_two_backups_is_enough_and_one_that_cannot_fit_prunes_nothing() {
    let (mut source, disk) = (Source::new(), SimDisk::new(0));
    disk.set_capacity(220_000);
    for number in 1..=5 {
        source.produce("t", &number.to_string().repeat(100_000));
        let pruned = source.back_up(&disk).unwrap().pruned;
        assert_eq!(pruned, if number > 2 { vec![number - 2] } else { vec![] });
        assert_eq!(source.warnings.len(), pruned.len());
        assert!(restored(&disk, number) == source.topics);
        source.delete("t");
    }
    source.produce("t", &"x".repeat(150_000));
    let before = files(&disk);
    let error = source.back_up(&disk).unwrap_err();
    assert!(error.to_string().contains("not enough space"), "{error}");
    assert!(files(&disk) == before);
}

/// Locate, Begin, Manifest twice, Skip, and Read for each of two chunks.
const REQUESTS: u64 = 7;

fn with_two_chunks() -> Source {
    let mut source = Source::new();
    (0..6).for_each(|number| source.produce("large", &number.to_string().repeat(1_000_000)));
    source
}

#[test]
fn a_backup_continues_whichever_request_fails() {
    let disconnect: Interruption = |_| Err(Error::Unavailable(String::new()));
    let give_up: Interruption = |source| {
        source.sleep(Duration::from_secs(60));
        Err(Error::Unavailable(String::new()))
    };
    let mut source = with_two_chunks();
    for request in 0..REQUESTS {
        let disk = SimDisk::new(request);
        source.interruption = Some((request, disconnect));
        assert!(source.back_up(&disk).unwrap().copied_bytes < 7_000_000);
        assert!(restored(&disk, 1) == source.topics);
    }
    let disk = SimDisk::new(0);
    source.interruption = Some((REQUESTS - 1, give_up));
    source.back_up(&disk).unwrap_err();
    disk.lose_power();
    assert!(source.back_up(&disk).unwrap().copied_bytes < 2_000_000);
    assert!(restored(&disk, 1) == source.topics);
}

#[test]
fn a_stalled_backup_gives_up_deleted_records_before_the_broker_rejects_writes() {
    let stall: Interruption = |source| {
        source.delete("large");
        let broker = &mut source.broker;
        broker.checkpoint();
        assert!(!broker.background().reclaim_from_backups() && size(&broker.disk) > 6_000_000);
        broker
            .disk
            .set_capacity(size(&broker.disk) + 3 * broker.options.journal_file_bytes);
        assert!(!broker.background().is_low_on_space().unwrap());
        assert!(broker.background().reclaim_from_backups());
        broker.checkpoint();
        assert!(broker.disk.available().unwrap() > 6_000_000);
        Ok(())
    };
    let (mut source, disk) = (with_two_chunks(), SimDisk::new(0));
    source.produce("kept", "1");
    source.interruption = Some((REQUESTS - 1, stall));
    source.back_up(&disk).unwrap();
    assert_eq!(Vec::from_iter(restored(&disk, 1).into_keys()), ["kept"]);
}

/// The reference clock counts the hours in which a broker runs. Uptimes and downtimes lie below and above both retention periods.
#[test]
fn records_and_offsets_age_only_while_a_broker_runs() {
    const RECORD_HOURS: i64 = 48;
    const OFFSET_HOURS: i64 = 168;
    let retention = (RECORD_HOURS * HOUR_MS).to_string();
    for seed in 0..12 {
        let (mut source, mut random) = (Source::new(), Random::new(seed));
        let mut hours = || [0, 5, 5, 30, 50, 100, 200][random.below(7) as usize];
        let mut ages = Vec::new();
        for step in 0..8 {
            let (broker, name) = (&mut source.broker, step.to_string());
            let configs = [("retention.ms", retention.as_str())];
            broker.succeed(4, &requests::create_configured_topic(&name, 1, &configs));
            let record = NewRecord::new(broker.clock.now, None, Some("1".into()));
            let batch = requests::new_batch(0, vec![record]).write().unwrap();
            broker.succeed(9, &requests::produce(&name, 0, &batch));
            broker.succeed(8, &requests::commit_offset(&name, &name, 0));
            // A record ages from the checkpoint that stores it.
            broker.checkpoint();
            ages.push(0);

            let downtime = hours();
            if downtime > 0 {
                let (backup, disk) = (SimDisk::new(0), SimDisk::new(step));
                source.back_up(&backup).unwrap();
                let now = source.broker.clock.now.plus_millis(downtime * HOUR_MS);
                restore(&shared(&backup), None, shared(&disk), now).unwrap();
                source = Source::on(disk);
                source.broker.clock.now = now;
                let error = source.back_up(&backup).unwrap_err();
                assert!(error.to_string().contains("another directory"), "{error}");
            }
            let (broker, uptime) = (&mut source.broker, hours());
            broker.skip(uptime * HOUR_MS);
            broker.run_for(1000);
            broker.checkpoint();
            let now = broker.clock.now;
            let expired = broker.background().expired(now);
            for (written, age) in ages.iter_mut().enumerate() {
                *age += uptime;
                let name = written.to_string();
                let id = broker.succeed(12, &requests::metadata(&name)).topics[0].topic_id;
                let response = broker.succeed(7, &requests::fetch_offset(&name, &name));
                let has_record = expired.iter().all(|(at, _)| at.topic != id);
                let has_offset = response.topics[0].partitions[0].committed_offset >= 0;
                assert_eq!(
                    (has_record, has_offset),
                    (*age < RECORD_HOURS, *age < OFFSET_HOURS),
                    "seed {seed}: step {written} after {age} hours"
                );
            }
        }
    }
}
