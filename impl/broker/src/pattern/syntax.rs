//! Parses RE2/J's syntax into the intermediate representation of `regex-syntax`.
//!
//! That crate's own parser reads another dialect. It lacks `\Q...\E`, rejects `[\w-.]` and a literal `{`, gives `\w`, `\b`,
//! `\<`, `[a&&b]` and `[[a]]` other meanings, and accepts `a**` and `(?x)`. It still supplies the Unicode and POSIX tables.

use std::collections::BTreeSet;

use regex_syntax::ast::ClassAsciiKind;
use regex_syntax::hir::{
    Class, ClassUnicode, ClassUnicodeRange, Dot, Hir, HirKind, Look, Repetition,
};

use super::error::{MAX_BYTES, MAX_DEPTH, PatternError};

/// RE2/J's limit for `{n,m}`.
const MAX_REPEAT: u32 = 1000;
/// Bounds the work on character classes: one unit per range built, and per eight code points case-folded.
const MAX_CLASS_WORK: usize = 400_000;

type Parsed<T> = Result<T, PatternError>;

pub(super) fn parse(pattern: &str) -> Parsed<Hir> {
    if pattern.len() > MAX_BYTES {
        return Err(PatternError::TooLong);
    }
    let mut parser = Parser {
        len: pattern.len(),
        rest: pattern,
        last_posix_end: pattern.rfind(":]"),
        ..Parser::default()
    };
    let hir = parser.alternation()?;
    parser.require(parser.rest.is_empty(), "unmatched `)`")?;
    Ok(hir)
}

#[derive(Clone, Copy, Default)]
struct Flags {
    ignore_case: bool,
    multi_line: bool,
    dot_all: bool,
}

#[derive(Default)]
struct Parser<'a> {
    len: usize,
    rest: &'a str,
    /// Spares each unclosed `[:` a search to the end of the pattern.
    last_posix_end: Option<usize>,
    flags: Flags,
    group_names: BTreeSet<&'a str>,
    depth: usize,
    class_work: usize,
}

impl<'a> Parser<'a> {
    fn alternation(&mut self) -> Parsed<Hir> {
        let mut branches = vec![self.sequence()?];
        while self.eat("|") {
            branches.push(self.sequence()?);
        }
        // Branches that are classes get merged one at a time, in quadratic time.
        let ranges = branches.iter().map(|it| match it.kind() {
            HirKind::Class(Class::Unicode(class)) => class.ranges().len(),
            _ => 0,
        });
        self.charge((branches.len() - 1) * ranges.sum::<usize>() / 8)?;
        Ok(Hir::alternation(branches))
    }

