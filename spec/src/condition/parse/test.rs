//! Parses tests and their terms, and checks their types.

use super::{Parsed, Parser, ends_atom, error, one_or};
use crate::condition::tree::*;
use crate::view::{Type, Value};
use itertools::Itertools;

impl Parser {
    /// `None` if the words do not begin with a term.
    pub(super) fn test(&mut self) -> Parsed<Option<Condition>> {
        let unbound = self.peek().filter(|word| !self.is_bound(word));
        let Some(binder) = unbound.and_then(Binder::of_anyone) else {
            return self
                .term(None)?
                .map(|left| self.predicate(left))
                .transpose();
        };
        let position = self.next_position();
        self.words[position].clone_from(&binder.name);
        let test = self.within(std::slice::from_ref(&binder), Self::test)?;
        let about = |test| Test::Quantified(Quantifier::Some, binder, Box::new(test));
        Ok(test.map(about).map(Condition::Test))
    }

    /// What is said of a term, up to the end of the atom.
    fn predicate(&mut self, left: Term) -> Parsed<Condition> {
        let is_negated = self.takes("not");
        let test = match (Order::ALL.iter().find(|it| self.takes(it.word())), left) {
            (Some(order), left) => self.comparison(left, *order)?,
            (None, Term::Variable(path)) => self.said_of(path)?,
            (None, left) => self.equality(left)?,
        };
        if self.peek().is_some_and(|word| !ends_atom(word)) {
            return self.unexpected(format!("`and`, `or` or `implies` after `{test}`"));
        }
        Ok(if is_negated { test.negated() } else { test })
    }

    fn comparison(&mut self, left: Term, order: Order) -> Parsed<Condition> {
        let is_equality = matches!(order, Order::Equal | Order::Unequal);
        if let Term::Variable(path) = &left
            && is_equality
            && self.takes("unset")
        {
            let is_set = Condition::Test(Test::IsSet(path.clone()));
            return Ok(match order {
                Order::Equal => is_set.negated(),
                _ => is_set,
            });
        }
        let wanted = type_of(&left);
        if !is_equality && wanted != Type::Number {
            let what = format!("`{left}` is {wanted}, which has no order");
            return error(what, "`=` or `!=`");
        }
        if let Some(constant) = self.constant(wanted).filter(|_| wanted != Type::Number) {
            return Ok(compare(left, order, Term::Constant(constant)));
        }
        let owner = match &left {
            Term::Sum(terms) => variable(&terms[0].1),
            _ => variable(&left),
        };
        let Some(right) = self.term(owner)? else {
            let constant = self.misspelt_constant(&left)?;
            return Ok(compare(left, order, Term::Constant(constant)));
        };
        if type_of(&right) != wanted {
            let what = format!("`{left}` is {wanted}, but `{right}` is {}", type_of(&right));
            return error(what, "values of one type");
        }
        Ok(compare(left, order, right))
    }

    /// A predicate without an operator.
    fn said_of(&mut self, mut path: Path) -> Parsed<Condition> {
        let of_type = path.of_type();
        if self.takes("set") {
            return Ok(Condition::Test(Test::IsSet(path)));
        }
        if self.takes("unset") {
            return Ok(Condition::Test(Test::IsSet(path)).negated());
        }
        if self.takes("changed") {
            let [now, before] = [false, true].map(|is_before| Path {
                is_before,
                ..path.clone()
            });
            return Ok(compare(
                Term::Variable(now),
                Order::Unequal,
                Term::Variable(before),
            ));
        }
        if matches!(of_type, Type::List(_)) && self.takes("empty") {
            let zero = Term::Constant(Value::Number(0));
            return Ok(compare(Term::Length(path), Order::Equal, zero));
        }
        if matches!(of_type, Type::List(_)) && self.takes("contains") {
            let Some(element) = self.path(None)? else {
                return self.unexpected("an element, as in `id 0 partitions contains p0`");
            };
            return member(element, path);
        }
        let is_flag = of_type == Type::Flag && !self.is_at("in");
        if is_flag && self.peek().is_none_or(ends_atom) {
            return Ok(Condition::Test(Test::Flag(path)));
        }
        let is_in_list = self.is_at("in") && !self.is_at_set();
        if is_in_list && self.takes("in") {
            return member(path, self.list()?);
        }
        // `P Fatal` and `P in {Done, Fatal}` are about the producer's state.
        if let Type::Object(kind) = of_type {
            let Some(field) = kind
                .main_field()
                .filter(|_| !self.peek().is_none_or(ends_atom))
            else {
                return Self::without_field(&path, kind, None);
            };
            path = path.then(field);
        }
        self.equality(Term::Variable(path))
    }

