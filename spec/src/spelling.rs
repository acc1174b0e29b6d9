//! Suggestions for misspelt words.

use std::collections::BTreeSet;

/// The maximum number of suggestions.
const OFFERED: usize = 3;
/// The minimum similarity, from 0 to 1, for a suggestion.
const NEAR: f64 = 0.6;
/// The minimum similarity between a word and a substring of it.
const PART: f64 = 0.7;

/// The known words nearest to `word`, the nearest first; all of them where none is near.
pub fn nearest<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let word = word.to_lowercase();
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
    let near = ranked.iter().filter(|(like, _)| *like >= NEAR).count();
    if near > 0 {
        ranked.truncate(near.min(OFFERED));
    }
    ranked.into_iter().map(|(_, other)| other).collect()
}

/// What an error expects in place of `word`: `kind` with suggestions, or every known word where none is near.
pub(crate) fn expected<'a>(kind: &str, word: &str, known: impl Iterator<Item = &'a str>) -> String {
    let known: BTreeSet<_> = known.collect();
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
