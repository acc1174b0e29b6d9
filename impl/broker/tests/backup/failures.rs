//! Every disk operation of a backup, its pruning and a restore goes wrong in turn.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::backup;
use fencepost_broker::test_support::requests::BEGIN;
use fencepost_storage::replica::{self, Directory, ReplicaStore};
use fencepost_storage::{Config, Disk, SimDisk};
use rustix::io::Errno;

use crate::mount::{Fault, Mount};
use crate::source::{
    Interruption, Source, Topics, disk_with, files, generations, restore, restored, shared,
};

const FAULTS: [Fault; 5] = [
    Fault::Error(Errno::IO),
    Fault::Error(Errno::NOSPC),
    Fault::Disconnect,
    Fault::DeferredError,
    Fault::LostWrite,
];

/// `run` returns whether there was such an operation.
fn at_every_operation(faults: &[Fault], mut run: impl FnMut(Fault, u64) -> bool) {
    for fault in faults {
        let count = (0..).take_while(|at| run(*fault, *at)).count();
        println!("{fault:?}: {count} operations");
        assert!(count >= 3);
    }
}

#[track_caller]
fn assert_explains(fault: Fault, message: &str) {
    assert!(message.contains("/mnt/"), "{message}");
    if fault != Fault::LostWrite {
        assert!(
            ["cannot ", "writing "]
                .iter()
                .any(|operation| message.contains(operation))
                && !message.contains("corrupt"),
            "{message}"
        );
    }
}

/// `history` has the contents of the generations in `original`. The backup prunes all but the last.
fn check_backup(source: &mut Source, original: &SimDisk, history: &[Topics]) {
    let original = files(original);
    source.keep = Some(Duration::ZERO);
    let current = source.all_topics();
    at_every_operation(&FAULTS, |fault, at| {
        let disk = disk_with(&original, at);
        let mount = Mount::new(&disk, fault, at);
        let result = source.back_up(&mount);
        let has_happened = mount.unmount();
        let required = match &result {
            Ok(summary) => summary.manifest.generation,
            Err(error) => {
                assert_explains(fault, &error.to_string());
                history.len() as u64
            }
        };
        if required > 0 {
            let left = generations(&disk);
            assert!(left.contains(&required), "{fault:?} at {at}: {left:?}");
            let previous = history.len() as u64;
            assert!(
                previous == 0 || left.contains(&previous),
                "{fault:?} at {at}"
            );
            for number in left {
                let expected = history.get(number as usize - 1).unwrap_or(&current);
                assert!(restored(&disk, number) == *expected, "{fault:?} at {at}");
            }
        }
        // The next runs need no repair, and leave nothing of the failed one.
        let [previous, next] = [(); 2].map(|()| source.back_up(&disk).unwrap());
        assert_eq!(
            generations(&disk),
            [previous.manifest.generation, next.manifest.generation],
            "{:?}",
            source.warnings
        );
        backup::verify(&shared(&disk), None, false).unwrap();
        let logs = disk
            .files()
            .into_iter()
            .filter(|(path, _)| path.ends_with(".log"));
        assert!(logs.map(|(_, length)| length).sum::<u64>() <= next.total_bytes);
        has_happened
    });
}

fn two_generations() -> (Source, SimDisk, Vec<Topics>) {
    let (mut source, disk) = (Source::new(), SimDisk::new(0));
    let history = ["first", "second"].map(|topic| {
        source.produce(topic, &topic.repeat(200));
        source.produce("growing", topic);
        source.back_up(&disk).unwrap();
        source.topics.clone()
    });
    source.delete("first");
    source.produce("growing", &"third".repeat(200));
    (source, disk, history.into())
}

#[test]
fn a_first_backup_is_whole_or_fails() {
    check_backup(&mut two_generations().0, &SimDisk::new(0), &[]);
}

#[test]
fn no_failure_of_a_backup_or_its_pruning_harms_a_generation() {
    let (mut source, disk, history) = two_generations();
    check_backup(&mut source, &disk, &history);
}

/// Each generation has records that no other has, on the busy ones of three shards.
fn sharded_generations(busy: &[usize], count: usize) -> (Source, SimDisk, Vec<Topics>) {
    let (mut source, disk) = (Source::with_shards(3), SimDisk::new(0));
    let mut history = Vec::new();
    for generation in 0..=count {
        for shard in busy {
            let topic = |generation: usize| format!("shard{shard}-{generation}");
            let leader = source.shard(*shard);
            leader.produce(&topic(generation), &topic(generation).repeat(600));
            if generation > 0 {
                leader.delete(&topic(generation - 1));
            }
        }
        if generation < count {
            source.back_up(&disk).unwrap();
            history.push(source.all_topics());
        }
    }
    (source, disk, history)
}

