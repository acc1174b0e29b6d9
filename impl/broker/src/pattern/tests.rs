//! The dialect and the limits. Expected results of the dialect are those of RE2/J 1.8, which Kafka 4.4 ships.

use super::error::PatternError;
use super::matcher::{Budget, Pattern};

fn matches(pattern: &str, text: &str) -> Result<bool, PatternError> {
    Pattern::new(pattern)?.matches(text, &mut Budget::default())
}

/// A pattern, a text that it matches, and one that it does not.
const VALID: &[(&str, &str, &str)] = &[
    ("a|ab", "ab", "abc"),
    ("a+?", "aa", "ba"),
    (r"\Qa.b\E.*", "a.bc", "axbc"),
    (r"\Qab\E+", "abb", "abab"),
    (r"\Qa)", "a)", "a"),
    (r"[\w-.]+", "a-b.c", "é"),
    (r"\p{L}+", "aé", "a1"),
    (r"\P{^Greek}\pN", "α1", "a1"),
    (r"\s\D", " ٣", "\u{b}a"),
    (r"a\b.", "aé", "ab"),
    (r"\<\_\x41\x{42}\103", "<_ABC", "_ABC"),
    ("[a&&b]", "&", "c"),
    ("[[a]]", "[]", "a"),
    ("[]a-]+", "]-", "b"),
    ("[^[:^alpha:]]", "a", "1"),
    ("a{,2}", "a{,2}", "aa"),
    ("a{01}", "a{01}", "a"),
    ("a{2,3}", "aaa", "aaaa"),
    ("(a(?i)b|c)d", "Cd", "CD"),
    ("(?i)[^k]", "a", "K"),
    ("(?s:.).", "\na", "a\n"),
    (r"(?m)a$\n^b", "a\nb", "ab"),
    ("(?P<1>a)(?<n>b)", "ab", "a"),
];

#[rustfmt::skip]
const INVALID: &[&str] = &[
    "a)(b", "(a", "[a", "[]", "*", "a**", "a++", "a{2}{2}", "a{1001}", "a{2,1}", "[b-a]", r"[a-\d]", "[[:nope:]]", "\\",
    r"(a)\1", r"\Z", r"\E", r"\x4", r"\x{110000}", r"\p{Alpha}", r"\p{greek}", "(?x)a", "(?i-)", "(?=a)", "(?<!a)",
    "(?<n>a)(?<n>b)",
];

#[test]
fn the_dialect_is_re2j() {
    for (pattern, matched, unmatched) in VALID {
        assert_eq!(matches(pattern, matched), Ok(true), "{pattern}");
        assert_eq!(matches(pattern, unmatched), Ok(false), "{pattern}");
    }
    for pattern in INVALID {
        let result = matches(pattern, "");
        assert!(
            matches!(result, Err(PatternError::Syntax { .. })),
            "{pattern}: {result:?}"
        );
    }
}

#[test]
fn patterns_past_a_limit_are_rejected() {
    let nested = |depth| "(b|a".repeat(depth) + &")*".repeat(depth);
    assert_eq!(matches(&nested(32), "aab"), Ok(true));
    for (pattern, error) in [
        ("a".repeat(32_768), PatternError::TooLong),
        (nested(33), PatternError::TooDeep),
        (format!("a{}", "*(?i)".repeat(5000)), PatternError::TooDeep),
        ("((a{1000}){1000}){1000}".to_owned(), PatternError::TooLarge),
        (r"\pL".repeat(10_000), PatternError::TooLarge),
        (r"(?i)\p{Any}".repeat(2000), PatternError::TooLarge),
    ] {
        assert_eq!(matches(&pattern, ""), Err(error), "{pattern:.30}");
    }
}

#[test]
fn nested_repetitions_match_a_thousand_names_within_one_budget() {
    for pattern in ["(?:.*){1000}x", "(?:(?:.?){1000}){5}x"] {
        let (mut compiled, mut budget) = (Pattern::new(pattern).unwrap(), Budget::default());
        for number in 0..1000 {
            assert_eq!(
                compiled.matches(&format!("topic-{number}"), &mut budget),
                Ok(false)
            );
        }
        assert_eq!(compiled.matches("topic-x", &mut budget), Ok(true));
    }
}

#[test]
fn a_pattern_with_exponentially_many_states_exhausts_the_budget() {
    let (mut pattern, mut budget) = (Pattern::new(".*1.{200}").unwrap(), Budget::default());
    let mut texts = (0..1000_u64).map(|it| format!("{:b}", it.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
    let error = texts.find_map(|text| pattern.matches(&text, &mut budget).err());
    assert_eq!(error, Some(PatternError::BudgetExhausted));
}

/// Every prefix of a sample, followed by a suffix of another: none panics, and each matches itself when quoted.
#[test]
fn spliced_patterns_are_parsed_or_rejected() {
    let valid = VALID.iter().flat_map(|it| [it.0, it.1]);
    let cuts = |text: &'static str| text.char_indices().map(|(at, _)| text.split_at(at));
    let cuts: Vec<_> = valid
        .chain(INVALID.iter().copied())
        .flat_map(cuts)
        .collect();
    for (index, (prefix, _)) in cuts.iter().enumerate() {
        for (_, suffix) in cuts.iter().skip(index % 41).step_by(41) {
            let pattern = format!("{prefix}{suffix}");
            if let Err(error) = matches(&pattern, "aé") {
                assert!(
                    matches!(error, PatternError::Syntax { at, .. } if at <= pattern.len()),
                    "{pattern}"
                );
            }
            let quoted = format!(r"\Q{}\E", pattern.replace(r"\E", r"\E\\E\Q"));
            assert_eq!(matches(&quoted, &pattern), Ok(true), "{quoted}");
        }
    }
}
