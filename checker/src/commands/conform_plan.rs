//! Which runs of the catalogue `fencepost conform` compares with production, and how.

use super::conform_lockstep::Compared;
use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::{
    CONNECTIONS_PATHS, Replay, replay, replay_cluster, replay_connections, replay_shards,
};
use fencepost_conformance::suite as cases;
use fencepost_lockstep::{self as lockstep, GroupCase, Options};
use fencepost_model::args::RulesArg;
use fencepost_model::exit::Failure;
use fencepost_model::model::{self, Kind, SCENARIOS, Scenario, Source};
use fencepost_model::select;
use fencepost_spec::properties::fair::FAIR_SCENARIOS;
use fencepost_spec::scenario::{Entry, Profile, RuleSet, overflow};
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::pairs::{self, ClientSet, FaultCombination};
use std::cmp::Reverse;

/// No limit on the number of replayed paths.
const EXHAUSTIVE: u64 = u64::MAX;

/// The paths of a large scenario outside the default profile.
const LARGE_SAMPLE: u64 = 2_000;

/// The replayed scenarios whose every transition fits in the default profile.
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

/// A scenario under one rule set.
#[derive(Clone, Debug)]
pub(super) struct Comparison {
    /// The scenario.
    pub scenario: Scenario,
    /// The rule set.
    pub rules: RuleSet,
    max_paths: u64,
}

/// The result of a comparison.
pub(super) enum Outcome {
    /// The state machines took each step together with the model.
    Lockstep(Box<Compared>),
    /// A node cannot be copied, so new ones replayed the model's paths.
    Replayed(Replay),
}

impl Comparison {
    /// Compares the model with production.
    pub(super) fn run(&self) -> Outcome {
        let (rules, paths) = (self.rules, self.max_paths);
        let (run, reachable, deviations) = match &self.scenario.source {
            Source::Journal(entry) => return Outcome::Replayed(replay(entry, rules, paths)),
            Source::Cluster(entry) => {
                return Outcome::Replayed(replay_cluster(entry, rules, paths));
            }
            Source::Shards(entry) => return Outcome::Replayed(replay_shards(entry, rules, paths)),
            Source::Connections(entry) if paths != EXHAUSTIVE => {
                return Outcome::Replayed(replay_connections(entry, paths));
            }
            Source::Protocol(entry) => {
                let (run, reachable) = lockstep::run_case_counted(entry, rules, Options::default());
                (run, reachable, lockstep::deviations(entry, rules))
            }
            Source::Replicas(entry) => (
                lockstep::run_replicas_case(entry, rules),
                lockstep::reachable_replicas_states(entry, rules),
                lockstep::replicas_deviations(entry, rules),
            ),
            Source::Offsets(_) | Source::ConsumerGroup(_) | Source::Connections(_) => {
                let case = GroupCase::find(&self.scenario.name)
                    .expect("lockstep has every scenario of these models");
                (
                    case.run(rules),
                    case.reachable_states(rules),
                    case.deviations(),
                )
            }
        };
        Outcome::Lockstep(Box::new(Compared::new(run, reachable, deviations)))
    }

    /// Lockstep gives every step of the connections model to the fence alone. This sends a sample of its paths as real requests.
    fn on_handlers(&self, max_paths: u64) -> Option<Self> {
        (self.scenario.kind == Kind::Connections).then(|| Self {
            max_paths,
            ..self.clone()
        })
    }

    fn of_protocol((entry, rules): select::Run) -> Self {
        Self {
            scenario: entry.into(),
            rules,
            max_paths: EXHAUSTIVE,
        }
    }

    /// The runs of a scenario of another model.
    fn of(scenario: &Scenario, selected: RulesArg, max_paths: u64) -> impl Iterator<Item = Self> {
        let sets = scenario.rule_sets();
        let sets = sets.filter(move |rules| selected.sets().contains(rules));
        sets.map(move |rules| Self {
            scenario: scenario.clone(),
            rules,
            max_paths,
        })
    }
}

