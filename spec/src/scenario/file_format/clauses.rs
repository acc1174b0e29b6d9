//! Parses the values in a scenario file: a producer's script, a consumer, the initial state, and the requests to resend.

use crate::actors::consumer::Subscription;
use crate::actors::producer::{Item, Workload};
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;
use crate::rules::Client;
use crate::scenario::seed::Seed;
use crate::spelling;
use crate::syntax::request_word;

/// What is invalid, and what was expected.
pub(super) type Wrong = (String, String);

/// The clauses allowed in a producer's line.
const CLAUSES: [&str; 15] = [
    "client java",
    "client librdkafka",
    "id 0",
    "no id",
    "2 transactions",
    "send p0",
    "fetch offset",
    "poll p0",
    "commit offset",
    "rewind after abort",
    "2 in flight",
    "1 input",
    "two-phase",
    "takes over P",
    "after crash of P",
];

const REQUESTS: [RequestKind; 6] = [
    RequestKind::InitProducerId,
    RequestKind::AddPartitionsToTxn,
    RequestKind::AddOffsetsToTxn,
    RequestKind::TxnOffsetCommit,
    RequestKind::EndTxn,
    RequestKind::OffsetFetch,
];

/// The comma-separated clauses of a value.
pub(super) fn split(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|it| !it.is_empty())
}

/// `timer 2`: a fault's name and its budget, which defaults to 1.
pub(super) fn budget(clause: &str) -> (&str, &str) {
    let split = clause.rsplit_once(char::is_whitespace);
    split.map_or((clause, "1"), |(name, count)| (name.trim(), count))
}

/// A small number.
pub(super) fn number(text: &str) -> Result<u8, Wrong> {
    let wrong = |_| {
        (
            format!("`{text}` is not a number from 0 to 255"),
            "a number as in 2".to_owned(),
        )
    };
    text.trim().parse().map_err(wrong)
}

