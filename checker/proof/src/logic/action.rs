//! Named formulas and guarded actions.

use super::term::{Sort, Symbol, Term, Variable};

/// A formula whose free variables are universally quantified.
#[derive(Clone, Debug)]
pub(crate) struct Formula {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    pub(crate) body: Term,
}

impl Formula {
    pub(crate) fn new(name: &'static str, description: &'static str, body: Term) -> Self {
        assert_eq!(body.sort(), Sort::Bool, "{name}");
        Self {
            name,
            description,
            body,
        }
    }
}

/// `symbol(arguments) := value`. An argument that is a variable but no parameter of the action ranges over its whole sort.
#[derive(Clone, Debug)]
pub(crate) struct Assignment {
    pub(crate) symbol: &'static Symbol,
    pub(crate) arguments: Vec<Term>,
    pub(crate) value: Term,
}

/// An atomic step. All its terms read the state before the step.
#[derive(Clone, Debug)]
pub(crate) struct Action {
    pub(crate) name: String,
    pub(crate) description: &'static str,
    pub(crate) parameters: Vec<Variable>,
    /// The action may be taken with any arguments that satisfy these.
    pub(crate) guards: Vec<Term>,
    /// The guards that rest on an assumption, with its name.
    pub(crate) assumed: Vec<(&'static str, Term)>,
    /// Theorems about the step, which must follow from the guards and the invariant.
    pub(crate) assertions: Vec<Formula>,
    /// At most one for each symbol.
    pub(crate) assignments: Vec<Assignment>,
}

impl Action {
    pub(crate) fn new(name: &str, parameters: &[Term], description: &'static str) -> Self {
        let variable = |term: &Term| match term {
            Term::Variable(variable) => *variable,
            _ => panic!("the parameter {term} of {name} is not a variable"),
        };
        Self {
            name: name.to_owned(),
            description,
            parameters: parameters.iter().map(variable).collect(),
            guards: Vec::new(),
            assumed: Vec::new(),
            assertions: Vec::new(),
            assignments: Vec::new(),
        }
    }

    /// Whether it assigns a symbol that `formula` reads.
    pub(crate) fn affects(&self, formula: &Term) -> bool {
        let mut is_affected = false;
        formula.walk(&mut |term| {
            if let Term::Read(symbol, _) = term {
                is_affected |= self.assignments.iter().any(|it| it.symbol == *symbol);
            }
        });
        is_affected
    }

    pub(crate) fn require(mut self, guard: Term) -> Self {
        assert_eq!(guard.sort(), Sort::Bool, "{guard}");
        self.guards.push(guard);
        self
    }

    /// A guard that holds only under the assumption of this name.
    pub(crate) fn assume(mut self, assumption: &'static str, guard: Term) -> Self {
        self.assumed.push((assumption, guard.clone()));
        self.require(guard)
    }

    pub(crate) fn assert(mut self, theorem: Formula) -> Self {
        self.assertions.push(theorem);
        self
    }

    pub(crate) fn set(mut self, target: Term, value: Term) -> Self {
        let ranging = target.free_variables(&self.parameters);
        let free = value.free_variables(&self.parameters);
        assert!(free.iter().all(|it| ranging.contains(it)), "{value}");
        assert_eq!(target.sort(), value.sort(), "{target} := {value}");
        let Term::Read(symbol, arguments) = target else {
            panic!("{target} is not assignable");
        };
        let is_argument = |it: &Variable| arguments.contains(&Term::Variable(*it));
        assert!(ranging.iter().all(is_argument), "{}", symbol.name);
        let is_first = self.assignments.iter().all(|it| it.symbol != symbol);
        assert!(is_first, "{} assigns {} twice", self.name, symbol.name);
        self.assignments.push(Assignment {
            symbol,
            arguments,
            value,
        });
        self
    }
}
