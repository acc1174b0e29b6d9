//! Splits a condition into words.

use crate::protocol::property_id::{Id, PROPERTIES};

/// Words that are skipped wherever they mean nothing else.
#[rustfmt::skip]
pub(in crate::condition) const FILLERS: &[&str] = &[
    "a", "an", "the", "was", "were", "is", "has", "have", "had", "been", "of", "from", "by", "that", "state", "phase", "transaction",
    "log", "with",
];

/// The words of the grammar.
#[rustfmt::skip]
pub(in crate::condition) const KEYWORDS: &[&str] = &[
    "and", "or", "not", "implies", "if", "then", "ever", "never", "always", "forever", "every", "some", "no", "in", "contains",
    "count", "sum", "min", "max", "before", "changed", "set", "unset", "empty", "true", "false",
];

/// Keywords of several words, and other spellings of keywords.
const SPELLINGS: &[(&[&str], &str)] = &[
    (&["in", "the", "end"], "in_the_end"),
    (&["for", "ever"], "forever"),
    (&["=>"], "implies"),
    (&["=="], "="),
];

pub(super) fn is_filler(word: &str) -> bool {
    is_among(FILLERS, word)
}

pub(super) fn is_among(known: &[&str], word: &str) -> bool {
    known.iter().any(|it| word.eq_ignore_ascii_case(it))
}

/// Splits off operators, and joins the keywords and property names of several words. Names keep their case: `P0` is a transaction,
/// `p0` a partition.
pub(super) fn words(text: &str) -> Vec<String> {
    let spaced = spaced(text);
    let all = Vec::from_iter(spaced.split_whitespace().filter(|it| !is_copula(it)));
    let (mut words, mut rest) = (Vec::new(), &all[..]);
    while let Some(first) = rest.first() {
        let begins = |(spelling, _): &&(&[&str], &str)| starts_with(rest, spelling);
        let (word, length) = match (property_name(rest), SPELLINGS.iter().find(begins)) {
            (Some((id, length)), _) => (id.name(), length),
            (None, Some((spelling, keyword))) => (*keyword, spelling.len()),
            (None, None) => (*first, 1),
        };
        words.push(word.to_owned());
        rest = &rest[length..];
    }
    words
}

/// The text with spaces around its operators.
fn spaced(text: &str) -> String {
    let is_sign = |letter: char| "<>=!".contains(letter);
    let is_alone = |letter: char| "(){},:".contains(letter);
    let text = text.replace("'s ", " ");
    let (mut spaced, mut before) = (String::new(), ' ');
    for (at, letter) in text.char_indices() {
        // A hyphen before a letter is part of a name, such as `power-cut`.
        let is_before_digit = || text[at + 1..].starts_with(|it: char| it.is_ascii_digit());
        let starts_number = letter == '-' && is_before_digit();
        let is_new_word = is_alone(letter) || is_alone(before) || letter == '+' || before == '+';
        if is_new_word || starts_number || is_sign(letter) != is_sign(before) {
            spaced.push(' ');
        }
        spaced.push(letter);
        before = letter;
    }
    spaced
}

fn starts_with(words: &[&str], start: &[&str]) -> bool {
    let mut pairs = words.iter().zip(start);
    words.len() >= start.len() && pairs.all(|(a, b)| a.eq_ignore_ascii_case(b))
}

/// A copula may stand within a phrase: `commit is acknowledged`.
fn is_copula(word: &str) -> bool {
    is_among(&["is", "was"], word)
}

/// The property whose name the words begin with, and how many words that name has. It must become one token, because it may
/// contain keywords, as `exactly once and in order` does.
fn property_name(words: &[&str]) -> Option<(Id, usize)> {
    PROPERTIES.iter().find_map(|row| {
        let name = row.name.split(' ').filter(|word| !is_copula(word));
        let here = words.get(..name.clone().count())?;
        let matches = name.zip(here).all(|(a, b)| a.eq_ignore_ascii_case(b));
        matches.then_some((row.id, here.len()))
    })
}
