//! The migration of a format 1 directory into a cluster, and the sample of a member's directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

use fencepost_broker::test_support::Client;
use fencepost_broker::test_support::requests::delete_group;
use fencepost_storage::replica::is_replica;
use fencepost_storage::{Disk, Options, RealDisk, SimDisk};

use super::voter::SoleVoter;
use super::{FORMAT_1, broker, copy, found, sample};

pub(crate) fn options() -> Options {
    Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    }
}

/// `cluster init`, unless it has completed, and the first start.
fn migrate(disk: Arc<dyn Disk>) -> io::Result<()> {
    if !is_replica(disk.as_ref()).map_err(io::Error::other)? {
        let voters = [(1, "127.0.0.1:9191".to_owned())].into();
        fencepost_cluster::init(&disk, "sample", 1, &voters, false)?;
    }
    SoleVoter::elect(disk, options()).map(drop)
}

fn assert_holds(disk: Arc<dyn Disk>, expected: &str) {
    let mut broker = broker::open(disk, options(), 1);
    assert_eq!(found::everything(&mut broker).join("\n"), expected);
    assert!(
        found::new_producer_id(&mut broker) > 1001,
        "a producer ID was reused"
    );
}

pub(crate) fn load(from: &Path, disk: &SimDisk, to: &str) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let path = Path::new(to).join(entry.file_name()).display().to_string();
        if entry.file_type()?.is_dir() {
            disk.create_dir(&path)?;
            load(&entry.path(), disk, &path)?;
        } else {
            let file = disk.create(&path)?;
            file.write_at(&fs::read(entry.path())?, 0)?;
            file.sync()?;
        }
    }
    disk.sync_dir(to)
}

#[test]
fn format_1_migrates_with_a_crash_at_every_disk_operation() {
    for crash in [SimDisk::lose_power, SimDisk::kill_instead] {
        let crashes = (1..).take_while(|&operation| {
            println!("crash at operation {operation}");
            let disk = SimDisk::new(operation);
            load(&sample(1), &disk, "").unwrap();
            disk.cut_power_at(disk.operations() + operation);
            let result = migrate(Arc::new(disk.clone()));
            if !disk.is_off() {
                result.unwrap();
                return false;
            }
            crash(&disk);
            migrate(Arc::new(disk.clone())).unwrap();
            disk.lose_power();
            assert_holds(Arc::new(disk), FORMAT_1);
            true
        });
        assert!(crashes.count() > 50);
    }
}

/// The format 1 sample after its migration. The deletion of a group is only in the Raft log.
fn member_sample(version: u32) -> PathBuf {
    sample(version).with_file_name(format!("format-{version}-member"))
}

#[test]
#[ignore = "rewrites the sample, which must not happen once its format is released"]
fn write_member_sample() {
    let to = member_sample(3);
    if to.exists() {
        fs::remove_dir_all(&to).unwrap();
    }
    copy(&sample(1), &to);
    let disk = Arc::new(RealDisk::new(&to).unwrap());
    migrate(disk.clone()).unwrap();
    broker::open(disk, options(), 1).succeed(2, &delete_group("audit"));
}

#[test]
fn a_member_of_format_2_opens_without_data_loss() {
    member_opens_whole(2);
}

#[test]
fn a_member_of_format_3_opens_without_data_loss() {
    member_opens_whole(3);
}

fn in_member_sample() -> String {
    FORMAT_1
        .replace("group audit orders-0 300 by hand\n", "")
        .replace("40 aborted 1 from 36, 22", "41 aborted 1 from 36, 23")
}

fn member_opens_whole(version: u32) {
    let dir = tempfile::tempdir().unwrap();
    copy(&member_sample(version), dir.path());
    for _ in 0..2 {
        assert_holds(
            Arc::new(RealDisk::new(dir.path()).unwrap()),
            &in_member_sample(),
        );
    }
}

/// The open transaction of producer 1001 is aborted, and the four transactional IDs are removed.
fn after_recovery() -> Vec<String> {
    let changes = [
        (
            "0..39..41 aborted 1 from 36, 23",
            "0..42..42 aborted 1 from 36 aborted 1001 from 39, 24",
        ),
        ("state-0 0..3..3, 3", "state-0 0..6..6, 6"),
        ("state-1 0..61..61, 14", "state-1 0..64..64, 17"),
        (
            "0..7..8 aborted 1000 from 5",
            "0..9..9 aborted 1000 from 5 aborted 1001 from 7",
        ),
    ];
    let text = changes.iter().fold(in_member_sample(), |text, (from, to)| {
        text.replace(from, to)
    });
    let lines = text.lines().filter(|it| !it.starts_with("transaction "));
    lines.map(str::to_owned).collect()
}

#[test]
fn a_member_is_recovered_with_a_crash_at_every_disk_operation() {
    let recover = |disk: &SimDisk| {
        let (disk, voters): (Arc<dyn Disk>, _) = (
            Arc::new(disk.clone()),
            [(1, "elsewhere:1".to_owned())].into(),
        );
        fencepost_cluster::recover(&disk, &voters, UNIX_EPOCH + Duration::from_secs(1 << 20))
    };
    for crash in [SimDisk::lose_power, SimDisk::kill_instead] {
        let crashes = (1..).take_while(|&operation| {
            println!("crash at operation {operation}");
            let disk = SimDisk::new(operation);
            load(&member_sample(2), &disk, "").unwrap();
            disk.cut_power_at(disk.operations() + operation);
            let result = recover(&disk);
            if !disk.is_off() {
                result.unwrap();
                return false;
            }
            crash(&disk);
            recover(&disk).unwrap();
            disk.lose_power();
            let mut broker = broker::open(Arc::new(disk), options(), 1);
            let mut found = found::everything(&mut broker);
            let marker = found.iter().position(|it| it == "  8 abort by 1001/1");
            found.remove(marker.expect("the open transaction is aborted"));
            assert_eq!(found, after_recovery());
            assert!(found::new_producer_id(&mut broker) >= 1 << 40);
            true
        });
        assert!(crashes.count() > 10);
    }
}
