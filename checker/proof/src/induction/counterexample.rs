//! A counterexample to induction, read from the solver's model.

use super::solver::{Solver, SolverError};
use crate::logic::smt::{self, When};
use crate::logic::{Action, Formula, Sort, Term, Variable};
use crate::protocol::Statement;
use crate::protocol::state::*;
use serde::Serialize;

/// A step that starts in a state satisfying the invariant and violates a theorem or lemma. That state need not be reachable.
#[derive(Clone, Debug, Serialize)]
pub struct Counterexample {
    /// The action's name.
    pub action: String,
    /// What it does.
    pub description: &'static str,
    /// Its arguments, as in `m = A/32767`. Producer IDs are letters.
    pub arguments: Vec<String>,
    /// The transaction log's record before the step.
    pub before: String,
    /// The record after the step.
    pub after: String,
    /// What the step violates.
    pub violated: Statement,
    /// The values of the statement's variables for which it is false.
    pub witnesses: Vec<String>,
}

impl Counterexample {
    pub(super) fn read(
        solver: &mut Solver,
        action: &Action,
        goal: &Formula,
        when: When,
    ) -> Result<Self, SolverError> {
        let mut model = Model {
            solver,
            elements: Vec::new(),
        };
        Ok(Self {
            action: action.name.clone(),
            description: action.description,
            before: model.record(When::Before)?,
            after: model.record(When::After)?,
            arguments: model.bindings(&action.parameters, When::Before)?,
            violated: goal.into(),
            witnesses: model.bindings(&goal.body.free_variables(&action.parameters), when)?,
        })
    }
}

struct Model<'a> {
    solver: &'a mut Solver,
    /// The solver's names of uninterpreted elements, in order of appearance.
    elements: Vec<(Sort, String)>,
}

impl Model<'_> {
    fn record(&mut self, when: When) -> Result<String, SolverError> {
        let mut text = self.describe(phase(), when)?;
        if self.is_true(phase().is(ABSENT), when)? {
            return Ok(text);
        }
        text += &format!(" {}", self.describe(stored(), when)?);
        if self.is_true(has_next(), when)? {
            text += &format!(", next {}", self.describe(next(), when)?);
        }
        if self.is_true(is_active(), when)? {
            text += &format!(", for {}", self.describe(txn(), when)?);
        }
        if self.is_true(is_committing(), when)? {
            text += ", to commit";
        }
        Ok(text)
    }

    fn bindings(&mut self, variables: &[Variable], when: When) -> Result<Vec<String>, SolverError> {
        let binding = |it: &Variable| {
            let value = self.describe(Term::Variable(*it), when)?;
            Ok(format!("{} = {value}", it.name))
        };
        variables.iter().map(binding).collect()
    }

    fn is_true(&mut self, term: Term, when: When) -> Result<bool, SolverError> {
        self.evaluate(&term, when, |it| it.parse().ok())
    }

    fn describe(&mut self, term: Term, when: When) -> Result<String, SolverError> {
        Ok(match term.sort() {
            Sort::IdAndEpoch => {
                let producer_id = self.describe(term.clone().pid(), when)?;
                format!("{producer_id}/{}", self.describe(term.epoch(), when)?)
            }
            Sort::Epoch => self.evaluate(&term, when, |it| {
                let bits = u16::from_str_radix(it.strip_prefix("#x")?, 16).ok()?;
                Some((bits as i16).to_string())
            })?,
            Sort::Txn if self.is_true(begun(term.clone()), when)? => format!(
                "txn{} ({} at {})",
                self.number(&term, when)?,
                self.describe(instance(term.clone()), when)?,
                self.describe(held(term), when)?
            ),
            Sort::Txn => format!("txn{}", self.number(&term, when)?),
            Sort::Instance => format!("instance{}", self.number(&term, when)?),
            Sort::Partition => format!("p{}", self.number(&term, when)?),
            Sort::Record => format!("record{}", self.number(&term, when)?),
            Sort::Offset => format!("offset{}", self.number(&term, when)?),
            Sort::Coordinator => format!("coordinator{}", self.number(&term, when)?),
            Sort::ProducerId => char::from(b'A' + self.number(&term, when)?).to_string(),
            Sort::Bool | Sort::Phase | Sort::Time => self.name(&term, when)?,
        })
    }

    /// Numbers the elements of each sort from 0.
    fn number(&mut self, term: &Term, when: When) -> Result<u8, SolverError> {
        let element = (term.sort(), self.name(term, when)?);
        if !self.elements.contains(&element) {
            self.elements.push(element.clone());
        }
        let earlier = self.elements.iter().take_while(|it| **it != element);
        Ok(earlier.filter(|it| it.0 == element.0).count() as u8)
    }

    fn name(&mut self, term: &Term, when: When) -> Result<String, SolverError> {
        self.evaluate(term, when, |it| {
            (!it.starts_with("(error")).then(|| it.to_owned())
        })
    }

    fn evaluate<T>(
        &mut self,
        term: &Term,
        when: When,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, SolverError> {
        let command = format!("(eval {} :completion true)", smt::term(term, when));
        self.solver
            .query(&command, &format!("the value of {term}"), parse)
    }
}
