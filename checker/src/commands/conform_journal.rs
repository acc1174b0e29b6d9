//! The part of `fencepost conform` that replays the journal model against the broker.

use crate::args::{Conform, ConformProfile};
use crate::exit::Failure;
use crate::output::{bold, say};
use crate::parallel::in_order;
use crate::select;
use fencepost_conformance::journal_replay::{Replay, replay};
use fencepost_conformance::suite::junit;
use fencepost_spec::journal::catalogue::{CATALOGUE, find};
use std::thread::available_parallelism;

/// Replays the selected journal scenarios, printing each result unless the output is JSON.
pub fn run(args: &Conform, json: bool) -> Result<Vec<Replay>, Failure> {
    if args.shard.is_some_and(|it| !it.is_first()) {
        return Ok(Vec::new());
    }
    let entries: Vec<_> = match args.profile {
        ConformProfile::Default | ConformProfile::Nightly if args.names.is_empty() => {
            CATALOGUE.iter().collect()
        }
        _ => args.names.iter().filter_map(|name| find(name)).collect(),
    };
    let mut runs = Vec::new();
    for entry in entries {
        let all = entry.runs.iter().map(|(rules, _)| *rules);
        let selected = Vec::from_iter(all.clone().filter(|it| args.rules.sets().contains(it)));
        if selected.is_empty() && !args.names.is_empty() {
            return Err(select::not_under_these(entry.name, all));
        }
        runs.extend(selected.into_iter().map(|rules| (entry, rules)));
    }
    let paths = if args.profile == ConformProfile::Nightly {
        5000
    } else {
        100
    };
    let threads = available_parallelism().map_or(1, usize::from);
    let work = |at: usize| Ok(replay(runs[at].0, runs[at].1, paths));
    in_order(threads, runs.len(), work, |it| {
        if json { Ok(()) } else { say(&text(it)) }
    })
}

fn text(run: &Replay) -> String {
    let (verdict, details) = match &run.divergence {
        Some(divergence) => ("DIVERGED", format!("{divergence}\n")),
        None => ("agrees", String::new()),
    };
    format!(
        "{} under {}: {verdict}. {} sampled paths replayed on the broker, {} distinct transitions, {} crashes, {:.1} s\n{details}",
        bold(run.scenario),
        run.rules,
        run.paths,
        run.transitions,
        run.crashes,
        run.seconds
    )
}

pub fn case(run: &Replay) -> junit::Case {
    let name = format!("{} {}", run.scenario, run.rules);
    junit::Case::new(name, run.seconds, run.divergence.clone())
}
