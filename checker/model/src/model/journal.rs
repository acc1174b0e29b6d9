//! The journal model: one broker with a write-ahead journal, under power failures and kills.

use super::catalogue::{Expected, Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::notation::{self, Actor, Event, Meaning, Names, Row};
use fencepost_spec::actors::consumer::ConsumerStep;
use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system;
use fencepost_spec::system::{Actors, System, World};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec_models::journal::catalogue::Entry;
use fencepost_spec_models::journal::mutants::{self, Expect, MUTANTS};
use fencepost_spec_models::journal::{Action, Node, Record, State, facts};
use itertools::Itertools;

impl Catalogued for Node {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let plan = |plan: &mutants::Plan| MutantPlan {
            scenario: plan.scenario,
            rules: plan.rules,
            fair: false,
            expected: match plan.expect {
                Expect::Killed(id) => Expected::Killed(id),
                Expect::Equivalent {
                    masked_by,
                    pair_breaks,
                    ..
                } => Expected::Equivalent(pair_breaks, masked_by),
            },
        };
        let describe = |it: &mutants::Mutant| {
            let plans = it.plans.iter().map(plan);
            Mutant::new(Kind::Journal, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = target.mutant_id().and_then(mutants::find);
        let mut node = entry.model(target.rules, mutant);
        for plan in mutant.iter().flat_map(|it| it.plans) {
            if let Expect::Equivalent {
                masked_by,
                guard_off,
                ..
            } = plan.expect
                && target.disables(masked_by, plan.scenario, plan.rules)
            {
                guard_off(&mut node.rules);
            }
        }
        let mut node = Self::new(node.scenario, node.rules);
        target.apply_our_rules(&mut node.system.rules);
        node
    }
}

impl Model for Node {
    fn setting(&self) -> Option<String> {
        Some(
            "One broker is the coordinator and leads every partition. It appends each write to \
             one file, its journal. A power loss keeps only what was fsynced. If a step logs \
             several entries, only the last is shown."
                .to_owned(),
        )
    }

    fn assumptions(&self) -> Vec<&'static str> {
        let mut all = self.system.fixed_assumptions();
        if !self.system.scenario.consumers.is_empty() {
            all.push(
                "A Fetch response has every readable record. The scenario `reader` lifts this.",
            );
        }
        all.push(match self.scenario.stepwise {
            true => {
                "A transaction log append completes in the step that starts it, as in Fencepost's \
                 `Router::apply`; conditions see no state in between. The scenario `election` \
                 lifts this."
            }
            false => {
                "A request completes in one step with its verification, log appends and markers, \
                 as in Fencepost's `Router::run`; conditions see no state in between, such as \
                 PrepareCommit. The scenario `power-cut` lifts this."
            }
        });
        all.push(
            "Conditions on a log see records before they are durable; consumers do not. A crash \
             that loses them violates monotonic last stable offset (S10) only if a consumer of \
             the scenario has read them, no lost commit (S1) only if they were acknowledged, and \
             never the durability of a decision (S12).",
        );
        all
    }

    fn blind_spot(&self, condition: &Condition) -> Option<&'static str> {
        let is_merged = !self.scenario.stepwise && condition.names_prepare_state();
        let merged = is_merged.then_some("a transaction is prepared and completed in one step");
        let hidden = condition
            .names_protocol_step()
            .then_some("a node takes several protocol steps as one");
        merged.or(hidden).or(self.system.blind_spot(condition))
    }

    fn is_known_cause(&self, from: &State, action: &Action, _: &State) -> bool {
        self.is_known_cause(from, action)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_node(&self.scenario)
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
        let meaning = match action {
            Action::Step(step) => return notation::headline(&self.system, step),
            Action::Fetch(consumer) => {
                let fetch = system::Action::Consume(*consumer, ConsumerStep::ReadBound);
                return notation::headline(&self.system, &fetch);
            }
            Action::ReserveProducerIds | Action::Write(_) => Meaning::Routine,
            Action::Flush(_) | Action::CutPower | Action::Kill(_) => Meaning::Landmark,
        };
        Row::at(Actor::named("broker"), action.description(), meaning)
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let mut headline = self.headline(action);
        if let Action::Flush(count) = *action {
            let flushed = before.journal.unflushed.iter().take(count.into());
            let mut texts = flushed.map(|record| match record {
                Record::Transaction(_, entry) => self.system.entry(entry.as_ref()),
                other => other.to_string(),
            });
            headline.text = format!("fsyncs {}", texts.join("; "));
        }
        journal_event(&self.system, headline, [before, after], "fsynced")
    }

    fn system(&self) -> Option<&System> {
        Some(&self.system)
    }

    fn actors(state: &State) -> Option<&Actors> {
        Some(&state.world)
    }

    fn facts(state: &State) -> Vec<Fact> {
        facts(state)
    }

    fn faults_left(state: &State) -> u32 {
        state.world.budgets.total() + u32::from(state.power_cuts + state.kills)
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        match action {
            Action::Step(step) => self.system.result(&state.world, step),
            _ => None,
        }
    }
}

/// A step of a broker whose journal records become durable once they are `durable`, such as "fsynced".
pub(super) fn journal_event(
    world: &System,
    headline: Row,
    [before, after]: [&State; 2],
    durable: &str,
) -> Event {
    // The broker holds responses back, so each is drawn in the step that delivers it.
    let mut event = notation::event(world, headline, None, [&before.world, &after.world], &[]);
    if after.journal.unflushed.len() > before.journal.unflushed.len() {
        for row in &mut event.effects {
            if matches!(row.meaning, Meaning::Appended(..) | Meaning::Logged(_)) {
                row.text += &format!(", not yet {durable}");
            }
        }
    }
    if after.journal.waiting.len() > before.journal.waiting.len() {
        let text = format!("holds the response until its journal is {durable}");
        event.effects.push(event.headline.actor.internal(text));
    }
    let is_on_its_way = |state: &State, message: &Message| {
        let mut held = state.journal.waiting.iter();
        state.world.network.contains(message) && held.all(|held| held.answer != *message)
    };
    for message in &after.world.network {
        let is_released = is_on_its_way(after, message) && !is_on_its_way(before, message);
        if !is_released || !message.is_response_to_producer() {
            continue;
        }
        let response = notation::delivery(world, *message);
        let text = format!("sends \"{}\" to {}", response.text, response.actor);
        // Its delivery follows the change of leader, and would seem to come from the new one.
        if after.world.leader().is_none() && before.world.leader().is_some() {
            let text = format!("the old leader {text}");
            event.effects.push(event.headline.actor.landmark(text));
        } else if let Some(sender) = response.sender {
            event.effects.push(sender.internal(text));
        }
    }
    event
}