    fn is_at_set(&self) -> bool {
        let next = self.words.get(self.next_position() + 1);
        self.is_at("in") && next.is_some_and(|word| word == "{")
    }

    /// `Ongoing`, `Ongoing before` or `in {Empty, Ongoing}`, after a term.
    fn equality(&mut self, mut left: Term) -> Parsed<Condition> {
        let mut constants = Vec::new();
        if self.is_at_set() {
            self.at = self.next_position() + 2;
            while constants.is_empty() || self.takes(",") {
                constants.push(self.required_constant(&left)?);
            }
            self.expect("}", "id 0 in {Empty, Ongoing}")?;
        } else if self.peek().is_none_or(ends_atom) {
            let what = format!("`{left}` is {}, not a condition", type_of(&left));
            return error(what, format!("a condition as in `{}`", example(&left)));
        } else {
            constants.push(self.required_constant(&left)?);
        }
        if let Term::Variable(path) = &mut left {
            path.is_before |= self.takes("before");
        }
        let equals = |constant| compare(left.clone(), Order::Equal, Term::Constant(constant));
        Ok(one_or(
            constants.into_iter().map(equals).collect(),
            Condition::Any,
        ))
    }

    fn required_constant(&mut self, left: &Term) -> Parsed<Value> {
        let wanted = type_of(left);
        match self
            .constant(wanted)
            .or_else(|| self.number().filter(|_| wanted == Type::Number))
        {
            Some(constant) => Ok(constant),
            None => self.misspelt_constant(left),
        }
    }

    /// A name of this type, or `true` or `false`.
    fn constant(&mut self, of_type: Type) -> Option<Value> {
        let names = match of_type {
            Type::Enum(enumeration) => (enumeration.values)(),
            Type::Flag => {
                return [true, false]
                    .into_iter()
                    .find(|it| self.takes(&it.to_string()))
                    .map(Value::Flag);
            }
            Type::Number | Type::Object(_) | Type::List(_) => return None,
        };
        let name = self.take_one_of(names.into_iter().map(|name| (name, name)))?;
        Some(Value::Name(name))
    }

    fn misspelt_constant(&mut self, left: &Term) -> Parsed<Value> {
        let wanted = type_of(left);
        let Type::Enum(enumeration) = wanted else {
            return self.unexpected(format!("a condition as in `{}`", example(left)));
        };
        let names = (enumeration.values)();
        self.correct(&names);
        match self.constant(wanted) {
            Some(constant) => Ok(constant),
            None => self.unexpected(format!("{wanted}: {}", names.iter().format(", "))),
        }
    }

    pub(super) fn number(&mut self) -> Option<Value> {
        let number: i32 = self.peek()?.parse().ok()?;
        self.at = self.next_position() + 1;
        Some(Value::Number(number.into()))
    }

    /// A variable in it may omit the object that it shares with `earlier`. `None` if the words do not begin with a term.
    fn term(&mut self, earlier: Option<&Path>) -> Parsed<Option<Term>> {
        let Some(first) = self.operand(earlier)? else {
            return Ok(None);
        };
        let earlier = variable(&first).or(earlier).cloned();
        let mut terms = vec![(Sign::Plus, first)];
        while let Some(sign) = self.sign() {
            let Some(term) = self.operand(earlier.as_ref())? else {
                return self.unexpected(format!("a number after `{}`", sign.word()));
            };
            terms.push((sign, term));
        }
        if terms.len() == 1 {
            return Ok(terms.pop().map(|(_, term)| term));
        }
        terms
            .iter()
            .try_for_each(|(_, term)| require_number(term))?;
        Ok(Some(Term::Sum(terms)))
    }

