//! Parses the fixed phrases of a [`Fact`], and guesses the one that was meant.

use super::ParseError;
use super::tokens::{FILLERS, KEYWORDS, is_filler};
use crate::condition::events;
use crate::condition::examples::EXAMPLES;
use crate::condition::tree::*;
use crate::error_code::ErrorCode;
use crate::protocol::fault::Fault;
use crate::protocol::property_id::{Id, PROPERTIES};
use crate::spelling::nearest;
use crate::types::{PartitionIndex, ProducerIndex};

/// The requests that have responses, by their trace keywords.
pub(in crate::condition) const REQUESTS: [&str; 9] = [
    "init_producer_id",
    "add_partitions_to_txn",
    "add_offsets_to_txn",
    "end_txn",
    "produce",
    "write_txn_markers",
    "txn_offset_commit",
    "offset_fetch",
    "verify_partition",
];

/// Phrases that form one token, as users write them and as printed traces show them.
const PHRASES: &[(&[&str], &str)] = &[
    (&["commit", "marker"], "commit_marker"),
    (&["abort", "marker"], "abort_marker"),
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

/// The keywords that are in no other list.
#[rustfmt::skip]
const OTHERS: &[&str] = &[
    "p0", "p1", "P", "Q", "P0", "Q0", "id", "it", "application", "reader", "reader/0", "coordinator/0", "partition", "producer", "group",
    "data", "passed", "returned", "broken", "answered", "happened",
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
    (
        &["all", "for", "forall", "each"],
        "every x in producers: x Done",
    ),
    (&["exists", "any"], "some x in producers: x Done"),
    (&["timed_out"], "timer happened"),
    (&["fenced"], "P receives PRODUCER_FENCED"),
    (&["REQUEST_TIMED_OUT"], "REQUEST_TIMED_OUT happened"),
    (&["MESSAGE_TOO_LARGE"], "MESSAGE_TOO_LARGE happened"),
    (&["KAFKA_STORAGE_ERROR"], "KAFKA_STORAGE_ERROR happened"),
    (&["UNKNOWN_TOPIC_ID"], "UNKNOWN_TOPIC_ID happened"),
];

/// The query to suggest for a word that is not a keyword.
fn meant(word: &str) -> Option<&'static str> {
    let is_it = |words: &[&str]| words.iter().any(|it| it.eq_ignore_ascii_case(word));
    let found = MEANT.iter().find(|(words, _)| is_it(words));
    found.map(|(_, condition)| *condition)
}

/// The fact that these words state.
pub(super) fn parse(words: &[String]) -> Option<Fact> {
    fact(&Vec::from_iter(tokens(words).iter().map(String::as_str)))
}

fn fact(words: &[&str]) -> Option<Fact> {
    Some(match *words {
        [id, "broken"] => Fact::Violated(Id::parse(id)?),
        // The exception is an event too.
        [id, "happened"] if Id::parse(id) == Some(Id::S15) => Fact::Violated(Id::S15),
        [what, "happened"] => {
            Fact::Happened(events::all().find(|event| event.eq_ignore_ascii_case(what))?)
        }
        ["timed_out"] => Fact::Happened(Fault::Timer.name()),
        ["answered", error] | ["producer", "answered" | "returned", error] => {
            Fact::Response(None, None, error_code(error)?)
        }
        [who, "answered" | "returned", error] if consumer(who).is_none() => match producer(who) {
            Some(who) => Fact::Response(Some(who), None, error_code(error)?),
            None => Fact::Response(None, Some(request(who)?), error_code(error)?),
        },
        [who, what, "answered" | "returned", error] => Fact::Response(
            Some(producer(who)?),
            Some(request(what)?),
            error_code(error)?,
        ),
        ["application", outcome] => Fact::Outcome(Txn::It, fate(outcome)?),
        // `P transaction P0: commit acknowledged`, as in printed traces.
        [who, which, outcome] if producer(who).is_some() && which.starts_with(who) => {
            Fact::Outcome(txn(which)?, fate(outcome)?)
        }
        [who, "passed", which] => Fact::Skipped(consumer(who)?, txn(which)?),
        [who, "returned", which] => Fact::Received(consumer(who)?, txn(which)?),
        [who, what, which] => Fact::Holds(partition(who)?, kind(what)?, Some(txn(which)?)),
        [who, what] => match txn(who) {
            Some(which) => Fact::Outcome(which, fate(what)?),
            None => Fact::Holds(partition(who)?, kind(what)?, None),
        },
        _ => return None,
    })
}

/// Joins the words of each phrase into one token, and drops filler words.
fn tokens(mut words: &[String]) -> Vec<String> {
    let mut tokens = Vec::new();
    while let [word, rest @ ..] = words {
        let begins = |(phrase, _): &&(&[&str], &str)| {
            let here = words.get(..phrase.len()).unwrap_or_default();
            !here.is_empty()
                && here
                    .iter()
                    .zip(*phrase)
                    .all(|(a, b)| a.eq_ignore_ascii_case(b))
        };
        if let Some((phrase, token)) = PHRASES.iter().find(begins) {
            tokens.push((*token).to_owned());
            words = &words[phrase.len()..];
            continue;
        }
        // Printed traces have a colon after a transaction.
        if !is_filler(word) && word != ":" {
            tokens.push(word.clone());
        }
        words = rest;
    }
    tokens
}

