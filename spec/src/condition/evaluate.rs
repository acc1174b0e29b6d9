//! Evaluates a [compiled](super::Compiled) condition in a state.

use super::tree::*;
use crate::view::{Field, Object, Value};

/// The value of a condition, in Kleene's three-valued logic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Truth {
    /// It does not hold.
    False,
    /// It depends on a number that is unset.
    Unknown,
    /// It holds.
    True,
}

/// What an evaluation has met. An invariant that never gets past one of these is not exercised.
#[derive(Clone, Copy)]
pub(crate) enum Note<'a> {
    /// A variable, and whether it is set.
    Variable(&'a Path, bool),
    /// A list whose elements are tested, and whether it has any.
    Elements(&'a Path, bool),
    /// The left side of `implies`, and whether it holds.
    Premise(&'a Condition, bool),
}

/// What a condition reads.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    now: &'a dyn Fn(Object, &Field) -> Value,
    before: &'a dyn Fn(Object, &Field) -> Value,
    is: &'a dyn Fn(Fact) -> bool,
    pub(super) history: u64,
    /// The value of a comparison with an unset number.
    if_unset: Truth,
    observer: Option<&'a dyn Fn(Note<'_>)>,
    binding: Option<&'a Binding<'a>>,
}

struct Binding<'a> {
    name: &'a str,
    object: Object,
    outer: Option<&'a Self>,
}

impl<'a> Context<'a> {
    /// A state with these variables, facts and bits of history. Its values before the step are its own, as in an initial state, and a
    /// comparison with an unset number is false.
    pub fn new(
        now: &'a dyn Fn(Object, &Field) -> Value,
        is: &'a dyn Fn(Fact) -> bool,
        history: u64,
    ) -> Self {
        Self {
            now,
            before: now,
            is,
            history,
            if_unset: Truth::False,
            observer: None,
            binding: None,
        }
    }

    /// Sets where a condition reads the values that variables had before the last step.
    #[must_use]
    pub fn after(self, before: &'a dyn Fn(Object, &Field) -> Value) -> Self {
        Self { before, ..self }
    }