/// The comparisons that the arguments select. A named scenario is compared exhaustively, except [on the handlers](Comparison::on_handlers).
pub(super) fn selected(args: &Conform) -> Result<Vec<Comparison>, Failure> {
    let (mut all, rules) = (Vec::new(), args.own_rules());
    if args.names.is_empty() {
        all = of_profile(args.profile, rules)?;
    }
    for name in &args.names {
        let Some(scenario) = model::built_in(name).filter(|it| it.kind != Kind::Protocol) else {
            let runs = select::runs(std::slice::from_ref(name), rules).map_err(of_a_broker)?;
            all.extend(runs.into_iter().map(Comparison::of_protocol));
            continue;
        };
        require_replay(&scenario)?;
        let runs = Vec::from_iter(Comparison::of(&scenario, rules, EXHAUSTIVE));
        if runs.is_empty() {
            return Err(select::not_under_these(name, scenario.rule_sets()));
        }
        all.extend(runs);
    }
    let paths = match args.profile {
        ConformProfile::Default if args.names.is_empty() => CONNECTIONS_PATHS,
        _ => LARGE_SAMPLE,
    };
    all.extend(Vec::from_iter(
        all.iter().filter_map(|it| it.on_handlers(paths)),
    ));
    // The protocol model has most of the states, so a divergence of any other is reported without waiting for it.
    all.sort_by_key(|comparison| Reverse(comparison.scenario.kind));
    match args.shard {
        Some(shard) => shard.select(all),
        None => Ok(all),
    }
}

/// The replay plays Raft's part itself, so it has no directory that a shard could be started on or recovered from.
pub(super) fn require_replay(scenario: &Scenario) -> Result<(), Failure> {
    match scenario.source {
        Source::Shards(entry) if entry.has_procedures() => Err(Failure::Usage(format!(
            "`{}` has an operator's procedures, which are not replayed on the broker. `fencepost simulate --shards 2` runs them on it",
            entry.name
        ))),
        _ => Ok(()),
    }
}

fn of_profile(profile: ConformProfile, rules: RulesArg) -> Result<Vec<Comparison>, Failure> {
    let runs_of = |entry: &Entry| select::runs_of(entry, rules);
    let of_protocol = match profile {
        ConformProfile::Mutation => {
            let mut runs = Vec::new();
            for case in lockstep::MUTATION {
                if rules.sets().contains(&case.rules) {
                    let entry = select::scenario(case.scenario)?;
                    runs.push((rules.applied_to(&entry), case.rules));
                }
            }
            runs
        }
        ConformProfile::Default | ConformProfile::Nightly => {
            let defaults = SCENARIOS.iter().filter(|it| it.profile == Profile::Default);
            let entries = defaults.filter_map(|scenario| scenario.entry());
            let retrying = Vec::from_iter(entries.clone().filter_map(with_retriable_errors));
            entries
                .chain(&retrying)
                .chain(overflow::variants())
                .flat_map(runs_of)
                .collect()
        }
        ConformProfile::Pairs => {
            let entries = pairs::scenarios().filter(is_searched_pair);
            entries.flat_map(|it| runs_of(&it)).collect()
        }
    };
    let others = SCENARIOS.iter().filter_map(|scenario| {
        Some(Comparison::of(
            scenario,
            rules,
            max_paths(scenario, profile)?,
        ))
    });
    let of_protocol = of_protocol.into_iter().map(Comparison::of_protocol);
    Ok(of_protocol.chain(others.flatten()).collect())
}

/// The variant of a scenario in which `check` searches for fair cycles, if that has other states.
fn with_retriable_errors(entry: &Entry) -> Option<Entry> {
    let has_variant =
        FAIR_SCENARIOS.contains(&entry.name.as_str()) && entry.scenario(RuleSet::Tv2).blocking;
    has_variant.then(|| {
        entry.with_line(&format!(
            "retriable: sent;scenario: {}-retriable",
            entry.name
        ))
    })
}

