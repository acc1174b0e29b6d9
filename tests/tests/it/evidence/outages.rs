//! Recordings of the real broker through outages that outlast the transaction timeout, whole and in part.

use std::time::Duration;

use fastrand::Rng;
use fencepost::types::TransactionVersion;
use fencepost_conformance::suite::loopback::{FaultCommand, Loopback, LoopbackConfig};
use fencepost_conformance::suite::wire::*;
use serde_json::{Value, json};

use crate::evidence::tools::validate;

const ID: &str = "copier";
const GROUP: &str = "group";
const INTERNAL: [&str; 2] = ["transaction_log", "partitions"];

struct Run<'a> {
    rng: &'a mut Rng,
    broker: Loopback,
    connection: Connection,
    is_tv2: bool,
    producer: Producer,
    sequences: [i32; 2],
}

fn partition(index: usize) -> TopicPartition {
    TopicPartition::new(["orders", "payments"][index], 0)
}

impl Run<'_> {
    fn operate(&self, command: FaultCommand) {
        self.broker.operate(command).expect("the broker runs");
    }

    /// Sends a request, perhaps during an outage. `None` if it fails or the client gives up.
    fn send<T>(
        &mut self,
        request: impl Fn(&mut Connection) -> Result<(ErrorCode, T), WireError>,
    ) -> Option<T> {
        if self.rng.u8(..7) == 0 {
            let is_away = self.rng.bool();
            match is_away {
                true => self.broker.coordinate(false).expect("the broker runs"),
                false => self.operate(FaultCommand::FailLog(
                    1,
                    fencepost::error_code::ErrorCode::NotEnoughReplicas,
                )),
            }
            let attempts = if is_away {
                [1, 1, 1, 2, 3, 5, 150][self.rng.usize(..7)]
            } else {
                1
            };
            for _ in 0..attempts {
                request(&mut self.connection).expect("a response");
            }
            if is_away {
                self.broker.coordinate(true).expect("the broker runs");
            }
            for command in [
                FaultCommand::Pass(Duration::from_secs(75)),
                FaultCommand::ElectAgain,
            ] {
                if self.rng.u8(..3) > 0 {
                    self.operate(command);
                }
            }
            self.rng.bool().then_some(())?;
        }
        let mut responses = (0..3).map(|_| request(&mut self.connection).expect("a response"));
        let (error, value) =
            responses.find(|(error, _)| *error != ErrorCode::CONCURRENT_TRANSACTIONS)?;
        (error == ErrorCode::NONE).then_some(value)
    }

    fn init(&mut self) -> Option<()> {
        let mut request = InitProducerId::plain(ID);
        if self.rng.u8(..3) == 0 {
            request.expected = self.producer;
        }
        self.producer = self.send(|to| {
            to.init_producer_id(4, request)
                .map(|it| (it.error, it.producer))
        })?;
        self.sequences = [0; 2];
        Some(())
    }

    fn transaction(&mut self, offset: i64) -> Option<()> {
        let (producer, tv2) = (self.producer, i16::from(self.is_tv2));
        for _ in 0..self.rng.u8(..3) {
            let index = self.rng.usize(..2);
            let at = [partition(index)];
            if !self.is_tv2 {
                self.send(|to| Ok((to.add_partitions_to_txn(3, ID, producer, &at)?[0].1, ())))?;
            }
            let batch = Batch::transactional(producer, self.sequences[index], "v");
            self.send(|to| Ok((to.produce(11 + tv2, Some(ID), &at[0], &batch)?.error, ())))?;
            self.sequences[index] += 1;
        }
        if !self.is_tv2 {
            self.send(|to| Ok((to.add_offsets_to_txn(3, ID, producer, GROUP)?, ())))?;
        }
        let commit = TxnOffsetCommit {
            transactional_id: ID,
            producer,
            group_id: GROUP,
            member: GroupMember::unknown(),
            partition: partition(0),
            offset,
        };
        self.send(|to| Ok((to.txn_offset_commit(4 + tv2, &commit)?, ())))?;
        self.read();
        let result = [TransactionResult::Commit, TransactionResult::Abort][self.rng.usize(..4) / 3];
        let next = self.send(|to| {
            to.end_txn(4 + tv2, ID, producer, result)
                .map(|it| (it.error, it.producer))
        })?;
        if self.is_tv2 {
            (self.producer, self.sequences) = (next, [0; 2]);
        }
        Some(())
    }

    fn read(&mut self) {
        match self.rng.usize(..12) {
            index @ 0..2 => {
                let from = self.rng.i64(0..6);
                self.fetch(index, from);
            }
            kind @ 2..7 => {
                _ = self
                    .connection
                    .offset_fetch(GROUP, &partition(0), kind > 2)
                    .expect("a response")
            }
            _ => {}
        }
    }

    fn fetch(&mut self, index: usize, from: i64) {
        let fetched = self
            .connection
            .fetch(&partition(index), from, IsolationLevel::ReadCommitted);
        fetched.expect("a response");
    }
}

