//! `fencepost chaos` on the copiers, with and without planted bugs, and on Kafka Streams.

mod fixture;
mod shapes;
mod verdicts;

use std::fs;
use std::process::Command;

use fencepost_tests::cpu;
use fencepost_tests::program::{program, root};
use fencepost_tests::setup::{self, folder, install};

use Application::{Go, Java, Python, Streams};
use fixture::{Fixture, STATEFUL_FAULTS, assert_mentions, for_each, runs, script};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Application {
    Python,
    Go,
    Java,
    Streams,
}

/// Each bug, a fault that exposes it, and the violation that names it.
#[rustfmt::skip]
const BUGS: [(Application, &str, &str, &str); 14] = [
    (Python, "no-rewind-after-failed-abort", "error@EndTxn:TRANSACTIONAL_ID_AUTHORIZATION_FAILED:abort", "lost-output"),
    (Python, "no-rewind", "error@EndTxn:UNKNOWN_SERVER_ERROR:unapplied", "offsets-past-aborted-work"),
    (Python, "no-rewind", "abortable-error@TxnOffsetCommit", "offsets-past-aborted-work"),
    (Python, "resend-after-timeout", "held-response@EndTxn", "duplicate-output"),
    (Go, "read-uncommitted", "aborted-input", "aborted-input"),
    (Go, "ignore-send-errors", "abortable-error@Produce:default", "lost-output"),
    (Python, "offsets-after-commit", "kill@EndTxn:default", "offsets-outside-transaction"),
    (Go, "state-after-abort", "abortable-error@Produce:default", "offsets-past-aborted-work"),
    (Python, "auto-commit", "delayed-kill", "offsets-outside-transaction"),
    (Python, "off-by-one", "kill", "duplicate-output"),
    (Python, "ignore-fatal", "transaction-timeout", "no-progress"),
    (Java, "offsets-first", "kill@OffsetCommit:default", "lost-output"),
    (Java, "two-transactions", "kill@EndTxn:default", "duplicate-output"),
    (Java, "no-group-fencing", "takeover@Produce", "duplicate-output"),
];
/// The bugs up to here are found within seconds.
const QUICK: usize = 6;

impl Application {
    /// `None` if its runtime is absent.
    fn command(self) -> Option<Vec<String>> {
        let (part, mut command) = match self {
            Python => ("python", Command::new(folder().join("python/bin/python"))),
            Go => ("copier-go", Command::new(folder().join("copier-go"))),
            Java => ("copier-java", setup::java("copier-java", "Copier")),
            Streams => ("streams", setup::java("streams", "StreamsCount")),
        };
        install(part)
            .map_err(|missing| setup::skip(part, &missing.0))
            .ok()?;
        if self == Python {
            command.arg(root().join("tests/clients/applications/copier-python/copier.py"));
        }
        let words = [command.get_program()]
            .into_iter()
            .chain(command.get_args());
        Some(words.map(|it| it.display().to_string()).collect())
    }
}

fn assert_found(bugs: &[(Application, &str, &str, &str)]) {
    for_each(bugs, |&(application, bug, fault, violation)| {
        let Some(mut command) = application.command() else {
            return;
        };
        command.push(bug.to_owned());
        let mut options = format!("--fault {fault}");
        if violation == "no-progress" {
            // A stall is a violation only by a deadline that the user has set.
            let (report, _) = Fixture::copier().run(&options, &command, 2);
            assert_mentions(runs(&report, "inconclusive")[0], &["--stall-timeout"]);
            options += " --stall-timeout 20s";
        }
        let (report, _) = Fixture::copier().run(&options, &command, 1);
        let violations = runs(&report, "failed")[0]["violations"].as_array().unwrap();
        assert!(
            violations.iter().any(|it| it["kind"] == violation),
            "{bug}: {report:#}"
        );
    });
}

#[test]
fn finds_common_bugs() {
    let _cores = cpu::reserve(1);
    assert_found(&BUGS[..QUICK]);
}

#[test]
#[ignore = "nightly"]
fn finds_the_other_bugs() {
    assert_found(&BUGS[QUICK..]);
}

#[test]
fn faults_reach_a_correct_application_and_it_passes() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    let fixture = Fixture::copier();
    let options =
        "--fault TxnOffsetCommit,aborted-input --skip error --hold 1s --jobs 4 --junit report.xml";
    let (report, _) = fixture.run(options, &go, 0);
    assert_eq!(report["expected_records"], 40);
    assert_eq!(runs(&report, "passed").len(), 13, "{report:#}");
    assert_eq!(
        runs(&report, "untested")[0]["fault"],
        "held-response@TxnOffsetCommit"
    );
    let junit = fs::read_to_string(fixture.0.path().join("report.xml")).unwrap();
    assert!(
        junit.contains(r#"tests="14" skipped="1" failures="0" errors="0""#),
        "{junit}"
    );
    assert_eq!(
        fs::read_dir(&fixture.0).unwrap().count(),
        1,
        "only the report is left"
    );
}