    fn sequence(&mut self) -> Parsed<Hir> {
        let mut items = Vec::new();
        let mut follows_repetition = false;
        let mut last_repeated = 0;
        while !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
            let bounds = self.repetition()?;
            if let Some((min, max)) = bounds {
                self.require(!follows_repetition, "repeated repetition operator")?;
                // `a*(?i)*` nests without parentheses.
                if std::mem::replace(&mut last_repeated, items.len()) == items.len() {
                    self.descend()?;
                }
                let sub = Box::new(items.pop().ok_or(self.error("nothing to repeat"))?);
                // Laziness does not affect whether the whole string matches.
                self.eat("?");
                items.push(Hir::repetition(Repetition {
                    min,
                    max,
                    greedy: true,
                    sub,
                }));
                follows_repetition = true;
            } else {
                // RE2/J rejects `{*` although this brace is a literal.
                follows_repetition = self.rest.starts_with('{');
                self.atom(&mut items)?;
            }
        }
        Ok(Hir::concat(items))
    }

    fn repetition(&mut self) -> Parsed<Option<(u32, Option<u32>)>> {
        for (operator, min, max) in [("*", 0, None), ("+", 1, None), ("?", 0, Some(1))] {
            if self.eat(operator) {
                return Ok(Some((min, max)));
            }
        }
        let Some((min, max, rest)) = counted(self.rest) else {
            return Ok(None);
        };
        let is_valid = (min..=MAX_REPEAT).contains(&max.unwrap_or(min));
        self.require(
            is_valid,
            "repetition counts must ascend and be at most 1000",
        )?;
        self.rest = rest;
        Ok(Some((min, max)))
    }

    /// Appends one item, except that a flag group has none and a quotation one per character.
    fn atom(&mut self, items: &mut Vec<Hir>) -> Parsed<()> {
        if self.eat("(") {
            items.extend(self.group()?);
        } else if self.eat(r"\Q") {
            let quoted = self
                .until(r"\E")
                .unwrap_or_else(|| std::mem::take(&mut self.rest));
            for character in quoted.chars() {
                items.push(self.literal(character.into())?);
            }
        } else {
            items.push(self.single()?);
        }
        Ok(())
    }

    fn single(&mut self) -> Parsed<Hir> {
        let Flags {
            multi_line,
            dot_all,
            ..
        } = self.flags;
        let assertions = [
            (
                "^",
                if multi_line {
                    Look::StartLF
                } else {
                    Look::Start
                },
            ),
            ("$", if multi_line { Look::EndLF } else { Look::End }),
            (r"\A", Look::Start),
            (r"\z", Look::End),
            (r"\b", Look::WordAscii),
            (r"\B", Look::WordAsciiNegate),
        ];
        if let Some((_, look)) = assertions.into_iter().find(|(text, _)| self.eat(text)) {
            Ok(Hir::look(look))
        } else if self.eat(".") {
            Ok(Hir::dot(if dot_all {
                Dot::AnyChar
            } else {
                Dot::AnyCharExceptLF
            }))
        } else if self.eat("[") {
            Ok(Hir::class(Class::Unicode(self.bracketed()?)))
        } else if let Some(class) = self.escaped_class()? {
            Ok(Hir::class(Class::Unicode(class)))
        } else {
            let code_point = self.code_point()?;
            self.literal(code_point)
        }
    }

    /// After `(`. Returns `None` for `(?flags)`, which applies to the rest of the enclosing group.
    fn group(&mut self) -> Parsed<Option<Hir>> {
        let outer = self.flags;
        if self.eat("?P<") || self.eat("?<") {
            let name = self.until(">").unwrap_or_default();
            let is_word = name
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || it == '_');
            let is_valid = is_word && !name.is_empty() && self.group_names.insert(name);
            self.require(is_valid, "invalid or duplicate group name")?;
        } else if self.eat("?") {
            self.set_flags(true);
            let is_valid = !self.eat("-") || self.set_flags(false);
            if is_valid && self.eat(")") {
                return Ok(None);
            }
            let is_valid = is_valid && self.eat(":");
            self.require(is_valid, "unsupported group syntax or flag")?;
        }
        self.descend()?;
        let inner = self.alternation()?;
        self.depth -= 1;
        self.flags = outer;
        let is_closed = self.eat(")");
        self.require(is_closed, "missing `)`")?;
        Ok(Some(inner))
    }

    /// Returns whether there were any.
    fn set_flags(&mut self, value: bool) -> bool {
        let letters = self.take_while(usize::MAX, |it| b"imsU".contains(it));
        let Flags {
            ignore_case,
            multi_line,
            dot_all,
        } = &mut self.flags;
        for (letter, flag) in [('i', ignore_case), ('m', multi_line), ('s', dot_all)] {
            if letters.contains(letter) {
                *flag = value;
            }
        }
        !letters.is_empty()
    }

    /// After `[`. A `]` in first position is a literal.
    fn bracketed(&mut self) -> Parsed<ClassUnicode> {
        let negated = self.eat("^");
        let mut ranges = self.bracket_item()?.ranges().to_vec();
        while !self.eat("]") {
            ranges.extend(self.bracket_item()?.ranges());
        }
        let mut class = ClassUnicode::new(ranges);
        if negated {
            class.negate();
        }
        Ok(class)
    }

    fn bracket_item(&mut self) -> Parsed<ClassUnicode> {
        self.require(!self.rest.is_empty(), "missing `]`")?;
        if self.rest.starts_with("[:")
            && Some(self.len - self.rest.len()) < self.last_posix_end
            && let Some(opened) = self.until(":]")
        {
            let (negated, name) = strip_caret(opened.get(2..).unwrap_or_default());
            let class =
                ClassAsciiKind::from_name(name).and_then(|_| table(&format!("[[:{name}:]]")));
            return self.finish(class.ok_or(self.error("unknown POSIX class"))?, negated);
        }
        if let Some(class) = self.escaped_class()? {
            return Ok(class);
        }
        let first = self.code_point()?;
        let is_range = !self.rest.starts_with("-]") && self.eat("-");
        let last = if is_range { self.code_point()? } else { first };
        self.require(first <= last, "descending character range")?;
        self.finish(range(first, last), false)
    }

    /// `\d`, `\s`, `\w`, `\p` and their negations.
    fn escaped_class(&mut self) -> Parsed<Option<ClassUnicode>> {
        let [b'\\', letter, ..] = *self.rest.as_bytes() else {
            return Ok(None);
        };
        let ranges: &[(char, char)] = match letter.to_ascii_lowercase() {
            b'd' => &[('0', '9')],
            b's' => &[('\t', '\n'), ('\x0c', '\r'), (' ', ' ')],
            b'w' => &[('0', '9'), ('A', 'Z'), ('_', '_'), ('a', 'z')],
            b'p' => return self.unicode_class(letter == b'P').map(Some),
            _ => return Ok(None),
        };
        self.rest = &self.rest[2..];
        let ranges = ranges.iter().map(|it| ClassUnicodeRange::new(it.0, it.1));
        self.finish(ClassUnicode::new(ranges), letter.is_ascii_uppercase())
            .map(Some)
    }

    fn unicode_class(&mut self, negated: bool) -> Parsed<ClassUnicode> {
        self.rest = &self.rest[2..];
        let name = if self.eat("{") {
            self.until("}").unwrap_or_default()
        } else {
            self.take_while(1, u8::is_ascii)
        };
        let (has_caret, name) = strip_caret(name);
        let class = unicode_table(name).ok_or(self.error("unknown Unicode category or script"))?;
        self.finish(class, negated != has_caret)
    }

    /// A literal or escaped character.
    fn code_point(&mut self) -> Parsed<u32> {
        let invalid = self.error("invalid escape sequence");
        if !self.eat("\\") {
            return self.character().map(u32::from);
        }
        let octal = self.take_while(3, |it| (b'0'..=b'7').contains(it));
        if let Ok(value) = u32::from_str_radix(octal, 8) {
            let is_backreference = octal.len() == 1 && value != 0;
            return if is_backreference {
                Err(invalid)
            } else {
                Ok(value)
            };
        }
        match self.character()? {
            'x' => self.hexadecimal().ok_or(invalid),
            'a' => Ok(0x07),
            't' => Ok(0x09),
            'n' => Ok(0x0a),
            'v' => Ok(0x0b),
            'f' => Ok(0x0c),
            'r' => Ok(0x0d),
            other if other.is_ascii_alphanumeric() => Err(invalid),
            other => Ok(other.into()),
        }
    }

    fn hexadecimal(&mut self) -> Option<u32> {
        let digits = if self.eat("{") {
            let digits = self.take_while(usize::MAX, u8::is_ascii_hexdigit);
            self.eat("}").then_some(digits)
        } else {
            Some(self.take_while(2, u8::is_ascii_hexdigit)).filter(|it| it.len() == 2)
        };
        let value = u32::from_str_radix(digits?, 16).ok()?;
        (value <= char::MAX.into()).then_some(value)
    }

    fn literal(&mut self, code_point: u32) -> Parsed<Hir> {
        let class = self.finish(range(code_point, code_point), false)?;
        Ok(Hir::class(Class::Unicode(class)))
    }

    /// Applies case folding, then negation.
    fn finish(&mut self, mut class: ClassUnicode, negated: bool) -> Parsed<ClassUnicode> {
        if self.flags.ignore_case {
            self.charge(class.iter().map(ClassUnicodeRange::len).sum::<usize>() / 8)?;
            class.case_fold_simple();
        }
        self.charge(class.ranges().len())?;
        if negated {
            class.negate();
        }
        Ok(class)
    }

    fn charge(&mut self, work: usize) -> Parsed<()> {
        self.class_work += work;
        (self.class_work <= MAX_CLASS_WORK)
            .then_some(())
            .ok_or(PatternError::TooLarge)
    }

    fn descend(&mut self) -> Parsed<()> {
        self.depth += 1;
        (self.depth <= MAX_DEPTH)
            .then_some(())
            .ok_or(PatternError::TooDeep)
    }

    fn character(&mut self) -> Parsed<char> {
        let mut characters = self.rest.chars();
        let next = characters.next().ok_or(self.error("unexpected end"))?;
        self.rest = characters.as_str();
        Ok(next)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Consumes the text up to and including `end`, and returns it without `end`.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        let (taken, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(taken)
    }

    /// `accepts` must accept only ASCII.
    fn take_while(&mut self, limit: usize, accepts: fn(&u8) -> bool) -> &'a str {
        let count = self.rest.bytes().take(limit).take_while(accepts).count();
        let (taken, rest) = self.rest.split_at(count);
        self.rest = rest;
        taken
    }

    fn require(&self, holds: bool, problem: &'static str) -> Parsed<()> {
        holds.then_some(()).ok_or(self.error(problem))
    }

    fn error(&self, problem: &'static str) -> PatternError {
        let at = self.len - self.rest.len();
        PatternError::Syntax { problem, at }
    }
}

