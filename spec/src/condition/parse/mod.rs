//! Parses the logical structure of a condition.

mod path;
pub(super) mod phrases;
mod test;
pub(super) mod tokens;

use super::tree::{Binder, Condition, Quantifier, Test};
use crate::view::{Kind, Type};
use std::str::FromStr;
use thiserror::Error;
use tokens::{KEYWORDS, is_among, is_filler, words};

/// The longest condition, in bytes.
const LONGEST: usize = 16_384;

/// The maximum nesting depth of parentheses.
const DEEPEST: usize = 32;

/// The maximum number of names that are bound at once. Each multiplies the time of an evaluation.
const MAX_BOUND: usize = 5;

/// Takes the place of a word that the parser has dealt with, so that no position changes.
const BLANK: &str = "the";

/// A condition that could not be parsed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what}; expected {expected}")]
pub struct ParseError {
    /// What is wrong.
    pub what: String,
    /// What was expected: the nearest right words, or an example.
    pub expected: String,
}

fn error<T>(what: impl Into<String>, expected: impl Into<String>) -> Parsed<T> {
    Err(ParseError {
        what: what.into(),
        expected: expected.into(),
    })
}

type Parsed<T> = Result<T, ParseError>;

impl FromStr for Condition {
    type Err = ParseError;

    fn from_str(text: &str) -> Parsed<Self> {
        if text.len() > LONGEST {
            let expected = format!("at most {LONGEST} bytes");
            return error("the condition is too long", expected);
        }
        let mut parser = Parser {
            words: words(text),
            ..Parser::default()
        };
        let condition = parser.condition()?;
        match (parser.peek().map(str::to_owned), parser.repaired) {
            (None, None) => Ok(condition),
            (None, Some(what)) => error(what, format!("a condition as in `{condition}`")),
            (Some(word), _) if word == ")" => {
                error("`)` has no matching (", "balanced parentheses")
            }
            (Some(word), _) => error(format!("unexpected `{word}`"), "`and`, `or` or `implies`"),
        }
    }
}

#[derive(Default)]
struct Parser {
    words: Vec<String>,
    at: usize,
    depth: usize,
    /// What was wrong with the first word that was replaced by a guess, in order to suggest a whole condition.
    repaired: Option<String>,
    /// The names that stand for elements of lists, the innermost last.
    bound: Vec<(String, Kind)>,
    /// How many of those were bound outside the innermost `ever` or `always`, whose history cannot depend on them.
    out_of_reach: usize,
}

impl Parser {
    /// The position of the next word that is not a filler.
    fn next_position(&self) -> usize {
        let rest = self.words[self.at..].iter();
        self.at + rest.take_while(|word| self.is_skipped(word)).count()
    }

    fn is_skipped(&self, word: &str) -> bool {
        is_filler(word) && !self.is_bound(word)
    }

    fn is_bound(&self, word: &str) -> bool {
        self.bound.iter().any(|(name, _)| name == word)
    }

    fn peek(&self) -> Option<&str> {
        self.words.get(self.next_position()).map(String::as_str)
    }

    fn is_at(&self, wanted: &str) -> bool {
        self.peek()
            .is_some_and(|it| it.eq_ignore_ascii_case(wanted))
    }

    fn takes(&mut self, wanted: &str) -> bool {
        let is_it = self.is_at(wanted);
        if is_it {
            self.at = self.next_position() + 1;
        }
        is_it
    }

    /// Takes a word that must come next.
    fn expect(&mut self, wanted: &str, example: &str) -> Parsed<()> {
        match self.takes(wanted) {
            true => Ok(()),
            false => self.unexpected(format!("`{wanted}`, as in `{example}`")),
        }
    }

    fn unexpected<T>(&self, expected: impl Into<String>) -> Parsed<T> {
        match self.peek() {
            Some(word) => error(format!("unexpected `{word}`"), expected),
            None => error("the condition ends too early", expected),
        }
    }

