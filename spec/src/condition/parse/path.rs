//! Parses the name of a variable. Its vocabulary is that of the [view](crate::view).

use super::phrases;
use super::tokens::{KEYWORDS, is_among};
use super::{BLANK, Parsed, Parser, ends_atom, error};
use crate::condition::tree::{Path, Root, Step, Term, Txn};
use crate::protocol::types::*;
use crate::view::{Field, Kind, Object, Type, Value};
use itertools::Itertools;

/// No name has more words.
const LONGEST_NAME: usize = 4;

/// The similarity, from 0 to 1, above which a word is taken for a misspelt name.
const NEAR: f64 = 0.7;

/// What can follow an object.
#[derive(Clone, Copy)]
enum Next {
    Field(&'static Field),
    /// The word that selects an element of this list.
    Element(&'static Field, Kind),
    /// A value of its main field, which ends the path.
    Value,
}

impl Next {
    fn after(kind: Kind) -> Vec<(&'static str, Self)> {
        let mut all = Vec::new();
        for field in kind.fields() {
            all.extend(field.spellings().iter().map(|it| (*it, Self::Field(field))));
            if let Type::List(element) = field.of_type
                && let Some((word, _)) = element.selector()
            {
                all.push((word, Self::Element(field, element)));
            }
        }
        if let Some(Type::Enum(names)) = kind.main_field().map(|field| field.of_type) {
            all.extend((names.values)().into_iter().map(|name| (name, Self::Value)));
        }
        all
    }
}

impl Parser {
    /// It may omit the object that it shares with `earlier`. `None` if the words do not begin with a path.
    pub(super) fn path(&mut self, earlier: Option<&Path>) -> Parsed<Option<Path>> {
        let mut root = self.root(earlier)?;
        if root.is_none() && self.correct(&first_words(earlier)) {
            root = self.root(earlier)?;
        }
        let Some(mut path) = root else {
            return Ok(None);
        };
        while let Type::Object(kind) = path.of_type() {
            let next = Next::after(kind);
            let start = self.at;
            match self.take_one_of(next.iter().copied()) {
                Some(Next::Field(field)) => path = path.then(field),
                Some(Next::Element(list, kind)) => {
                    let key = self.nested(|parser| parser.key(kind))?;
                    path.steps.push(Step::Element(list, kind, key.into()));
                }
                Some(Next::Value) => {
                    self.at = start;
                    break;
                }
                None if self.takes("before") => path.is_before = true,
                None if !self.is_at_name() => break,
                None if self.correct(&Vec::from_iter(next.iter().map(|(name, _)| *name))) => {}
                None => return Self::without_field(&path, kind, self.peek()),
            }
        }
        path.is_before |= self.takes("before");
        Ok(Some(path))
    }

    /// The error for an object that is followed by `word` instead of a field.
    pub(super) fn without_field<T>(path: &Path, kind: Kind, word: Option<&str>) -> Parsed<T> {
        let fields = kind.fields().map(Field::name).join(", ");
        let values = match kind.main_field().map(|field| field.of_type) {
            Some(Type::Enum(names)) => format!("; or one of {}", (names.values)().join(", ")),
            _ => String::new(),
        };
        let what = match word {
            Some(word) => format!("`{path}` has no variable `{word}`"),
            None => format!("`{path}` is {}, not a condition", path.of_type()),
        };
        error(what, format!("one of its variables: {fields}{values}"))
    }

    /// Whether the next word can only be a name.
    fn is_at_name(&self) -> bool {
        self.peek().is_some_and(is_name)
    }

    /// An object, or the first field of a path that omits its object.
    fn root(&mut self, earlier: Option<&Path>) -> Parsed<Option<Path>> {
        if let Some(object) = self.object()? {
            return Ok(Some(object));
        }
        let start = self.at;
        let of_state = self.field_of(Path::of(Root::Object(Object::State)));
        let after_state = std::mem::replace(&mut self.at, start);
        let shared = earlier.and_then(|earlier| self.field_of(earlier.owner()?));
        // `m version = version` is about the cluster's version, but `id 0 partitions = partitions before` about the same variable.
        let is_change = earlier.is_some_and(|it| it.is_before) || self.is_at("before");
        if shared.is_some() && (of_state.is_none() || is_change) {
            return Ok(shared);
        }
        self.at = after_state;
        Ok(of_state)
    }

    fn field_of(&mut self, owner: Path) -> Option<Path> {
        let Type::Object(kind) = owner.of_type() else {
            return None;
        };
        let names = |field: &'static Field| field.spellings().iter().map(move |it| (*it, field));
        Some(owner.then(self.take_one_of(kind.fields().flat_map(names))?))
    }

    /// An object of the scenario, or a bound name.
    fn object(&mut self) -> Parsed<Option<Path>> {
        let position = self.next_position();
        let (root, length) = match &self.words[position..] {
            [id, number, ..]
                if id == "id"
                    && let Ok(number) = number.parse() =>
            {
                (Root::Object(Object::Id(TransactionalId(number))), 2)
            }
            [word, ..] if let Some(at) = self.bound.iter().position(|(name, _)| name == word) => {
                if at < self.out_of_reach {
                    return error(
                        format!(
                            "`ever` and `always` cannot refer to `{word}`, which is bound outside them"
                        ),
                        "`before`, or a name such as `P` or `p0`",
                    );
                }
                (Root::Bound(word.clone(), self.bound[at].1), 1)
            }
            [word, ..] if let Some(object) = named(word) => (Root::Object(object), 1),
            _ => return Ok(None),
        };
        self.at = position + length;
        Ok(Some(Path::of(root)))
    }

    /// What selects an element: a number, an object that has the key, or a variable in parentheses.
    fn key(&mut self, element: Kind) -> Parsed<Term> {
        let (word, key) = element.selector().expect("its elements have keys");
        let (_, example) = element.name_and_example();
        let expected = || format!("the {} after `{word}`, as in `{example}`", key.name());
        let path = if let Some(number) = self.number() {
            let id = match number {
                _ if key.of_type == Type::Number => return Ok(Term::Constant(number)),
                Value::Number(number) => u8::try_from(number).ok(),
                _ => None,
            };
            id.map(|id| Path::of(Root::Object(Object::Id(TransactionalId(id)))))
        } else if self.takes("(") {
            let path = self.path(None)?;
            self.expect(")", "p0 producer (id 0 PrevProducerId) epoch")?;
            path
        } else {
            self.object()?
        };
        let Some(mut path) = path else {
            return self.unexpected(expected());
        };
        if let Type::Object(kind) = path.of_type()
            && let Some(field) = kind.field(key.name())
        {
            path = path.then(field);
        }
        match path.of_type() == key.of_type {
            true => Ok(Term::Variable(path)),
            false => error(format!("`{path}` is {}", path.of_type()), expected()),
        }
    }

    /// Takes the longest of these names that comes next, after any filler words that begin none of them.
    pub(super) fn take_one_of<T>(
        &mut self,
        names: impl Iterator<Item = (&'static str, T)> + Clone,
    ) -> Option<T> {
        let (end, found) = (self.at..=self.next_position()).find_map(|start| {
            let mut candidates = self.joined(start).into_iter().rev();
            candidates.find_map(|(end, text)| {
                let (_, found) = names
                    .clone()
                    .find(|(name, _)| letters(name).eq(text.chars()))?;
                Some((end, found))
            })
        })?;
        self.at = end;
        Some(found)
    }

    /// Replaces the next words by the nearest of these names, if one is near, so that the error can suggest a whole condition.
    pub(super) fn correct(&mut self, names: &[&'static str]) -> bool {
        if !self.is_at_name() {
            return false;
        }
        let next = self.next_position();
        let candidates = (self.at..=next).flat_map(|start| {
            let joined = self
                .joined(start)
                .into_iter()
                .filter(|(end, _)| *end > next);
            joined.map(move |(end, text)| (start..end, text))
        });
        let scored = candidates
            .cartesian_product(names)
            .map(|((range, text), name)| {
                let letters = String::from_iter(letters(name));
                let likeness = strsim::normalized_damerau_levenshtein(&text, &letters);
                (likeness, range, *name)
            });
        let nearest = scored.max_by(|one, other| one.0.total_cmp(&other.0));
        let Some((_, range, name)) =
            nearest.filter(|(likeness, ..)| (NEAR..1.0).contains(likeness))
        else {
            return false;
        };
        let misspelt = self.words[range.clone()].join(" ");
        self.repaired
            .get_or_insert(format!("unknown name `{misspelt}`"));
        self.words[range.clone()].fill(BLANK.to_owned());
        self.words[range.start] = name.to_owned();
        true
    }

    /// The letters of one word from `start` on, of two, and so on, each with the position after them.
    fn joined(&self, start: usize) -> Vec<(usize, String)> {
        let words = self.words[start..].iter().take(LONGEST_NAME);
        // Edit distance is quadratic, and no name is nearly this long.
        let words = words.take_while(|word| {
            is_name(word) && word.len() < 100 || word.eq_ignore_ascii_case("empty")
        });
        let mut text = String::new();
        let join = |(word, end): (&String, usize)| {
            text.extend(letters(word));
            (end, text.clone())
        };
        words.zip(start + 1..).map(join).collect()
    }
}

/// The object that one word names.
pub(super) fn named(word: &str) -> Option<Object> {
    let number = |prefix: &str| word.strip_prefix(prefix)?.parse().ok();
    if let Some(Txn::Of(producer, number)) = phrases::txn(word) {
        return Some(Object::Transaction(producer, number));
    }
    let fixed = match word {
        "group" => Some(Object::Group),
        "manager" => Some(Object::Manager),
        _ => None,
    };
    fixed
        .or_else(|| phrases::producer(word).map(Object::Producer))
        .or_else(|| number("p").map(PartitionIndex).map(Object::Partition))
        .or_else(|| {
            number("coordinator/")
                .map(BrokerId)
                .map(Object::Coordinator)
        })
        .or_else(|| number("reader/").map(Object::Consumer))
}

/// The names that a path can begin with, apart from numbered ones.
fn first_words(earlier: Option<&Path>) -> Vec<&'static str> {
    let mut kinds = vec![Kind::State];
    if let Some(Type::Object(kind)) = earlier.and_then(Path::owner).map(|it| it.of_type()) {
        kinds.push(kind);
    }
    let fields = kinds.into_iter().flat_map(Kind::fields).map(Field::name);
    fields.chain(["group", "manager"]).collect()
}

fn is_name(word: &str) -> bool {
    word.starts_with(char::is_alphabetic) && !ends_atom(word) && !is_among(KEYWORDS, word)
}

/// Names are compared without their case and separators, so `last stable offset` is also `LastStableOffset`.
fn letters(name: &str) -> impl Iterator<Item = char> {
    let letters = name.chars().filter(|letter| !" _-".contains(*letter));
    letters.map(|letter| letter.to_ascii_lowercase())
}
