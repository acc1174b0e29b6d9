//! `packaging/backup-offsite` loses no generation, whatever happens to the local backup.

use std::net::SocketAddr;
use std::path::Path;

use fencepost_broker::test_support::requests;
use fencepost_tests::program::{program, root};
use fencepost_tests::serve::restartable;
use serde_json::Value;

use super::sh;
use crate::txn::fixture::Fixture;

/// Runs a script in this directory, with `fencepost` and the packaged scripts on the `PATH`.
fn sh_in(directory: &Path, script: &str) -> String {
    let (directory, program) = (directory.display(), program().display());
    let scripts = root().join("packaging");
    let path = format!("PATH=$PWD:'{}':$PATH", scripts.display());
    sh(&format!(
        "cd '{directory}'; ln -sf '{program}' fencepost; {path}; {script}"
    ))
}

fn job(broker: SocketAddr) -> String {
    format!("backup-offsite backup offsite --bootstrap {broker}")
}

#[test]
#[ignore = "nightly"]
fn damage_to_the_local_backup_does_not_reach_the_generations_off_site() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let mut broker = restartable(&[]);
    Fixture(broker.address()).topic("t", 1);
    let mut copied = Vec::new();
    for accident in [
        "true",
        // rsync takes a file with the same size and second for unchanged.
        "sleep 1; for log in backup/data/*/*.log; do printf XXXX | dd of=$log bs=1 seek=999 conv=notrunc; done",
        "rm backup/data/*/*.log",
        // The script's names differ from second to second.
        "rm -r backup; sleep 1",
    ] {
        sh_in(directory, accident);
        if accident.starts_with("rm -r") {
            broker = restartable(&[]);
            Fixture(broker.address()).topic("t", 1);
        }
        let request = requests::produce_value("t", 0, &"x".repeat(100_000));
        Fixture(broker.address()).send(9, &request);
        let report = sh_in(directory, &job(broker.address()));
        let generation = serde_json::from_str::<Value>(&report).unwrap()["generation"].take();
        copied.push((sh_in(directory, "ls -d offsite-* | tail -1"), generation));
        for (copy, generation) in &copied {
            let verify =
                format!("fencepost restore --from {copy} --generation {generation} --dry-run");
            sh_in(directory, &verify);
        }
    }
    assert_eq!(sh_in(directory, "ls -d offsite-* | wc -l"), "2");

    // Pruning cannot remove a directory that has the name of a file. The new generation still goes off-site.
    let script = job(broker.address());
    let obstacle = "backup/data/0000000000000000.files";
    let output = sh_in(
        directory,
        &format!("mkdir {obstacle}; {script} 2>&1 || echo failed; rmdir {obstacle}"),
    );
    assert!(output.ends_with("pruning has failed\nfailed"), "{output}");
    sh_in(
        directory,
        "fencepost restore --from $(ls -d offsite-* | tail -1) --generation 2 --dry-run",
    );

    // Without its manifests, the directory starts at generation 1 again. The off-site copy may or may not have that number.
    for accident in [
        "rm offsite-*/generations/00000001.json",
        "rm offsite-*/generations/00000002.json",
    ] {
        sh_in(directory, &format!("{accident}; rm backup/generations/*"));
        let output = sh_in(directory, &format!("{script} 2>&1 || echo failed"));
        assert!(
            output.ends_with("offsite-name\nfailed"),
            "{accident}: {output}"
        );
    }
}
