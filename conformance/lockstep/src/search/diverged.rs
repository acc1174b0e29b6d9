//! Describes the divergence at the end of a walk.

use super::walk::Walk;
use crate::map::with_ghosts;
use crate::report::divergence::names;
use crate::{Comparison, Divergence, Mismatch, Side};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{Entry, RuleSet};
use fencepost_spec::system::{Action, Actors, State, System};
use fencepost_spec::trace::{Fact, Line, facts};
use fencepost_spec_models::mutants::Mutant;
use fencepost_spec_models::trace_file::{Expect, TraceFile};
use stateright::Model;

impl Comparison {
    /// The divergence at a walk's end, if there is one, as a trace of this scenario.
    pub fn divergence(&self, walk: &Walk, entry: &Entry, rules: RuleSet) -> Option<Divergence> {
        walk.divergence(&self.model, entry, rules, None)
    }
}

impl Walk {
    pub(super) fn divergence(
        &self,
        model: &System,
        entry: &Entry,
        rules: RuleSet,
        mutant: Option<&'static Mutant>,
    ) -> Option<Divergence> {
        let mismatch = self.mismatch.as_ref()?;
        let differences = mismatch.lines(Some(model));
        // A message that differs takes two lines, one for each side.
        let first = differences[..differences.len().min(2)].join("; ");
        let mut violated = model.violated(&self.last);
        if model.next_states(&self.last).is_empty() {
            violated |= model.violated_terminally(&self.last);
        }
        let violated: Vec<Id> = Id::in_mask(violated).collect();
        let file = TraceFile {
            story: format!("Model and production differ after the last step: {first}."),
            scenario: entry.clone(),
            rules,
            mutant,
            expect: if violated.is_empty() {
                Expect::Holds
            } else {
                Expect::Violates(violated)
            },
            lines: (1..).zip(self.actions.iter().map(Action::line)).collect(),
        };
        let (states, broken) = match self.sides.as_deref() {
            Some((expected, found)) => (
                side_by_side(&facts(expected), &facts(found)),
                broken_by_production(model, &self.last, found),
            ),
            None => (side_by_side(&facts(&self.last.world), &[]), Vec::new()),
        };
        Some(Divergence {
            trace: file.to_string(),
            steps: self.actions.len(),
            waiting: self.waiting.map(|it| Line::from(&it).to_string()),
            states,
            differences,
            broken,
            fields: mismatch.fields(Some(model)),
            messages: match mismatch {
                Mismatch::Sent { model, production } => [model.clone(), production.clone()],
                Mismatch::States(_) | Mismatch::Fields(_) | Mismatch::Refused(_) => {
                    Default::default()
                }
            },
            deferred: self.waiting,
        })
    }
}

fn side_by_side(model: &[Fact], production: &[Fact]) -> Vec<Side> {
    let what = |fact: &Fact| format!("{} {}", fact.actor, fact.field);
    let same = |of: &[Fact], fact: &Fact| {
        let mut of = of.iter();
        let found = of.find(|other| other.actor == fact.actor && other.field == fact.field);
        found.map(|fact| fact.value.clone())
    };
    let mut sides: Vec<Side> = model
        .iter()
        .map(|fact| Side {
            what: what(fact),
            model: Some(fact.value.clone()),
            production: same(production, fact),
        })
        .collect();
    let more = production.iter().filter(|fact| same(model, fact).is_none());
    sides.extend(more.map(|fact| Side {
        what: what(fact),
        model: None,
        production: Some(fact.value.clone()),
    }));
    sides
}

fn broken_by_production(world: &System, after: &State, production: &Actors) -> Vec<&'static str> {
    let mut found = after.clone();
    found.world = with_ghosts(after, production.clone());
    let violated =
        |state: &State| world.violated_by_actors(state) | world.violated_invariants(state);
    names(violated(&found) & !violated(after))
}