/// The most paths that a profile compares, if it has this scenario of a model other than the protocol's.
fn max_paths(scenario: &Scenario, profile: ConformProfile) -> Option<u64> {
    let is_replayed = matches!(scenario.kind, Kind::Journal | Kind::Cluster | Kind::Shards);
    let is_quick =
        scenario.profile == Profile::Default || SMALL_SHARDS.contains(&scenario.name.as_str());
    match (profile, is_quick) {
        _ if scenario.kind == Kind::Protocol || require_replay(scenario).is_err() => None,
        (ConformProfile::Default, true)
            if is_replayed && !SMALL.contains(&scenario.name.as_str()) =>
        {
            Some(100)
        }
        (ConformProfile::Default | ConformProfile::Nightly, true) => Some(EXHAUSTIVE),
        (ConformProfile::Nightly, false) => is_replayed.then_some(LARGE_SAMPLE),
        (ConformProfile::Default, false)
        | (ConformProfile::Mutation | ConformProfile::Pairs, _) => None,
    }
}

/// A name that is not a scenario may name test cases, which run against a broker.
fn of_a_broker(failure: Failure) -> Failure {
    match failure {
        Failure::Unknown {
            what: "scenario",
            name,
            ..
        } if name.contains(['/', '*', '?']) || names_cases(&name) => Failure::Usage(format!(
            "no scenario `{name}`; to run a case against a broker, add --bootstrap HOST:PORT, --serve or --kafka one-node"
        )),
        other => other,
    }
}

fn names_cases(name: &str) -> bool {
    !cases::list(&[name.to_owned()]).cases.is_empty()
}

/// Whether a fault pair is compared exhaustively. The others are sampled: most have too many states.
pub(super) fn is_searched_pair(entry: &Entry) -> bool {
    let Some(combination) = FaultCombination::of(entry) else {
        return false;
    };
    let alone = matches!(combination.cast, ClientSet::Alone | ClientSet::Gone);
    let left_out = [Fault::ArbitraryClient, Fault::TopicDeletion];
    alone
        && !entry.has_internal_faults()
        && !left_out.iter().any(|fault| combination.faults.has(*fault))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_profile_has_every_default_run_of_check_and_all_those_of_the_protocol_whole() {
        let runs = of_profile(ConformProfile::Default, RulesArg::All).unwrap();
        for scenario in SCENARIOS.iter().filter(|it| it.profile == Profile::Default) {
            for rules in scenario.rule_sets() {
                let find = |name: &str| {
                    runs.iter()
                        .find(|run| (run.scenario.name.as_str(), run.rules) == (name, rules))
                };
                let run = find(&scenario.name).expect(&scenario.name);
                assert!(scenario.kind != Kind::Protocol || run.max_paths == EXHAUSTIVE);
                if FAIR_SCENARIOS.contains(&scenario.name.as_str()) {
                    let fair = find(&format!("{}-retriable", scenario.name)).unwrap_or(run);
                    let entry = fair.scenario.entry().expect("a protocol scenario");
                    assert!(!entry.scenario(rules).blocking, "{}", scenario.name);
                }
            }
        }
    }

    #[test]
    fn the_nightly_profile_is_exhaustive_on_every_default_run_of_check() {
        let nightly = of_profile(ConformProfile::Nightly, RulesArg::All).expect("runs");
        let exhaustive = nightly.iter().filter(|run| run.max_paths == EXHAUSTIVE);
        let exhaustive =
            Vec::from_iter(exhaustive.map(|run| (run.scenario.name.as_str(), run.rules)));
        for scenario in SCENARIOS.iter().filter(|it| it.profile == Profile::Default) {
            for run in scenario
                .rule_sets()
                .map(|rules| (scenario.name.as_str(), rules))
            {
                assert!(exhaustive.contains(&run), "{run:?}");
            }
        }
    }
}
