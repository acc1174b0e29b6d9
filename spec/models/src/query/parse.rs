//! The query parser.

use super::condition::*;
use super::examples::EXAMPLES;
use super::term::{MetadataField, Term};
use super::tokens::{events, fate, known, meant, spelled, words};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::Id;
use fencepost_spec::spelling::nearest;
use fencepost_spec::system::Fault;
use fencepost_spec::types::{PartitionIndex, ProducerIndex};
use std::str::FromStr;
use thiserror::Error;

/// The requests that have responses, by their trace keywords.
pub(super) const REQUESTS: [&str; 9] = [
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

/// The longest condition, in bytes.
const LONGEST: usize = 16_384;

/// The maximum nesting depth of parentheses.
const DEEPEST: usize = 32;

/// A query that could not be parsed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{what}; expected {expected}")]
pub struct ParseError {
    /// What is wrong.
    pub what: String,
    /// What was expected: the nearest right words, or an example.
    pub expected: String,
}

impl FromStr for Condition {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, ParseError> {
        if text.len() > LONGEST {
            return Err(ParseError {
                what: "the condition is too long".to_owned(),
                expected: format!("at most {LONGEST} bytes"),
            });
        }
        let words = words(text);
        let mut consumer = Parser {
            words: &words,
            at: 0,
            depth: 0,
            repaired: None,
        };
        let condition = consumer.any()?;
        match consumer.peek() {
            None => match consumer.repaired {
                None => Ok(condition),
                Some(what) => Err(ParseError {
                    what,
                    expected: format!("a condition as in `{condition}`"),
                }),
            },
            Some(word) => Err(ParseError {
                what: format!("`{word}` has no matching ("),
                expected: "balanced parentheses".to_owned(),
            }),
        }
    }
}

struct Parser<'a> {
    words: &'a [String],
    at: usize,
    depth: usize,
    /// What was wrong with the first fact that was replaced by a guess, in order to suggest a whole condition.
    repaired: Option<String>,
}

impl Parser<'_> {
    fn peek(&self) -> Option<&str> {
        self.words.get(self.at).map(String::as_str)
    }

    fn takes(&mut self, wanted: &str) -> bool {
        let is_it = self
            .peek()
            .is_some_and(|word| word.eq_ignore_ascii_case(wanted));
        self.at += usize::from(is_it);
        is_it
    }

    fn any(&mut self) -> Result<Condition, ParseError> {
        let mut parts = vec![self.all()?];
        while self.takes("or") {
            parts.push(self.all()?);
        }
        Ok(one_or(parts, Condition::Any))
    }

    fn all(&mut self) -> Result<Condition, ParseError> {
        let mut parts = vec![self.part(true)?];
        loop {
            let comma = self.takes(",");
            // `, or` is the end of this list, as in a sentence.
            if self
                .peek()
                .is_some_and(|word| word.eq_ignore_ascii_case("or"))
            {
                break;
            }
            if !self.takes("and") && !comma {
                break;
            }
            parts.push(self.part(true)?);
        }
        Ok(one_or(parts, Condition::All))
    }

    /// `forever` belongs to the innermost part, except that `always X forever` and `never X forever` are about the whole run.
    fn part(&mut self, takes_suffix: bool) -> Result<Condition, ParseError> {
        self.depth += 1;
        if self.depth > DEEPEST {
            return Err(ParseError {
                what: "conditions are nested too deeply".to_owned(),
                expected: format!("at most {DEEPEST}"),
            });
        }
        let mut part = if self.takes("not") {
            Condition::Not(Box::new(self.part(takes_suffix)?))
        } else if self.takes("ever") {
            Condition::Ever(Box::new(self.part(takes_suffix)?))
        } else if self.takes("always") {
            Condition::Always(Box::new(self.part(false)?))
        } else if self.takes("never") {
            never(self.part(false)?)
        } else if self.takes("in_the_end") {
            Condition::End(Box::new(self.part(takes_suffix)?))
        } else if self.takes("(") {
            let inner = self.any()?;
            if !self.takes(")") {
                return Err(ParseError {
                    what: "a ( that is not closed".to_owned(),
                    expected: "a )".to_owned(),
                });
            }
            inner
        } else {
            self.fact()?
        };
        if takes_suffix && self.takes("forever") {
            part = Condition::End(Box::new(part));
        }
        self.depth -= 1;
        Ok(part)
    }

    fn fact(&mut self) -> Result<Condition, ParseError> {
        const ENDS: [&str; 6] = ["and", "or", ",", "(", ")", "forever"];
        let rest = &self.words[self.at..];
        let ends = |word: &String| ENDS.iter().any(|end| word.eq_ignore_ascii_case(end));
        let length = rest.iter().position(ends).unwrap_or(rest.len());
        let mut words: Vec<_> = rest[..length].iter().map(String::as_str).collect();
        self.at += length;
        let at = words
            .iter()
            .position(|word| word.eq_ignore_ascii_case("never"));
        let is_never = at.map(|at| words.remove(at)).is_some();
        let condition = match fact(&words) {
            Some(fact) => Condition::Is(fact),
            None => {
                let error = unknown(&words);
                self.repaired.get_or_insert_with(|| error.what.clone());
                guess(&words).ok_or(error)?
            }
        };
        Ok(if is_never {
            never(condition)
        } else {
            condition
        })
    }
}

