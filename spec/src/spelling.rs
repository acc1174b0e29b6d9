//! Suggestions for misspelt words.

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

/// The distinct known words with their similarity to `word`, the nearest first.
fn ranked<'a>(word: &str, known: &mut dyn Iterator<Item = &'a str>) -> Vec<(f64, &'a str)> {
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
    let mut ranked: Vec<(f64, &str)> = Vec::new();
    for other in known {
        let like = likeness(other);
        let order = |(it, name): &(f64, &str)| like.total_cmp(it).then((*name).cmp(other));
        if let Err(at) = ranked.binary_search_by(order) {
            ranked.insert(at, (like, other));
        }
    }
    ranked
}

fn offer(ranked: &[(f64, &str)]) -> String {
    let names = Vec::from_iter(ranked.iter().take(OFFERED).map(|(_, name)| *name));
    format!("did you mean `{}`?", names.join("` or `"))
}

fn near<'a>(ranked: &[(f64, &'a str)]) -> Vec<&'a str> {
    let count = match ranked.partition_point(|(like, _)| *like >= NEAR) {
        0 => ranked.len(),
        near => near.min(OFFERED),
    };
    ranked[..count].iter().map(|(_, name)| *name).collect()
}

fn expectation(kind: &str, ranked: &[(f64, &str)]) -> String {
    if ranked.len() > LISTED {
        return format!("{kind}; {}", offer(ranked));
    }
    let near = near(ranked);
    match near.len() == ranked.len() {
        true => near.join(" or "),
        false => format!("{kind}; {}", offer(&ranked[..near.len()])),
    }
}

/// Offers the three known words nearest to `word`, however far they are.
#[doc(hidden)]
pub fn did_you_mean<'a>(word: &str, mut known: impl Iterator<Item = &'a str>) -> String {
    offer(&ranked(word, &mut known))
}

/// The known words nearest to `word`, the nearest first; all of them where none is near.
pub fn nearest<'a>(word: &str, mut known: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    near(&ranked(word, &mut known))
}

/// What an error expects in place of `word`: `kind` with suggestions, or a small vocabulary in full where none is near.
pub fn expected<'a>(kind: &str, word: &str, mut known: impl Iterator<Item = &'a str>) -> String {
    expectation(kind, &ranked(word, &mut known))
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