    /// Parses something that can contain itself.
    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth == DEEPEST {
            let expected = format!("at most {DEEPEST}");
            return error("conditions are nested too deeply", expected);
        }
        self.depth += 1;
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    fn condition(&mut self) -> Parsed<Condition> {
        let has_if = self.takes("if");
        let premise = self.any()?;
        if has_if {
            self.expect("then", "if P Done then id 0 CompleteCommit")?;
        } else if !self.takes("implies") {
            return Ok(premise);
        }
        let conclusion = self.nested(Self::condition)?;
        Ok(Condition::Implies(premise.into(), conclusion.into()))
    }

    fn any(&mut self) -> Parsed<Condition> {
        let mut parts = vec![self.all()?];
        while self.takes("or") {
            parts.push(self.all()?);
        }
        Ok(one_or(parts, Condition::Any))
    }

    fn all(&mut self) -> Parsed<Condition> {
        let mut parts = vec![self.part(true)?];
        loop {
            let comma = self.takes(",");
            // `, or` is the end of this list, as in a sentence.
            if self.is_at("or") || self.is_at("then") || !self.takes("and") && !comma {
                return Ok(one_or(parts, Condition::All));
            }
            parts.push(self.part(true)?);
        }
    }

    /// `forever` belongs to the innermost part, except that `always X forever` and `never X forever` are about the whole run.
    fn part(&mut self, takes_suffix: bool) -> Parsed<Condition> {
        let part = self.nested(|parser| parser.part_without_suffix(takes_suffix))?;
        match takes_suffix && self.takes("forever") {
            true => self.in_the_end(part),
            false => Ok(part),
        }
    }

    fn part_without_suffix(&mut self, takes_suffix: bool) -> Parsed<Condition> {
        if self.takes("not") {
            return Ok(self.part(takes_suffix)?.negated());
        }
        if self.takes("ever") {
            return Ok(Condition::Ever(self.past(takes_suffix)?.into()));
        }
        if self.takes("always") {
            return Ok(Condition::Always(self.past(false)?.into()));
        }
        if self.takes("never") {
            let part = self.part(false)?;
            return self.never(part);
        }
        if self.takes("in_the_end") {
            let part = self.part(takes_suffix)?;
            return self.in_the_end(part);
        }
        if let Some(quantifier) = Quantifier::ALL.iter().find(|it| self.takes(it.word())) {
            return self.quantified(*quantifier);
        }
        if !self.takes("(") {
            return self.atom();
        }
        let inner = self.condition()?;
        match self.takes(")") {
            true => Ok(inner),
            false => error("a ( that is not closed", "a )"),
        }
    }

    /// The operand of `ever` or `always`.
    fn past(&mut self, takes_suffix: bool) -> Parsed<Condition> {
        let outer = std::mem::replace(&mut self.out_of_reach, self.bound.len());
        let part = self.part(takes_suffix);
        self.out_of_reach = outer;
        part
    }

    fn in_the_end(&self, condition: Condition) -> Parsed<Condition> {
        match self.bound.last() {
            None => Ok(Condition::End(condition.into())),
            Some((name, _)) => error(
                format!("`never`, `forever` and `in the end` cannot stand where `{name}` is bound"),
                "`not`, or a condition as in `(every x in producers: x Done) forever`",
            ),
        }
    }

    /// Nothing has happened yet in the initial state, so `never` is about complete runs.
    fn never(&self, condition: Condition) -> Parsed<Condition> {
        self.in_the_end(Condition::Ever(condition.into()).negated())
    }

    /// `x, y in producers: CONDITION`
    fn quantified(&mut self, quantifier: Quantifier) -> Parsed<Condition> {
        let mut names = vec![self.new_name()?];
        while self.takes(",") {
            names.push(self.new_name()?);
        }
        let binders = self.binders(names)?;
        let mut condition = self.within(&binders, Self::condition)?;
        for (at, binder) in binders.into_iter().enumerate().rev() {
            // `no x, y` denies that there is a pair.
            let quantifier = match quantifier {
                Quantifier::No if at > 0 => Quantifier::Some,
                _ => quantifier,
            };
            condition = Condition::Test(Test::Quantified(quantifier, binder, condition.into()));
        }
        Ok(condition)
    }

