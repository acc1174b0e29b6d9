//! The query tokenizer: multi-word phrases and ignored words.

use super::condition::{Fate, OTHER_FAULTS, Stage};
use super::observable::Observable;
use super::term::MetadataField;
use crate::{cluster, connections, consumer_group, journal, offsets, replicas, shards};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::{Id, NAMES, PROPERTIES};
use fencepost_spec::system::Fault;
use fencepost_spec::system::System;
use fencepost_spec::trace::vocabulary::VERBS;

/// Phrases that form one token, as users write them and as printed traces show them.
const PHRASES: &[(&[&str], &str)] = &[
    (&["last", "stable", "offset"], "last_stable_offset"),
    (&["lso"], "last_stable_offset"),
    (&["high", "watermark"], "high_watermark"),
    (&["hw"], "high_watermark"),
    (&["log", "end"], "log_end"),
    (&["committed", "offset"], "committed_offset"),
    (&["commit", "marker"], "commit_marker"),
    (&["abort", "marker"], "abort_marker"),
    (&["open", "transaction"], "open_transaction"),
    (&["in", "the", "end"], "in_the_end"),
    (&["for", "ever"], "forever"),
    (&["commit", "requested"], "commitasked"),
    (&["abort", "requested"], "abortasked"),
    (&["commit", "acknowledged"], "committold"),
    (&["abort", "acknowledged"], "aborttold"),
    (&["definite", "error"], "errortold"),
    (&["outcome", "unknown"], "unknown"),
    (&["its"], "it"),
    (&["asked", "to", "commit"], "commitasked"),
    (&["asked", "to", "abort"], "abortasked"),
    (&["told", "committed"], "committold"),
    (&["told", "it", "committed"], "committold"),
    (&["told", "aborted"], "aborttold"),
    (&["told", "it", "aborted"], "aborttold"),
    (&["told", "an", "error"], "errortold"),
    (&["told", "nothing", "certain"], "unknown"),
    (&["passed", "by"], "passed"),
    (&["record"], "data"),
    (&["producerepoch"], "epoch"),
    (&["timed", "out"], "timed_out"),
    (&["times", "out"], "timed_out"),
    (&["violated"], "broken"),
    (&["consumer"], "reader"),
    (&["skipped"], "passed"),
    (&["occurred"], "happened"),
    (&["returns"], "returned"),
    (&["gets"], "returned"),
    (&["got"], "returned"),
    (&["receives"], "returned"),
    (&["received"], "returned"),
    (&["rejected"], "answered"),
    (&["fails"], "answered"),
    (&["failed"], "answered"),
    (&["responds"], "answered"),
];

/// Filler words, which are ignored.
const SILENT: &[&str] = &[
    "a",
    "an",
    "the",
    "was",
    "were",
    "is",
    "has",
    "have",
    "had",
    "been",
    "of",
    "from",
    "by",
    "that",
    "state",
    "phase",
    "transaction",
    "log",
    "with",
];

/// The keywords that are in no other list.
const OTHERS: &[&str] = &[
    "p0",
    "p1",
    "P",
    "Q",
    "P0",
    "Q0",
    "id",
    "it",
    "application",
    "reader",
    "reader/0",
    "coordinator/0",
    "partition",
    "producer",
    "group",
    "generation",
    "position",
    "epoch",
    "data",
    "passed",
    "returned",
    "broken",
    "answered",
    "happened",
    "and",
    "or",
    "not",
    "ever",
    "never",
    "always",
    "forever",
    "end",
];

/// Common words that are not keywords, each with a query that expresses it.
const MEANT: &[(&[&str], &str)] = &[
    (
        &["lost", "lose"],
        "P0's commit is acknowledged and a consumer skipped P0",
    ),
    (
        &["hangs", "hanging", "stuck", "blocked"],
        "p0 has an open transaction forever",
    ),
    (
        &[
            "twice",
            "duplicate",
            "duplicated",
            "duplicates",
            "reordered",
        ],
        "S6 violated",
    ),
    (&["timed_out"], "timer happened"),
    (&["fenced"], "P receives PRODUCER_FENCED"),
    (&["REQUEST_TIMED_OUT"], "REQUEST_TIMED_OUT happened"),
    (&["MESSAGE_TOO_LARGE"], "MESSAGE_TOO_LARGE happened"),
    (&["KAFKA_STORAGE_ERROR"], "KAFKA_STORAGE_ERROR happened"),
    (&["UNKNOWN_TOPIC_ID"], "UNKNOWN_TOPIC_ID happened"),
];

/// The query to suggest for a word that is not a keyword.
pub(super) fn meant(word: &str) -> Option<&'static str> {
    let is_it = |words: &[&str]| words.iter().any(|it| it.eq_ignore_ascii_case(word));
    let found = MEANT.iter().find(|(words, _)| is_it(words));
    found.map(|(_, condition)| *condition)
}

