//! Tests of variables, and their text form.

use super::Condition;
use crate::view::{Field, Kind, Object, Type, Value};
use std::fmt;

/// A predicate on variables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Test {
    /// `id 0 epoch = id 0 epoch before + 1`, or `id 0 Ongoing`
    Compare(Term, Order, Term),
    /// `p0 has an open transaction`
    Flag(Path),
    /// `id 0 NextProducerId is set`
    IsSet(Path),
    /// `p0 in id 0 partitions`
    Member(Path, Path),
    /// `every x in producers: x Done`
    Quantified(Quantifier, Binder, Box<Condition>),
}

/// Something that has a value in a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Term {
    /// A number, a flag or the name of a state.
    Constant(Value),
    /// A variable, or an object.
    Variable(Path),
    /// Numbers that are added or subtracted. The first is added.
    Sum(Vec<(Sign, Self)>),
    /// `count(messages)`
    Length(Path),
    /// `count(x in producers: x Done)`
    Count(Binder, Box<Condition>),
    /// `max(p in partitions: p log end)`
    Folded(Fold, Binder, Box<Self>),
}

/// The way from an object to a variable: `coordinator/0 id 0 epoch`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    /// Where it starts.
    pub root: Root,
    /// Each is taken from the object that the previous one leads to.
    pub steps: Vec<Step>,
    /// Whether it is read in the state before the last step.
    pub is_before: bool,
}

/// The start of a [`Path`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Root {
    /// An object of the scenario, or the whole state.
    Object(Object),
    /// The name of a [`Binder`].
    Bound(String, Kind),
}

/// A part of a [`Path`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// A field.
    Field(&'static Field),
    /// The element of a list that has this [key](Kind::selector).
    Element(&'static Field, Kind, Box<Term>),
}

/// `x in producers`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Binder {
    /// The name that stands for each element.
    pub name: String,
    /// The list.
    pub list: Path,
}

