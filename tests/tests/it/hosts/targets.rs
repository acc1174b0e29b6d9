//! A backup into a real mount works, or is rejected before anything is copied.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use std::thread::sleep;
use std::time::Duration;

use fencepost_broker::test_support::{first_error, requests};
use fencepost_tests::program::program;
use fencepost_tests::serve::restartable;

use super::{isolated, sh};
use crate::backup::{committed, start_restored};
use crate::support::{code, stderr};
use crate::txn::fixture::Fixture;

/// The script that mounts /run/target, and a command under which `fencepost` runs.
struct Target(&'static str, &'static str);

const LOCAL: &str = "mount --bind /run/remote /run/target";
const SSHFS: &str = "
    printf '#!/bin/sh\\nexec /usr/lib/openssh/sftp-server\\n' >/run/ssh; chmod +x /run/ssh
    sshfs -o ssh_command=/run/ssh localhost:/run/remote /run/target";
const RCLONE: &str = "rclone mount --config /dev/null --daemon /run/remote /run/target";
const RCLONE_WITH_CACHE: &str = "rclone mount --config /dev/null --daemon --cache-dir /run/cache --vfs-cache-mode writes /run/remote /run/target";
/// moto is a mock of S3, which accepts any key.
const S3FS: &str = "
    moto_server --host 127.0.0.1 --port 9000 >/run/moto.log 2>&1 &
    curl -fs --noproxy '*' --retry 100 --retry-delay 1 --retry-connrefused -X PUT http://127.0.0.1:9000/bucket
    (umask 077; echo mock:mock >/run/key)
    s3fs bucket /run/target -o url=http://127.0.0.1:9000,use_path_request_style,passwd_file=/run/key";

/// Some SMB clients cannot fsync a directory, and have no hard links. Files get fdatasync.
const LIKE_SMB: &str =
    "strace -fo /dev/null --inject=fsync:error=EINVAL --inject=linkat:error=EPERM";
const LIKE_NFS_WITHOUT_LOCKS: &str = "strace -fo /dev/null --inject=flock:error=ENOLCK";
/// As some object-store mounts.
const WITHOUT_RENAME: &str = "strace -fo /dev/null --inject=/^rename:error=ENOSYS";

fn run(wrapper: &str, arguments: &str) -> Output {
    let mut command = Command::new("env");
    command.args(wrapper.split_whitespace()).arg(program());
    command.args(arguments.split(' ')).output().unwrap()
}

impl Target {
    fn mount(&self) {
        println!("{} {}", self.0, self.1);
        sh("umount -l /run/target || true; rm -rf /run/remote; mkdir -p /run/remote /run/target");
        sh(self.0);
    }

    fn assert_works(&self) {
        self.mount();
        let broker = restartable(&["--set", "log.segment.bytes=2000000"]);
        let source = Fixture(broker.address());
        let (at, mut written) = (source.topic("t", 1), Vec::new());
        // The last run verifies the second generation, and prunes the first.
        for keep in ["1h", "1h", "1s"] {
            for _ in 0..7 {
                let value = format!("{:9}", written.len()).repeat(100_000);
                source.send(9, &requests::produce_value("t", 0, &value));
                written.push(value);
            }
            // Generations expire by the clock.
            sleep(Duration::from_secs(1));
            let arguments = format!(
                "backup --bootstrap {} --to /run/target/backup --keep {keep}",
                source.0
            );
            let output = run(self.1, &arguments);
            assert_eq!(code(&output), 0, "{}", stderr(&output));
            assert!(!stderr(&output).contains("warning"), "{}", stderr(&output));
        }
        assert_eq!(
            sh("ls /run/target/backup/generations"),
            "00000002.json\n00000003.json"
        );
        let restored = start_restored(Path::new("/run/target/backup"), &[]);
        assert!(committed(Fixture(restored[0].address()), &at) == written);
    }

    fn assert_rejected(&self, reason: &str) {
        self.mount();
        let broker = restartable(&[]);
        let source = Fixture(broker.address());
        source.topic("t", 1);
        source.send(9, &requests::produce_value("t", 0, &"x".repeat(500_000)));
        let output = run(
            self.1,
            &format!("backup --bootstrap {} --to /run/target/backup", source.0),
        );
        assert_eq!(code(&output), 2);
        assert!(
            stderr(&output).contains(&format!("{reason} /run/target/backup")),
            "{}",
            stderr(&output)
        );
        assert_eq!(sh("find /run/target -type f -size +1k"), "");
    }
}

#[test]
#[ignore = "nightly"]
fn a_target_works_or_is_rejected_at_once() {
    isolated(
        "hosts::targets::a_target_works_or_is_rejected_at_once",
        || {
            for mount in [SSHFS, RCLONE, RCLONE_WITH_CACHE, S3FS] {
                Target(mount, "").assert_works();
            }
            Target(LOCAL, LIKE_SMB).assert_works();
            Target(LOCAL, LIKE_NFS_WITHOUT_LOCKS).assert_rejected("cannot lock");
            Target(LOCAL, WITHOUT_RENAME).assert_rejected("cannot rename");
            Target("mount -t tmpfs -o ro tmpfs /run/target", "").assert_rejected("cannot create");
            Target("mount -t tmpfs -o size=400k tmpfs /run/target", "")
                .assert_rejected("not enough space in");
        },
    );
}

#[test]
#[ignore = "nightly"]
fn ten_thousand_partitions_need_at_most_100_mib() {
    let (broker, directory) = (restartable(&[]), tempfile::tempdir().unwrap());
    let (source, directory) = (Fixture(broker.address()), directory.path().display());
    source.topic("t", 10_000);
    let peak = |arguments: String| {
        let output = run(&format!("time -f %M -o {directory}/peak"), &arguments);
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        let kibibytes = fs::read_to_string(format!("{directory}/peak")).unwrap();
        let mebibytes = kibibytes.trim().parse::<u64>().unwrap() / 1024;
        println!("{mebibytes} MiB: {arguments}");
        mebibytes
    };
    let mut peaks = Vec::new();
    for keep in ["1h", "1s"] {
        // An idempotent producer adds a snapshot to each partition.
        let init = requests::init_producer("").with_transactional_id(None);
        let batch = requests::first_batch(Some(source.send(4, &init).producer_id.0), false);
        let mut request = requests::produce("t", 0, &batch);
        let partitions = &mut request.topic_data[0].partition_data;
        *partitions =
            Vec::from_iter((0..10_000).map(|index| partitions[0].clone().with_index(index)));
        assert_eq!(first_error(&source.send(9, &request)), None);
        peaks.push(peak(format!(
            "backup --bootstrap {} --to {directory}/backup --keep {keep} --timeout 10m",
            source.0
        )));
    }
    peaks.push(peak(format!(
        "restore --from {directory}/backup --to {directory}/restored"
    )));
    assert!(peaks.iter().all(|peak| *peak <= 100), "{peaks:?}");
}
