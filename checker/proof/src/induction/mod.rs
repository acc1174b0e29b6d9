//! The proof obligations: the initial state satisfies the invariant, and every action preserves it and satisfies its assertions.

mod counterexample;
mod solver;

pub use counterexample::Counterexample;
pub use solver::{Solver, SolverError};

use crate::logic::smt::{self, When};
use crate::logic::{Action, Formula, Sort, Term};
use crate::protocol::state::{SYMBOLS, has_next, stored};
use crate::protocol::{Protocol, initialization};
use serde::Serialize;

/// The solver's result.
#[derive(Clone, Debug, Serialize)]
pub struct Induction {
    /// z3's version.
    pub solver_version: String,
    /// How many obligations were proved.
    pub obligations: usize,
    /// The first obligation that does not hold.
    pub counterexample: Option<Counterexample>,
    /// The actions that the invariant never allows. Their obligations would hold vacuously.
    pub disabled_actions: Vec<String>,
}

impl Induction {
    /// Whether the invariant is inductive, and not vacuously so.
    pub fn holds(&self) -> bool {
        self.counterexample.is_none() && self.disabled_actions.is_empty()
    }
}

/// Checks the obligations in order, up to the first that fails.
pub fn check(protocol: &Protocol, mut solver: Solver) -> Result<Induction, SolverError> {
    let mut result = Induction {
        solver_version: solver.version()?,
        obligations: 0,
        counterexample: None,
        disabled_actions: Vec::new(),
    };
    solver.send(&smt::signature(SYMBOLS))?;
    check_action(protocol, &initialization(), &mut solver, &mut result)?;
    for formula in protocol.invariant() {
        solver.send(&smt::assume(&formula.body, &[]))?;
    }
    for action in &protocol.actions {
        if result.counterexample.is_none() {
            check_action(protocol, action, &mut solver, &mut result)?;
        }
    }
    Ok(result)
}

fn check_action(
    protocol: &Protocol,
    action: &Action,
    solver: &mut Solver,
    result: &mut Induction,
) -> Result<(), SolverError> {
    solver.send(&format!("(push)\n{}", smt::step(action, SYMBOLS)))?;
    if !solver.is_satisfiable(&format!("the guards of {}", action.name))? {
        result.disabled_actions.push(action.name.clone());
    }
    let assertions = action.assertions.iter().map(|it| (it, When::Before));
    // A formula stays true if the action assigns none of its symbols.
    let affected = protocol.invariant().filter(|it| action.affects(&it.body));
    let invariant = affected.map(|it| (it, When::After));
    let goals = Vec::from_iter(assertions.chain(invariant));
    result.counterexample = refute(solver, action, &goals)?;
    if result.counterexample.is_none() {
        result.obligations += goals.len();
        return solver.send("(pop)");
    }
    // The step is easier to read without a takeover, and then with a small epoch.
    let is_small = stored().epoch().below(Term::Literal(Sort::Epoch, 10));
    for preference in [!has_next(), is_small] {
        solver.send(&smt::assume(&preference, &[]))?;
        let simpler = refute(solver, action, &goals)?;
        result.counterexample = simpler.or(result.counterexample.take());
    }
    Ok(())
}

/// A counterexample to the first of `goals` that has one.
fn refute(
    solver: &mut Solver,
    action: &Action,
    goals: &[(&Formula, When)],
) -> Result<Option<Counterexample>, SolverError> {
    for (goal, when) in goals {
        let negation = smt::refute(&goal.body, &action.parameters, *when);
        solver.send(&format!("(push)\n{negation}"))?;
        let fails = solver.is_satisfiable(&format!("{} at {}", goal.name, action.name))?;
        let found = fails.then(|| Counterexample::read(solver, action, goal, *when));
        solver.send("(pop)")?;
        if found.is_some() {
            return found.transpose();
        }
    }
    Ok(None)
}