/// Every word that `happened` may follow: the verbs of traces, and the names of faults in scenarios and bounds.
pub(super) fn events() -> impl Iterator<Item = &'static str> {
    let of_models = [
        System::WORDS,
        journal::Node::WORDS,
        cluster::Cluster::WORDS,
        shards::Shards::WORDS,
        replicas::Replicas::WORDS,
        offsets::Group::WORDS,
        consumer_group::ConsumerGroup::WORDS,
        connections::Connections::WORDS,
    ];
    let verbs = VERBS.iter().map(|verb| verb.word);
    verbs
        .chain(Fault::ALL.iter().map(|fault| fault.name()))
        .chain(OTHER_FAULTS)
        .chain(of_models.into_iter().flatten().copied())
}

/// Every word that is valid in a query.
pub(super) fn known() -> Vec<String> {
    let mut known: Vec<String> = OTHERS
        .iter()
        .chain(SILENT)
        .map(|word| (*word).to_owned())
        .collect();
    known.extend(
        PHRASES
            .iter()
            .flat_map(|(words, _)| words.iter().map(|word| (*word).to_owned())),
    );
    known.extend(PHRASES.iter().map(|(_, one)| (*one).to_owned()));
    known.extend(
        TransactionState::ALL
            .iter()
            .map(|state| format!("{state:?}")),
    );
    known.extend(Stage::ALL.iter().map(|stage| format!("{stage:?}")));
    known.extend(ErrorCode::ALL.iter().map(|error| error.name().to_owned()));
    known.extend(events().map(str::to_owned));
    known.extend(NAMES.iter().map(|name| (*name).to_owned()));
    known.extend(MetadataField::ALL.map(|field| format!("{field:?}")));
    known
}

/// A token as a user writes it: `committold` is `commit acknowledged`.
pub(super) fn spelled(token: &str) -> String {
    let phrase = PHRASES
        .iter()
        .find(|(words, one)| words.len() > 1 && *one == token);
    phrase.map_or_else(|| token.to_owned(), |(words, _)| words.join(" "))
}

/// Tokenizes a query: splits off operators, joins phrases and drops filler words. Names keep their case: `P0` is a
/// transaction, `p0` a partition.
pub(super) fn words(text: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut before = ' ';
    for letter in text.replace("'s ", " ").chars() {
        let sign = |c: char| "<>=!".contains(c);
        let alone = "(),".contains(letter) || "(),".contains(before);
        if alone || sign(letter) != sign(before) {
            spaced.push(' ');
        }
        spaced.push(letter);
        before = letter;
    }
    let all: Vec<_> = spaced
        .split_whitespace()
        .filter(|it| !is_copula(it))
        .collect();
    let (mut words, mut at) = (Vec::new(), 0);
    while let Some(word) = all.get(at) {
        if let Some((id, length)) = property_name(&all[at..]) {
            words.push(id.name().to_owned());
            at += length;
            continue;
        }
        let begins = |(phrase, _): &&(&[&str], &str)| {
            let here = all[at..].iter().take(phrase.len());
            here.len() == phrase.len() && here.zip(*phrase).all(|(a, b)| a.eq_ignore_ascii_case(b))
        };
        if let Some((phrase, one)) = PHRASES.iter().find(begins) {
            words.push((*one).to_owned());
            at += phrase.len();
            continue;
        }
        if !SILENT
            .iter()
            .any(|silent| word.eq_ignore_ascii_case(silent))
        {
            words.push((*word).to_owned());
        }
        at += 1;
    }
    words
}

/// A copula may stand within a phrase: `commit is acknowledged`.
fn is_copula(word: &str) -> bool {
    ["is", "was"].iter().any(|it| word.eq_ignore_ascii_case(it))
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

/// Parses a transaction outcome, also as JSON traces spell it: `CommitAcknowledged`.
pub(super) fn fate(word: &str) -> Option<Fate> {
    Some(match word.to_ascii_lowercase().as_str() {
        "commitasked" => Fate::CommitRequested,
        "abortasked" => Fate::AbortRequested,
        "committold" => Fate::Committed,
        "aborttold" => Fate::Aborted,
        "errortold" => Fate::Refused,
        "unknown" => Fate::Unknown,
        _ => return None,
    })
}

/// The keywords, phrases and filler words that the manual must list.
#[cfg(test)]
pub(super) fn documented() -> Vec<String> {
    let phrases = PHRASES.iter().map(|(words, _)| words.join(" "));
    let is_name = |word: &str| word == "Q" || word.ends_with(char::is_numeric);
    let words = SILENT.iter().chain(OTHERS).filter(|it| !is_name(it));
    phrases.chain(words.map(|it| it.to_string())).collect()
}
