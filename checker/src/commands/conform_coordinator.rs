//! Compares the coordinator with the model's for every record and request, for `fencepost conform`.

use crate::args::{Conform, ConformProfile};
use fencepost_junit::{Case, Verdict};
use fencepost_model::args::Shard;
use fencepost_model::output::bold;
use fencepost_model::parallel::in_order;
use fencepost_model::wrap;
use fencepost_refinement::equivalence::{Difference, Summary, parts};
use std::convert::Infallible;
use std::thread::available_parallelism;

/// Runs the comparison with the default and nightly profiles. It has no scenario, so only the first shard runs it.
pub(super) fn compare(args: &Conform) -> Option<Summary> {
    let is_in_profile = match args.profile {
        ConformProfile::Default | ConformProfile::Nightly => args.names.is_empty(),
        ConformProfile::Mutation | ConformProfile::Pairs => false,
    };
    if !is_in_profile || !args.shard.is_none_or(Shard::is_first) {
        return None;
    }
    let threads = available_parallelism().map_or(1, usize::from);
    let parts = parts();
    let check = |at: usize| Ok::<_, Infallible>(parts[at].check());
    let Ok(summaries) = in_order(threads, parts.len(), check, |_| Ok(()));
    Some(Summary::from_iter(summaries))
}

/// What the comparison establishes, or the steps to the difference.
pub(super) fn text(summary: &Summary) -> String {
    if let Some(difference) = &summary.difference {
        let title = bold("The coordinator, for every record and request: DIVERGED");
        return format!("{title}\n{}", steps(difference));
    }
    format!(
        "The coordinator, for every record and request: equivalent, by induction\n  \
         ({} start states, {} states, {} steps).\n",
        summary.start_states, summary.states, summary.steps
    )
}

pub(super) fn case(summary: &Summary) -> Case {
    const NAME: &str = "coordinator, every record and request";
    let Some(difference) = &summary.difference else {
        return Case::held(NAME);
    };
    let reason = "the model and the implementation differ in one step";
    Case::new(NAME, Verdict::Differs, reason).with_details(&steps(difference))
}

fn steps(difference: &Difference) -> String {
    let mut text = format!(
        "  With transaction.version={}:\n",
        difference.transaction_version
    );
    for (number, step) in (1..).zip(&difference.steps) {
        text += &wrap::after(&format!("{number:>5}. "), step);
    }
    text += "  In the last step:\n";
    for line in &difference.differences {
        text += &wrap::after("  - ", line);
    }
    text
}
