//! The part of `fencepost conform` that replays the journal and cluster models against the broker.

use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::{Replay, replay, replay_cluster};
use fencepost_junit as junit;
use fencepost_model::exit::Failure;
use fencepost_model::output::{bold, print_text};
use fencepost_model::parallel::in_order;
use fencepost_model::select;
use fencepost_spec::cluster;
use fencepost_spec::journal::catalogue as journal;
use fencepost_spec::scenario::RuleSet;
use std::thread::available_parallelism;

#[derive(Clone, Copy)]
pub(super) enum Entry {
    Journal(&'static journal::Entry),
    Cluster(&'static cluster::Entry),
}

impl Entry {
    pub(super) fn find(name: &str) -> Option<Self> {
        journal::find(name)
            .map(Self::Journal)
            .or_else(|| cluster::Entry::find(name).map(Self::Cluster))
    }

    fn replay(self, rules: RuleSet, paths: u64) -> Replay {
        match self {
            Self::Journal(entry) => replay(entry, rules, paths),
            Self::Cluster(entry) => replay_cluster(entry, rules, paths),
        }
    }
}

/// Replays the selected scenarios, printing each result unless the output is JSON.
pub(super) fn run(args: &Conform, json: bool) -> Result<Vec<Replay>, Failure> {
    if args.shard.is_some_and(|it| !it.is_first()) {
        return Ok(Vec::new());
    }
    let entries: Vec<_> = match args.profile {
        ConformProfile::Default | ConformProfile::Nightly if args.names.is_empty() => {
            let clusters = cluster::CATALOGUE.iter().map(Entry::Cluster);
            journal::CATALOGUE
                .iter()
                .map(Entry::Journal)
                .chain(clusters)
                .collect()
        }
        _ => args
            .names
            .iter()
            .filter_map(|name| Entry::find(name))
            .collect(),
    };
    let mut runs = Vec::new();
    for entry in entries {
        let (name, known) = match entry {
            Entry::Journal(it) => (it.name, it.runs),
            Entry::Cluster(it) => (it.name, it.runs),
        };
        let all = known.iter().map(|(rules, _)| *rules);
        let selected = Vec::from_iter(all.clone().filter(|it| args.rules.sets().contains(it)));
        if selected.is_empty() && !args.names.is_empty() {
            return Err(select::not_under_these(name, all));
        }
        runs.extend(selected.into_iter().map(|rules| (entry, rules)));
    }
    let paths = if args.profile == ConformProfile::Nightly {
        5000
    } else {
        100
    };
    let threads = available_parallelism().map_or(1, usize::from);
    let work = |at: usize| Ok(runs[at].0.replay(runs[at].1, paths));
    in_order(threads, runs.len(), work, |it| {
        if json { Ok(()) } else { print_text(&text(it)) }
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

pub(super) fn case(run: &Replay) -> junit::Case {
    let name = format!("{} {}", run.scenario, run.rules);
    junit::Case::new(name, run.seconds, run.divergence.clone())
}