/// The bounds of a leading `{n}`, `{n,}` or `{n,m}`, and the text after it. Any other brace is a literal.
fn counted(text: &str) -> Option<(u32, Option<u32>, &str)> {
    fn number(text: &str) -> Option<(u32, &str)> {
        let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
        let is_canonical = digits == "0" || digits.starts_with(|it| it != '0');
        is_canonical.then(|| (digits.parse().unwrap_or(u32::MAX), rest))
    }
    let (min, rest) = number(text.strip_prefix('{')?)?;
    let (max, rest) = match rest.strip_prefix(',') {
        Some(rest) => number(rest).map_or((None, rest), |(max, rest)| (Some(max), rest)),
        None => (Some(min), rest),
    };
    Some((min, max, rest.strip_prefix('}')?))
}

fn strip_caret(name: &str) -> (bool, &str) {
    name.strip_prefix('^')
        .map_or((false, name), |it| (true, it))
}

/// Without the surrogates, which no UTF-8 text contains.
fn range(first: u32, last: u32) -> ClassUnicode {
    let first = char::from_u32(first).unwrap_or('\u{e000}');
    let last = char::from_u32(last).unwrap_or('\u{d7ff}');
    ClassUnicode::new((first <= last).then(|| ClassUnicodeRange::new(first, last)))
}

/// A general category by its abbreviation, or a script.
fn unicode_table(name: &str) -> Option<ClassUnicode> {
    let is_word = name.chars().all(|it| it.is_ascii_alphabetic() || it == '_');
    if !is_word || !name.starts_with(char::is_uppercase) {
        return None;
    }
    let script = || table(&format!(r"\p{{sc={name}}}"));
    match name {
        "Any" => Some(range(0, char::MAX.into())),
        "Cs" => Some(ClassUnicode::empty()),
        _ if name.len() <= 2 => table(&format!(r"\p{{gc={name}}}")).or_else(script),
        _ => script(),
    }
}

/// Looks up a class by its notation in `regex-syntax`.
fn table(notation: &str) -> Option<ClassUnicode> {
    match regex_syntax::parse(notation).ok()?.into_kind() {
        HirKind::Class(Class::Unicode(class)) => Some(class),
        HirKind::Literal(only) => {
            let only = std::str::from_utf8(&only.0).ok()?.chars().next()?.into();
            Some(range(only, only))
        }
        _ => None,
    }
}
