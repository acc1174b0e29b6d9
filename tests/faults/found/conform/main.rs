//! `fencepost conform`, without any argument, fails for each bug in the handlers, or behind inputs that scenarios lack.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Instant;

use fencepost::fault::Fault;

fn conform(fault: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_faulty-conform"));
    command.arg(fault).stdout(Stdio::piped());
    command
}

/// The first line that reports a divergence. The rest of the comparison would take minutes.
fn first_divergence(fault: Fault) -> Option<String> {
    let mut command = conform(&format!("{fault:?}"));
    let mut process = command.stderr(Stdio::null()).spawn().expect("it starts");
    let lines = BufReader::new(process.stdout.take().expect("a pipe")).lines();
    let found = lines
        .map_while(Result::ok)
        .find(|it| it.contains("DIVERGED"));
    process.kill().expect("it is our child");
    process.wait().expect("it ends");
    found
}

#[test]
fn it_reports_every_bug_in_an_actor_or_a_handler() {
    let mut missed = Vec::new();
    let of_late_requests = [Fault::MarkerOfSameEpoch, Fault::AbortAnswersCommit];
    for fault in [Fault::ACTORS, Fault::HANDLERS, &of_late_requests].concat() {
        let start = Instant::now();
        match first_divergence(fault) {
            Some(line) => println!("{fault:?}, after {:.0?}: {line}", start.elapsed()),
            None => missed.push(fault),
        }
    }
    assert_eq!(missed, []);
}

/// The model keeps its rule that a producer's first batch goes first.
#[test]
fn it_exits_with_1_if_only_the_implementation_lets_a_batch_overtake() {
    let output = conform("AnyFirstSequenceAccepted")
        .output()
        .expect("it starts");
    let report = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{report}");
    assert!(report.contains("connections-overtake"), "{report}");
}

#[test]
fn the_page_of_a_bug_marks_one_step_and_has_a_row_for_each_difference() {
    for (fault, scenario, row) in [
        ("RetriedCommitRefused", "retry-once", "coordinator -&gt; P"),
        ("MarkerLeavesOpen", "smoke", "p0 last stable offset"),
    ] {
        let directory = format!("{}/{fault}", env!("CARGO_TARGET_TMPDIR"));
        let arguments = [scenario, "--rules", "tv1", "--traces", &directory];
        let output = conform(fault).args(arguments).output().expect("it starts");
        let report = String::from_utf8_lossy(&output.stdout);
        assert_eq!(report.matches(" ^ ").count(), 1, "{report}");
        let name = format!("{directory}/{}_tv1.html", scenario.replace('-', "_"));
        let page = std::fs::read_to_string(name).expect("a page");
        assert_eq!(page.matches("class=\"tag defect\"").count(), 1, "{report}");
        assert!(page.contains(&format!(">{row}</th>")), "{report}");
    }
}