/// Nothing has happened yet in the initial state, so `never` is about complete runs.
fn never(condition: Condition) -> Condition {
    let ever = Condition::Ever(Box::new(condition));
    Condition::End(Box::new(Condition::Not(Box::new(ever))))
}

fn one_or<T>(mut parts: Vec<T>, list: fn(Vec<T>) -> T) -> T {
    match parts.len() {
        1 => parts.remove(0),
        _ => list(parts),
    }
}

/// Accepts Kafka's name of a field or its spelling in traces, such as `prev_producer_id`.
fn field(word: &str) -> Option<MetadataField> {
    let word = word.replace('_', "");
    // The schema of the log record spells it out, unlike the KIPs.
    if word.eq_ignore_ascii_case("PreviousProducerId") {
        return Some(MetadataField::PrevProducerId);
    }
    let is_it = |field: &MetadataField| format!("{field:?}").eq_ignore_ascii_case(&word);
    MetadataField::ALL.into_iter().find(is_it)
}

fn fact(words: &[&str]) -> Option<Fact> {
    let sign = words.iter().position(|word| order(word).is_some());
    if let Some(at) = sign {
        let left = term(&words[..at], None)?;
        let right = term(&words[at + 1..], Some(left))?;
        return Some(Fact::Compare(left, order(words[at])?, right));
    }
    Some(match *words {
        ["id", id, state] => Fact::Id(id.parse().ok()?, transaction_state(state)?),
        [broker, "id", id, state] => {
            let broker = broker.strip_prefix("coordinator/")?.parse().ok()?;
            Fact::Cached(broker, id.parse().ok()?, transaction_state(state)?)
        }
        [id, "broken"] => Fact::Violated(Id::parse(id)?),
        // The exception is an event too.
        [id, "happened"] if Id::parse(id) == Some(Id::S15) => Fact::Violated(Id::S15),
        [what, "happened"] => {
            Fact::Happened(events().find(|event| event.eq_ignore_ascii_case(what))?)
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
            Fact::Outcome(txn(which.trim_end_matches(':'))?, fate(outcome)?)
        }
        [who, "open_transaction"] => Fact::Open(partition(who)?),
        [who, "passed", which] => Fact::Skipped(consumer(who)?, txn(which)?),
        [who, "returned", which] => Fact::Received(consumer(who)?, txn(which)?),
        [who, what, which] => Fact::Holds(partition(who)?, kind(what)?, Some(txn(which)?)),
        [who, what] => {
            if let Some(which) = txn(who) {
                return Some(Fact::Outcome(which, fate(what)?));
            }
            if let Some(partition) = partition(who) {
                return Some(Fact::Holds(partition, kind(what)?, None));
            }
            let who = if who == "producer" {
                None
            } else {
                Some(producer(who)?)
            };
            let is_it = |stage: &Stage| format!("{stage:?}").eq_ignore_ascii_case(what);
            Fact::Producer(who, Stage::ALL.into_iter().find(is_it)?)
        }
        _ => return None,
    })
}

