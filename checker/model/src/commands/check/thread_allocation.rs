//! How the threads of a command are shared between its runs.

use crate::args::Check;
use crate::model::Target;
use fencepost_spec::scenario::Profile;

/// Runs per concurrent search: enough that little time is lost waiting for the last ones.
const RUNS_EACH: usize = 4;

/// The number of concurrent runs, and the threads of each.
///
/// Concurrent runs share nothing, so they scale better than one multi-threaded search. Runs are sequential if one may need all
/// the memory or time.
pub(super) fn of(args: &Check, runs: &[Target]) -> (usize, usize) {
    let threads = args.limits.thread_count();
    let is_nightly = |target: &Target| target.scenario.profile == Profile::Nightly;
    let spills = args.spill.is_some() || args.visited_memory.is_some();
    if runs.iter().any(is_nightly) || spills || args.limits.bound_anything() {
        return (1, threads);
    }
    let at_once = threads.min(runs.len() / RUNS_EACH).max(1);
    (at_once, threads / at_once)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::scenario::{CATALOGUE, RuleSet};

    fn allocation(flags: &str, profile: Profile, runs: usize) -> (usize, usize) {
        let args = Check::from_flags(flags);
        let entry = CATALOGUE.iter().find(|entry| entry.profile == profile);
        let run = (
            entry.expect("each profile has a scenario").clone(),
            RuleSet::Tv2,
        );
        of(&args, &vec![run.into(); runs])
    }

    #[test]
    fn runs_execute_concurrently_only_if_there_are_many() {
        assert_eq!(allocation("--threads 1", Profile::Default, 100), (1, 1));
        assert_eq!(allocation("--threads 2", Profile::Default, 100), (2, 1));
        assert_eq!(allocation("--threads 2", Profile::Default, 7), (1, 2));
        assert_eq!(allocation("--threads 8", Profile::Default, 8), (2, 4));
        assert_eq!(allocation("--threads 8", Profile::Default, 0), (1, 8));
    }

    #[test]
    fn nightly_and_resource_limited_runs_execute_sequentially() {
        assert_eq!(allocation("--threads 2", Profile::Nightly, 100), (1, 2));
        for flags in [
            "--spill 9",
            "--visited-memory 9GB",
            "--max-states 9",
            "--max-memory 9GB",
            "--time-limit 9s",
        ] {
            let flags = format!("--threads 2 {flags}");
            assert_eq!(allocation(&flags, Profile::Default, 100), (1, 2));
        }
    }
}
