//! Running the search on a world.

use crate::args::Limits;
use crate::exit::Failure;
use crate::numbers::count;
use crate::progress::{self, progress};
use crate::select::Run;
use fencepost_search::{Options, TooManyProperties};
use fencepost_spec::scenario::Entry;
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::{Edit, built_in};
use std::time::Duration;

impl From<TooManyProperties> for Failure {
    fn from(error: TooManyProperties) -> Self {
        Self::Internal(error.to_string())
    }
}

/// The options of a search, within the limits.
pub fn options(name: &str, limits: &Limits, threads: usize, show_progress: bool) -> Options {
    Options {
        threads,
        max_states: limits.max_states,
        max_memory: limits.max_memory.or_else(crate::memory::default_limit),
        time_limit: limits.time_limit,
        progress: Some(progress(name, show_progress)),
        ..Options::default()
    }
}

/// Warns that a user-defined scenario is large, unless the search has a limit.
pub fn warn_if_large(run: &Run, limits: &Limits) {
    const LARGE: f64 = 500_000.0;
    const TIMEOUT: Duration = Duration::from_secs(2);
    let is_variant = |original: Entry| {
        let variants = [Entry::fixed, Entry::on_trunk, Entry::on_fencepost];
        variants
            .iter()
            .any(|of| of(&original).word() == run.0.word())
    };
    let is_only_fixed =
        run.0.rules_name(run.1) != run.1.name() && built_in(&run.0.name).is_some_and(is_variant);
    if run.0.is_built_in() || is_only_fixed || limits.bound_anything() {
        return;
    }
    let (estimate, finished) =
        fencepost_runs::protocol::estimate_within(&System::of(&run.0, run.1), TIMEOUT);
    if estimate.distinct > LARGE {
        let about = if finished { "about" } else { "more than" };
        let states = count(estimate.distinct as u64);
        progress::note(&format!("{}: {about} {states} states", name(run)));
    }
}

/// The name of a run in progress and reports.
pub fn name((entry, rules): &Run) -> String {
    let settings = String::from_iter(entry.settings().iter().map(|it| format!(" {it}")));
    format!("{} {}{settings}", entry.name, rules.name())
}
