//! The replicas model in lockstep with production.
//!
//! The leaders and clients are compared as in the protocol model. Each follower of the data partition is a production partition
//! state machine, which is elected with the state that it built as a follower. Each replica of the transaction log holds
//! production's records, and the coordinator loads the elected replica's. All are compacted by production's filter.

mod cluster;
mod data;
mod txn_log;

use super::search::{self, Plan};
use crate::deviations::{CLEANER, COMPACTION, Deviation, UNCLEAN_ELECTION};
use crate::search::reachable::count;
use crate::{ReplayError, Run};
use cluster::Cluster;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::replicas::{Entry, Replicas};
use fencepost_spec_models::scenarios::fencepost;

/// Runs a scenario of the replicas model under one rule set. The trace of a divergence lists the model's actions.
pub fn run_replicas_case(entry: &Entry, rules: RuleSet) -> Run {
    let plan = Plan {
        may_repair: outruns_followers(entry, rules),
        ..Plan::new(entry.name, rules, entry.runs)
    };
    search::run::<_, Cluster>(&implemented(entry, rules), plan)
}

/// Replays the path on which each choice is the index of an enabled action under Kafka's rules.
///
/// # Errors
/// [`ReplayError`] at the first step that cannot be taken or on which the sides differ.
pub fn replay_replicas(
    entry: &Entry,
    rules: RuleSet,
    choices: &[usize],
) -> Result<usize, ReplayError> {
    let kafka = Replicas::new(entry, rules, None);
    // Each model also has the rules before its own: a cleaner that waits for a replica sets no delete horizon.
    let mut model = kafka.clone();
    let fixed = [COMPACTION, CLEANER].map(|deviation| {
        model.edit_rules(|rules| rules.set(&deviation.setting()));
        (model.clone(), deviation)
    });
    search::replay::<_, Cluster>(&kafka, &fixed, &kafka, choices)
}

/// The number of reachable states under Fencepost's rules, counted without production.
pub fn reachable_replicas_states(entry: &Entry, rules: RuleSet) -> u64 {
    count(&implemented(entry, rules))
}

/// How Fencepost's replication differs from Kafka's in this scenario.
pub fn replicas_deviations(entry: &Entry, rules: RuleSet) -> Vec<Deviation> {
    let all = [
        (outruns_followers(entry, rules), COMPACTION),
        (has_fault(entry, "compaction"), CLEANER),
        (has_fault(entry, "unclean-election"), UNCLEAN_ELECTION),
    ];
    let applicable = all.into_iter().filter(|(applies, _)| *applies);
    let applicable = applicable.map(|(_, deviation)| deviation);
    applicable.chain(Deviation::default_fixes()).collect()
}

fn has_fault(entry: &Entry, name: &str) -> bool {
    let faults = entry.scenario().faults;
    faults.iter().any(|(fault, _)| fault == name)
}

/// Whether the scenario's cleaners may remove what a follower has not fetched.
fn outruns_followers(entry: &Entry, rules: RuleSet) -> bool {
    let storage = Replicas::new(entry, rules, None).system.rules.storage;
    has_fault(entry, "compaction") && !storage.compact_after_replicas
}

fn implemented(entry: &Entry, rules: RuleSet) -> Replicas {
    let mut model = Replicas::new(entry, rules, None);
    model.edit_rules(fencepost::apply_to_replicas);
    model
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec_models::replicas::MUTANTS;

    /// I03 and I04 change what a follower does. The others change when it may, which the harness takes from the model.
    #[test]
    fn followers_diverge_from_each_mutant_of_their_rules() {
        for mutant in MUTANTS
            .iter()
            .filter(|mutant| ["I03", "I04"].contains(&mutant.id))
        {
            let entry = Entry::find(mutant.scenario).expect("a scenario");
            let model = Replicas::new(entry, RuleSet::Tv2, Some(mutant));
            let run =
                search::run::<_, Cluster>(&model, Plan::new(entry.name, RuleSet::Tv2, entry.runs));
            let divergence = run.divergence.expect(mutant.id);
            let path = search::tests::path_of(&model, &divergence);
            assert_eq!(
                search::follow::<_, Cluster>(&model, &path).as_ref(),
                Some(&divergence)
            );
            assert!(
                divergence.differences[0].starts_with("p0-replica/"),
                "{divergence}"
            );
        }
    }
}
