//! The offsets model and the consumer group model in lockstep with the group coordinator. The clients and the transaction
//! coordinator are the model's. The connections model runs on the same search, with the connection fence.

mod connections;
mod coordinator;
mod driver;
mod members;

use super::search::{self, Plan};
use crate::deviations::{Deviation, LAGGING_MEMBER};
use crate::search::reachable::count;
use crate::{ReplayError, Run};
use connections::Fences;
use coordinator::Coordinator;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::connections::{self as connections_model, Connections};
use fencepost_spec_models::consumer_group::{self, ConsumerGroup};
use fencepost_spec_models::offsets::catalogue::{CATALOGUE, Entry};
use members::Members;

/// Runs a scenario of the offsets model under one rule set. The trace of a divergence lists the model's actions.
///
/// After every step, the responses, the log end, the committed and pending offsets and a stable OffsetFetch are compared,
/// on the running coordinator and on one loaded from its log.
pub fn run_offsets_case(entry: &Entry, rules: RuleSet) -> Run {
    let model = entry.group(rules, None);
    search::run::<_, Coordinator>(&model, Plan::new(entry.name, rules, entry.runs))
}

/// A scenario of one of these models.
#[derive(Clone, Copy, Debug)]
pub struct GroupCase {
    /// Its name.
    pub name: &'static str,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    source: Source,
}

#[derive(Clone, Copy, Debug)]
enum Source {
    Offsets(&'static Entry),
    ConsumerGroup(&'static consumer_group::Entry),
    Connections(&'static connections_model::Entry),
}

impl GroupCase {
    /// Every scenario.
    pub fn all() -> impl Iterator<Item = Self> {
        let offsets = CATALOGUE.iter();
        let offsets = offsets.map(|entry| (entry.name, entry.runs, Source::Offsets(entry)));
        let groups = consumer_group::CATALOGUE.iter();
        let groups = groups.map(|entry| (entry.name, entry.runs, Source::ConsumerGroup(entry)));
        let connections = connections_model::CATALOGUE.iter();
        let connections =
            connections.map(|entry| (entry.name, entry.runs, Source::Connections(entry)));
        let case = |(name, runs, source)| Self { name, runs, source };
        offsets.chain(groups).chain(connections).map(case)
    }

    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<Self> {
        Self::all().find(|case| case.name.eq_ignore_ascii_case(name))
    }

    /// Runs it under one rule set.
    pub fn run(self, rules: RuleSet) -> Run {
        match self.source {
            Source::Offsets(entry) => run_offsets_case(entry, rules),
            Source::Connections(entry) => {
                let model = Connections::new(entry, None);
                search::run::<_, Fences>(&model, Plan::new(self.name, rules, self.runs))
            }
            Source::ConsumerGroup(entry) => {
                // Production always has the fix for a member that revokes twice, under which every property holds.
                let model = ConsumerGroup::new(entry, rules, None).fixed();
                search::run::<_, Members>(&model, Plan::new(self.name, rules, &[]))
            }
        }
    }

    /// Replays the path on which each choice is the index of an enabled action.
    ///
    /// # Errors
    /// [`ReplayError`] at the first step that cannot be taken or on which the sides differ.
    pub fn replay(self, rules: RuleSet, choices: &[usize]) -> Result<usize, ReplayError> {
        match self.source {
            Source::Offsets(entry) => {
                let model = entry.group(rules, None);
                search::replay::<_, Coordinator>(&model, &[], &model, choices)
            }
            Source::Connections(entry) => {
                let model = Connections::new(entry, None);
                search::replay::<_, Fences>(&model, &[], &model, choices)
            }
            Source::ConsumerGroup(entry) => {
                let kafka = || ConsumerGroup::new(entry, rules, None);
                let fixed = [(kafka().fixed(), LAGGING_MEMBER)];
                search::replay::<_, Members>(&kafka(), &fixed, &fixed[0].0, choices)
            }
        }
    }

    /// The rules of Fencepost under which it runs.
    #[doc(hidden)]
    pub fn deviations(self) -> Vec<Deviation> {
        match self.source {
            Source::Offsets(_) | Source::Connections(_) => Vec::new(),
            Source::ConsumerGroup(_) => vec![LAGGING_MEMBER],
        }
    }

    /// The number of the model's reachable states, counted without production.
    pub fn reachable_states(self, rules: RuleSet) -> u64 {
        match self.source {
            Source::Offsets(entry) => count(&entry.group(rules, None)),
            Source::Connections(entry) => count(&Connections::new(entry, None)),
            Source::ConsumerGroup(entry) => count(&ConsumerGroup::new(entry, rules, None).fixed()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_coordinator_rejects_the_commit_that_kafka_accepts_between_two_revocations() {
        let entry = consumer_group::Entry::find("consumer-two-revocations").unwrap();
        let kafka = ConsumerGroup::new(entry, RuleSet::Tv2, None);
        let run = search::run::<_, Members>(&kafka, Plan::new(entry.name, RuleSet::Tv2, &[]));
        let differences = run.divergence.expect("a divergence").differences.concat();
        assert!(differences.contains("TxnOffsetCommit"), "{differences}");
    }

    #[test]
    fn a_path_of_a_mutant_diverges_where_the_search_does() {
        let diverging = consumer_group::MUTANTS.iter().filter(|mutant| {
            let entry = consumer_group::Entry::find(mutant.scenario).unwrap();
            let model = ConsumerGroup::new(entry, RuleSet::Tv2, Some(mutant)).fixed();
            let found = search::run::<_, Members>(&model, Plan::new(entry.name, RuleSet::Tv2, &[]))
                .divergence;
            found.is_some_and(|found| {
                let path = search::tests::path_of(&model, &found);
                search::follow::<_, Members>(&model, &path) == Some(found)
            })
        });
        // The others differ only in a probe.
        assert_eq!(diverging.take(1).count(), 1);
    }

    /// G08 changes only what the application does.
    #[test]
    fn the_coordinator_diverges_from_each_mutant_of_its_rules() {
        for mutant in consumer_group::MUTANTS
            .iter()
            .filter(|mutant| mutant.id != "G08")
        {
            let entry = consumer_group::Entry::find(mutant.scenario).unwrap();
            let model = ConsumerGroup::new(entry, RuleSet::Tv2, Some(mutant)).fixed();
            let run = search::run::<_, Members>(&model, Plan::new(entry.name, RuleSet::Tv2, &[]));
            assert!(run.divergence.is_some(), "{}", mutant.id);
        }
    }
}
