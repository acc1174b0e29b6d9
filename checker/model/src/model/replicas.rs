//! The replicas model: Kafka's ISR, leader elections and log cleaner.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::notation::{self, Actor, Names, Row, added};
use fencepost_search::Fingerprint;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::replicas::{
    self, Action, Entry, Event, MUTANTS, Replicas, State, Topic,
};
use fencepost_spec_models::scenarios::fencepost;

impl Catalogued for Replicas {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &replicas::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [RuleSet::Tv1, RuleSet::Tv2], it.violates);
            Mutant::new(Kind::Replicas, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        let mut model = Self::new(entry, target.rules, mutant);
        if target.has_our_rules {
            model.edit_rules(fencepost::apply_to_replicas);
            model.scenario.faults.make_elections_clean();
        }
        model
    }
}

impl Model for Replicas {
    fn setting(&self) -> Option<String> {
        Some("One partition has several replicas, and replica 0 leads first. The ISR is the set of replicas that are in sync. Compaction keeps only the last record of each key, and all records here have the same key.".to_owned())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        let mut all = self.system.fixed_assumptions();
        all.push(
            "A former leader stops serving at once, and conditions on a log refer to its leader. The scenario `stale-coordinator` lifts this for the transaction log; a former leader of a data partition cannot advance its high watermark (KIP-101).",
        );
        all
    }

    /// An unclean election that loses a record, or a cleaner that does not wait for a replica.
    fn is_known_cause(&self, from: &State, action: &Action, to: &State) -> bool {
        match action {
            Action::Replica(_, _, Event::ElectUnclean) => {
                to.world.partitions[0].log_end < from.world.partitions[0].high_watermark
                    || to.world.log.committed != from.world.log.committed
            }
            Action::Replica(_, _, Event::Clean) => {
                let mut waiting = self.clone();
                waiting.edit_rules(|rules| rules.storage.compact_after_replicas = true);
                waiting.differs(from, action, to)
            }
            _ => false,
        }
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_replicas(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        self.violated(state)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        self.violated_terminally(state)
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        match *action {
            Action::Step(step) => notation::headline(&self.system, &step),
            Action::Replica(topic, number, event) => {
                replica(topic, number).landmark(event.description())
            }
            _ => unreachable!("{action:?} has no headline"),
        }
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> notation::Event {
        let sent = match action {
            Action::Step(step) => self.system.output(&before.world, step).messages.to_vec(),
            _ => Vec::new(),
        };
        let states: [&Actors; 2] = [&before.world, &after.world];
        let mut event = notation::event(&self.system, self.headline(action), None, states, &sent);
        if let Action::Replica(_, number, Event::LeaveIsr | Event::Fetch | Event::Clean) = *action
            && let Some(records) = replica_log(&self.system, after, number)
        {
            let text = if records.is_empty() {
                "has no records".to_owned()
            } else {
                format!("has {}", records.join("; "))
            };
            event.effects.push(event.headline.actor.routine(text));
        }
        for (old, new) in before.data_followers().iter().zip(after.data_followers()) {
            let follower = replica(Topic::Data, new.number);
            if old.number == new.number && new.log.log_end > old.log.log_end {
                let text = format!("copies offset {}", new.log.log_end.0 - 1);
                event.effects.push(follower.internal(text));
            }
            for aborted in added(&old.log.aborted, &new.log.aborted) {
                let first = aborted.first.0;
                let text = format!("lists the transaction from offset {first} as aborted");
                event.effects.push(follower.internal(text));
            }
        }
        event
    }

    fn system(&self) -> Option<&System> {
        Some(&self.system)
    }

    fn actors(state: &State) -> Option<&Actors> {
        Some(&state.world)
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        let budgets = state.faults.iter().map(|(_, budget)| u32::from(budget));
        state.world.budgets.total() + budgets.sum::<u32>()
    }

    fn budgets_digest(state: &State) -> Fingerprint {
        Fingerprint::of(&(*state.world.budgets, state.faults))
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        match action {
            Action::Step(step) => self.system.result(&state.world, step),
            _ => None,
        }
    }
}

fn replica(topic: Topic, number: u8) -> Actor {
    let log = if topic == Topic::Data { "p0" } else { "log" };
    Actor::named(format!("replica {number} of {log}"))
}

/// The records of a replica, unless it leads the data partition, whose changes every event shows.
fn replica_log(world: &System, state: &State, number: u8) -> Option<Vec<String>> {
    if let Some(follower) = state.data_followers().iter().find(|it| it.number == number) {
        let describe = |record| world.record_at_offset(follower.log.index, record);
        return Some(follower.log.log.iter().map(describe).collect());
    }
    let (leader, followers) = state.txn_logs();
    if followers.is_empty() {
        return None;
    }
    let follower = followers.iter().find(|follower| follower.number == number);
    let entries = follower.map_or(leader, |follower| &follower.log).records();
    let describe = |(_, _, entry): (_, _, Option<_>)| world.entry(entry.as_ref());
    Some(entries.map(describe).collect())
}
