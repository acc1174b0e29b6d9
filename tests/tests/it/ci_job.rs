//! Runs the workflow of docs/guides/test-conformance-in-ci.md.

use crate::support::{code, program, root, stderr};
use fencepost_tests::{cpu, port};
use std::process::Command;
use std::{env, fs};

/// The workflow's `run: |` blocks as one script. The installation, which has a single line, is not among them.
fn script(page: &str) -> String {
    let mut script = String::new();
    for block in page.split("run: |\n").skip(1) {
        for line in block
            .lines()
            .map_while(|line| line.strip_prefix("          "))
        {
            script += line;
            script += "\n";
        }
    }
    script
}

#[test]
#[ignore = "long"]
fn the_documented_job_passes_and_writes_its_reports() {
    let _cores = cpu::reserve(1);
    let page = fs::read_to_string(root().join("docs/guides/test-conformance-in-ci.md"))
        .expect("the guide");
    let directory = tempfile::tempdir().expect("a temporary directory");
    let directory = directory.path();
    std::os::unix::fs::symlink(program(), directory.join("fencepost")).expect("a link");
    fs::write(directory.join("known-failures.txt"), "").expect("an empty baseline");
    // A CI runner stops the broker after the job.
    let script = format!("trap 'kill $(jobs -p)' EXIT\n{}", script(&page));
    let output = Command::new("bash")
        .args(["-euxc", &script])
        .current_dir(directory)
        .env(
            "PATH",
            format!(
                "{}:{}",
                directory.display(),
                env::var("PATH").expect("PATH")
            ),
        )
        .env("BOOTSTRAP", port::free_address().to_string())
        // `.ci/run` has all in-process runs.
        .env("SHARD", "2/1000")
        .output()
        .expect("bash runs");
    assert_eq!(
        code(&output),
        0,
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        stderr(&output)
    );
    for (report, case) in [
        ("lockstep", "connections"),
        ("guarantees", "visible/02"),
        ("differences", "visible/02"),
        ("overflow", "epoch/02"),
    ] {
        let xml =
            fs::read_to_string(directory.join(format!("reports/{report}.xml"))).expect(report);
        assert!(
            xml.contains(case) && xml.contains(r#"failures="0""#),
            "{xml}"
        );
    }
}
