//! Sorts, symbols and quantifier-free terms. Constructors check sorts, and panic on a mismatch.

use std::fmt;
use std::ops::{BitAnd, BitOr, Not};

/// The values of [`Sort::Phase`]: Kafka's transaction states without the outcome, and `Absent` for an unknown transactional ID.
pub(crate) const PHASES: [&str; 5] = ["Absent", "Empty", "Ongoing", "Prepare", "Complete"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sort {
    // Uninterpreted: a proof holds for any number of each.
    Instance,
    Txn,
    Partition,
    /// A record or a transactional offset commit. Its retries are the same element.
    Record,
    /// A position in the consumer group's input.
    Offset,
    ProducerId,
    /// A producer ID and epoch. Two are equal if their components are.
    IdAndEpoch,
    /// A transaction coordinator during one coordinator epoch.
    Coordinator,
    // Interpreted.
    Bool,
    Phase,
    /// A signed 16-bit integer that wraps.
    Epoch,
    /// An unbounded integer that orders events.
    Time,
}

impl Sort {
    pub(crate) const UNINTERPRETED: [Self; 8] = [
        Self::Instance,
        Self::Txn,
        Self::Partition,
        Self::Record,
        Self::Offset,
        Self::ProducerId,
        Self::IdAndEpoch,
        Self::Coordinator,
    ];
}

/// The role of a state symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Changed only by the actions that name it.
    State,
    /// A relation that may also lose any tuple at any time.
    Lossy,
    /// Arbitrary, and never changed.
    Constant,
    /// A record of the past for the invariant. It influences no guard and no symbol of another kind.
    History,
}

/// A function or relation of the state.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Symbol {
    /// Its position in the signature.
    pub(crate) index: u8,
    pub(crate) name: &'static str,
    pub(crate) arguments: &'static [Sort],
    pub(crate) sort: Sort,
    pub(crate) kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Variable {
    pub(crate) name: &'static str,
    pub(crate) sort: Sort,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Not,
    And,
    Or,
    Implies,
    IfThenElse,
    Equal,
    Less,
    PlusOne,
    ProducerIdOf,
    EpochOf,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Term {
    Variable(Variable),
    /// In an uninterpreted sort only 0 exists. It is an arbitrary element, which fills fields that are not in use.
    Literal(Sort, i32),
    Read(&'static Symbol, Vec<Term>),
    Apply(Operator, Vec<Term>),
}

pub(crate) const TRUE: Term = Term::Literal(Sort::Bool, 1);
pub(crate) const FALSE: Term = Term::Literal(Sort::Bool, 0);

pub(crate) fn all<const N: usize>(terms: [Term; N]) -> Term {
    Term::checked(Operator::And, terms.into(), &[Sort::Bool; N])
}

pub(crate) fn any<const N: usize>(terms: [Term; N]) -> Term {
    Term::checked(Operator::Or, terms.into(), &[Sort::Bool; N])
}

pub(crate) fn ite(condition: Term, then: Term, otherwise: Term) -> Term {
    let sorts = [Sort::Bool, then.sort(), then.sort()];
    let operands = vec![condition, then, otherwise];
    Term::checked(Operator::IfThenElse, operands, &sorts)
}

impl Term {
    pub(crate) const fn variable(name: &'static str, sort: Sort) -> Self {
        Self::Variable(Variable { name, sort })
    }

    pub(crate) fn read(symbol: &'static Symbol, arguments: Vec<Self>) -> Self {
        let sorts = Vec::from_iter(arguments.iter().map(Self::sort));
        assert_eq!(sorts, symbol.arguments, "arguments of {}", symbol.name);
        Self::Read(symbol, arguments)
    }

    fn checked(operator: Operator, operands: Vec<Self>, expected: &[Sort]) -> Self {
        let sorts = Vec::from_iter(operands.iter().map(Self::sort));
        assert_eq!(sorts, expected, "operands of {operator:?}: {operands:?}");
        Self::Apply(operator, operands)
    }

    pub(crate) fn implies(self, other: Self) -> Self {
        Self::checked(Operator::Implies, vec![self, other], &[Sort::Bool; 2])
    }

    pub(crate) fn is(self, other: Self) -> Self {
        let sort = self.sort();
        Self::checked(Operator::Equal, vec![self, other], &[sort; 2])
    }

    pub(crate) fn below(self, other: Self) -> Self {
        let sort = self.numeric_sort();
        Self::checked(Operator::Less, vec![self, other], &[sort; 2])
    }

    pub(crate) fn at_most(self, other: Self) -> Self {
        !other.below(self)
    }

    pub(crate) fn plus_one(self) -> Self {
        let sort = self.numeric_sort();
        Self::checked(Operator::PlusOne, vec![self], &[sort])
    }

    pub(crate) fn pid(self) -> Self {
        Self::checked(Operator::ProducerIdOf, vec![self], &[Sort::IdAndEpoch])
    }

    pub(crate) fn epoch(self) -> Self {
        Self::checked(Operator::EpochOf, vec![self], &[Sort::IdAndEpoch])
    }

    fn numeric_sort(&self) -> Sort {
        let sort = self.sort();
        assert!(matches!(sort, Sort::Epoch | Sort::Time), "{self}");
        sort
    }

    pub(crate) fn sort(&self) -> Sort {
        use Operator::*;
        match self {
            Self::Variable(variable) => variable.sort,
            Self::Literal(sort, _) => *sort,
            Self::Read(symbol, _) => symbol.sort,
            Self::Apply(Not | And | Or | Implies | Equal | Less, _) => Sort::Bool,
            Self::Apply(IfThenElse, operands) => operands[1].sort(),
            Self::Apply(PlusOne, operands) => operands[0].sort(),
            Self::Apply(ProducerIdOf, _) => Sort::ProducerId,
            Self::Apply(EpochOf, _) => Sort::Epoch,
        }
    }

    /// Calls `visit` on this term and every term within it.
    pub(crate) fn walk(&self, visit: &mut impl FnMut(&Self)) {
        visit(self);
        if let Self::Read(_, terms) | Self::Apply(_, terms) = self {
            terms.iter().for_each(|term| term.walk(visit));
        }
    }

    /// Its variables in order of appearance, except for `bound`.
    pub(crate) fn free_variables(&self, bound: &[Variable]) -> Vec<Variable> {
        let mut free = Vec::new();
        self.walk(&mut |term| match term {
            Self::Variable(it) if !bound.contains(it) && !free.contains(it) => free.push(*it),
            _ => {}
        });
        free
    }
}

impl Not for Term {
    type Output = Self;

    fn not(self) -> Self {
        Self::checked(Operator::Not, vec![self], &[Sort::Bool])
    }
}

impl BitAnd for Term {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        all([self, other])
    }
}

impl BitOr for Term {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        any([self, other])
    }
}