#[test]
fn faults_beyond_the_budget_are_untested() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    // Its 55 faults then take over 55 s.
    let command = script(r#"sleep 1; exec "$@""#, &go);
    let fixture = Fixture::copier();
    let (report, stderr) = fixture.run(
        "--progress --jobs 1 --skip error --html report.html --hold 1s --budget 30s --schedules 2",
        &command,
        0,
    );
    assert!(!runs(&report, "passed").is_empty(), "{report:#}");
    assert_eq!(report["complete"], false);
    let page = fs::read_to_string(fixture.0.path().join("report.html"));
    assert_mentions(&page.unwrap(), &["Test incomplete"]);
    assert_mentions(&report["runs"][4]["fault"], &["schedule:"]);
    let last = report["runs"].as_array().unwrap().last().unwrap();
    assert_eq!(last["status"], "untested");
    assert_eq!(last["reason"], "the time budget is used up");
    assert!(stderr.contains("] 1/57 "), "{stderr}");
}

#[test]
fn the_printed_command_replays_a_failure() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    let fixture = Fixture::copier();
    fs::write(
        fixture.0.path().join("it's"),
        "\u{feff}é;<1>\r\n\r\nb;2\r\n",
    )
    .unwrap();
    let command = script(r#""$@" 'read-uncommitted'"#, &go);
    let (report, _) = fixture.run(
        r#"--records-from "it's" --key-separator ";" --jobs 1 --topic other:3"#,
        &command,
        1,
    );
    let failed = runs(&report, "failed")[0];
    let chart = fs::read_to_string(format!(
        "{}/chart.svg",
        failed["directory"].as_str().unwrap()
    ));
    assert!(chart.unwrap().contains("EndTxn commit"));
    let replay = failed["replay"]
        .as_str()
        .unwrap()
        .replacen("fencepost", "TMPDIR=. \"$0\"", 1);
    let output = Command::new("sh")
        .args(["-c", &replay])
        .arg(program())
        .current_dir(&fixture.0)
        .output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    for expected in [
        "FAILED aborted-input",
        r#"key "é", value "<1>""#,
        "isolation.level",
        "3 of 3 reruns",
        "--repeat 5",
        "other:3",
        "# its input is fetched",
        "1 failed (",
    ] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn a_failure_that_also_occurs_without_the_fault_is_inconclusive() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    let fixture = Fixture::copier();
    // The compared output changes after the two runs without faults, as a coarse timestamp would.
    let filter = r#"sed "s/$/ $(($(wc -l <starts) > 2))/""#;
    fs::write(fixture.0.path().join("filter"), filter).unwrap();
    let command = script(r#"echo >>starts; exec "$@""#, &go);
    let (report, _) = fixture.run(
        "--fault kill@EndTxn:default --compare-with 'sh filter'",
        &command,
        2,
    );
    let reason = &runs(&report, "inconclusive")[0]["reason"];
    assert_mentions(reason, &["different output"]);
}

#[test]
fn a_hang_without_lost_data_is_no_violation() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    // The second start of each run blocks for ever, as a hung client library would.
    let command = script(
        r#"cd "$FENCEPOST_DIR"; mkdir first || ! mkdir second || exec sleep 600; exec "$@""#,
        &go,
    );
    let (report, _) = Fixture::copier().run("--fault kill@EndTxn:default", &command, 0);
    assert!(!runs(&report, "hung").is_empty(), "{report:#}");
    assert_eq!(runs(&report, "passed").len(), 0, "{report:#}");
}

#[test]
#[ignore = "nightly"]
fn finds_no_violation_in_a_slow_application() {
    let Some(go) = Go.command() else { return };
    // Every restart takes longer than the first stall timeout.
    let command = script(
        r#"mkdir "$FENCEPOST_DIR/started" || sleep 17; exec "$@""#,
        &go,
    );
    Fixture::copier().run("--fault kill@EndTxn:default", &command, 0);
}

