//! Why a condition has its value in a state.

use super::evaluate::{Context, Truth};
use super::tree::*;
use crate::view::Value;
use itertools::Itertools;
use std::fmt;

/// Something that decides a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The value of a term or of a bound name.
    Value(String, Value),
    /// Whether a part of the condition holds, where no single value shows that.
    Part(String, bool),
}

impl Context<'_> {
    /// The values and parts that decide a condition, each once.
    pub fn reasons(&self, condition: &Condition) -> Vec<Reason> {
        let mut reasons = Vec::new();
        for reason in self.deciding(condition) {
            if !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
        reasons
    }

    fn deciding(&self, condition: &Condition) -> Vec<Reason> {
        let truth = self.truth(condition);
        let whole = || vec![Reason::Part(condition.to_string(), truth == Truth::True)];
        let parts: Vec<&Condition> = match condition {
            // One part is enough to decide these.
            Condition::All(parts) if truth == Truth::False => self.first(parts, truth),
            Condition::Any(parts) if truth == Truth::True => self.first(parts, truth),
            Condition::All(parts) | Condition::Any(parts) => parts.iter().collect(),
            Condition::Implies(premise, _) if self.truth(premise) == Truth::False => vec![premise],
            Condition::Implies(premise, conclusion) => vec![premise, conclusion],
            Condition::Not(part)
            | Condition::Ever(part)
            | Condition::Always(part)
            | Condition::End(part) => vec![part],
            Condition::Is(_) | Condition::Remembered(..) => return whole(),
            Condition::Test(test) => return self.deciding_test(test, truth).unwrap_or_else(whole),
        };
        let reasons = parts.into_iter().map(|part| self.deciding(part));
        reasons.concat()
    }

    fn first<'c>(&self, parts: &'c [Condition], wanted: Truth) -> Vec<&'c Condition> {
        Vec::from_iter(parts.iter().find(|part| self.truth(part) == wanted))
    }

    /// `None` if the test itself says all that there is to say.
    fn deciding_test(&self, test: &Test, truth: Truth) -> Option<Vec<Reason>> {
        match test {
            Test::Compare(_, Order::Equal, Term::Constant(_))
            | Test::Compare(Term::Constant(_), Order::Equal, _)
                if truth == Truth::True =>
            {
                None
            }
            Test::Compare(left, _, right) => Some([self.values(left), self.values(right)].concat()),
            Test::Flag(_) => None,
            Test::IsSet(path) => Some(Vec::from_iter(self.of_path(path))),
            Test::Member(element, list) => {
                let paths = [element, list].into_iter();
                Some(paths.filter_map(|path| self.of_path(path)).collect())
            }
            Test::Quantified(quantifier, binder, condition) => {
                let decisive = Truth::from(*quantifier != Quantifier::Every);
                let mut witnesses = self.for_each(binder, |context, object| {
                    let name = Reason::Value(binder.name.clone(), object.into());
                    (context.truth(condition) == decisive)
                        .then(|| [vec![name], context.deciding(condition)].concat())
                });
                witnesses.find_map(|reasons| reasons)
            }
        }
    }

    fn values(&self, term: &Term) -> Vec<Reason> {
        match term {
            Term::Constant(_) => Vec::new(),
            Term::Variable(path) => Vec::from_iter(self.of_path(path)),
            Term::Sum(terms) => terms.iter().map(|(_, term)| self.values(term)).concat(),
            Term::Length(_) | Term::Count(..) | Term::Folded(..) => {
                vec![Reason::Value(term.to_string(), self.value(term))]
            }
        }
    }

    /// `None` for the name of an object.
    fn of_path(&self, path: &Path) -> Option<Reason> {
        (!path.steps.is_empty()).then(|| Reason::Value(path.to_string(), self.read(path)))
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(name, value) => write!(f, "{name} is {value}"),
            Self::Part(part, true) => write!(f, "`{part}` holds"),
            Self::Part(part, false) => write!(f, "`{part}` does not hold"),
        }
    }
}
