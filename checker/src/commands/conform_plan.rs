//! Which scenarios `fencepost conform` compares in lockstep.

use super::conform_journal;
use crate::args::{Conform, ConformProfile};
use fencepost_conformance::suite as cases;
use fencepost_lockstep::{self as lockstep, Deviation, GroupCase, Options, Run};
use fencepost_model::exit::Failure;
use fencepost_model::select;
use fencepost_spec::fault::Fault;
use fencepost_spec::replicas;
use fencepost_spec::scenario::pairs::{self, ClientSet, FaultCombination};
use fencepost_spec::scenario::{CATALOGUE, Profile, RuleSet};

/// The replicas scenarios that would take the default profile past a minute.
const NIGHTLY_REPLICAS: [&str; 2] = ["replicas-log", "replicas-tombstone"];

/// A scenario of a model other than the protocol's that runs in lockstep.
#[derive(Clone, Copy)]
pub(super) enum GroupOrReplicas {
    Group(GroupCase),
    Replicas(&'static replicas::Entry),
}

impl GroupOrReplicas {
    fn all() -> impl Iterator<Item = Self> {
        let replicas = replicas::CATALOGUE.iter().map(Self::Replicas);
        replicas.chain(GroupCase::all().map(Self::Group))
    }

    fn find(name: &str) -> Option<Self> {
        Self::all().find(|it| it.name().eq_ignore_ascii_case(name))
    }

    fn is_in(self, profile: ConformProfile) -> bool {
        let is_default = match self {
            Self::Group(_) => true,
            Self::Replicas(entry) => entry.profile == Profile::Default,
        };
        match profile {
            ConformProfile::Default => is_default && !NIGHTLY_REPLICAS.contains(&self.name()),
            ConformProfile::Nightly => is_default,
            ConformProfile::Mutation | ConformProfile::Pairs => false,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Group(case) => case.name,
            Self::Replicas(entry) => entry.name,
        }
    }

    fn rule_sets(self) -> impl Iterator<Item = RuleSet> {
        let runs = match self {
            Self::Group(case) => case.runs,
            Self::Replicas(entry) => entry.runs,
        };
        runs.iter().map(|(rules, _)| *rules)
    }

    pub(super) fn run(self, rules: RuleSet) -> Run {
        match self {
            Self::Group(case) => case.run(rules),
            Self::Replicas(entry) => lockstep::run_replicas_case(entry, rules, Options::default()),
        }
    }

    pub(super) fn reachable_states(self, rules: RuleSet) -> u64 {
        match self {
            Self::Group(case) => case.reachable_states(rules),
            Self::Replicas(entry) => lockstep::reachable_replicas_states(entry, rules),
        }
    }

    pub(super) fn deviations(self, rules: RuleSet) -> Vec<Deviation> {
        match self {
            Self::Group(case) => case.deviations(),
            Self::Replicas(entry) => lockstep::replicas_deviations(entry, rules),
        }
    }
}

/// The selected scenarios of the protocol model.
pub(super) fn selected(args: &Conform) -> Result<Vec<select::Run>, Failure> {
    if !args.names.is_empty() {
        let mut names = args.names.clone();
        names.retain(|name| {
            GroupOrReplicas::find(name).is_none() && conform_journal::Entry::find(name).is_none()
        });
        return select::runs(&names, args.rules).map_err(of_a_broker);
    }
    let sets = args.rules.sets();
    let named = |cases: &[lockstep::Case]| {
        cases
            .iter()
            .filter(|case| sets.contains(&case.rules))
            .map(|case| {
                Ok((
                    args.rules.applied_to(select::scenario(case.scenario)?),
                    case.rules,
                ))
            })
            .collect()
    };
    match args.profile {
        ConformProfile::Default => named(lockstep::DEFAULT),
        ConformProfile::Mutation => named(lockstep::MUTATION),
        ConformProfile::Nightly => Ok(CATALOGUE
            .iter()
            .filter(|entry| entry.profile == Profile::Default)
            .flat_map(|entry| select::runs_of(entry, args.rules))
            .collect()),
        ConformProfile::Pairs => Ok(pairs::all()
            .iter()
            .filter(|entry| entry.strike().is_some_and(of_one_producer))
            .flat_map(|entry| select::runs_of(entry, args.rules))
            .collect()),
    }
}

/// The selected scenarios of the offsets, consumer group and replicas models.
pub(super) fn selected_others(args: &Conform) -> Result<Vec<(GroupOrReplicas, RuleSet)>, Failure> {
    let sets = args.rules.sets();
    let runs_of = |entry: GroupOrReplicas| {
        let runs = entry.rule_sets().map(move |rules| (entry, rules));
        runs.filter(|(_, rules)| sets.contains(rules))
    };
    if args.names.is_empty() {
        let all = GroupOrReplicas::all().filter(|it| it.is_in(args.profile));
        return Ok(all.flat_map(runs_of).collect());
    }
    let named = args.names.iter().filter_map(|it| GroupOrReplicas::find(it));
    if let Some(entry) = named.clone().find(|it| runs_of(*it).next().is_none()) {
        return Err(Failure::Usage(format!(
            "scenario `{}` has no run under these rules",
            entry.name()
        )));
    }
    Ok(named.flat_map(runs_of).collect())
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
pub(super) fn of_one_producer(combination: FaultCombination) -> bool {
    let alone = matches!(combination.cast, ClientSet::Alone | ClientSet::Gone);
    let left_out = [Fault::Stranger, Fault::TopicDeletion];
    alone
        && !left_out
            .iter()
            .any(|fault| combination.faults.contains(*fault))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::{Arguments, Command};
    use clap::Parser;
    use fencepost_model::model::SCENARIOS;

    /// `SCENARIOS` lists every model's, so a new model or scenario fails this until `conform` searches it.
    #[test]
    fn the_nightly_profile_is_exhaustive_on_every_default_run_of_check() {
        let arguments = Arguments::parse_from(["fencepost", "conform", "--profile", "nightly"]);
        let Command::Conform(args) = arguments.command else {
            unreachable!("it is the command");
        };
        let protocol = selected(&args).expect("runs").into_iter();
        let others = selected_others(&args).expect("runs").into_iter();
        let replays = conform_journal::selected(&args).expect("runs").into_iter();
        let replays = replays.filter(|it| it.max_paths == conform_journal::EXHAUSTIVE);
        let exhaustive: Vec<_> = protocol
            .map(|(entry, rules)| (entry.name, rules))
            .chain(others.map(|(entry, rules)| (entry.name(), rules)))
            .chain(replays.map(|it| (it.entry.name(), it.rules)))
            .collect();
        let default = SCENARIOS.iter().filter(|it| it.profile == Profile::Default);
        // Lockstep cannot inject the extended faults, and `conform` rejects their scenarios.
        let (extended, default): (Vec<&_>, Vec<_>) =
            default.partition(|it| it.entry().is_some_and(|entry| entry.is_extended()));
        assert!(extended.iter().all(|it| select::scenario(it.name).is_err()));
        let runs = default
            .into_iter()
            .flat_map(|it| it.runs.iter().map(|(rules, _)| (it.name, *rules)));
        let missing = Vec::from_iter(runs.filter(|it| !exhaustive.contains(it)));
        assert_eq!(missing, []);
    }
}
