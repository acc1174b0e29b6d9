//! Generates valid recordings, segments and tool output, and corrupts them. `validate`, `txn audit` and `explain` must accept the
//! originals. Whenever a corruption changes what consumers read, they must report it or say that they cannot tell.
//!
//! Histories run under TV1 and TV2, with retention, compaction and fetch size limits. Corruptions drop, repeat, reorder or truncate
//! batches. Further cases cover transactions over many partitions with pipelining, lost responses and zombies, responses changed
//! to errors, missing segments, `--last` and pasted commands. Runs of the model and the simulator test the comparison of partitions.
//!
//! `FENCEPOST_SEED` is the first seed of the ignored tests, which run `FENCEPOST_SCALE` (100) times as many cases.

mod corruption;
mod history;
mod logs;
mod modelled;
mod oracle;
mod outages;
mod pasted;
mod recording;
mod regressions;
mod segments;
mod simulated;
mod tools;
mod validate;
mod wide;
mod windows;

use std::ops::Range;

/// Runs `case` for each seed, and fails with all the seeds for which it fails. A case returns whether it tested its subject, so
/// that a generator cannot pass by producing nothing.
fn for_seeds(seeds: Range<u64>, case: fn(&mut fastrand::Rng) -> Result<bool, String>) {
    let (mut failed, mut effective) = (Vec::new(), 0);
    for seed in seeds.clone() {
        match case(&mut fastrand::Rng::with_seed(seed)) {
            Ok(is_effective) => effective += u64::from(is_effective),
            Err(why) => failed.push((seed, why)),
        }
    }
    println!(
        "seeds {seeds:?}: {effective} effective, {} failed",
        failed.len()
    );
    if let Some((seed, why)) = failed.iter().min_by_key(|(_, why)| why.len()) {
        let all: Vec<_> = failed.iter().map(|(seed, _)| seed).collect();
        panic!("seeds {all:?} fail; seed {seed}: {why}");
    }
    assert!(effective * 5 >= seeds.end - seeds.start);
}

fn nightly_seeds(count: u64) -> Range<u64> {
    let setting = |name, default: u64| {
        std::env::var(name).map_or(default, |it| it.parse().expect("a number"))
    };
    let first = setting("FENCEPOST_SEED", 1_000);
    first..first + count * setting("FENCEPOST_SCALE", 100)
}

/// Defines a quick test and a long one for each case function.
macro_rules! generated {
    ($($module:ident::$case:ident: $count:literal,)*) => {
        mod quick {
            $(#[test]
            fn $case() {
                crate::evidence::for_seeds(0..$count, crate::evidence::$module::$case);
            })*
        }
        mod long {
            $(#[test]
            #[ignore = "nightly"]
            fn $case() {
                crate::evidence::for_seeds(crate::evidence::nightly_seeds($count), crate::evidence::$module::$case);
            })*
        }
    };
}

generated! {
    validate::a_valid_recording_is_accepted: 60,
    validate::a_recording_of_a_corrupt_log_is_not_accepted: 120,
    validate::a_corrupt_fetch_response_is_not_accepted: 100,
    validate::a_damaged_recording_is_not_blamed_on_the_broker: 40,
    validate::a_recording_with_a_wrong_number_gets_a_verdict: 150,
    outages::a_run_with_long_outages_is_accepted: 40,
    outages::a_run_with_internal_events_is_not_blamed_on_the_broker: 15,
    outages::a_part_of_a_run_is_not_blamed_on_the_broker: 20,
    outages::a_lost_commit_is_found_despite_outages: 15,
    wide::a_valid_run_over_many_partitions_is_accepted: 40,
    wide::a_violation_on_any_partition_is_found: 40,
    wide::a_written_batch_needs_an_attempt_that_was_not_rejected: 20,
    windows::a_period_includes_the_transactions_that_end_in_it: 8,
    pasted::a_pasted_command_is_read_as_the_shell_would: 40,
    logs::a_missing_segment_is_not_blamed_on_the_broker: 60,
    logs::a_valid_log_has_no_findings: 40,
    logs::a_corrupt_log_is_reported_by_both_tools: 120,
    logs::a_truncated_file_is_reported: 30,
    modelled::a_modelled_run_is_reported_as_it_was: 100,
    simulated::a_simulated_run_has_findings_only_if_a_commit_is_split: 8,
}
