//! Converts producer outcomes and consumed records to a history for the simulator's checker.

use std::collections::BTreeSet;
use std::time::Duration;

use fencepost_simulation::history::{Event, Kind, Polled, Sent, Txn, Value, What};

use super::unmarked::Transaction;

pub(super) const PARTITIONS: usize = 3;
pub(super) const PRODUCERS: [&str; 2] = ["a", "b"];

/// The records of a transaction in each partition.
const RECORDS: usize = 2;
/// Processes from here on are consumers.
const READERS: u32 = 100;

/// Unordered events with Unix timestamps in milliseconds.
#[derive(Debug, Default)]
pub struct History {
    events: Vec<(u64, Event)>,
    left_out: BTreeSet<Transaction>,
}

impl History {
    /// A history that omits these transactions.
    #[must_use]
    pub fn without(left_out: BTreeSet<Transaction>) -> Self {
        Self {
            left_out,
            ..Self::default()
        }
    }

    fn leaves_out(&self, producer: &str, transaction: u64) -> bool {
        self.left_out.contains(&(producer.to_owned(), transaction))
    }

    fn push(&mut self, time: u64, process: Option<u32>, kind: Kind, what: What) {
        let event = Event {
            time: Duration::ZERO,
            process,
            kind,
            what,
        };
        self.events.push((time, event));
    }

    /// Records an injected fault.
    pub fn fault(&mut self, time: u64, name: &str) {
        self.push(time, None, Kind::Info, What::Fault(name.to_owned()));
    }

    /// Parses a producer's output: one JSON line per transaction.
    ///
    /// # Panics
    /// If a line is malformed.
    pub fn told(&mut self, lines: &str) {
        for line in lines.lines() {
            let event: serde_json::Value = serde_json::from_str(line).expect("a JSON line");
            let number = |name: &str| event[name].as_u64().expect("a number");
            let producer = event["producer"].as_str().expect("a name");
            if self.leaves_out(producer, number("transaction")) {
                continue;
            }
            let offsets = event["offsets"].as_array().expect("a list");
            let sent = |offset: &dyn Fn(usize) -> Option<i64>| Txn {
                sent: (0..PARTITIONS * RECORDS)
                    .map(|at| Sent {
                        key: key(at % PARTITIONS),
                        value: value(
                            producer,
                            number("transaction"),
                            at / PARTITIONS,
                            at % PARTITIONS,
                        ),
                        offset: offset(at),
                    })
                    .collect(),
                ..Txn::default()
            };
            let kind = match event["outcome"].as_str() {
                Some("committed") => Kind::Ok,
                Some("aborted") => Kind::Fail,
                _ => Kind::Info,
            };
            let process = u32::try_from(place(producer)).ok();
            let begun = What::Txn(sent(&|_| None));
            self.push(number("began"), process, Kind::Invoke, begun);
            let ended = What::Txn(sent(&|at| {
                offsets.get(at).and_then(serde_json::Value::as_i64)
            }));
            self.push(number("ended"), process, kind, ended);
        }
    }

    /// Parses a consumer's output, a line `TIME PARTITION OFFSET PRODUCER TRANSACTION RECORD` each. The last one may be cut off.
    ///
    /// # Panics
    /// If a line is malformed.
    pub fn read(&mut self, reader: u32, lines: &str) {
        let whole = lines.rfind('\n').map_or("", |end| &lines[..end]);
        for line in whole.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            let [time, partition, offset, producer, transaction, record] = words[..] else {
                panic!("not a record of the load: {line}");
            };
            let number = |word: &str| word.parse::<u64>().expect("a number");
            if self.leaves_out(producer, number(transaction)) {
                continue;
            }
            let partition = number(partition) as usize;
            let record = value(
                producer,
                number(transaction),
                number(record) as usize,
                partition,
            );
            let polled: Polled = [(key(partition), vec![(number(offset) as i64, record)])].into();
            self.push(
                number(time),
                Some(READERS + reader),
                Kind::Ok,
                What::Poll(polled),
            );
        }
    }

    /// The events in time order, relative to the first.
    #[must_use]
    pub fn events(mut self) -> Vec<Event> {
        // The stable sort keeps each process's order within a millisecond.
        self.events.sort_by_key(|(time, _)| *time);
        let begin = self.events.first().map_or(0, |(time, _)| *time);
        let events = self.events.into_iter().map(|(time, event)| Event {
            time: Duration::from_millis(time - begin),
            ..event
        });
        events.collect()
    }
}