/// Declares an enum whose variants are keywords or operators.
macro_rules! keywords {
    ($(#[$doc:meta] $name:ident { $($variant:ident $word:literal),+ })+) => {$(
        #[$doc]
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name { $(#[doc = concat!("`", $word, "`")] $variant),+ }

        impl $name {
            /// Every one.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// How it is written.
            pub fn word(self) -> &'static str {
                match self { $(Self::$variant => $word),+ }
            }
        }
    )+};
}

keywords! {
    /// How two values compare.
    Order { Less "<", AtMost "<=", Equal "=", Unequal "!=", AtLeast ">=", Greater ">" }
    /// How many elements of a list must satisfy a condition.
    Quantifier { Every "every", Some "some", No "no" }
    /// How the numbers of a list's elements are combined.
    Fold { Sum "sum", Min "min", Max "max" }
    /// Whether a number is added or subtracted.
    Sign { Plus "+", Minus "-" }
}

impl Path {
    pub(in crate::condition) fn of(root: Root) -> Self {
        Self {
            root,
            steps: Vec::new(),
            is_before: false,
        }
    }

    pub(in crate::condition) fn then(mut self, field: &'static Field) -> Self {
        self.steps.push(Step::Field(field));
        self
    }

    /// The type of its value.
    pub fn of_type(&self) -> Type {
        self.types().last().expect("it has a root")
    }

    /// The type of its root, and that after each step.
    pub fn types(&self) -> impl Iterator<Item = Type> {
        let root = match self.root {
            Root::Object(object) => object.kind(),
            Root::Bound(_, kind) => kind,
        };
        let steps = self.steps.iter().map(|step| match step {
            Step::Field(field) => field.of_type,
            Step::Element(_, kind, _) => Type::Object(*kind),
        });
        [Type::Object(root)].into_iter().chain(steps)
    }

    /// The path to the object that has its last field, in the present state.
    pub(in crate::condition) fn owner(&self) -> Option<Self> {
        let (_, steps) = self.steps.split_last()?;
        Some(Self {
            steps: steps.to_vec(),
            ..Self::of(self.root.clone())
        })
    }

    /// Its owner, if its last field is the one that may be omitted.
    fn owner_of_main_field(&self) -> Option<Self> {
        let owner = self.owner()?;
        let Type::Object(kind) = owner.of_type() else {
            return None;
        };
        (self.steps.last() == Some(&Step::Field(kind.main_field()?))).then_some(owner)
    }
}

impl Term {
    /// Whether both are the same variable, once before the step and once after it.
    pub(crate) fn is_other_time_of(&self, other: &Self) -> bool {
        let (Self::Variable(one), Self::Variable(other)) = (self, other) else {
            return false;
        };
        one.is_before != other.is_before && (&one.root, &one.steps) == (&other.root, &other.steps)
    }

    /// Its own variables, without those of a condition within it.
    fn paths(&self) -> Vec<&Path> {
        match self {
            Self::Constant(_) => Vec::new(),
            Self::Variable(path) | Self::Length(path) => with_keys(path),
            Self::Sum(terms) => terms.iter().flat_map(|(_, term)| term.paths()).collect(),
            Self::Count(binder, _) => with_keys(&binder.list),
            Self::Folded(_, binder, term) => [with_keys(&binder.list), term.paths()].concat(),
        }
    }

    fn conditions(&self) -> Vec<&Condition> {
        match self {
            Self::Constant(_) | Self::Variable(_) | Self::Length(_) => Vec::new(),
            Self::Sum(terms) => terms.iter().flat_map(|(_, it)| it.conditions()).collect(),
            Self::Count(_, condition) => vec![condition],
            Self::Folded(_, _, term) => term.conditions(),
        }
    }

    fn conditions_mut(&mut self) -> Vec<&mut Condition> {
        match self {
            Self::Constant(_) | Self::Variable(_) | Self::Length(_) => Vec::new(),
            Self::Sum(terms) => {
                let terms = terms.iter_mut();
                terms.flat_map(|(_, it)| it.conditions_mut()).collect()
            }
            Self::Count(_, condition) => vec![condition],
            Self::Folded(_, _, term) => term.conditions_mut(),
        }
    }
}

/// A path, and those in its keys. A key has no condition within it.
fn with_keys(path: &Path) -> Vec<&Path> {
    let keys = path.steps.iter().flat_map(|step| match step {
        Step::Field(_) => Vec::new(),
        Step::Element(_, _, key) => key.paths(),
    });
    [path].into_iter().chain(keys).collect()
}

impl Test {
    /// Its own variables, without those of a condition within it.
    pub fn paths(&self) -> Vec<&Path> {
        match self {
            Self::Compare(left, _, right) => [left.paths(), right.paths()].concat(),
            Self::Flag(path) | Self::IsSet(path) => with_keys(path),
            Self::Member(element, list) => [with_keys(element), with_keys(list)].concat(),
            Self::Quantified(_, binder, _) => with_keys(&binder.list),
        }
    }

    /// The objects that its own variables name.
    pub fn objects(&self) -> Vec<Object> {
        let root = |path: &Path| match path.root {
            Root::Object(object) => Some(object),
            Root::Bound(..) => None,
        };
        self.paths().into_iter().filter_map(root).collect()
    }

    pub(in crate::condition) fn conditions(&self) -> Vec<&Condition> {
        match self {
            Self::Compare(left, _, right) => [left.conditions(), right.conditions()].concat(),
            Self::Flag(_) | Self::IsSet(_) | Self::Member(..) => Vec::new(),
            Self::Quantified(_, _, condition) => vec![condition],
        }
    }

    pub(in crate::condition) fn conditions_mut(&mut self) -> Vec<&mut Condition> {
        match self {
            Self::Compare(left, _, right) => {
                let terms = [left, right].into_iter();
                terms.flat_map(Term::conditions_mut).collect()
            }
            Self::Flag(_) | Self::IsSet(_) | Self::Member(..) => Vec::new(),
            Self::Quantified(_, _, condition) => vec![condition],
        }
    }

    /// The test within it, if it can be written as `a producer ...` or `a partition ...`.
    pub(in crate::condition) fn about_anyone(&self) -> Option<&Self> {
        let Self::Quantified(Quantifier::Some, binder, condition) = self else {
            return None;
        };
        let Condition::Test(test) = &**condition else {
            return None;
        };
        let is_subject = || test.to_string().starts_with(&format!("{} ", binder.name));
        (Binder::of_anyone(&binder.name).as_ref() == Some(binder) && is_subject()).then_some(test)
    }
}

impl Binder {
    /// The binder that `a producer` or `a partition` stands for.
    pub(in crate::condition) fn of_anyone(word: &str) -> Option<Self> {
        let name = word.to_ascii_lowercase();
        let list = match name.as_str() {
            "producer" => Kind::State.field("producers")?,
            "partition" => Kind::State.field("partitions")?,
            _ => return None,
        };
        let list = Path::of(Root::Object(Object::State)).then(list);
        Some(Self { name, list })
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Compare(Term::Variable(path), Order::Equal, Term::Constant(name)) = self
            && let Some(owner) = path.owner_of_main_field()
        {
            let when = if path.is_before { " before" } else { "" };
            return write!(f, "{owner} {name}{when}");
        }
        if let Self::Compare(left @ Term::Variable(now), Order::Unequal, before) = self
            && !now.is_before
            && left.is_other_time_of(before)
        {
            return write!(f, "{now} changed");
        }
        if let Some(test) = self.about_anyone() {
            return write!(f, "a {test}");
        }
        match self {
            Self::Compare(left, order, right) => write!(f, "{left} {} {right}", order.word()),
            Self::Flag(path) => path.fmt(f),
            Self::IsSet(path) => write!(f, "{path} is set"),
            Self::Member(element, list) => write!(f, "{element} in {list}"),
            Self::Quantified(quantifier, binder, condition) => {
                write!(f, "{} {binder}: {condition}", quantifier.word())
            }
        }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Constant(value) => value.fmt(f),
            Self::Variable(path) => path.fmt(f),
            Self::Sum(terms) => terms.iter().enumerate().try_for_each(|(at, (sign, term))| {
                if at > 0 {
                    write!(f, " {} ", sign.word())?;
                }
                term.fmt(f)
            }),
            Self::Length(list) => write!(f, "count({list})"),
            Self::Count(binder, condition) => write!(f, "count({binder}: {condition})"),
            Self::Folded(fold, binder, term) => write!(f, "{}({binder}: {term})", fold.word()),
        }
    }
}

impl fmt::Display for Binder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.name, self.list)
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut words = match &self.root {
            Root::Object(Object::State) => Vec::new(),
            Root::Object(object) => vec![object.to_string()],
            Root::Bound(name, _) => vec![name.clone()],
        };
        words.extend(self.steps.iter().map(Step::to_string));
        words.extend(self.is_before.then(|| "before".to_owned()));
        f.write_str(&words.join(" "))
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, key) = match self {
            Self::Field(field) => return f.write_str(field.name()),
            Self::Element(_, kind, key) => (kind, &**key),
        };
        let (word, _) = kind.selector().expect("its elements have keys");
        match key {
            Term::Constant(number) => write!(f, "{word} {number}"),
            Term::Variable(Path {
                root: Root::Object(id @ Object::Id(_)),
                steps,
                is_before: false,
            }) if steps.is_empty() => id.fmt(f),
            _ => write!(f, "{word} ({key})"),
        }
    }
}