fn error_code(word: &str) -> Option<ErrorCode> {
    let is_it = |error: &&ErrorCode| error.name().eq_ignore_ascii_case(word);
    ErrorCode::ALL.iter().find(is_it).copied()
}

/// Accepts a request's trace keyword or its Kafka name, such as `EndTxn`.
fn request(word: &str) -> Option<&'static str> {
    let plain = |word: &str| word.replace('_', "").to_ascii_lowercase();
    REQUESTS
        .into_iter()
        .find(|known| plain(known) == plain(word))
}

pub(super) fn producer(word: &str) -> Option<ProducerIndex> {
    (0..4).map(ProducerIndex).find(|it| it.to_string() == word)
}

pub(super) fn txn(word: &str) -> Option<Txn> {
    if word.eq_ignore_ascii_case("it") {
        return Some(Txn::It);
    }
    let (who, number) = word.split_at_checked(1)?;
    let number = number.parse().ok().filter(|n| *n < 3)?;
    producer(who).map(|who| Txn::Of(who, number))
}

/// `p0`, or any one.
fn partition(word: &str) -> Option<Option<PartitionIndex>> {
    if word.eq_ignore_ascii_case("partition") {
        return Some(None);
    }
    let index = word.strip_prefix('p')?.parse().ok()?;
    Some(Some(PartitionIndex(index)))
}

/// `reader/0`, or any one.
fn consumer(word: &str) -> Option<Option<u8>> {
    if word.eq_ignore_ascii_case("reader") {
        return Some(None);
    }
    word.strip_prefix("reader/")?.parse().ok().map(Some)
}

fn kind(word: &str) -> Option<Kind> {
    Some(match word.to_ascii_lowercase().as_str() {
        "data" => Kind::Data,
        "commit_marker" => Kind::CommitMarker,
        "abort_marker" => Kind::AbortMarker,
        _ => return None,
    })
}

/// Parses a transaction outcome, also as JSON traces spell it: `CommitAcknowledged`.
fn fate(word: &str) -> Option<Fate> {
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

/// Every word that is valid in a phrase.
fn known() -> Vec<&'static str> {
    let mut known = [OTHERS, FILLERS, KEYWORDS].concat();
    known.extend(PHRASES.iter().flat_map(|(words, _)| *words));
    known.extend(PHRASES.iter().map(|(_, token)| *token));
    known.extend(ErrorCode::ALL.iter().map(|error| error.name()));
    known.extend(events::all());
    known.extend(PROPERTIES.iter().map(|row| row.id.name()));
    known
}

/// Reports the unknown word or, if every word is known, a similar valid condition.
pub(super) fn unknown(words: &[String]) -> ParseError {
    let known = known();
    let is_known = |word: &str| {
        word.parse::<i32>().is_ok()
            || txn(word).is_some()
            || partition(word).is_some()
            || consumer(word).is_some()
            || request(word).is_some()
            || known.iter().any(|it| it.eq_ignore_ascii_case(word))
    };
    let text = words.join(" ");
    let near = nearest(&text, EXAMPLES.iter().map(|example| example.asks));
    ParseError {
        what: match words.iter().find(|word| !is_known(word)) {
            Some(word) => format!("unknown word `{word}`"),
            None if tokens(words).is_empty() => "a condition is missing".to_owned(),
            None => format!("`{text}` is not a condition"),
        },
        expected: format!(
            "a condition as in `{}` (`find --list` shows every form)",
            near.first().unwrap_or(&"id 0 CompleteCommit")
        ),
    }
}

/// The condition that was probably meant: a known paraphrase, or the same words with one of them corrected.
pub(super) fn guess(words: &[String]) -> Option<Condition> {
    /// No fact has more words.
    const LONGEST_FACT: usize = 12;
    let tokens = tokens(words);
    let tokens = &Vec::from_iter(tokens.iter().map(String::as_str))[..];
    if let Some(meant) = tokens.iter().find_map(|token| meant(token)) {
        return meant.parse().ok();
    }
    if let [error, "happened"] = tokens
        && let Ok(meant) = format!("P gets {error}").parse()
    {
        return Some(meant);
    }
    let known = known();
    let corrections = |token: &str| {
        if producer(token).is_some() {
            return vec![format!("{token}0")];
        }
        let near = nearest(token, known.iter().copied());
        // `nearest` returns every word if none is near.
        let is_typo = near.len() <= 3 && !near.contains(&token);
        near.into_iter()
            .filter(|_| is_typo)
            .map(str::to_owned)
            .collect()
    };
    (0..tokens.len().min(LONGEST_FACT)).find_map(|at| {
        corrections(tokens[at]).iter().find_map(|correction| {
            let mut corrected = tokens.to_vec();
            corrected[at] = correction;
            parse(&Vec::from_iter(corrected.into_iter().map(str::to_owned))).map(Condition::Is)
        })
    })
}

/// The keywords, phrases and filler words that the manual must list.
#[doc(hidden)]
pub fn documented_words() -> Vec<String> {
    let phrases = PHRASES.iter().map(|(words, _)| words.join(" "));
    let is_name = |word: &str| word == "Q" || word.ends_with(char::is_numeric);
    let words = [FILLERS, KEYWORDS, OTHERS, &REQUESTS].concat();
    let words = words.into_iter().filter(|it| !is_name(it));
    phrases.chain(words.map(str::to_owned)).collect()
}