fn key(partition: usize) -> String {
    format!("load-{partition}")
}

fn place(producer: &str) -> usize {
    let known = PRODUCERS.iter().position(|it| *it == producer);
    known.expect("a producer of the load")
}

/// A number for each record, as histories have it.
fn value(producer: &str, transaction: u64, record: usize, partition: usize) -> Value {
    let records = (transaction as usize * RECORDS + record) * PARTITIONS + partition;
    (records * PRODUCERS.len() + place(producer)) as Value
}

#[cfg(test)]
mod tests {
    use fencepost_simulation::history::{Property, check};

    use super::*;

    /// A transaction that was committed at offsets 0 and 1, one that was aborted at 3 and 4, and one with an unknown outcome.
    const EVENTS: &str = r#"{"producer":"a","transaction":0,"outcome":"committed","began":10,"ended":20,"offsets":[0,0,0,1,1,1]}
{"producer":"a","transaction":1,"outcome":"aborted","began":20,"ended":30,"offsets":[3,3,3,4,4,4]}
{"producer":"a","transaction":2,"outcome":"unknown","began":40,"ended":50,"offsets":[6,null,6,null,7,null]}"#;

    /// The records of a transaction in each partition, from an offset on.
    fn records(transaction: u64, offset: usize) -> String {
        let each =
            (0..PARTITIONS).flat_map(|partition| (0..RECORDS).map(move |it| (partition, it)));
        let lines = each.map(|(partition, record)| {
            format!(
                "60 {partition} {} a {transaction} {record}\n",
                offset + record
            )
        });
        lines.collect()
    }

    fn shown(read: &str) -> Vec<Property> {
        let mut history = History::default();
        history.told(EVENTS);
        history.read(0, read);
        let mut shown: Vec<_> = check(&history.events())
            .iter()
            .map(|it| it.property)
            .collect();
        shown.dedup();
        shown
    }

    #[test]
    fn an_unknown_outcome_may_be_a_commit_or_an_abort() {
        assert_eq!(shown(&records(0, 0)), []);
        assert_eq!(shown(&(records(0, 0) + &records(2, 6))), []);
    }

    #[test]
    fn each_kind_of_violation_is_detected() {
        let committed = records(0, 0);
        let without = |record: &str| committed.replace(record, "");
        assert_eq!(shown(""), [Property::UnseenMessage]);
        assert_eq!(shown(&without("60 0 0 a 0 0\n")), [Property::LostWrite]);
        let aborted = committed.clone() + &records(1, 3);
        assert_eq!(shown(&aborted), [Property::AbortedRead]);
        let in_part = committed.clone() + "60 0 6 a 2 0\n";
        assert_eq!(shown(&in_part), [Property::UnseenMessage]);
        let twice = committed.clone() + "60 0 2 a 0 1\n";
        assert_eq!(shown(&twice), [Property::Duplicate]);
        let back = committed.clone() + "60 0 0 a 0 0\n";
        assert_eq!(shown(&back), [Property::Reordered]);
    }

    #[test]
    fn excluded_transactions_are_not_checked() {
        let read = records(0, 0) + &records(1, 3);
        let judged = |left_out: BTreeSet<Transaction>| {
            let mut history = History::without(left_out);
            history.told(EVENTS);
            history.read(0, &read);
            check(&history.events()).len()
        };
        assert_ne!(judged([].into()), 0);
        assert_eq!(judged([("a".to_owned(), 1)].into()), 0);
    }
}