/// The client traffic of a run, and whether it is under TV2.
fn record(rng: &mut Rng) -> (Vec<Value>, bool) {
    record_with(rng, &[])
}

/// As [`record`], with these kinds of internal events.
fn record_with(rng: &mut Rng, shown: &[&str]) -> (Vec<Value>, bool) {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let is_tv2 = rng.u8(..3) > 0;
    let config =
        LoopbackConfig::new([TransactionVersion::V1, TransactionVersion::V2][usize::from(is_tv2)]);
    let log = Box::new(file.reopen().expect("the file exists"));
    let broker = Loopback::start_logged(config, log).expect("a free port");
    let mut connection =
        Connection::open(broker.address(), Duration::from_secs(120)).expect("a connection");
    for topic in [0, 1].map(|index| TopicSpec::one_partition(&partition(index).topic)) {
        connection.create_topic(&topic).expect("a response");
    }
    let mut run = Run {
        rng,
        broker,
        connection,
        is_tv2,
        producer: Producer::NONE,
        sequences: [0; 2],
    };
    let mut start = 0;
    if shown.is_empty() {
        // The recording begins afterwards, as on a broker that has run for long.
        while run.init().is_none() {}
        if run.rng.u8(..3) == 0 {
            run.operate(FaultCommand::RaiseEpochs(32_760));
        }
        start = std::fs::read(file.path()).expect("a recording").len();
    }
    run.producer = Producer::NONE;
    let mut is_usable = false;
    for offset in 1..run.rng.i64(3..16) {
        is_usable = is_usable || run.init().is_some();
        run.read();
        is_usable = is_usable && run.transaction(offset).is_some();
    }
    (0..2).for_each(|index| run.fetch(index, 0));
    drop(run);
    let text = std::fs::read_to_string(file.path()).expect("a recording");
    let events = text[start..]
        .lines()
        .map(|line| line.parse::<Value>().expect("JSON"));
    let events = events.filter_map(|event| match event["event"].as_str() {
        Some("shows") => Some(json!({"event": "shows", "inside": shown})),
        Some("logged") => shown.contains(&INTERNAL[0]).then_some(event),
        Some("appended") => shown.contains(&INTERNAL[1]).then_some(event),
        _ => Some(event),
    });
    (events.collect(), is_tv2)
}

fn lines(events: &[Value]) -> String {
    events.iter().map(|event| format!("{event}\n")).collect()
}

/// Some EndTxn responses are lost as well, so that a commit and a timeout look alike.
pub(crate) fn a_run_with_long_outages_is_accepted(rng: &mut Rng) -> Result<bool, String> {
    let (mut events, is_tv2) = record(rng);
    for pair in events.chunks_mut(2) {
        let is_rotation = pair[0]["request"]["producer"][1] == 32_766;
        if pair[0]["request"]["kind"] == "end_txn" && !is_rotation && rng.u8(..6) == 0 {
            pair[1] = json!({"event": "lost", "exchange": pair[1]["exchange"]});
        }
    }
    let text = lines(&events);
    let report = validate(&text, is_tv2, rng.u8(..8) == 0);
    // About one recording in 200 loses so many responses that `validate` stops at one of its limits, and says so.
    let limits = ["have an unknown outcome", "the search exceeded"];
    let is_at_limit = report.code == 2 && limits.iter().any(|it| report.mentions(it));
    report.require(
        report.code == 0 || is_at_limit || !report.has("/judged"),
        "no alarm",
        &text,
    )?;
    Ok(report.code == 0)
}