    /// A name for the elements of a list.
    fn new_name(&mut self) -> Parsed<String> {
        let word = self.words.get(self.at).cloned().unwrap_or_default();
        let is_plain = word.starts_with(|it: char| it.is_ascii_alphabetic())
            && word.chars().all(|it| it.is_ascii_alphanumeric());
        let is_taken = is_among(KEYWORDS, &word)
            || is_among(&[BLANK, "it", "its"], &word)
            || path::named(&word).is_some();
        if !is_plain || is_taken {
            return error(
                format!("`{word}` cannot name the elements of a list"),
                format!("a new name, as in `{QUANTIFIED}`"),
            );
        }
        self.at += 1;
        Ok(word)
    }

    /// `in LIST:`, after the names.
    fn binders(&mut self, names: Vec<String>) -> Parsed<Vec<Binder>> {
        self.expect("in", QUANTIFIED)?;
        let list = self.list()?;
        self.expect(":", QUANTIFIED)?;
        let binder = |name| Binder {
            name,
            list: list.clone(),
        };
        Ok(names.into_iter().map(binder).collect())
    }

    /// Parses something in which these names are bound.
    fn within<T>(
        &mut self,
        binders: &[Binder],
        parse: impl FnOnce(&mut Self) -> Parsed<T>,
    ) -> Parsed<T> {
        let outer = self.bound.len();
        let bound = binders.iter().try_for_each(|binder| self.bind(binder));
        let parsed = bound.and_then(|()| parse(self));
        self.bound.truncate(outer);
        parsed
    }

    fn bind(&mut self, Binder { name, list }: &Binder) -> Parsed<()> {
        if self.is_bound(name) {
            return error(format!("`{name}` is already bound"), "another name");
        }
        if self.bound.len() == MAX_BOUND {
            let expected = format!("at most {MAX_BOUND}");
            return error("too many names are bound at once", expected);
        }
        let Type::List(kind) = list.of_type() else {
            unreachable!("a binder has a list");
        };
        self.bound.push((name.clone(), kind));
        Ok(())
    }

    /// A fact or a test.
    fn atom(&mut self) -> Parsed<Condition> {
        let rest = self.words[self.at..].iter();
        let end = self.at + rest.take_while(|word| !ends_atom(word)).count();
        let mut own = self.words[self.at..end].iter_mut();
        let never = own.find(|word| word.eq_ignore_ascii_case("never"));
        let is_never = never.map(|word| *word = BLANK.to_owned()).is_some();
        let atom = self.fact_or_test(end)?;
        match is_never {
            true => self.never(atom),
            false => Ok(atom),
        }
    }

    /// A fact has exactly the words before `end`. A test may go on, within its own parentheses.
    fn fact_or_test(&mut self, end: usize) -> Parsed<Condition> {
        let words = self.words[self.at..end].to_vec();
        // A bound name may also be a word of a phrase, such as `partition`.
        let may_be_phrase = !self.peek().is_some_and(|word| self.is_bound(word));
        if may_be_phrase && let Some(fact) = phrases::parse(&words) {
            self.at = end;
            return Ok(Condition::Is(fact));
        }
        let repaired = self.repaired.clone();
        let failure = match self.test() {
            Ok(Some(test)) => return Ok(test),
            Ok(None) => phrases::unknown(&words),
            Err(failure) => failure,
        };
        if !may_be_phrase || self.at > end {
            return Err(failure);
        }
        let guess = phrases::guess(&words).ok_or(failure)?;
        self.repaired = repaired.or_else(|| Some(phrases::unknown(&words).what));
        self.at = end;
        Ok(guess)
    }
}

const QUANTIFIED: &str = "every x in producers: x epoch <= id 0 epoch";

fn ends_atom(word: &str) -> bool {
    is_among(
        &["and", "or", "implies", "then", ",", "(", ")", "forever"],
        word,
    )
}

fn one_or<T>(mut parts: Vec<T>, list: fn(Vec<T>) -> T) -> T {
    match parts.len() {
        1 => parts.remove(0),
        _ => list(parts),
    }
}