#[track_caller]
fn assert_all_restore(disk: &SimDisk, history: &[Topics]) {
    for generation in backup::list(&shared(disk)).unwrap().generations {
        let number = generation.number;
        assert!(
            restored(disk, number) == history[number as usize - 1],
            "generation {number}"
        );
    }
}

#[test]
#[ignore = "long"]
fn no_failure_harms_a_generation_of_several_shards() {
    let (mut source, disk, history) = sharded_generations(&[1], 2);
    check_backup(&mut source, &disk, &history);
}

#[test]
fn pruning_keeps_the_files_of_every_shard() {
    for busy in [&[0][..], &[1], &[2], &[1, 2], &[0, 1, 2]] {
        let (mut source, disk, mut history) = sharded_generations(busy, 4);
        source.keep = Some(Duration::from_millis(2));
        assert_eq!(source.back_up(&disk).unwrap().pruned, [1, 2]);
        history.push(source.all_topics());
        assert_all_restore(&disk, &history);
    }
}

/// The volume fills before each request in turn, so that early pruning meets every state of the unfinished generation.
#[test]
fn making_room_keeps_the_files_of_every_shard() {
    let fill: Interruption = |source| {
        source.shard(1).produce("late", &"x".repeat(3000));
        source
            .target
            .set_capacity(crate::size(&source.target) + 1000);
        Ok(())
    };
    for busy in [&[1][..], &[0, 2]] {
        let mut pruned = 0;
        for request in 0.. {
            let (mut source, disk, mut history) = sharded_generations(busy, 4);
            let before = source.all_topics();
            (source.target, source.interruption) = (disk.clone(), Some((request, fill)));
            let summary = source.back_up(&disk).unwrap();
            if source.all_topics() == before {
                break;
            }
            pruned += summary.pruned.len();
            let newest = restored(&disk, 5);
            assert!(
                newest == before || newest == source.all_topics(),
                "{busy:?} at {request}"
            );
            history.push(newest);
            assert_all_restore(&disk, &history);
        }
        assert!(pruned > 0);
    }
}

/// Any set of manifests is emptied. Those that are not pruned can then still be replaced.
#[test]
fn corrupt_manifests_expire_with_their_neighbours_and_keep_their_files_until_then() {
    const COUNT: u64 = 5;
    let path = |number: u64| format!("generations/{number:08}.json");
    // At least one stays intact, to show whose backup this is.
    for set in 1..(1 << COUNT) - 1 {
        let (mut source, disk, mut history) = sharded_generations(&[1], COUNT as usize);
        let (original, mut damaged) = (files(&disk), files(&disk));
        let corrupt = Vec::from_iter((1..=COUNT).filter(|number| set >> (number - 1) & 1 == 1));
        damaged.extend(corrupt.iter().map(|number| (path(*number), Vec::new())));
        let disk = disk_with(&damaged, 0);
        source.keep = Some(Duration::from_millis(3));
        let summary = source.back_up(&disk).unwrap();
        assert_eq!(summary.pruning_error, None);
        if corrupt == [4] {
            assert_eq!(summary.pruned, [1, 2]);
            assert!(source.warnings[0].contains(&path(4)));
            let has_oldest =
                |bytes: &Vec<u8>| bytes.windows(16).any(|it| it == b"shard1-0shard1-0");
            assert!(original.values().any(has_oldest) && !files(&disk).values().any(has_oldest));
        }
        let mut replaced = files(&disk);
        for (path, bytes) in &mut replaced {
            if damaged.get(path).is_some_and(Vec::is_empty) {
                bytes.clone_from(&original[path]);
            }
        }
        history.push(source.all_topics());
        assert_all_restore(&disk_with(&replaced, 0), &history);
        for _ in 0..4 {
            source.back_up(&disk).unwrap();
        }
        assert_eq!(generations(&disk), [7, 8, 9, 10], "{corrupt:?}");
    }
}

#[test]
fn no_failure_of_an_upgrade_harms_a_backup_in_format_1() {
    let (mut source, disk) = in_format_1();
    let history = [source.topics.clone()];
    source.produce("t", "new");
    check_backup(&mut source, &disk, &history);
}

#[test]
fn format_1_is_continued_in_place_unless_it_is_corrupt() {
    for is_corrupt in [false, true] {
        let (mut source, disk) = in_format_1();
        if is_corrupt {
            disk.corrupt(&crate::largest_log(&disk), 100);
        }
        assert_eq!(
            source.back_up(&disk).unwrap().copied_bytes > 5000,
            is_corrupt
        );
        assert!(restored(&disk, 2) == source.topics);
        assert_eq!(
            backup::verify(&shared(&disk), Some(1), false).is_err(),
            is_corrupt
        );
    }
}