/// Internal events show what was written, but no timeout, failed append or reload.
pub(crate) fn a_run_with_internal_events_is_not_blamed_on_the_broker(
    rng: &mut Rng,
) -> Result<bool, String> {
    let shown = &INTERNAL[rng.choice([0..2, 0..2, 0..1, 1..2]).expect("a range")];
    let (events, is_tv2) = record_with(rng, shown);
    let text = lines(&events);
    let report = validate(&text, is_tv2, false);
    report.require(report.code != 1, "no accusation", &text)?;
    Ok(report.code == 0)
}

#[test]
fn a_timeout_whose_append_failed_explains_a_fenced_producer_despite_internal_events() {
    let logged = |state, partitions| {
        let record = json!({"producer": [0, 0], "previous": 0, "next": null, "state": state, "partitions": partitions});
        json!({"event": "logged", "id": ID, "record": record})
    };
    let request =
        |exchange, request| json!({"event": "asked", "exchange": exchange, "request": request});
    let response =
        |exchange, answer| json!({"event": "answered", "exchange": exchange, "answer": answer});
    let add = json!({"kind": "add_partitions", "id": ID, "producer": [0, 0], "partitions": [["orders", 0]]});
    let init =
        json!({"kind": "init_producer_id", "id": ID, "two_phase": false, "keep_prepared": false});
    let events = [
        json!({"event": "shows", "inside": INTERNAL}),
        request(1, init),
        logged("Empty", json!([])),
        response(
            1,
            json!({"kind": "identity", "error": 0, "producer": [0, 0]}),
        ),
        request(2, add.clone()),
        logged("Ongoing", json!([["orders", 0]])),
        response(2, json!({"kind": "plain", "error": 0})),
        request(3, add),
        response(3, json!({"kind": "plain", "error": 90})),
    ];
    assert_eq!(validate(&lines(&events), false, false).code, 0);
}

/// The file lacks its start, its end or lines in between.
pub(crate) fn a_part_of_a_run_is_not_blamed_on_the_broker(rng: &mut Rng) -> Result<bool, String> {
    let (events, is_tv2) = record(rng);
    for _ in 0..4 {
        let at = rng.usize(..events.len());
        let end = events.len().min(at + rng.usize(1..6));
        let mut part = events.clone();
        part.drain(
            rng.choice([0..at, 0..at, at..end, at..events.len()])
                .expect("a range"),
        );
        let text = lines(&part);
        let report = validate(&text, is_tv2, false);
        let succeeds = |kind| {
            part.windows(2).position(|it| {
                it[0]["request"]["kind"] == kind
                    && it[1]["answer"]["error"] == 0
                    && it[0]["exchange"] == it[1]["exchange"]
            })
        };
        let starts_late =
            succeeds("end_txn").is_some_and(|end| Some(end) < succeeds("init_producer_id"));
        report.require(!starts_late || report.code == 2, "no verdict", &text)?;
        report.require(report.code != 1, "no accusation", &text)?;
    }
    Ok(true)
}

/// No number of unobserved faults excuses an OffsetFetch that omits an acknowledged commit.
pub(crate) fn a_lost_commit_is_found_despite_outages(rng: &mut Rng) -> Result<bool, String> {
    let (mut events, is_tv2) = record(rng);
    let is_stale = |window: &[Value]| {
        window[0]["request"]["commit"] == true
            && window[1]["answer"]["error"] == 0
            && window[2]["request"]["require_stable"] == true
    };
    let Some(at) = events.windows(4).rposition(is_stale) else {
        return Ok(false);
    };
    events[at + 3]["answer"]["groups"][0]["offsets"][0][1] = json!(-1);
    let text = lines(&events);
    let report = validate(&text, is_tv2, false);
    report.require(
        report.code == 1 || report.has("/unseen"),
        "a violation",
        &text,
    )?;
    Ok(report.code == 1)
}