    fn sign(&mut self) -> Option<Sign> {
        // The sign of `epoch -1` is part of the number's word.
        if let Some(digits) = self
            .peek()?
            .strip_prefix('-')
            .filter(|it| it.parse::<u32>().is_ok())
        {
            let (digits, position) = (digits.to_owned(), self.next_position());
            self.words[position] = digits;
            return Some(Sign::Minus);
        }
        Sign::ALL.iter().copied().find(|it| self.takes(it.word()))
    }

    fn operand(&mut self, earlier: Option<&Path>) -> Parsed<Option<Term>> {
        if let Some(number) = self.number() {
            return Ok(Some(Term::Constant(number)));
        }
        let fold = Fold::ALL.iter().copied().find(|it| self.takes(it.word()));
        if fold.is_none() && !self.takes("count") {
            return Ok(self.path(earlier)?.map(Term::Variable));
        }
        let example = match fold {
            Some(_) => "sum(p in partitions: p log end)",
            None => "count(x in producers: x Done)",
        };
        self.expect("(", example)?;
        let term = self.nested(|parser| parser.aggregate(fold))?;
        self.expect(")", example)?;
        Ok(Some(term))
    }

    /// What is between the parentheses of `count`, or of a fold.
    fn aggregate(&mut self, fold: Option<Fold>) -> Parsed<Term> {
        let second = self.words.get(self.at + 1);
        if fold.is_none() && !second.is_some_and(|word| word.eq_ignore_ascii_case("in")) {
            return Ok(Term::Length(self.list()?));
        }
        let name = self.new_name()?;
        let mut binders = self.binders(vec![name])?;
        let Some(fold) = fold else {
            let condition = self.within(&binders, Self::condition)?;
            return Ok(Term::Count(binders.remove(0), condition.into()));
        };
        let term = self.within(&binders, |parser| match parser.term(None)? {
            Some(term) => require_number(&term).map(|()| term),
            None => parser.unexpected("a number"),
        })?;
        Ok(Term::Folded(fold, binders.remove(0), term.into()))
    }

    pub(super) fn list(&mut self) -> Parsed<Path> {
        const EXPECTED: &str = "a list, such as `producers`, `messages` or `p0 records`";
        let Some(list) = self.path(None)? else {
            return self.unexpected(EXPECTED);
        };
        match list.of_type() {
            Type::List(_) => Ok(list),
            other => error(format!("`{list}` is {other}"), EXPECTED),
        }
    }
}

fn compare(left: Term, order: Order, right: Term) -> Condition {
    Condition::Test(Test::Compare(left, order, right))
}

fn member(element: Path, list: Path) -> Parsed<Condition> {
    match (element.of_type(), list.of_type()) {
        (Type::Object(kind), Type::List(wanted)) if kind == wanted => {
            Ok(Condition::Test(Test::Member(element, list)))
        }
        (found, wanted) => error(
            format!("`{element}` is {found}, but `{list}` is {wanted}"),
            "a condition as in `p0 in id 0 partitions`",
        ),
    }
}

fn variable(term: &Term) -> Option<&Path> {
    match term {
        Term::Variable(path) => Some(path),
        _ => None,
    }
}

/// A name or a flag is never the first term of a test, so it is not asked for its type.
fn type_of(term: &Term) -> Type {
    variable(term).map_or(Type::Number, Path::of_type)
}

fn require_number(term: &Term) -> Parsed<()> {
    match type_of(term) {
        Type::Number => Ok(()),
        other => error(format!("`{term}` is {other}"), "a number"),
    }
}

/// A condition about a term.
fn example(term: &Term) -> String {
    match type_of(term) {
        Type::Number => format!("{term} > 0"),
        Type::Enum(names) => format!("{term} = {}", (names.values)()[0]),
        Type::List(_) => format!("count({term}) > 0"),
        Type::Flag => term.to_string(),
        Type::Object(_) => format!("{term} is set"),
    }
}