    /// Makes a comparison with an unset number unknown, and reports what each evaluation meets.
    pub(crate) fn of_invariant(self, observer: &'a dyn Fn(Note<'_>)) -> Self {
        Self {
            if_unset: Truth::Unknown,
            observer: Some(observer),
            ..self
        }
    }

    /// The value of a condition. A temporal operator, which a compiled condition lacks, is ignored.
    pub fn truth(&self, condition: &Condition) -> Truth {
        match condition {
            Condition::All(parts) => all(parts.iter().map(|part| self.truth(part))),
            Condition::Any(parts) => any(parts.iter().map(|part| self.truth(part))),
            Condition::Not(part) => !self.truth(part),
            Condition::Implies(premise, conclusion) => {
                let holds = self.truth(premise);
                self.note(Note::Premise(premise, holds == Truth::True));
                match holds {
                    Truth::False => Truth::True,
                    Truth::Unknown | Truth::True => self.truth(conclusion).max(!holds),
                }
            }
            Condition::Ever(part) | Condition::Always(part) | Condition::End(part) => {
                self.truth(part)
            }
            Condition::Is(fact) => (self.is)(*fact).into(),
            Condition::Test(test) => self.test(test),
            Condition::Remembered(bit, _) => (self.history >> bit & 1 == 1).into(),
        }
    }

    fn test(&self, test: &Test) -> Truth {
        match test {
            Test::Compare(left, order, right) => self.compare(left, *order, right),
            Test::Flag(path) => (self.variable(path) == Value::Flag(true)).into(),
            Test::IsSet(path) => (self.read(path) != Value::Unset).into(),
            Test::Member(element, list) => match (self.variable(element), self.variable(list)) {
                (Value::Object(element), Value::List(list)) => list.contains(&element).into(),
                (_, _) => Truth::False,
            },
            Test::Quantified(quantifier, binder, condition) => {
                let truths = self.for_each(binder, |context, _| context.truth(condition));
                match quantifier {
                    Quantifier::Every => all(truths),
                    Quantifier::Some => any(truths),
                    Quantifier::No => !any(truths),
                }
            }
        }
    }

    fn compare(&self, left: &Term, order: Order, right: &Term) -> Truth {
        let ordering = match (self.value(left), self.value(right)) {
            (Value::Number(one), Value::Number(other)) => one.cmp(&other),
            // For `changed`, a number that gains or loses its value differs from what it was.
            (one, other)
                if matches!(order, Order::Equal | Order::Unequal)
                    && left.is_other_time_of(right) =>
            {
                return ((one == other) == (order == Order::Equal)).into();
            }
            (_, _) if left.is_number() => return self.if_unset,
            // An unset name, object or list differs from every value, so `not id 0 Ongoing` holds before the ID exists.
            (one, other) => return ((one == other) == (order == Order::Equal)).into(),
        };
        Truth::from(match order {
            Order::Less => ordering.is_lt(),
            Order::AtMost => ordering.is_le(),
            Order::Equal => ordering.is_eq(),
            Order::Unequal => ordering.is_ne(),
            Order::AtLeast => ordering.is_ge(),
            Order::Greater => ordering.is_gt(),
        })
    }

    /// The value of a term.
    pub(super) fn value(&self, term: &Term) -> Value {
        let number = match term {
            Term::Constant(value) => return value.clone(),
            Term::Variable(path) => return self.variable(path),
            Term::Sum(terms) => terms.iter().try_fold(0i64, |sum, (sign, term)| {
                Some(match sign {
                    Sign::Plus => sum.saturating_add(self.number(term)?),
                    Sign::Minus => sum.saturating_sub(self.number(term)?),
                })
            }),
            Term::Length(list) => Some(self.variable(list).into_elements().len() as i64),
            Term::Count(binder, condition) => {
                let truths = self.for_each(binder, |context, _| context.truth(condition));
                Some(truths.filter(|truth| *truth == Truth::True).count() as i64)
            }
            Term::Folded(fold, binder, term) => {
                let numbers = self.for_each(binder, |context, _| context.number(term));
                match fold {
                    Fold::Sum => Some(numbers.flatten().fold(0, i64::saturating_add)),
                    Fold::Min => numbers.flatten().min(),
                    Fold::Max => numbers.flatten().max(),
                }
            }
        };
        number.map_or(Value::Unset, Value::Number)
    }

    fn number(&self, term: &Term) -> Option<i64> {
        match self.value(term) {
            Value::Number(number) => Some(number),
            _ => None,
        }
    }

    /// Evaluates something for each element of a list, with the binder's name standing for it.
    pub(super) fn for_each<T>(
        &self,
        binder: &Binder,
        evaluate: impl Fn(&Context<'_>, Object) -> T,
    ) -> impl Iterator<Item = T> {
        let elements = self.read(&binder.list).into_elements();
        self.note(Note::Elements(&binder.list, !elements.is_empty()));
        elements.into_iter().map(move |object| {
            let binding = Binding {
                name: &binder.name,
                object,
                outer: self.binding,
            };
            let context = Context {
                binding: Some(&binding),
                ..*self
            };
            evaluate(&context, object)
        })
    }

    /// The value of a variable that the condition needs to be set.
    fn variable(&self, path: &Path) -> Value {
        let value = self.read(path);
        self.note(Note::Variable(path, value != Value::Unset));
        value
    }

    pub(super) fn read(&self, path: &Path) -> Value {
        let read = if path.is_before {
            self.before
        } else {
            self.now
        };
        let mut value = Value::Object(self.root(&path.root));
        for step in &path.steps {
            let Value::Object(object) = value else {
                return Value::Unset;
            };
            value = match step {
                Step::Field(field) => read(object, field),
                Step::Element(list, kind, key) => {
                    // A key is read in the same state as its path, unless it has a `before` of its own. If it is unset,
                    // so is the path, which is all that the observer needs to know.
                    let key = Context {
                        now: read,
                        observer: None,
                        ..*self
                    }
                    .value(key);
                    let (_, field) = kind.selector().expect("its elements have keys");
                    let mut elements = read(object, list).into_elements().into_iter();
                    elements.find(|it| read(*it, field) == key).into()
                }
            };
        }
        value
    }

    fn root(&self, root: &Root) -> Object {
        match root {
            Root::Object(object) => *object,
            Root::Bound(name, _) => {
                let mut bindings = std::iter::successors(self.binding, |it| it.outer);
                let binding = bindings.find(|it| it.name == name);
                binding.expect("the parser accepts only bound names").object
            }
        }
    }

    fn note(&self, note: Note<'_>) {
        if let Some(observer) = self.observer {
            observer(note);
        }
    }
}

/// Stops at the first that is false.
fn all(truths: impl Iterator<Item = Truth>) -> Truth {
    let mut least = Truth::True;
    for truth in truths {
        least = least.min(truth);
        if least == Truth::False {
            break;
        }
    }
    least
}

fn any(truths: impl Iterator<Item = Truth>) -> Truth {
    !all(truths.map(|truth| !truth))
}

impl From<bool> for Truth {
    fn from(holds: bool) -> Self {
        if holds { Self::True } else { Self::False }
    }
}

impl std::ops::Not for Truth {
    type Output = Self;

    fn not(self) -> Self {
        match self {
            Self::False => Self::True,
            Self::Unknown => Self::Unknown,
            Self::True => Self::False,
        }
    }
}