/// Parses a numeric term. On the right of a comparison its owner may be omitted.
fn term(words: &[&str], left: Option<Term>) -> Option<Term> {
    let of = |p: PartitionIndex, what: &str| match what {
        "last_stable_offset" => Some(Term::LastStableOffset(p)),
        "high_watermark" => Some(Term::HighWatermark(p)),
        "log_end" => Some(Term::LogEnd(p)),
        _ => None,
    };
    match *words {
        [n] if n.parse::<i32>().is_ok() => n.parse().ok().map(Term::Literal),
        [what] => match left? {
            Term::LastStableOffset(p) | Term::HighWatermark(p) | Term::LogEnd(p) => of(p, what),
            Term::Logged(id, _) | Term::IdEpoch(id) => Some(Term::Logged(id, field(what)?)),
            Term::Literal(_)
            | Term::ProducerId(_)
            | Term::ProducerEpoch(_)
            | Term::Position(_)
            | Term::CommittedOffset
            | Term::Generation => None,
        },
        ["id", id, "epoch"] => id.parse().ok().map(Term::IdEpoch),
        ["id", id, name] => Some(Term::Logged(id.parse().ok()?, field(name)?)),
        ["group", "committed_offset"] => Some(Term::CommittedOffset),
        ["group", "generation"] => Some(Term::Generation),
        [who, "epoch"] => producer(who).map(Term::ProducerEpoch),
        [who, name] if field(name) == Some(MetadataField::ProducerId) => {
            producer(who).map(Term::ProducerId)
        }
        [who, "position"] => consumer(who)?.map(Term::Position),
        [who, what] => of(partition(who)??, what),
        _ => None,
    }
}

fn order(word: &str) -> Option<Order> {
    let found = Order::ALL.into_iter().find(|(sign, _)| *sign == word);
    found.map(|(_, order)| order)
}

fn transaction_state(word: &str) -> Option<TransactionState> {
    let is_it = |state: &TransactionState| format!("{state:?}").eq_ignore_ascii_case(word);
    TransactionState::ALL.into_iter().find(is_it)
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

fn producer(word: &str) -> Option<ProducerIndex> {
    (0..4).map(ProducerIndex).find(|it| it.to_string() == word)
}

fn txn(word: &str) -> Option<Txn> {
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

/// Reports the unknown word or, if every word is known, a similar valid query.
fn unknown(words: &[&str]) -> ParseError {
    let known = known();
    let is_known = |word: &str| {
        word.parse::<i32>().is_ok()
            || order(word).is_some()
            || txn(word).is_some()
            || partition(word).is_some()
            || consumer(word).is_some()
            || word.starts_with("coordinator/")
            || request(word).is_some()
            || field(word).is_some()
            || known.iter().any(|it| it.eq_ignore_ascii_case(word))
    };
    let text: Vec<_> = words.iter().map(|word| spelled(word)).collect();
    let text = text.join(" ");
    let near = nearest(&text, EXAMPLES.iter().map(|example| example.asks));
    ParseError {
        what: match words.iter().find(|word| !is_known(word)) {
            Some(word) => format!("unknown word `{word}`"),
            None if words.is_empty() => "a condition is missing".to_owned(),
            None => format!("`{text}` is not a condition"),
        },
        expected: format!(
            "a condition as in `{}` (`find --list` shows every form)",
            near.first().unwrap_or(&"id 0 CompleteCommit")
        ),
    }
}

/// The condition that was probably meant: a known paraphrase, or the same words with one of them corrected.
fn guess(tokens: &[&str]) -> Option<Condition> {
    /// No fact has more words.
    const LONGEST_FACT: usize = 12;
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
        let near = nearest(token, known.iter().map(String::as_str));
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
            let corrected = words(&corrected.join(" "));
            fact(&corrected.iter().map(String::as_str).collect::<Vec<_>>()).map(Condition::Is)
        })
    })
}
