//! Checks which requests the handlers admit, in generated cases that the connections model is too narrow for: every version and
//! field of each request, several partitions in one request, and two producers.

mod cases;
mod first_batches;
mod fixture;
mod oracle;

use std::time::Instant;

use serde::Serialize;

use super::client::same;
use super::request::ClientRequest;
use super::software::Software;
use cases::Step;
use fixture::{Fixture, Outcome};
use oracle::{Oracle, Verdict};

/// The number of random sequences of first batches.
const WALKS: u64 = 200;

/// The result of [`check_admission`].
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Admission {
    /// The cases that were run, each on a new node.
    pub cases: u64,
    /// The requests whose verdict was compared.
    pub requests: u64,
    /// Those that the fence had to reject.
    pub rejected: u64,
    /// Those that it had to take for a retry.
    pub retries: u64,
    /// Wall time.
    pub seconds: f64,
    /// The steps of the first case that differs, and the difference.
    pub divergence: Option<String>,
}

/// Compares the verdicts of a node with default settings with the documented rules for the connection fence and for first batches.
/// Runs every `stride`th case, so 1 runs all. Stops at the first difference.
pub fn check_admission(stride: usize) -> Admission {
    let began = Instant::now();
    let mut result = Admission::default();
    result.divergence = run_all(stride.max(1), &mut result).err();
    result.seconds = began.elapsed().as_secs_f64();
    result
}

fn run_all(stride: usize, counts: &mut Admission) -> Result<(), String> {
    // Every new node issues the same producer IDs.
    let producers = Fixture::new(Software::Java)?.producers;
    let cases = cases::all(producers)?.into_iter().step_by(stride);
    for (case, software) in cases.zip(Software::ALL.into_iter().cycle()) {
        counts.cases += 1;
        let mut fixture = Fixture::new(software)?;
        let mut oracle = Oracle::new(fixture.producers);
        for (index, step) in case.iter().enumerate() {
            take(step, &mut fixture, &mut oracle, counts).map_err(|difference| {
                let lines = case[..=index].iter().map(|step| format!("  {step:?}\n"));
                String::from_iter(lines.chain([format!("{difference}, for {software:?}")]))
            })?;
        }
    }
    for seed in (0..WALKS).step_by(stride) {
        counts.cases += 1;
        counts.requests += first_batches::walk(seed)?;
    }
    Ok(())
}

fn take(
    step: &Step,
    fixture: &mut Fixture,
    oracle: &mut Oracle,
    counts: &mut Admission,
) -> Result<(), String> {
    match step {
        Step::OnNewConnection(request) => {
            oracle.serve_elsewhere(request);
            let outcome = fixture.send_on_new_connection(request)?;
            return same("the fence rejects it", false, outcome.is_fenced);
        }
        Step::OnOldConnection(request) => {
            let verdict = oracle.admit(request);
            counts.requests += 1;
            counts.rejected += u64::from(verdict == Verdict::Reject);
            counts.retries += u64::from(verdict == Verdict::Renew);
            let end = fixture.journal_end()?;
            let outcome = fixture.send(request)?;
            same(
                "the fence rejects it",
                verdict == Verdict::Reject,
                outcome.is_fenced,
            )?;
            if outcome.is_fenced {
                same("end of the journal", end, fixture.journal_end()?)?;
                compare_rejection(request, &outcome, fixture.software, oracle.has_coordinator)?;
            }
        }
        Step::Election => {
            oracle.retire_for_all();
            fixture.node.retire_connections();
        }
        Step::CoordinatorLeaves => {
            oracle.has_coordinator = false;
            fixture.resign();
        }
    }
    Ok(())
}

/// Each valid partition of a rejected request gets the retriable error.
fn compare_rejection(
    request: &ClientRequest,
    outcome: &Outcome,
    software: Software,
    has_coordinator: bool,
) -> Result<(), String> {
    let Some(codes) = &outcome.codes else {
        return same("acks of a request without a response", 0, request.acks);
    };
    same(
        "error codes in the response",
        request.elements.len().max(1),
        codes.len(),
    )?;
    let error = software.fence_error(request, has_coordinator).code();
    for (index, code) in codes.iter().enumerate() {
        // An unknown partition may get its own error.
        if *code == 0 || request.elements.get(index).is_none_or(fixture::exists) {
            same("error code", error, *code)?;
        }
    }
    Ok(())
}
