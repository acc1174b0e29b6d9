//! Runs and counterexamples as text.

use super::report::{Path, RunReport, Violation};
use crate::cells::Named;
use crate::defects::Defect;
use crate::exit::Failure;
use crate::modes::{Symmetry, Uncovered};
use crate::output::bold;
use crate::traces::{Trace, replay, text};
use crate::{program, wrap};
use fencepost_spec::system::System;
use fencepost_spec_models::trace_file::Expect;
use itertools::Itertools;

/// One run, for `--verbose`. A known violation takes one line unless its scenario was `named`.
pub(super) fn of_run(run: &RunReport, named: bool) -> Result<String, Failure> {
    let mut out = headline(run);
    out.extend(run.problems().iter().map(|it| format!("  Note: {it}.\n")));
    for id in &run.repaired {
        out += &format!("  The changed rules repair {}.\n", run.target.labels([id]));
    }
    let mut violations: Vec<_> = run.violations.iter().collect();
    violations.sort_by_key(|it| it.path.steps);
    for it in violations {
        out += &match named || !it.known {
            true => counterexample(it, true)?,
            false => format!(
                "  {}: known violation in {} steps. Open it: {}\n",
                run.target.labels([it.property]),
                it.path.steps,
                it.explore
            ),
        };
    }
    if let Some(met) = &run.met {
        out += &format!(
            "  States reachable only with all the faults: {}.\n",
            met.states
        );
    }
    if let Some(path) = run.observed.met.as_ref().and_then(|met| met.way.as_ref()) {
        let trace = Trace::new::<System>(&run.target, Expect::Holds, &path.actions);
        out += &text::full(&replay(&trace)?.execution, None);
    }
    out.extend(run.symmetry.as_ref().map(symmetry));
    let stats = &run.stats;
    if stats.deadlocks > 0 {
        out += &format!(
            "  {} of {} terminal states are deadlocks.\n",
            stats.deadlocks, stats.terminal
        );
    }
    if let Some(never) = run.never.as_ref().filter(|never| !never.is_empty()) {
        out += &format!("  Actions never taken: {}.\n", never.join(", "));
    }
    Ok(format!(
        "{out}  Bounds: {}.\n  Probability of a fingerprint collision: {:.1e}.\n\n",
        run.bounds.text, stats.collision_probability
    ))
}

fn headline(run: &RunReport) -> String {
    let stats = &run.stats;
    let mut title = run.target.title();
    if run.target.fair {
        title += ", on fair cycles";
    }
    title += &format!(": {}", stats.verdict);
    if !run.unexpected.is_empty() {
        title += &format!(" (unexpected: {})", run.unexpected.join(", "));
    } else if !run.violations.is_empty() {
        title += " (known)";
    }
    let mut method = run.mode.to_owned();
    method.extend(run.seed.map(|seed| format!(" with seed {seed}")));
    method += &match run.engine {
        Some(engine) => format!(", by {engine}"),
        None => format!(", digest {}", stats.digest),
    };
    let (title, seconds) = (bold(&title), stats.seconds);
    format!(
        "{title}: {} distinct, {} generated, depth {}, {seconds:.1} s, {method}\n",
        stats.distinct, stats.generated, stats.depth
    )
}

fn symmetry(symmetry: &Symmetry) -> String {
    let renamings = match symmetry.renamings.as_slice() {
        [] => "no interchangeable actors".to_owned(),
        renamings => renamings.join("; "),
    };
    let factor = symmetry
        .factor
        .map_or("unknown".to_owned(), |it| format!("{it:.2}"));
    format!("  Symmetry reduction ({renamings}): factor {factor}.\n")
}

/// A counterexample with every step, or with its key steps.
pub(super) fn counterexample(violation: &Violation, full: bool) -> Result<String, Failure> {
    let (trace, id) = (&violation.found.trace, violation.found.property);
    let replay = replay(trace)?;
    let (run, steps) = (replay.execution, violation.path.steps);
    let title = crate::output::violation_title(&run.invariants, id);
    let title = bold(&format!("{title} under {}", trace.target.rules_label()));
    let statement = crate::output::statement(&run.invariants, id);
    let mut out = format!("{title}\n{}", wrap::after("  Property: ", &statement));
    out.extend(replay.cause.as_ref().map(text::cause));
    let result = Defect::shown_by(&trace.target, id).filter(|_| violation.defect.is_some());
    if full && let Some(name) = result.and_then(|result| result.assumption) {
        out += &format!("  The proof excludes it by the assumption `{name}`.\n");
    }
    if full {
        out += &format!("  Source: {}\n", id.row().source);
        out += &text::full(&run, trace.loop_start());
    } else {
        out += &format!("\n{}", text::brief(&run, Some(id)));
    }
    out.extend(text::ending(trace, violation.found.terminal).map(|it| format!("  {it}\n")));
    if !violation.faults.is_empty() {
        out += &format!("  Faults needed: {}.\n", violation.faults.join(", "));
    }
    out += &format!("\n{}", text::harm(&run, id));
    let (check, explore, url) = (&violation.check, &violation.explore, &violation.url);
    if !full {
        return Ok(format!(
            "{out}\n{}\nAll {steps} steps:  {check} --verbose\nExplorer:      {explore}\n",
            text::NAMES
        ));
    }
    if violation.ways.len() > 1 {
        let last = |it: &Path| Some(format!("{} ({} steps)", it.last_action.as_ref()?, it.steps));
        let actions = violation.ways.iter().filter_map(last).join(", ");
        out += &format!("  Violating actions: {actions}.\n");
    }
    Ok(format!(
        "{out}  Open it: {explore}\n  Or, while `{} explore` runs: {url}\n",
        program::name()
    ))
}

/// Lists the actions and cells that no run covered.
pub(super) fn uncovered(never: &Uncovered) -> String {
    let mut out = String::new();
    if !never.actions.is_empty() {
        out += &format!("Actions that no run took: {}.\n", never.actions.join(", "));
    }
    if !never.cells.is_empty() {
        let cells = never.cells.len();
        out += &format!("{cells} decision-table cells that no run reached:\n");
        for line in Named::by_request(&never.cells) {
            out += &format!("  {line}\n");
        }
    }
    out + "\n"
}
