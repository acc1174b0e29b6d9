//! The list of models, and lookup by name across all of them.

use super::catalogue::{Mutant, MutantPlan, Scenario, Source};
use super::interface::Catalogued;
use super::target::Target;
use crate::args::RulesArg;
use crate::exit::Failure;
use crate::select;
use fencepost_spec::scenario::{self, Entry};
use fencepost_spec::system::System;
use fencepost_spec_models::{
    cluster, connections, consumer_group, journal, offsets, replicas, shards,
};
use itertools::chain;
use std::sync::LazyLock;

pub static SCENARIOS: LazyLock<Vec<Scenario>> = LazyLock::new(|| {
    let sources = chain!(
        (scenario::CATALOGUE.iter().cloned()).map(|entry| Source::Protocol(entry.into())),
        journal::catalogue::CATALOGUE.iter().map(Source::Journal),
        offsets::catalogue::CATALOGUE.iter().map(Source::Offsets),
        cluster::CATALOGUE.iter().map(Source::Cluster),
        replicas::CATALOGUE.iter().map(Source::Replicas),
        consumer_group::CATALOGUE.iter().map(Source::ConsumerGroup),
        shards::CATALOGUE.iter().map(Source::Shards),
        connections::CATALOGUE.iter().map(Source::Connections),
    );
    sources.map(Scenario::from).collect()
});

pub static MUTANTS: LazyLock<Vec<Mutant>> = LazyLock::new(|| {
    Vec::from_iter(chain!(
        System::mutants(),
        journal::Node::mutants(),
        offsets::Group::mutants(),
        cluster::Cluster::mutants(),
        replicas::Replicas::mutants(),
        consumer_group::ConsumerGroup::mutants(),
        shards::Shards::mutants(),
        connections::Connections::mutants(),
    ))
});

pub fn built_in(name: &str) -> Option<Scenario> {
    SCENARIOS
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case(name))
        .cloned()
}

/// A built-in scenario, a fault combination, or a scenario defined inline.
pub fn scenario(name: &str) -> Result<Scenario, Failure> {
    let known = SCENARIOS.iter().map(|it| it.name.as_str());
    match built_in(name) {
        Some(scenario) => Ok(scenario),
        None if name.contains(':') || select::is_known(name) => Ok(select::scenario(name)?.into()),
        None => Err(select::no_scenario(name, known)),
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
    if targets.is_empty() {
        return Err(select::not_under_these(
            &scenario.name,
            scenario.rule_sets(),
        ));
    }
    Ok(targets)
}

impl MutantPlan {
    pub fn target(&self, mutant: &'static Mutant) -> Result<Target, Failure> {
        let mut target = Target::new(scenario(self.scenario)?, self.rules);
        target.fair = self.fair;
        target.with_mutant(Some(mutant))
    }
}
