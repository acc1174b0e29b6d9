//! The part of `fencepost conform` that replays the journal, cluster and shards models against the broker.

use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::{Replay, replay, replay_cluster, replay_shards};
use fencepost_junit as junit;
use fencepost_model::exit::Failure;
use fencepost_model::output::{bold, print_text};
use fencepost_model::parallel::in_order;
use fencepost_model::select;
use fencepost_spec::journal::catalogue as journal;
use fencepost_spec::scenario::{Profile, RuleSet};
use fencepost_spec::{cluster, shards};
use std::thread::available_parallelism;

/// No limit on the number of paths.
pub(super) const EXHAUSTIVE: u64 = u64::MAX;

/// The scenarios whose every transition fits in the default profile.
const SMALL: [&str; 7] = [
    "power-cut",
    "power-cut-twice",
    "power-cut-pipeline",
    "power-cut-offsets",
    "power-cut-timer",
    "cluster-stale-leader",
    "cluster-offsets",
];

/// Even a sample needs the whole state graph, which only these have time for in the default profile.
const SMALL_SHARDS: [&str; 4] = [
    "shards-elections",
    "shards-pipeline",
    "shards-offsets",
    "shards-topic-leaves",
];

#[derive(Clone, Copy)]
pub(super) enum Entry {
    Journal(&'static journal::Entry),
    Cluster(&'static cluster::Entry),
    Shards(&'static shards::Entry),
}

impl Entry {
    fn all() -> impl Iterator<Item = Self> {
        let clusters = cluster::CATALOGUE.iter().map(Self::Cluster);
        journal::CATALOGUE
            .iter()
            .map(Self::Journal)
            .chain(clusters)
            .chain(shards::CATALOGUE.iter().map(Self::Shards))
    }

    pub(super) fn find(name: &str) -> Option<Self> {
        Self::all().find(|it| it.name().eq_ignore_ascii_case(name))
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Journal(it) => it.name,
            Self::Cluster(it) => it.name,
            Self::Shards(it) => it.name,
        }
    }

    fn rule_sets(self) -> impl Iterator<Item = RuleSet> {
        let runs = match self {
            Self::Journal(it) => it.runs,
            Self::Cluster(it) => it.runs,
            Self::Shards(_) => return vec![RuleSet::Tv1, RuleSet::Tv2].into_iter(),
        };
        Vec::from_iter(runs.iter().map(|(rules, _)| *rules)).into_iter()
    }

    /// The most paths that a profile replays, if it has this scenario.
    fn max_paths(self, profile: ConformProfile) -> Option<u64> {
        let of_check = match self {
            Self::Journal(it) => it.profile,
            Self::Cluster(it) => it.profile,
            Self::Shards(it) if SMALL_SHARDS.contains(&it.name) => Profile::Default,
            Self::Shards(_) => Profile::Nightly,
        };
        match (profile, of_check == Profile::Default) {
            (ConformProfile::Default, true) if SMALL.contains(&self.name()) => Some(EXHAUSTIVE),
            (ConformProfile::Default, true) => Some(100),
            (ConformProfile::Nightly, true) => Some(EXHAUSTIVE),
            (ConformProfile::Nightly, false) => Some(2_000),
            (ConformProfile::Default, false)
            | (ConformProfile::Mutation | ConformProfile::Pairs, _) => None,
        }
    }
}

/// A scenario under one rule set.
pub(super) struct Selected {
    pub(super) entry: Entry,
    pub(super) rules: RuleSet,
    pub(super) max_paths: u64,
}

impl Selected {
    fn replay(&self) -> Replay {
        match self.entry {
            Entry::Journal(entry) => replay(entry, self.rules, self.max_paths),
            Entry::Cluster(entry) => replay_cluster(entry, self.rules, self.max_paths),
            Entry::Shards(entry) => replay_shards(entry, self.rules, self.max_paths),
        }
    }
}

/// A named scenario is replayed exhaustively.
pub(super) fn selected(args: &Conform) -> Result<Vec<Selected>, Failure> {
    let entries: Vec<_> = if args.names.is_empty() {
        let limited = |it: Entry| Some((it, it.max_paths(args.profile)?));
        Entry::all().filter_map(limited).collect()
    } else {
        let named = args.names.iter().filter_map(|name| Entry::find(name));
        named.map(|it| (it, EXHAUSTIVE)).collect()
    };
    let mut runs = Vec::new();
    for (entry, max_paths) in entries {
        let sets = entry.rule_sets();
        let sets = Vec::from_iter(sets.filter(|it| args.rules.sets().contains(it)));
        if sets.is_empty() && !args.names.is_empty() {
            return Err(select::not_under_these(entry.name(), entry.rule_sets()));
        }
        runs.extend(sets.into_iter().map(|rules| Selected {
            entry,
            rules,
            max_paths,
        }));
    }
    Ok(runs)
}

/// Replays the selected scenarios, printing each result unless the output is JSON.
pub(super) fn run(args: &Conform, json: bool) -> Result<Vec<Replay>, Failure> {
    if args.shard.is_some_and(|it| !it.is_first()) {
        return Ok(Vec::new());
    }
    let runs = selected(args)?;
    let threads = available_parallelism().map_or(1, usize::from);
    let work = |at: usize| Ok(runs[at].replay());
    in_order(threads, runs.len(), work, |it| {
        if json { Ok(()) } else { print_text(&text(it)) }
    })
}

/// What these runs establish if none has diverged. Empty if there is no run.
pub(super) fn claim(runs: &[Replay]) -> String {
    let compared: usize = runs.iter().map(|it| it.model_states).sum();
    let reachable: usize = runs.iter().map(|it| it.reachable_states).sum();
    let subject = "The broker follows the journal, cluster and shards models";
    match runs.iter().filter(|it| !it.is_complete()).count() {
        _ if runs.is_empty() => String::new(),
        0 => format!("{subject} on every transition between their {reachable} reachable states."),
        sampled => format!(
            "{subject} in {compared} of their {reachable} reachable states; {sampled} of {} runs are samples.",
            runs.len()
        ),
    }
}

fn text(run: &Replay) -> String {
    let verdict = match run.divergence {
        Some(_) => "DIVERGED",
        None if run.is_complete() => "agrees",
        None => "agrees on a sample",
    };
    let deviations = run.deviations.iter();
    let details: String = deviations
        .map(|it| format!("  compared under {}: {}\n", it.rule, it.reason))
        .chain(run.exclusions.iter().map(|it| {
            format!(
                "  {} excluded on {} transitions: {}\n",
                it.name, it.transitions, it.reason
            )
        }))
        .chain(run.divergence.iter().map(|it| format!("{it}\n")))
        .collect();
    format!(
        "{} under {}: {verdict}. {} of {} model states and {} of {} transitions replayed on the broker, {} paths, {} crashes, {:.1} s\n{details}",
        bold(run.scenario),
        run.rules,
        run.model_states,
        run.reachable_states,
        run.transitions,
        run.reachable_transitions,
        run.paths,
        run.crashes,
        run.seconds
    )
}

pub(super) fn case(run: &Replay) -> junit::Case {
    let name = format!("{} {}", run.scenario, run.rules);
    junit::Case::new(name, run.seconds, run.divergence.clone())
}
