//! Generated applications of many shapes, with and without a planted bug.

use std::process::Command;

use fencepost_tests::cpu;
use fencepost_tests::program::program;

use super::fixture::{Fixture, STATEFUL_FAULTS, python};

fn assert_score(options: &str) {
    let Some(score) = python("python", &format!("generated/score.py {options}")) else {
        return;
    };
    let mut command = Command::new(&score[0]);
    let output = command.args(&score[1..]).arg(program()).output().unwrap();
    print!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
#[ignore = "long"]
fn a_sample_of_generated_applications_gets_the_right_verdicts() {
    let _cores = cpu::reserve(1);
    assert_score("--quick --jobs 7");
}

#[test]
#[ignore = "nightly"]
fn generated_applications_get_the_right_verdicts() {
    let seed = std::env::var("FENCEPOST_SEED").unwrap_or("0".to_owned());
    let rounds = std::env::var("FENCEPOST_CHAOS_ROUNDS").unwrap_or("20".to_owned());
    assert_score(&format!("--seed {seed} --correct {rounds} --jobs 3"));
}

#[test]
#[ignore = "nightly"]
fn passes_stateful_quix_streams() {
    let Some(command) = python("quix", "quix/count.py") else {
        return;
    };
    let options = format!("--fault {STATEFUL_FAULTS} --require-complete");
    let (report, _) = Fixture::copier().run(&options, &command, 0);
    assert_eq!(report["expected_records"], 40);
}
