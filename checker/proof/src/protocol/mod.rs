//! Kafka's transactions for any number of instances, transactions, records and partitions.
//!
//! Read `state`, then `theorems`, then the actions of `coordinator`, `producer`, `partition` and `group`. `tv1` has
//! what differs under transaction version 1. The `lemmas` need no review: the solver checks them. As in the model, a condition
//! on `rules` is a switch for injecting a bug.

mod coordinator;
mod faults;
mod group;
mod lemmas;
mod partition;
mod producer;
pub(crate) mod state;
#[cfg(test)]
mod tests;
mod theorems;
mod tv1;
mod version;

pub use version::Version;

use crate::logic::{Action, FALSE, Formula, Kind, Sort, Symbol, Term};
use fencepost_spec::rules::ProtocolRules;
use serde::Serialize;
use state::*;
use std::collections::BTreeMap;

/// The abstract protocol and its invariant, which is the conjunction of the theorems and the lemmas.
#[derive(Debug)]
pub struct Protocol {
    /// The transaction version of its clients.
    pub version: Version,
    pub(crate) actions: Vec<Action>,
    /// The theorems about states. Those about steps are the assertions of the actions.
    pub(crate) theorems: Vec<Formula>,
    pub(crate) lemmas: Vec<Formula>,
}

/// A theorem or lemma as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Statement {
    /// The property's ID, or the lemma's name.
    pub name: &'static str,
    /// Its meaning.
    pub description: &'static str,
    /// The formula. Variables in upper case are universally quantified; those in lower case are an action's parameters.
    pub formula: String,
}

impl From<&Formula> for Statement {
    fn from(formula: &Formula) -> Self {
        Self {
            name: formula.name,
            description: formula.description,
            formula: formula.body.to_string(),
        }
    }
}

impl Protocol {
    /// The protocol under `rules`. It reads only some of them; a change to another can only affect refinement.
    pub fn new(rules: &ProtocolRules) -> Self {
        let version = Version::of(rules);
        let own = match version {
            Version::Tv1 => tv1::actions(rules),
            Version::Tv2 => [
                coordinator::tv2_actions(rules),
                vec![producer::request_commit()],
                partition::tv2_actions(rules),
            ]
            .concat(),
        };
        let mut actions = [
            coordinator::actions(rules),
            own,
            producer::actions(version),
            partition::actions(),
            group::actions(version),
        ]
        .concat();
        for symbol in SYMBOLS.iter().filter(|it| it.kind == Kind::Lossy) {
            let mut assignments = actions.iter().flat_map(|it| &it.assignments);
            let is_used = assignments.any(|it| it.symbol == *symbol);
            // A loss that has a guard or further effects is written out.
            if is_used && actions.iter().all(|it| it.name != loss_name(symbol)) {
                actions.push(loss(symbol));
            }
        }
        Self {
            version,
            actions,
            theorems: theorems::of_states(version),
            lemmas: lemmas::all_lemmas(version),
        }
    }

    /// Drops the guards that rest on `assumption`, and adds the actions that it rules out.
    pub(crate) fn without(mut self, assumption: &str) -> Self {
        for action in &mut self.actions {
            for (_, guard) in action
                .assumed
                .iter()
                .filter(|(name, _)| *name == assumption)
            {
                action.guards.retain(|it| it != guard);
            }
        }
        let faults = faults::actions().into_iter();
        self.actions
            .extend(faults.filter_map(|(name, action)| (name == assumption).then_some(action)));
        self
    }

    /// Only the actions' guards and effects, and the lemma about the log's record: what applies to a state without a history.
    pub fn without_history(mut self) -> Self {
        self.actions
            .iter_mut()
            .for_each(|action| action.assertions.clear());
        self.theorems.clear();
        self.lemmas = vec![lemmas::log_record(self.version)];
        self
    }

    /// Every clause of the theorems, in the order of their IDs.
    pub fn theorems(&self) -> Vec<Statement> {
        let assertions = self.actions.iter().flat_map(|it| &it.assertions);
        let mut all = Vec::from_iter(assertions.chain(&self.theorems).map(Statement::from));
        all.sort_by_key(|it| (!it.name.starts_with('S'), it.name.len(), it.name));
        // All ways to begin the next transaction assert the same clause.
        all.dedup();
        all
    }

    /// The rest of the invariant.
    pub fn lemmas(&self) -> Vec<Statement> {
        self.lemmas.iter().map(Statement::from).collect()
    }

    /// The names of the actions.
    pub fn actions(&self) -> impl Iterator<Item = &str> {
        self.actions.iter().map(|it| it.name.as_str())
    }

    /// For each action, its guards and then its effects, as `TARGET := VALUE`.
    pub fn definitions(&self) -> BTreeMap<String, Vec<String>> {
        let definition = |action: &Action| {
            let effects = action.assignments.iter().map(|it| {
                let target = Term::read(it.symbol, it.arguments.clone());
                format!("{target} := {}", it.value)
            });
            let guards = action.guards.iter().map(|guard| format!("require {guard}"));
            (action.name.clone(), guards.chain(effects).collect())
        };
        self.actions.iter().map(definition).collect()
    }

    /// Whether a guard with this text rests on one of `assumptions`.
    pub(crate) fn assumes(&self, assumptions: &[&str], guard: &str) -> bool {
        let mut assumed = self.actions.iter().flat_map(|it| &it.assumed);
        assumed.any(|(name, term)| assumptions.contains(name) && term.to_string() == guard)
    }

    pub(crate) fn invariant(&self) -> impl Iterator<Item = &Formula> {
        self.theorems.iter().chain(&self.lemmas)
    }
}

/// Leads from any state to the initial one, in which the log, the network and the partitions are empty.
pub(crate) fn initialization() -> Action {
    let variables = [
        ANY_I, ANY_T, ANY_P, ANY_X, ANY_PID, ANY_R, ANY_O, ANY_C, ANY_K,
    ];
    let symbols = SYMBOLS.iter().filter(|it| it.kind != Kind::Constant);
    let action = Action::new("initialize", &[], "the initial state");
    symbols.fold(action, |action, symbol| {
        let target = Term::read(symbol, arguments(symbol, &variables));
        action.set(target, Term::Literal(symbol.sort, 0))
    })
}

/// The name of the action that removes a tuple from a lossy relation.
pub(crate) fn loss_name(symbol: &Symbol) -> String {
    format!("lose_{}", symbol.name)
}

fn loss(symbol: &'static Symbol) -> Action {
    let parameters = arguments(symbol, &[I, T, P, X, PID, R, O, C, K]);
    let description = "a message, a cached record or a member's position is gone";
    Action::new(&loss_name(symbol), &parameters, description)
        .set(Term::read(symbol, parameters), FALSE)
}

/// One of `variables` for each argument. No symbol has two arguments of one sort.
fn arguments(symbol: &Symbol, variables: &[Term]) -> Vec<Term> {
    let of_sort = |sort: &Sort| variables.iter().find(|it| it.sort() == *sort).cloned();
    symbol.arguments.iter().filter_map(of_sort).collect()
}