#[test]
fn results_appear_as_they_arrive_and_survive_ctrl_c() {
    let _cores = cpu::reserve(1);
    let Some(go) = Go.command() else { return };
    #[rustfmt::skip]
    let cases = [
        (r#"exec "$@""#, "kill@EndTxn: passed", "inconclusive"),
        (r#"mkdir "$FENCEPOST_DIR/lock" && exec "$@""#, "| mkdir", "inconclusive"),
        (r#"exec "$@" read-uncommitted"#, "aborted-input: failed", "violation"),
    ];
    for_each(&cases, |&(start, notice, verdict)| {
        let options = "--fault aborted-input,kill@EndTxn:default --jobs 2 --repeat 20";
        let report = Fixture::copier().interrupt(options, &script(start, &go), notice);
        assert_eq!(report["verdict"], verdict, "{report:#}");
    });
}

#[test]
fn an_application_that_crashes_at_once_is_not_checked() {
    let _cores = cpu::reserve(1);
    let (_, error) = Fixture::copier().run("", &script("echo no config >&2; exit 3", &[]), 2);
    assert_mentions(
        &error,
        &["did not connect", "started 6 times", "| no config"],
    );
}

#[test]
#[cfg(target_os = "linux")]
fn no_descendant_survives_kill_9_of_the_test() {
    use std::io::{BufRead, BufReader, Read};
    use std::process::Stdio;
    use std::sync::mpsc;
    use std::time::Duration;

    let _cores = cpu::reserve(1);
    let fixture = Fixture::copier();
    let pipe = fixture.0.path().join("pipe");
    assert!(
        Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    // One child stays in the process group without the environment, and one leaves the group.
    let command = script(
        "sleep 1; exec >pipe; env -i sleep 300 & setsid sh -c 'echo; exec sleep 300' & wait",
        &[],
    );
    let mut chaos = fixture
        .command("", &command)
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut pipe = BufReader::new(fs::File::open(pipe).unwrap());
    pipe.read_line(&mut String::new()).unwrap();
    chaos.kill().unwrap();
    chaos.wait().unwrap();
    let (sender, closed) = mpsc::channel();
    std::thread::spawn(move || sender.send(pipe.read_to_end(&mut Vec::new()).is_ok()));
    assert_eq!(
        closed.recv_timeout(Duration::from_secs(60)),
        Ok(true),
        "a process still has the pipe open"
    );
}

fn assert_no_false_alarm(application: Application) {
    let rounds = std::env::var("FENCEPOST_CHAOS_ROUNDS").map_or(20, |it| it.parse().unwrap());
    // Every run starts a JVM, so one round of all faults takes 6 to 20 minutes.
    if rounds == 1 && matches!(application, Java | Streams) {
        let seed = std::env::var("FENCEPOST_SEED").map_or(0, |it| it.parse::<usize>().unwrap());
        let request = ["Produce", "TxnOffsetCommit", "EndTxn"][seed % 3];
        assert_no_false_alarm_under(application, &format!("--fault {request}"), rounds, 15);
        return;
    }
    assert_no_false_alarm_under(application, "", rounds, 30);
}

fn assert_no_false_alarm_under(
    application: Application,
    options: &str,
    rounds: u32,
    min_passed: usize,
) {
    let Some(mut command) = application.command() else {
        return;
    };
    let fixture = Fixture::copier();
    let mut options = format!("{options} --budget 1h");
    if application == Streams {
        let words: String = (0..40).map(|it| format!("word{}\n", it % 7)).collect();
        fs::write(fixture.0.path().join("words"), words).unwrap();
        options += " --group streams --records-from words";
        let text = r#"cd "$FENCEPOST_DIR" && mkdir -p {instance} && cd {instance} &&
            JDK_JAVA_OPTIONS=-Djava.io.tmpdir=. exec "$@" {bootstrap} zstd"#;
        command = script(text, &command);
    }
    for round in 1..=rounds {
        let (report, _) = fixture.run(&options, &command, 0);
        let [passed, hung, untested] =
            ["passed", "hung", "untested"].map(|it| runs(&report, it).len());
        println!(
            "{application:?}, round {round}: {passed} passed, {hung} hung, {untested} untested, {} s",
            report["seconds"]
        );
        assert!(passed >= min_passed, "{report:#}");
    }
}

#[test]
#[ignore = "nightly"]
fn no_false_alarm_in_python() {
    assert_no_false_alarm(Python);
}

#[test]
#[ignore = "nightly"]
fn no_false_alarm_in_go() {
    assert_no_false_alarm(Go);
}

#[test]
#[ignore = "nightly"]
fn no_false_alarm_in_java() {
    assert_no_false_alarm(Java);
}

#[test]
#[ignore = "nightly"]
fn no_false_alarm_in_word_count() {
    assert_no_false_alarm(Streams);
}

#[test]
#[ignore = "nightly"]
fn passes_stateful_kafka_streams() {
    assert_no_false_alarm_under(Streams, &format!("--fault {STATEFUL_FAULTS}"), 1, 6);
}
