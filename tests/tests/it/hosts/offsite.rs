//! The guide's script for an off-site copy loses no generation, whatever happens to the local backup.

use std::fs;
use std::path::Path;

use fencepost_broker::test_support::requests;
use fencepost_tests::program::{program, root};
use fencepost_tests::serve::restartable;

use super::sh;
use crate::backup::back_up;
use crate::txn::fixture::Fixture;

/// Runs a script in this directory, with `fencepost` as `$F`.
fn sh_in(directory: &Path, script: &str) -> String {
    let (directory, program) = (directory.display(), program().display());
    sh(&format!("cd '{directory}'; F='{program}'; {script}"))
}

#[test]
#[ignore = "nightly"]
fn damage_to_the_local_backup_does_not_reach_the_generations_off_site() {
    let guide = fs::read_to_string(root().join("docs/guides/back-up-and-recover.md")).unwrap();
    let script = guide.split("```").find(|it| it.contains("rsync -a"));
    let script = script.unwrap().trim_start_matches("sh no_run");
    let script = script.replace("offsite:", "offsite-");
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
        let generation = back_up(broker.address(), &directory.join("backup"))["generation"].take();
        sh_in(directory, &script);
        copied.push((sh_in(directory, "ls -d offsite-* | tail -1"), generation));
        for (copy, generation) in &copied {
            let verify =
                format!("\"$F\" restore --from {copy} --generation {generation} --dry-run");
            sh_in(directory, &verify);
        }
    }
    assert_eq!(sh_in(directory, "ls -d offsite-* | wc -l"), "2");

    // Without its manifests, the directory starts at generation 1 again. The off-site copy may or may not have that number.
    back_up(broker.address(), &directory.join("backup"));
    sh_in(directory, &script);
    for accident in [
        "rm offsite-*/generations/00000001.json",
        "rm offsite-*/generations/00000002.json",
    ] {
        sh_in(directory, &format!("{accident}; rm backup/generations/*"));
        back_up(broker.address(), &directory.join("backup"));
        let output = sh_in(directory, &format!("({script}) || echo failed"));
        assert!(
            output.ends_with("offsite-name\nfailed"),
            "{accident}: {output}"
        );
    }
}
