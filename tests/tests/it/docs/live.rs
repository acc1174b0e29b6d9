//! Follows the guides that start servers: their `live` blocks run in one shell, as a reader would type them.

use std::os::unix::fs::symlink;
use std::process::Command;
use std::{env, fs};

use fencepost_tests::program::{program, root};
use fencepost_tests::setup::{folder, install, skip};
use fencepost_tests::{cpu, port};

use crate::docs::page::PAGES;
use crate::docs::transcript;

const PRELUDE: &str = r#"
trap 'jobs -p | xargs -r kill -9' EXIT
tool() { java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$TOOLS/*" "org.apache.kafka.tools.$@"; }
kafka-acls.sh() { tool AclCommand "$@"; }
kafka-configs.sh() { tool ConfigCommand "$@"; }
kafka-topics.sh() { tool TopicCommand "$@"; }
kafka-producer-perf-test.sh() { tool ProducerPerformance "$@"; }
kafka-console-consumer.sh() { tool consumer.ConsoleConsumer "$@"; }
"#;

/// Each guide continues with the files and servers of the one before.
fn follow(guides: &[&str]) {
    follow_blocks(guides, "console live");
}

fn follow_blocks(guides: &[&str], console: &str) {
    let _cores = cpu::reserve(1);
    let (mut script, expected) = script(guides, console);
    assert!(!expected.is_empty(), "{guides:?} show no output");
    // A loop may append the last digit of a port, so each decade of ports moves as a whole.
    let first = port::free_addresses(39).port().div_ceil(10);
    for (decade, shown) in (first..).zip([":909", ":919", ":946"]) {
        script = script.replace(shown, &format!(":{decade}"));
    }
    let directory = tempfile::tempdir().expect("a temporary directory");
    let directory = directory.path();
    symlink(program(), directory.join("fencepost")).expect("a link");
    let copier = root().join("tests/clients/applications/copier-python/copier.py");
    symlink(copier, directory.join("copier.py")).expect("a link");
    let mut path = vec![directory.to_owned(), folder().join("python/bin")];
    path.extend(env::split_paths(&env::var_os("PATH").expect("PATH")));
    let output = Command::new("timeout")
        .args(["600", "bash", "-ec", &script])
        .current_dir(directory)
        .env("PATH", env::join_paths(path).expect("a valid PATH"))
        .env("TOOLS", folder().join("kafka-tools/lib"))
        .output()
        .expect("bash runs");
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{log}");
    for (number, (command, shown)) in expected.iter().enumerate() {
        let actual = fs::read_to_string(directory.join(format!("output{number}"))).expect(command);
        let is_current = transcript::is_excerpt(&masked(shown), &masked(&actual));
        assert!(is_current, "out of date:\n$ {command}\n{actual}");
    }
}

/// The script, and each command whose output it saves, with the output that the guide shows.
fn script(guides: &[&str], console: &str) -> (String, Vec<(String, String)>) {
    let (mut script, mut expected) = (PRELUDE.to_owned(), Vec::new());
    for guide in guides {
        let page = PAGES.iter().find(|page| page.path.ends_with(guide));
        for block in &page.expect(guide).blocks {
            if let Some((_, name)) = block.info.split_once(" file=") {
                script += &format!("cat >{name} <<'END'\n{}END\n", block.text);
            } else if block.info == "sh live" {
                script += &block.text;
            } else if block.info == console {
                for (command, shown) in transcript::commands(&block.text) {
                    let file = format!("output{}", expected.len());
                    script += &if command.starts_with("fencepost serve") {
                        format!(
                            "{command} >{file} &\nuntil [ -s {file} ]; do kill -0 $!; sleep .1; done\n"
                        )
                    } else {
                        format!("{{ {command}\n}} >{file} 2>&1 || true\n")
                    };
                    expected.push((command, shown));
                }
            }
        }
    }
    (script, expected)
}

/// Ports, counts and the winner of an election differ from run to run. Kafka's tools warn that they have no logger here.
fn masked(output: &str) -> String {
    let lines = output.lines().filter(|line| !line.starts_with("SLF4J"));
    let text = Vec::from_iter(lines).join("\n").replace("voter", "leader");
    // On a busy machine, "230 ms" becomes "1.2 s", and "6.4 s" becomes "12 s". Small sizes vary too.
    let text = text.replace(" ms", " s");
    let text = text.replace(" KiB", " B");
    let parts = text.split(|letter: char| letter.is_ascii_digit());
    String::from_iter(parts.filter(|part| *part != "."))
}

#[test]
fn a_single_broker() {
    follow(&["run-the-broker.md"]);
}

#[test]
fn an_incident() {
    follow(&["diagnose-an-incident.md"]);
}

#[test]
fn clusters() {
    match install("kafka-tools") {
        Ok(()) => follow(&["run-a-cluster.md", "back-up-and-recover.md"]),
        Err(missing) => {
            skip("the backup guide", &missing.0);
            follow(&["run-a-cluster.md"]);
        }
    }
}

#[test]
fn security() {
    match install("kafka-tools") {
        Ok(()) => follow(&["secure-a-cluster.md"]),
        Err(missing) => skip("the security guide", &missing.0),
    }
}

#[test]
fn an_application() {
    match install("python") {
        Ok(()) => follow(&["test-an-application.md"]),
        Err(missing) => skip("the chaos guide", &missing.0),
    }
}

#[test]
#[ignore = "nightly"]
fn a_failing_application() {
    install("python").expect("Python");
    follow_blocks(&["test-an-application.md"], "console live slow");
}
