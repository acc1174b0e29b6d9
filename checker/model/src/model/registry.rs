//! The list of models, and lookup by name across all of them.

use super::catalogue::{Mutant, MutantPlan, Scenario, Source};
use super::interface::Catalogued;
use super::target::Target;
use crate::args::RulesArg;
use crate::exit::Failure;
use crate::select;
use fencepost_spec::scenario::Entry;
use fencepost_spec::system::System;
use fencepost_spec_models::cluster::Cluster;
use fencepost_spec_models::connections::Connections;
use fencepost_spec_models::consumer_group::ConsumerGroup;
use fencepost_spec_models::journal::Node;
use fencepost_spec_models::offsets::Group;
use fencepost_spec_models::replicas::Replicas;
use fencepost_spec_models::shards::Shards;
use std::sync::LazyLock;

/// How to list one model's scenarios and mutants.
struct Catalogue {
    scenarios: fn() -> Vec<Source>,
    mutants: fn() -> Vec<Mutant>,
}

const fn catalogue<M: Catalogued>() -> Catalogue {
    Catalogue {
        scenarios: M::scenarios,
        mutants: M::mutants,
    }
}

const MODELS: [Catalogue; 8] = [
    catalogue::<System>(),
    catalogue::<Node>(),
    catalogue::<Group>(),
    catalogue::<Cluster>(),
    catalogue::<Replicas>(),
    catalogue::<ConsumerGroup>(),
    catalogue::<Shards>(),
    catalogue::<Connections>(),
];

pub static SCENARIOS: LazyLock<Vec<Scenario>> = LazyLock::new(|| {
    let sources = MODELS.iter().flat_map(|it| (it.scenarios)());
    sources.map(Scenario::from).collect()
});

pub static MUTANTS: LazyLock<Vec<Mutant>> =
    LazyLock::new(|| MODELS.iter().flat_map(|it| (it.mutants)()).collect());

pub fn built_in(name: &str) -> Option<Scenario> {
    SCENARIOS
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case(name))
        .cloned()
}

/// A built-in scenario, a fault combination, or a scenario defined inline.
pub fn scenario(name: &str) -> Result<Scenario, Failure> {
    match built_in(name) {
        Some(scenario) => Ok(scenario),
        None if name.contains(':') || select::is_known(name) => Ok(select::scenario(name)?.into()),
        None => Err(select::no_scenario(
            name,
            SCENARIOS.iter().map(|it| it.name.as_str()),
        )),
    }
}

pub fn mutant(id: &str) -> Result<&'static Mutant, Failure> {
    let found = MUTANTS.iter().find(|it| it.id.eq_ignore_ascii_case(id));
    let known = MUTANTS.iter().map(|it| it.id);
    found.ok_or_else(|| Failure::unlisted("mutant", id, known, "mutants --list"))
}

/// The targets of named scenarios and of scenario files. Each must run under one of the selected rule sets.
pub fn named_targets(
    names: &[String],
    files: &[Entry],
    rules: RulesArg,
) -> Result<Vec<Target>, Failure> {
    let mut targets = Vec::new();
    for name in names {
        if built_in(name).is_none() && select::is_known(name) {
            // A fault combination can stand for several scenarios.
            let runs = select::runs(std::slice::from_ref(name), rules)?;
            targets.extend(runs.into_iter().map(Target::from));
            continue;
        }
        targets.extend(some_targets(&scenario(name)?, rules)?);
    }
    for entry in files {
        targets.extend(some_targets(&entry.clone().into(), rules)?);
    }
    targets.sort_by_key(|target| target.scenario.kind);
    Ok(targets)
}

/// The targets of one scenario. Fails if there are none.
fn some_targets(scenario: &Scenario, rules: RulesArg) -> Result<Vec<Target>, Failure> {
    let targets = Vec::from_iter(Target::all(scenario, rules));
    match targets.is_empty() {
        true => Err(select::not_under_these(
            &scenario.name,
            scenario.rule_sets(),
        )),
        false => Ok(targets),
    }
}

impl MutantPlan {
    pub fn target(&self, mutant: &'static Mutant) -> Result<Target, Failure> {
        let mut target = Target::new(scenario(self.scenario)?, self.rules);
        target.fair = self.fair;
        target.with_mutant(Some(mutant))
    }
}
