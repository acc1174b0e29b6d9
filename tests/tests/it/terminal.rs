//! Help, errors, listings and summaries fit a terminal of 80 columns.

use crate::support::{fencepost, program, root, stderr};
use fencepost_tests::setup::skip;
use std::process::Command;

fn printed(arguments: &str) -> String {
    let output = fencepost(&Vec::from_iter(arguments.split_whitespace()));
    String::from_utf8_lossy(&output.stdout).into_owned() + &stderr(&output)
}

fn assert_fits(arguments: &str, text: &str) {
    // A single word, such as a long Java name, is never split.
    let is_wide = |line: &&str| line.chars().count() > 80 && line.trim().contains(' ');
    let wide = Vec::from_iter(text.lines().filter(is_wide));
    assert!(wide.is_empty(), "{arguments}: {wide:#?}");
}

/// The first word of each entry in a section of help.
fn entries(section: &str) -> impl Iterator<Item = &str> {
    let lines = section
        .lines()
        .filter(|line| line.starts_with("  ") && !line.starts_with("       "));
    lines.filter_map(|line| line.split_whitespace().next())
}

#[test]
fn the_help_of_every_command_fits_and_groups_its_flags() {
    let (mut commands, mut visited) = (vec![String::new()], 0);
    while let Some(command) = commands.pop() {
        let short = printed(&format!("{command} -h"));
        assert_fits(&command, &short);
        assert_fits(&command, &printed(&format!("{command} --help")));
        for section in short.split("\n\n") {
            let (flags, names): (Vec<_>, Vec<_>) =
                entries(section).partition(|word| word.starts_with('-'));
            assert!(flags.len() <= 12, "{command} needs headings: {flags:?}");
            if command.is_empty() || section.starts_with("Commands:") {
                let names = names.iter().filter(|name| **name != "help");
                commands.extend(names.map(|name| format!("{command} {name}")));
            }
        }
        visited += 1;
    }
    assert!(visited > 35, "{visited} commands");
}

#[test]
fn listings_and_the_summary_of_a_profile_fit() {
    for arguments in [
        "scenarios",
        "properties S1 S7",
        "rules",
        "mutants --list",
        "conform sequence-wrap",
        "check --rules upgrade",
    ] {
        let text = printed(arguments);
        assert!(text.lines().count() > 5, "{text}");
        assert_fits(arguments, &text);
    }
}

/// What a terminal shows; `None` if no terminal can be opened.
fn in_terminal(arguments: &str) -> Option<String> {
    let program = shlex::try_quote(program().to_str().expect("a UTF-8 path")).expect("no NUL");
    let output = Command::new("script")
        .args(["-qc", &format!("{program} {arguments}"), "/dev/null"])
        .current_dir(root())
        .env("NO_COLOR", "1")
        .output();
    let output = output.ok().filter(|output| output.status.success())?;
    let shown = String::from_utf8_lossy(&output.stdout);
    // A progress line is overwritten after a carriage return.
    let visible = shown.lines().filter_map(|line| line.rsplit('\r').next());
    Some(Vec::from_iter(visible).join("\n"))
}

#[test]
fn listings_and_reports_fit_in_a_terminal() {
    for (arguments, expected) in [
        ("conform --list", "epoch/02"),
        ("serve --settings", "num.partitions=1"),
        ("replay --list", "overflow_retry.trace"),
        ("mutants M10", "M10"),
        ("find 'S3 is violated' smoke", "smoke"),
        ("prove --without replicated-loads", "VIOLATES S3"),
        (
            "replay overflow_retry.trace --on impl",
            "P: commitTransaction() returns",
        ),
        ("simulate --seed 1", "seed"),
        ("conform --list overflw", "did you mean `overflow` or"),
        ("table end_txn", "-> CONCURRENT_TRANSACTIONS"),
        (
            "conform 'like: rotation;rule: overflow.retry_by_prev_producer_id=off' --rules tv2",
            ". P -> coordinator: EndTxn",
        ),
    ] {
        let Some(shown) = in_terminal(arguments) else {
            return skip("output in a terminal", "install util-linux's `script`");
        };
        assert!(shown.contains(expected), "{shown}");
        assert_fits(arguments, &shown);
    }
}

#[test]
fn errors_and_verdicts_wrap_only_in_a_terminal() {
    for arguments in [
        "check --rules tv3",
        "check upgrade --rules tv1",
        "check smoke --rule nosuch=on",
        "check smoke --rules tv2 --engine stateright",
    ] {
        let Some(shown) = in_terminal(arguments) else {
            return skip("output in a terminal", "install util-linux's `script`");
        };
        assert_fits(arguments, &shown);
        let piped = printed(arguments);
        let long = piped
            .lines()
            .rfind(|line| line.len() > 80)
            .expect(arguments);
        let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(words(&shown).contains(&words(long)), "{shown}");
    }
}
