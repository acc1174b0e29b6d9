//! The cluster model: the journal replicated by Raft, under elections.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::journal::journal_event;
use super::target::Target;
use crate::bounds::Bounds;
use crate::notation::{self, Actor, Event, Meaning, Row};
use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::cluster::{self, Action, Cluster, Election, Entry, MUTANTS, State};
use fencepost_spec_models::journal::Node;

impl Catalogued for Cluster {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &cluster::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [RuleSet::Tv1, RuleSet::Tv2], it.violates);
            Mutant {
                references: it.references,
                ..Mutant::new(Kind::Cluster, it.id, it.description, plans)
            }
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        let mut model = Self::new(entry, target.rules, mutant);
        target.apply_our_rules(&mut model.leader.system.rules);
        model
    }
}

impl Model for Cluster {
    fn setting(&self) -> Option<String> {
        Some("One broker, the Raft leader, is the coordinator and leads every partition. A write is safe, which Raft calls committed, once a majority of the replicas has it, and each replica applies it to its own logs later. A term is one leader's time in office. If a step logs several entries, only the last is shown.".to_owned())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        let mut all = self.leader.assumptions();
        all.push("Raft elects a leader that has every committed record, as section 5.4 of its paper proves and `simulate --nodes 3` checks. Conditions refer to that leader.");
        all
    }

    fn blind_spot(&self, condition: &Condition) -> Option<&'static str> {
        self.leader.blind_spot(condition)
    }

    fn is_known_cause(&self, from: &State, action: &Action, _: &State) -> bool {
        self.is_known_cause(from, action)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_cluster(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        self.leader.violated(&state.leader)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        self.leader.violated_terminally(&state.leader)
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        let text = match action {
            Action::Leader(step) => return self.leader.headline(step),
            Action::Deposed(step) => {
                let row = notation::headline(&self.leader.system, step);
                return row.qualified("on the deposed leader");
            }
            Action::Commit(records) => format!("replicates {records} write(s) to a majority"),
            Action::Elect(election, records) => {
                let change = match election {
                    Election::Partition => {
                        "the leader is cut off, and does not know that it is replaced"
                    }
                    Election::Rejoin => "the deposed leader is elected again",
                    _ => "the leader stops or resigns",
                };
                format!("{change}; the new leader inherits {records} pending write(s)")
            }
            Action::FallBehind => "the replica that will lead next falls behind, and must later install a snapshot of the leader's data".to_owned(),
            Action::Load => "the new leader starts to serve from its own logs".to_owned(),
            _ => action.description(),
        };
        let meaning = match action {
            Action::Apply | Action::CommitTerm => Meaning::Routine,
            _ => Meaning::Landmark,
        };
        Row::at(Actor::named("Raft"), text, meaning)
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let (system, states) = (&self.leader.system, [&before.leader, &after.leader]);
        journal_event(system, self.headline(action), states, "replicated")
    }

    fn system(&self) -> Option<&System> {
        Some(&self.leader.system)
    }

    fn actors(state: &State) -> Option<&Actors> {
        Some(&state.leader.world)
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        let budgets = state.faults.iter().map(|(_, budget)| u32::from(budget));
        Node::faults_left(&state.leader) + budgets.sum::<u32>()
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        match action {
            Action::Leader(step) => self.leader.result(&state.leader, step),
            _ => None,
        }
    }
}