/// Format 1 is a data directory's checkpoint and topics, with a manifest.
fn in_format_1() -> (Source, SimDisk) {
    let mut source = Source::new();
    source.produce("t", &"x".repeat(5000));
    let shards = source.back_up(&SimDisk::new(0)).unwrap().manifest.shards;
    let checksum = crc32c::crc32c(&serde_json::to_vec(&(1, &shards)).unwrap());
    let manifest =
        serde_json::json!({ "format": 1, "generation": 1, "shards": shards, "checksum": checksum });
    let mut copy = BTreeMap::from([(
        "manifest.json".to_owned(),
        manifest.to_string().into_bytes(),
    )]);
    for (path, bytes) in files(&source.broker.disk) {
        if path == "checkpoint" || path.matches('/').count() == 2 {
            copy.insert(format!("shard-0.1/{path}"), bytes);
        }
    }
    (source, disk_with(&copy, 1 << 32))
}

#[test]
fn a_restore_is_whole_or_fails_and_blames_no_intact_file() {
    let (_, backup, history) = two_generations();
    for (faults, is_reading) in [(&FAULTS[..3], true), (&FAULTS[..4], false)] {
        at_every_operation(faults, |fault, at| {
            let disk = SimDisk::new(at);
            let mount = Mount::new(if is_reading { &backup } else { &disk }, fault, at);
            let result = match is_reading {
                true => restore(&shared(&mount), None, shared(&disk), BEGIN),
                false => restore(&shared(&backup), None, shared(&mount), BEGIN),
            };
            let has_happened = mount.unmount();
            match result {
                Ok(_) => assert!(Source::on(disk).topics == history[1], "{fault:?} at {at}"),
                Err(error) => {
                    assert_ne!(error.kind(), ErrorKind::InvalidData, "{error}");
                    assert_explains(fault, &error.to_string());
                }
            }
            has_happened
        });
    }
}

#[test]
fn the_loss_of_any_file_is_reported_and_the_next_backup_is_whole() {
    let (mut source, original, history) = two_generations();
    let original = files(&original);
    for (path, bytes) in original.iter().filter(|(path, _)| path.contains('/')) {
        let disk = disk_with(&original, 0);
        disk.corrupt(path, bytes.len() as u64 / 2);
        let errors = [1, 2].map(|number| backup::verify(&shared(&disk), Some(number), false).err());
        assert!(errors.iter().any(Option::is_some), "{path}");
        for (number, error) in errors.into_iter().enumerate() {
            match error {
                Some(error) => assert!(
                    error.kind() == ErrorKind::InvalidData && error.to_string().contains(path),
                    "{error}"
                ),
                None => assert!(restored(&disk, number as u64 + 1) == history[number]),
            }
        }
        disk.remove(path).unwrap();
        if path.ends_with(".log") {
            let salvaged = backup::verify(&shared(&disk), None, true).unwrap();
            assert_eq!(
                Vec::from_iter(salvaged.dropped.iter().map(|(_, segment)| &segment.path)),
                [path]
            );
        }
        let next = source.back_up(&disk).unwrap().manifest.generation;
        assert!(restored(&disk, next) == source.topics, "{path}");
    }
}

/// A cluster member receives its snapshots through the same transfer.
#[test]
fn a_snapshot_is_not_accepted_after_a_deferred_write_error() {
    let mut broker = two_generations().0.broker;
    broker.checkpoint();
    broker.disk.kill();
    let open = |disk: Arc<dyn Disk>| -> Result<ReplicaStore, Box<dyn Error>> {
        replica::convert(&disk, broker.options, "", |_| Ok("-".into()))?;
        Ok(Directory::open(disk, broker.options)?.store(0, Config::new())?)
    };
    let mut sender = open(shared(&broker.disk)).unwrap();
    let mut receive = |mount: &Mount| -> Result<(), Box<dyn Error>> {
        let (mut receiver, mut export) = (open(shared(mount))?, sender.export()?);
        receiver.begin_import()?;
        while receiver.import(export.next_chunk(100)?)?.is_none() {}
        Ok(())
    };
    let logs = |disk: &SimDisk| {
        Vec::from_iter(
            files(disk)
                .into_iter()
                .filter(|(path, _)| path.ends_with(".log"))
                .map(|(_, bytes)| bytes),
        )
    };
    at_every_operation(&[Fault::DeferredError], |fault, at| {
        let disk = SimDisk::new(at);
        let mount = Mount::new(&disk, fault, at);
        let result = receive(&mount);
        let has_happened = mount.unmount();
        match result {
            Ok(()) => assert!(logs(&disk) == logs(&broker.disk), "write {at}"),
            Err(error) => assert!(has_happened, "{error}"),
        }
        has_happened
    });
}
