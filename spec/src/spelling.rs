//! Suggestions for misspelt words.

use std::collections::BTreeSet;

/// The maximum number of suggestions.
const OFFERED: usize = 3;
/// The minimum similarity, from 0 to 1, for a suggestion.
const NEAR: f64 = 0.6;
/// The minimum similarity between a word and a substring of it.
const PART: f64 = 0.7;
/// An error may list a vocabulary of this size, such as the faults, but not the rules or the scenarios.
const LISTED: usize = 20;

/// Whether two names differ at most in case, and in the spaces, hyphens or underscores between their words.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    let fold = |byte: u8| match byte {
        b'-' | b'_' => b' ',
        _ => byte.to_ascii_lowercase(),
    };
    one.len() == other.len() && one.bytes().map(fold).eq(other.bytes().map(fold))
}

/// The known words with their similarity to `word`, the nearest first.
fn ranked<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Vec<(f64, &'a str)> {
    // Edit distance is quadratic, and no known word is nearly this long.
    let word = word[..word.floor_char_boundary(200)].to_lowercase();
    let likeness = |other: &str| {
        let other = other.to_lowercase();
        // A substring of a long name counts as a match.
        let long = word.len().min(other.len()) > 2;
        let part = long && (other.contains(&word) || word.contains(&other));
        let like = strsim::normalized_damerau_levenshtein(&word, &other);
        if part { like.max(PART) } else { like }
    };
    let known: BTreeSet<_> = known.collect();
    let ranked = known.into_iter().map(|other| (likeness(other), other));
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by(|(a, _), (b, _)| b.total_cmp(a));
    ranked
}

/// Offers the three known words nearest to `word`, however far they are.
#[doc(hidden)]
pub fn did_you_mean<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> String {
    let ranked = ranked(word, known).into_iter().take(OFFERED);
    let names = Vec::from_iter(ranked.map(|(_, name)| name));
    format!("did you mean `{}`?", names.join("` or `"))
}

/// The known words nearest to `word`, the nearest first; all of them where none is near.
pub fn nearest<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut ranked = ranked(word, known);
    let near = ranked.iter().filter(|(like, _)| *like >= NEAR).count();
    if near > 0 {
        ranked.truncate(near.min(OFFERED));
    }
    ranked.into_iter().map(|(_, other)| other).collect()
}

/// What an error expects in place of `word`: `kind` with suggestions, or a small vocabulary in full where none is near.
pub(crate) fn expected<'a>(kind: &str, word: &str, known: impl Iterator<Item = &'a str>) -> String {
    let known: BTreeSet<_> = known.collect();
    if known.len() > LISTED {
        return format!("{kind}; {}", did_you_mean(word, known.into_iter()));
    }
    let near = nearest(word, known.iter().copied());
    match near.len() == known.len() {
        true => near.join(" or "),
        false => format!("{kind}; did you mean `{}`?", near.join("` or `")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggestions_are_sorted_by_similarity_and_fall_back_to_all_words() {
        let near =
            |word: &str| nearest(word, ["commit", "abort", "committed", "state"].into_iter());
        assert_eq!(near("comit"), ["commit"]);
        assert_eq!(near("committ"), ["commit", "committed"]);
        assert_eq!(near("abotr"), ["abort"]);
        assert_eq!(near("zzzzzz").len(), 4);
    }

    #[test]
    fn a_suggestion_is_not_worded_as_the_only_choice() {
        let of = |word| expected("a result", word, ["commit", "abort"].into_iter());
        assert_eq!(of("comit"), "a result; did you mean `commit`?");
        assert_eq!(of("zzzzzz"), "abort or commit");
    }
}
