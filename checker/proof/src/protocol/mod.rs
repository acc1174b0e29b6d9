//! Transaction version 2 for any number of instances, transactions and partitions.
//!
//! Read `state`, then `theorems`, then the actions of `coordinator`, `producer` and `partition`. The `lemmas` need no review:
//! the solver checks them. As in the model, a condition on `rules` is a switch for injecting a bug.

mod coordinator;
mod lemmas;
mod partition;
mod producer;
pub(crate) mod state;
#[cfg(test)]
mod tests;
mod theorems;

use crate::logic::{Action, FALSE, Formula, Kind, Sort, Symbol, Term};
use fencepost_spec::rules::Rules;
use serde::Serialize;
use state::*;

/// The abstract protocol and its invariant, which is the conjunction of the theorems and the lemmas.
#[derive(Debug)]
pub struct Protocol {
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
    pub fn new(rules: &Rules) -> Self {
        let lossy = SYMBOLS.iter().filter(|it| it.kind == Kind::Lossy);
        let actions = [
            coordinator::actions(rules),
            producer::actions(),
            partition::actions(rules),
            lossy.map(|symbol| loss(symbol)).collect(),
        ];
        Self {
            actions: actions.concat(),
            theorems: theorems::of_states(),
            lemmas: lemmas::all_lemmas(),
        }
    }

    /// Every clause of S4, S5, S8 and S14, in that order.
    pub fn theorems(&self) -> Vec<Statement> {
        let assertions = self.actions.iter().flat_map(|it| &it.assertions);
        let mut all = Vec::from_iter(assertions.chain(&self.theorems).map(Statement::from));
        all.sort_by_key(|it| (it.name.len(), it.name));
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

    pub(crate) fn invariant(&self) -> impl Iterator<Item = &Formula> {
        self.theorems.iter().chain(&self.lemmas)
    }
}

/// Leads from any state to the initial one, in which the log, the network and the partitions are empty.
pub(crate) fn initialization() -> Action {
    let variables = [ANY_I, ANY_T, ANY_P, ANY_X, ANY_PID];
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
    let parameters = arguments(symbol, &[I, T, P, X, PID]);
    let description = "a message, a cached record or an unreplicated record is gone";
    Action::new(&loss_name(symbol), &parameters, description)
        .set(Term::read(symbol, parameters), FALSE)
}

/// One of `variables` for each argument. No symbol has two arguments of one sort.
fn arguments(symbol: &Symbol, variables: &[Term]) -> Vec<Term> {
    let of_sort = |sort: &Sort| variables.iter().find(|it| it.sort() == *sort).cloned();
    symbol.arguments.iter().filter_map(of_sort).collect()
}