/// The value for this keyword, ignoring spacing and case.
pub(super) fn one_of<T: Copy>(value: &str, known: &[(&'static str, T)]) -> Result<T, Wrong> {
    let value = value.split_whitespace().collect::<Vec<_>>().join(" ");
    let found = known
        .iter()
        .find(|(word, _)| word.eq_ignore_ascii_case(&value));
    found.map(|(_, it)| *it).ok_or_else(|| {
        let known: Vec<_> = known.iter().map(|(word, _)| *word).collect();
        (
            format!("`{value}` is not a valid value"),
            known.join(" or "),
        )
    })
}

/// `p0`.
pub(super) fn partition(text: &str) -> Result<PartitionIndex, Wrong> {
    let digits = text.trim().strip_prefix(['p', 'P']);
    let index = digits.and_then(|digits| digits.parse().ok());
    let wrong = || {
        (
            format!("`{text}` is not a partition"),
            "a partition as in p0".to_owned(),
        )
    };
    index.map(PartitionIndex).ok_or_else(wrong)
}

/// `P` to `S`.
pub(super) fn producer(text: &str) -> Result<ProducerIndex, Wrong> {
    let names = (0..4).map(ProducerIndex);
    let found = names
        .into_iter()
        .find(|it| it.to_string().eq_ignore_ascii_case(text.trim()));
    found.ok_or_else(|| {
        (
            format!("`{text}` is not a producer"),
            "P, Q, R or S".to_owned(),
        )
    })
}

fn identity(text: &str) -> Result<Identity, Wrong> {
    let wrong = || {
        (
            format!("`{text}` is not a producer id and epoch of the model"),
            "PRODUCER_ID/EPOCH, as in 42/32764, with an id of at most 255 and an epoch of at most 32767".to_owned(),
        )
    };
    let (id, epoch) = text.split_once('/').ok_or_else(wrong)?;
    let (id, epoch) = (
        id.parse().map_err(|_| wrong())?,
        epoch.parse().map_err(|_| wrong())?,
    );
    match epoch {
        0..=i16::MAX => Ok(Identity::new(ProducerId(id), ProducerEpoch(epoch))),
        i16::MIN..0 => Err(wrong()),
    }
}

fn named_client(name: &str) -> Result<Client, Wrong> {
    let mut clients = Client::NAMED.into_iter();
    clients
        .find(|client| client.name() == Some(name))
        .ok_or_else(|| {
            (
                format!("the model has no client `{name}`"),
                "`client java`, or `client librdkafka`, which confluent-kafka is built on"
                    .to_owned(),
            )
        })
}

/// What a producer does, and with which library: `client java, id 0, 2 transactions, send p0, commit offset`.
pub(super) fn workload(value: &str) -> Result<(Workload, Client), Wrong> {
    let mut workload = Workload::sending(&[], 1);
    let mut client = Client::Flushing;
    let mut rewinds = false;
    for clause in split(value) {
        let lower = clause.to_ascii_lowercase();
        let words: Vec<_> = lower.split_whitespace().collect();
        match words.as_slice() {
            ["client", name] => client = named_client(name)?,
            ["id", id] => workload.transactional_id = Some(TransactionalId(number(id)?)),
            ["no", "id"] | ["idempotent"] => workload.transactional_id = None,
            [n, "transaction" | "transactions"] => workload.transactions = number(n)?,
            ["send", p] => workload.items.push(Item::Send(partition(p)?)),
            ["fetch", "offset"] => workload.items.push(Item::FetchOffset),
            ["poll", p] => workload.items.push(Item::Poll(partition(p)?)),
            ["commit", "offset"] => workload.items.push(Item::CommitOffset),
            ["rewind", "after", "abort"] => rewinds = true,
            [n, "in", "flight"] => workload.max_in_flight = number(n)?,
            [n, "input" | "inputs"] => workload.inputs = number(n)?,
            ["two-phase"] => workload.two_phase = true,
            ["takes", "over", p] => workload.takes_over = Some(producer(p)?),
            ["after", "crash", "of", p] => workload.starts_after_crash_of = Some(producer(p)?),
            _ => {
                let near = spelling::expected("a clause", clause, CLAUSES.into_iter());
                return Err((format!("`{clause}` is not a producer clause"), near));
            }
        }
    }
    if workload.keeps_position() {
        // A literal last `fetch offset` waits for the transaction's own offset, and stored traces rely on that. Repeated, it is no rewind.
        workload.items.push(Item::FetchOffset);
    }
    if rewinds {
        workload.items.push(Item::FetchOffset);
        if !workload.keeps_position() {
            return Err((
                "`rewind after abort` needs inputs, one `fetch offset` as the first step, and `commit offset`".to_owned(),
                "a script such as `fetch offset, send p0, commit offset, rewind after abort, 2 inputs`".to_owned(),
            ));
        }
    }
    let is_plain_transactional =
        workload.transactional_id.is_some() && !workload.two_phase && workload.takes_over.is_none();
    if client == Client::Librdkafka && !is_plain_transactional {
        return Err((
            "the model's librdkafka needs a transactional ID, and has no two-phase commit"
                .to_owned(),
            "a script such as `client librdkafka, 2 transactions, send p0`".to_owned(),
        ));
    }
    Ok((workload, client))
}

const ISOLATION_LEVELS: [(&str, IsolationLevel); 2] = [
    ("read_committed", IsolationLevel::ReadCommitted),
    ("read_uncommitted", IsolationLevel::ReadUncommitted),
];

/// A consumer that reads on its own: `p0 read_committed, 1 seek`.
pub(super) fn reader(value: &str) -> Result<Subscription, Wrong> {
    let (first, rest) = value.split_once(',').unwrap_or((value, ""));
    let (name, level) = first
        .trim()
        .split_once(char::is_whitespace)
        .unwrap_or((first, "read_committed"));
    let mut subscription = Subscription::new(partition(name)?, one_of(level, &ISOLATION_LEVELS)?);
    for clause in split(rest) {
        let lower = clause.to_ascii_lowercase();
        let [count, "seek" | "seeks"] = lower.split_whitespace().collect::<Vec<_>>()[..] else {
            return Err((
                format!("`{clause}` is not a consumer clause"),
                "a line as in `reader: p0 read_committed, 1 seek`".to_owned(),
            ));
        };
        subscription.seeks = number(count)?;
    }
    Ok(subscription)
}

/// A subscription as [`reader`] reads it.
pub(super) fn reader_line(subscription: &Subscription) -> String {
    let level = match subscription.isolation {
        IsolationLevel::ReadCommitted => "read_committed",
        IsolationLevel::ReadUncommitted => "read_uncommitted",
    };
    let line = format!("p{} {level}", subscription.partition.0);
    match subscription.seeks {
        0 => line,
        1 => format!("{line}, 1 seek"),
        seeks => format!("{line}, {seeks} seeks"),
    }
}

/// A workload as [`workload`] reads it.
pub(super) fn script(workload: &Workload, client: Client) -> String {
    let several = |n: u8, what: &str| format!("{n} {what}{}", if n == 1 { "" } else { "s" });
    let mut clauses = Vec::from_iter(client.name().map(|name| format!("client {name}")));
    clauses.push(match workload.transactional_id {
        Some(id) => format!("id {}", id.0),
        None => "no id".to_owned(),
    });
    clauses.push(several(workload.transactions, "transaction"));
    clauses.extend(workload.steps().iter().map(|item| match item {
        Item::Send(p) => format!("send p{}", p.0),
        Item::FetchOffset => "fetch offset".to_owned(),
        Item::Poll(p) => format!("poll p{}", p.0),
        Item::CommitOffset => "commit offset".to_owned(),
    }));
    if workload.keeps_position() {
        clauses.push("rewind after abort".to_owned());
    }
    if workload.max_in_flight != 1 {
        clauses.push(format!("{} in flight", workload.max_in_flight));
    }
    if workload.inputs > 0 {
        clauses.push(several(workload.inputs, "input"));
    }
    if workload.two_phase {
        clauses.push("two-phase".to_owned());
    }
    clauses.extend(workload.takes_over.map(|p| format!("takes over {p}")));
    clauses.extend(
        workload
            .starts_after_crash_of
            .map(|p| format!("after crash of {p}")),
    );
    clauses.join(", ")
}

/// Parses the initial state.
pub(super) fn start(value: &str) -> Result<Seed, Wrong> {
    let plain = value.to_ascii_lowercase().replace(',', " ");
    let words: Vec<_> = plain.split_whitespace().collect();
    let next = |n: &str| number(n).map(ProducerId);
    match words.as_slice() {
        ["fresh"] => Ok(Seed::Fresh),
        ["id", "0", "at", stored, "next", "producer", "id", n] => Ok(Seed::Logged {
            identity: identity(stored)?,
            next: next(n)?,
        }),
        ["sequence", n] => match n.parse() {
            Ok(n @ 0..) => Ok(Seed::SequenceAt(Sequence(n))),
            Ok(_) | Err(_) => Err((format!("`{n}` is not a sequence"), "0 to 2147483647".to_owned())),
        },
        ["id", "0", "ongoing", "at", ongoing, "client", client, "next", "producer", "id", n] => {
            Ok(Seed::TakenOver {
                ongoing: identity(ongoing)?,
                client: identity(client)?,
                next: next(n)?,
            })
        }
        _ => Err((
            format!("`{value}` is not an initial state"),
            "fresh; id 0 at 42/32764, next producer id 73; sequence 2147483646; or id 0 ongoing at 42/32766, \
             client 73/0, next producer id 74"
                .to_owned(),
        )),
    }
}

/// A start as [`start`] reads it; `None` for a fresh one.
pub(super) fn started(seed: Seed) -> Option<String> {
    match seed {
        Seed::Fresh => None,
        Seed::Logged { identity, next } => {
            Some(format!("id 0 at {identity}, next producer id {}", next.0))
        }
        Seed::SequenceAt(sequence) => Some(format!("sequence {}", sequence.0)),
        Seed::TakenOver {
            ongoing,
            client,
            next,
        } => Some(format!(
            "id 0 ongoing at {ongoing}, client {client}, next producer id {}",
            next.0
        )),
    }
}

/// Parses the kind of request that may be resent; `None` for all.
pub(super) fn resend(value: &str) -> Result<Option<RequestKind>, Wrong> {
    if value.eq_ignore_ascii_case("all") {
        return Ok(None);
    }
    let words = REQUESTS.map(request_word);
    let at = words
        .iter()
        .position(|word| word.eq_ignore_ascii_case(value));
    let near = || spelling::expected("a request or `all`", value, words.into_iter());
    let at = at.ok_or_else(|| (format!("no request `{value}`"), near()))?;
    Ok(Some(REQUESTS[at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_clause_makes_an_application_keep_its_position() {
        let keeps = |script: &str| workload(script).map(|(workload, _)| workload.keeps_position());
        assert_eq!(
            keeps("1 input, fetch offset, commit offset, rewind after abort"),
            Ok(true)
        );
        assert_eq!(
            keeps("1 input, fetch offset, commit offset, fetch offset"),
            Ok(false)
        );
        assert!(keeps("1 input, commit offset, rewind after abort").is_err());
    }
}