/// Infix notation, for reports.
impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Operator::*;
        let (operator, terms) = match self {
            Self::Variable(variable) => return f.write_str(variable.name),
            Self::Literal(Sort::Bool, value) => return write!(f, "{}", *value != 0),
            Self::Literal(Sort::Phase, value) => return f.write_str(PHASES[*value as usize]),
            Self::Literal(Sort::Epoch | Sort::Time, value) => return write!(f, "{value}"),
            Self::Literal(..) => return f.write_str("unused"),
            Self::Read(symbol, terms) if terms.is_empty() => return f.write_str(symbol.name),
            Self::Read(symbol, terms) => {
                let arguments = Vec::from_iter(terms.iter().map(Self::to_string));
                return write!(f, "{}({})", symbol.name, arguments.join(", "));
            }
            Self::Apply(operator, terms) => (*operator, terms),
        };
        let operand = |term: &Self| match term {
            Self::Apply(inner @ (And | Or), _) if *inner == operator => term.to_string(),
            Self::Apply(And | Or | Implies | IfThenElse, _) => format!("({term})"),
            _ => term.to_string(),
        };
        let operands = Vec::from_iter(terms.iter().map(operand));
        match (operator, &terms[0]) {
            (Not, Self::Apply(Less, it)) => write!(f, "{} <= {}", operand(&it[1]), operand(&it[0])),
            (Not, Self::Apply(Equal, it)) => {
                write!(f, "{} != {}", operand(&it[0]), operand(&it[1]))
            }
            (Not, _) => write!(f, "!{}", operands[0]),
            (And, _) => f.write_str(&operands.join(" & ")),
            (Or, _) => f.write_str(&operands.join(" | ")),
            (Implies, _) => f.write_str(&operands.join(" -> ")),
            (Equal, _) => f.write_str(&operands.join(" = ")),
            (Less, _) => f.write_str(&operands.join(" < ")),
            (IfThenElse, _) => write!(f, "if {} then {} else {}", terms[0], terms[1], terms[2]),
            (PlusOne, _) => write!(f, "{} + 1", operands[0]),
            (ProducerIdOf, _) => write!(f, "{}.pid", operands[0]),
            (EpochOf, _) => write!(f, "{}.epoch", operands[0]),
        }
    }
}
