//! The verdict of `cargo verify-rule`: every state of small scenarios, then the decision tables and short walks through all
//! scenarios. It builds without the checker, whose `fencepost conform` runs any other selection.

use fencepost_lockstep::{MUTATION, Options, SAMPLED_STEPS, run, sample};
use fencepost_spec::scenario::Entry;
use std::process::ExitCode;

// As in the binary: these runs spend much of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let report = run(MUTATION, Options::default());
    println!("{}", report.claim());
    if let Some(failed) = report.runs.iter().find(|run| !run.is_ok()) {
        println!(
            "{} {}: {:?}",
            failed.scenario, failed.rules, failed.properties
        );
        for row in &failed.hidden_reasons {
            println!(
                "  hidden in {} of the first states: {}",
                row.count, row.what
            );
        }
        if let Some(divergence) = &failed.divergence {
            println!("{divergence}");
        }
        return ExitCode::FAILURE;
    }
    let runs = |entry: &Entry| entry.runs.iter().map(|it| (entry.clone(), it.0)).collect();
    match sample(runs, SAMPLED_STEPS / 10) {
        Ok(steps) => {
            println!("random walks: {steps} steps agree");
            ExitCode::SUCCESS
        }
        Err(divergence) => {
            println!("{divergence}");
            ExitCode::FAILURE
        }
    }
}
