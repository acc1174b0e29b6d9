//! Handwritten histories: a valid one, and one for each violation.

use std::time::Duration;

use super::check;
use crate::history::Property::{self, *};
use crate::history::{Event, Kind, Polled, Sent, Txn, What};

const IN: &str = "in-0";
const OUT: &str = "out-0";

/// A record: its offset and its value.
type Record = (i64, u64);

#[derive(Default)]
struct HistoryBuilder(Vec<Event>);

fn polled(key: &str, records: &[Record]) -> Polled {
    [(key.to_owned(), records.to_vec())].into()
}

impl HistoryBuilder {
    fn event(mut self, process: u32, kind: Kind, what: What) -> Self {
        self.0.push(Event {
            time: Duration::from_secs(self.0.len() as u64),
            process: Some(process),
            kind,
            what,
        });
        self
    }

    fn txn(self, process: u32, end: Kind, txn: Txn) -> Self {
        let begun = What::Txn(txn.clone());
        self.event(process, Kind::Invoke, begun)
            .event(process, end, What::Txn(txn))
    }

    /// A transaction that sends these records to `in-0`.
    fn sends(self, process: u32, end: Kind, records: &[Record]) -> Self {
        let sent = sent(IN, records);
        let txn = Txn {
            sent,
            ..Txn::default()
        };
        self.txn(process, end, txn)
    }

    /// A transaction that reads some records of `in-0`, commits the offset after the last, and writes one to `out-0`.
    fn processes(self, process: u32, end: Kind, records: &[Record], out: Record) -> Self {
        let offset = records.last().map_or(0, |(offset, _)| offset + 1);
        let txn = Txn {
            polled: polled(IN, records),
            sent: sent(OUT, &[out]),
            offsets: [(IN.to_owned(), offset)].into(),
        };
        self.txn(process, end, txn)
    }

    fn reads(self, process: u32, key: &str, records: &[Record]) -> Self {
        self.event(process, Kind::Ok, What::Poll(polled(key, records)))
    }

    fn assigned(self, process: u32, offset: i64) -> Self {
        let assign = |offsets| What::Assign {
            offsets,
            is_committed: true,
        };
        self.event(process, Kind::Invoke, assign([].into())).event(
            process,
            Kind::Ok,
            assign([(IN.to_owned(), offset)].into()),
        )
    }

    #[track_caller]
    fn shows(self, properties: &[Property]) {
        let found = check(&self.0);
        let mut shown: Vec<Property> = found.iter().map(|it| it.property).collect();
        shown.dedup();
        assert_eq!(shown, properties, "{found:#?}");
    }
}

fn sent(key: &str, records: &[Record]) -> Vec<Sent> {
    let sent = records.iter().map(|(offset, value)| Sent {
        key: key.to_owned(),
        value: *value,
        offset: Some(*offset),
    });
    sent.collect()
}

/// Two transactions whose records are read: those at 0 and 1, and at 3; 2 is a marker.
fn good() -> HistoryBuilder {
    HistoryBuilder::default()
        .sends(1, Kind::Ok, &[(0, 10), (1, 11)])
        .sends(1, Kind::Ok, &[(3, 12)])
        .reads(9, IN, &[(0, 10), (1, 11)])
        .reads(9, IN, &[(3, 12)])
}

#[test]
fn a_valid_history_has_no_violation() {
    good().shows(&[]);
    good()
        .assigned(2, 0)
        .processes(2, Kind::Ok, &[(0, 10), (1, 11)], (0, 20))
        .processes(2, Kind::Fail, &[(3, 12)], (2, 21))
        .assigned(3, 2)
        .processes(3, Kind::Ok, &[(3, 12)], (4, 22))
        .reads(9, OUT, &[(0, 20), (4, 22)])
        .assigned(4, 4)
        .shows(&[]);
}

#[test]
fn a_transaction_with_an_unknown_outcome_must_still_be_atomic() {
    let unseen = good().sends(2, Kind::Info, &[(5, 13), (6, 14)]);
    unseen.shows(&[]);
    let seen = good().sends(2, Kind::Info, &[(5, 13), (6, 14)]);
    seen.reads(9, IN, &[(6, 14)]).shows(&[LostWrite]);
}

#[test]
fn a_missing_committed_record_is_a_lost_write() {
    good()
        .sends(2, Kind::Ok, &[(5, 13)])
        .sends(2, Kind::Ok, &[(7, 14)])
        .reads(9, IN, &[(7, 14)])
        .shows(&[LostWrite]);
}

#[test]
fn a_record_that_one_consumer_skips_is_a_lost_write() {
    good().reads(8, IN, &[(0, 10), (3, 12)]).shows(&[LostWrite]);
}

