//! The commands that the pages show.

use std::fs;
use std::path::Path;
use std::process::Command;

use fencepost_broker::testing::TestBroker;
use fencepost_tests::cpu;
use fencepost_tests::program::{program, root};
use serde_json::Value;

use crate::docs::page::{Page, UPDATE, check_pages};
use crate::docs::transcript;

/// These commands run until they are interrupted, so they are only parsed.
const SERVERS: [&str; 3] = ["serve", "explore", "record"];

/// The words of every line of a shell block and of every code span.
fn command_lines(page: &Page) -> impl Iterator<Item = Vec<String>> {
    let shell = page.blocks.iter().filter(|it| it.info.starts_with("sh"));
    let scripts = shell.map(|it| &it.text).chain(&page.inline_code);
    let consoles = page
        .blocks
        .iter()
        .filter(|it| it.info.starts_with("console"));
    let typed = consoles
        .flat_map(|it| transcript::commands(&it.text))
        .map(|(command, _)| command);
    let lines = scripts
        .cloned()
        .chain(typed)
        .flat_map(|it| logical_lines(&it));
    lines
        .filter(|line| line.starts_with("fencepost ") || line.starts_with("cargo "))
        .map(|line| words(&line))
}

fn logical_lines(script: &str) -> Vec<String> {
    script
        .replace("\\\n", " ")
        .lines()
        .map(str::to_owned)
        .collect()
}

fn words(line: &str) -> Vec<String> {
    shlex::split(line).unwrap_or_else(|| panic!("unbalanced quotes: {line}"))
}

/// Runs `fencepost` and returns its output, or describes the failure if it exits with another code than `expected`.
fn run(arguments: &[String], directory: &Path, expected: i32) -> Result<String, String> {
    let output = Command::new(program())
        .args(arguments)
        .current_dir(directory)
        .output()
        .expect("the program runs");
    let [stdout, stderr] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if output.status.code() != Some(expected) {
        return Err(format!(
            "{arguments:?}: {}, expected {expected}\n{stdout}{stderr}",
            output.status
        ));
    }
    // Beside a result, stderr has only progress.
    Ok(if stdout.is_empty() { stderr } else { stdout }.into_owned())
}

#[test]
fn fencepost_commands_and_options_exist() {
    check_pages(|page| {
        let problems = command_lines(page).filter_map(|words| {
            let prefixes = [&["fencepost"][..], &["cargo", "run", "--release", "--"]];
            let prefix = prefixes
                .iter()
                .find(|it| words.iter().take(it.len()).eq(it.iter()))?;
            // With a final --help, clap parses the arguments before it and runs nothing.
            let own = words[prefix.len()..]
                .split(|it| it == "--" || it == "&" || it == ">")
                .next()?;
            let arguments = [own, &["--help".to_owned()]].concat();
            run(&arguments, &root(), 0).err()
        });
        problems.collect()
    });
}

#[test]
fn cargo_packages_and_targets_exist() {
    let metadata = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--offline", "--format-version=1"])
        .current_dir(root())
        .output()
        .expect("cargo runs");
    let metadata: Value = serde_json::from_slice(&metadata.stdout).expect("cargo's metadata");
    let packages = metadata["packages"].as_array().expect("packages");
    check_pages(|page| {
        command_lines(page)
            .filter(|words| words[0] == "cargo" && !targets_exist(words, packages))
            .map(|words| format!("no such package or target: {}", words.join(" ")))
            .collect()
    });
}

fn targets_exist(words: &[String], packages: &[Value]) -> bool {
    let values = |flag: String| {
        words
            .windows(2)
            .filter(move |it| it[0] == flag)
            .map(|it| it[1].as_str())
    };
    let mut targets = Vec::new();
    for name in values("-p".to_owned()) {
        let Some(package) = packages.iter().find(|it| it["name"] == name) else {
            return false;
        };
        targets.extend(package["targets"].as_array().expect("targets"));
    }
    ["test", "example"].into_iter().all(|kind| {
        values(format!("--{kind}")).all(|name| {
            targets
                .iter()
                .any(|it| it["name"] == name && it["kind"][0] == kind)
        })
    })
}

/// Follows each page from top to bottom in an empty directory, with a fresh broker at `HOST:PORT`.
#[test]
fn examples_exit_as_documented() {
    let _cores = cpu::reserve(1);
    check_pages(|page| {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let broker = TestBroker::start().expect("a broker");
        broker.create_topic("orders", 1).expect("a topic");
        let mut producer = broker.producer("shop").expect("a producer");
        producer.begin().expect("a transaction");
        producer.send("orders", 0, "one").expect("a record");
        producer.commit().expect("a commit");

        let mut problems = Vec::new();
        for block in &page.blocks {
            if let Some((_, name)) = block.info.split_once(" file=") {
                fs::write(directory.path().join(name), &block.text).expect("a writable directory");
            } else if block.info == "sh" {
                let script = block
                    .text
                    .replace("HOST:PORT", &broker.address().to_string());
                problems.extend(
                    logical_lines(&script)
                        .iter()
                        .filter_map(|line| run_example(line, directory.path())?.err()),
                );
            } else if block.info == "console" {
                problems.extend(check_transcript(
                    page,
                    &block.text,
                    &broker.address().to_string(),
                    directory.path(),
                ));
            }
        }
        problems
    });
}

#[test]
#[ignore = "nightly"]
fn slow_examples_print_what_the_pages_show() {
    check_pages(|page| {
        let mut problems = Vec::new();
        for block in page.blocks.iter().filter(|it| it.info == "console slow") {
            let directory = tempfile::tempdir().expect("a temporary directory");
            let broker = TestBroker::start().expect("a broker");
            let address = broker.address().to_string();
            problems.extend(check_transcript(
                page,
                &block.text,
                &address,
                directory.path(),
            ));
        }
        problems
    });
}

fn check_transcript(page: &Page, block: &str, broker: &str, directory: &Path) -> Vec<String> {
    let mut problems = Vec::new();
    for (command, shown) in transcript::commands(block) {
        let line = command.replace("\\\n", " ").replace("HOST:PORT", broker);
        let actual = match run_example(&line, directory) {
            Some(Ok(output)) => output.replace(broker, "HOST:PORT"),
            Some(Err(problem)) => {
                problems.push(problem);
                continue;
            }
            None => {
                problems.push(format!(
                    "`{command}` cannot run here; mark its block `console no_run`"
                ));
                continue;
            }
        };
        let [old, new] = [&shown, &actual].map(|output| format!("$ {command}\n{output}"));
        if !transcript::is_excerpt(&shown, &actual)
            && !page.update(|text| text.replacen(&old, &new, 1))
        {
            problems.push(format!("out of date; {UPDATE}=1 would write:\n{new}"));
        }
    }
    problems
}

/// `None` for a server or another program.
fn run_example(line: &str, directory: &Path) -> Option<Result<String, String>> {
    let mut arguments = words(line.strip_prefix("fencepost ")?);
    if let Some(redirection) = arguments.iter().position(|it| it == ">") {
        arguments.truncate(redirection);
    }
    if SERVERS.contains(&arguments[0].as_str()) {
        return None;
    }
    // Without --bootstrap, `txn` would act on whatever broker runs on this machine.
    assert!(
        arguments[0] != "txn" || line.contains("--bootstrap"),
        "{line}"
    );
    let expected = (1..=3).find(|code| line.ends_with(&format!("(exit {code})")));
    Some(run(&arguments, directory, expected.unwrap_or(0)))
}