#[test]
fn an_unconsumed_committed_record_is_an_unseen_message() {
    good()
        .sends(2, Kind::Ok, &[(5, 13)])
        .shows(&[UnseenMessage]);
}

#[test]
fn consuming_an_aborted_or_unsent_record_is_an_aborted_read() {
    let aborted = good().sends(2, Kind::Fail, &[(5, 13)]);
    aborted.reads(9, IN, &[(5, 13)]).shows(&[AbortedRead]);
    good().reads(9, IN, &[(5, 13)]).shows(&[AbortedRead]);
}

#[test]
fn a_record_at_two_offsets_is_a_duplicate() {
    good().reads(9, IN, &[(4, 12)]).shows(&[Duplicate]);
}

#[test]
fn records_out_of_send_order_are_reordered() {
    good()
        .sends(2, Kind::Ok, &[(6, 13), (5, 14)])
        .reads(9, IN, &[(5, 14), (6, 13)])
        .shows(&[Reordered]);
}

#[test]
fn a_consumer_position_that_decreases_is_reordered() {
    good().reads(9, IN, &[(1, 11)]).shows(&[Reordered]);
}

#[test]
fn two_records_at_one_offset_are_an_inconsistent_offset() {
    good()
        .sends(2, Kind::Ok, &[(5, 13)])
        .sends(3, Kind::Fail, &[(5, 14)])
        .reads(9, IN, &[(5, 13)])
        .shows(&[InconsistentOffset]);
}

#[test]
fn a_record_processed_twice_is_a_duplicate() {
    good()
        .assigned(2, 0)
        .processes(2, Kind::Ok, &[(0, 10), (1, 11)], (0, 20))
        .assigned(3, 2)
        .processes(3, Kind::Ok, &[(3, 12)], (2, 21))
        .event(
            4,
            Kind::Ok,
            What::Assign {
                offsets: [(IN.to_owned(), 3)].into(),
                is_committed: false,
            },
        )
        .processes(4, Kind::Ok, &[(3, 12)], (4, 22))
        .reads(9, OUT, &[(0, 20), (2, 21), (4, 22)])
        .shows(&[Duplicate]);
}

#[test]
fn an_unprocessed_record_below_the_committed_offset_is_a_lost_write() {
    good()
        .event(
            3,
            Kind::Ok,
            What::Assign {
                offsets: [(IN.to_owned(), 3)].into(),
                is_committed: false,
            },
        )
        .processes(3, Kind::Ok, &[(3, 12)], (0, 21))
        .reads(9, OUT, &[(0, 21)])
        .shows(&[LostWrite]);
}

#[test]
fn resuming_below_the_committed_offset_is_a_violation() {
    let once = good().assigned(2, 0);
    let once = once.processes(2, Kind::Ok, &[(0, 10), (1, 11), (3, 12)], (0, 20));
    let once = once.reads(9, OUT, &[(0, 20)]);
    once.assigned(3, 0).shows(&[OffsetWentBack]);
}

#[test]
fn resuming_at_an_aborted_offset_is_an_aborted_read() {
    good()
        .assigned(2, 0)
        .processes(2, Kind::Fail, &[(0, 10), (1, 11)], (0, 20))
        .assigned(3, 2)
        .shows(&[AbortedRead]);
}

#[test]
fn a_decreasing_offset_fetch_result_is_a_violation() {
    good()
        .assigned(2, 0)
        .processes(2, Kind::Ok, &[(0, 10), (1, 11), (3, 12)], (0, 20))
        .reads(9, OUT, &[(0, 20)])
        .assigned(8, 4)
        .assigned(8, 4)
        .shows(&[]);
    let unknown = good().assigned(2, 0);
    let unknown = unknown.processes(2, Kind::Info, &[(0, 10), (1, 11), (3, 12)], (0, 20));
    let unknown = unknown.reads(9, OUT, &[(0, 20)]);
    unknown
        .assigned(8, 4)
        .assigned(8, 0)
        .shows(&[OffsetWentBack]);
}

#[test]
fn a_reused_leader_epoch_is_a_violation() {
    let start = |leader_epoch| What::Start { leader_epoch };
    let once = good().event(0, Kind::Info, start(1));
    let twice = once.event(0, Kind::Info, start(2));
    twice
        .event(0, Kind::Info, start(2))
        .shows(&[LeaderEpochReused]);
}

#[test]
fn a_producer_id_and_epoch_issued_twice_is_a_violation() {
    let given = || What::Init {
        producer_id: 7,
        epoch: 0,
    };
    let once = good().event(2, Kind::Ok, given());
    once.event(3, Kind::Ok, given())
        .shows(&[IdentityGivenTwice]);
}
