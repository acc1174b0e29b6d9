//! The advice for recordings. `txn abort` is suggested only for a transaction that is known to be Ongoing.

use crate::causes::{LateWrite, causes};
use crate::evidence::Evidence;
use fencepost_model::args::{Limits, RulesArg};
use fencepost_model::select;
use fencepost_spec::system::Fault;
use serde_json::{Value, json};
use std::io::Write;

const ABORT: &str = "txn abort shop";
const ABORT_HANGING: &str = "txn hanging --abort";
const CHECK_HANGING: &str = "txn hanging --bootstrap";

/// A request and its response.
type Exchange = (Value, Value);

fn identity(error: i16, epoch: i16) -> Value {
    let producer = if epoch < 0 { [-1, -1] } else { [7, epoch] };
    json!({"kind": "identity", "error": error, "producer": producer})
}

fn plain(error: i16) -> Value {
    json!({"kind": "plain", "error": error})
}

fn init(epoch: i16) -> Exchange {
    let request = json!({"kind": "init_producer_id", "id": "shop", "expected": null});
    (request, identity(0, epoch))
}

fn add(topic: &str, epoch: i16, error: i16) -> Exchange {
    let request = json!({"kind": "add_partitions", "id": "shop", "producer": [7, epoch], "partitions": [[topic, 0]]});
    (request, plain(error))
}

fn add_offsets() -> Exchange {
    let request = json!({"kind": "add_offsets", "id": "shop", "producer": [7, 0]});
    (request, plain(0))
}

fn end(version: i16, commit: bool, response: Value) -> Exchange {
    let request = json!({"kind": "end_txn", "version": version, "id": "shop", "producer": [7, 0], "commit": commit});
    (request, response)
}

fn abort() -> Exchange {
    end(3, false, identity(0, -1))
}

/// A batch to orders-0 at epoch 0.
fn produce(version: i16, sequence: i32, offset: i64) -> Exchange {
    let batch = json!({"at": ["orders", 0], "producer": [7, 0], "sequence": sequence, "count": 1, "transactional": true});
    (
        json!({"kind": "produce", "version": version, "id": "shop", "batches": [batch]}),
        json!({"kind": "produce", "written": [{"at": ["orders", 0], "error": 0, "offset": offset}]}),
    )
}

fn commit_offset(version: i16, error: i16) -> Exchange {
    let request = json!({
        "kind": "txn_offset_commit", "version": version, "id": "shop", "producer": [7, 0], "group": "billing",
        "offsets": [[["input", 0], 5]],
    });
    (request, plain(error))
}

fn fetch(last_stable_offset: i64, high_watermark: i64) -> Exchange {
    let partition = json!({
        "at": ["orders", 0], "error": 0, "high_watermark": high_watermark, "last_stable_offset": last_stable_offset,
        "aborted": [], "batches": [],
    });
    (
        json!({"kind": "fetch", "committed": true, "partitions": [[["orders", 0], 0]]}),
        json!({"kind": "fetch", "partitions": [partition]}),
    )
}

fn fetch_offset(error: i16) -> Exchange {
    let group = json!({"group": "billing", "error": 0, "offsets": [[["input", 0], -1, error]]});
    (
        json!({"kind": "offset_fetch", "require_stable": true, "groups": [["billing", null]]}),
        json!({"kind": "offsets", "groups": [group]}),
    )
}

fn unstable() -> Exchange {
    fetch_offset(88)
}

/// The response to exchange `delayed` follows the next exchange. `None` if nothing is open.
fn read_delaying(exchanges: &[Exchange], delayed: Option<usize>) -> Option<Evidence> {
    let mut events = Vec::new();
    for (number, (request, response)) in exchanges.iter().enumerate() {
        events.push(json!({"event": "asked", "exchange": number, "request": request}));
        events.push(json!({"event": "answered", "exchange": number, "answer": response}));
    }
    if let Some(delayed) = delayed {
        events[2 * delayed + 1..2 * delayed + 4].rotate_left(1);
    }
    let mut file = tempfile::NamedTempFile::new().expect("a temporary file");
    for event in events {
        writeln!(file, "{event}").expect("the file is writable");
    }
    Evidence::of_recording(file.path()).ok()?
}

fn read(exchanges: &[Exchange]) -> Option<Evidence> {
    read_delaying(exchanges, None)
}

/// Requires the evidence to suggest exactly these commands, and returns its text.
#[track_caller]
fn suggests(evidence: Option<Evidence>, expected: &[&str]) -> String {
    let text = evidence.map_or_else(String::new, |evidence| evidence.text());
    for command in [ABORT, ABORT_HANGING, CHECK_HANGING] {
        let is_expected = expected.contains(&command);
        assert_eq!(text.contains(command), is_expected, "{command}:\n{text}");
    }
    text
}

#[test]
fn a_confirmed_transaction_is_ongoing() {
    for writes in [
        vec![add("orders", 0, 0), produce(9, 0, 0), fetch(0, 1)],
        vec![produce(12, 0, 0), fetch(0, 1)],
        vec![add_offsets(), commit_offset(3, 0), unstable()],
        vec![commit_offset(5, 0), unstable()],
    ] {
        let text = suggests(read(&[vec![init(0)], writes].concat()), &[ABORT]);
        assert!(text.contains("shop is Ongoing"), "{text}");
    }
}

#[test]
fn an_offset_after_the_end_of_its_transaction_hangs() {
    for ending in [abort(), end(3, true, identity(0, -1)), init(1)] {
        let late = [init(0), add_offsets(), ending, commit_offset(3, 0)];
        suggests(read(&late), &[CHECK_HANGING]);
        let blocked = read(&[&late[..], &[unstable()]].concat());
        let text = suggests(blocked, &[ABORT_HANGING]);
        assert!(text.starts_with("Group billing has a pending offset of producer 7 (shop"));
        // The marker came after it.
        suggests(read(&[&late[..], &[fetch_offset(0)]].concat()), &[]);
    }
}

#[test]
fn a_transaction_that_may_have_ended_is_not_ongoing() {
    let begun = [init(0), add("orders", 0, 0), produce(9, 0, 0)];
    for (sequel, expected) in [
        // A timeout, seen by the producer and by a consumer.
        (vec![add("stock", 0, 90)], &[][..]),
        (vec![fetch(2, 2)], &[]),
        // COORDINATOR_NOT_AVAILABLE leaves the outcome of a commit unknown.
        (
            vec![end(3, true, identity(15, -1)), fetch(0, 1)],
            &[CHECK_HANGING],
        ),
        // Rejected requests begin nothing.
        (vec![abort(), add("orders", 0, 51)], &[]),
        (vec![abort(), commit_offset(5, 47)], &[]),
        // The leader acknowledges a duplicate.
        (vec![abort(), produce(9, 0, 0)], &[]),
        // Under TV2 a batch at the old epoch can only precede the marker.
        (vec![end(5, true, identity(0, 1)), produce(12, 1, 1)], &[]),
    ] {
        suggests(read(&[&begun[..], &sequel].concat()), expected);
    }
}

#[test]
fn a_write_before_any_recorded_addition_is_only_checked() {
    suggests(read(&[produce(9, 4, 9), fetch(9, 10)]), &[CHECK_HANGING]);
    suggests(read(&[commit_offset(3, 0), unstable()]), &[CHECK_HANGING]);
    suggests(read(&[unstable()]), &[CHECK_HANGING]);
}

#[test]
fn a_fenced_instance_does_not_end_its_successors_transaction() {
    let rejected = end(3, true, identity(90, -1));
    suggests(
        read(&[init(0), init(1), add("orders", 1, 0), rejected]),
        &[ABORT],
    );
}

#[test]
fn the_next_transaction_ends_a_late_write_only_if_it_adds_the_partition() {
    let late = [init(0), add("orders", 0, 0), abort(), produce(9, 0, 1)];
    let then = |sequel: &[Exchange]| read(&[&late[..], sequel].concat());
    suggests(then(&[add("orders", 0, 0), fetch(1, 2)]), &[ABORT]);
    suggests(then(&[fetch(1, 2), add("orders", 0, 0), abort()]), &[]);
    let text = suggests(then(&[add("stock", 0, 0), fetch(1, 2)]), &[ABORT_HANGING]);
    assert!(text.contains("shop is Ongoing"), "{text}");
}

#[test]
fn the_next_transaction_ends_a_late_offset_only_if_it_adds_that_group() {
    let late = [
        init(0),
        add_offsets(),
        abort(),
        commit_offset(3, 0),
        add_offsets(),
    ];
    let then = |sequel: &[Exchange]| read(&[&late[..], sequel].concat());
    suggests(then(&[unstable()]), &[CHECK_HANGING]);
    suggests(then(&[commit_offset(3, 0), unstable()]), &[ABORT]);
}

#[test]
fn a_write_that_races_with_its_abort_is_late_if_the_marker_precedes_it() {
    let racing = |last_stable_offset| {
        let exchanges = [
            init(0),
            add("orders", 0, 0),
            produce(9, 0, 0),
            produce(9, 1, 2),
            abort(),
            fetch(last_stable_offset, 3),
        ];
        read_delaying(&exchanges, Some(3))
    };
    suggests(racing(2), &[ABORT_HANGING]);
    suggests(racing(0), &[CHECK_HANGING]);
    suggests(racing(3), &[]);
}

/// The faults of each cause that these scenarios have under TV1, the most likely first.
fn faults_of_causes(evidence: Option<Evidence>, late_write: LateWrite) -> Vec<Vec<Fault>> {
    let query = evidence.expect("evidence").query.expect("a query");
    assert_eq!(query.seen().late_write, late_write);
    let names = ["leaderless", "hanging", "offsets-late"].map(str::to_owned);
    let runs = select::runs(&names, RulesArg::Tv1).expect("built-in scenarios");
    let condition = &query.conditions().expect("a valid condition")[0];
    let limits = Limits::default();
    let found = causes(condition, runs.into_iter(), query.seen(), &limits, false);
    let found = found.expect("the search runs").causes;
    found.into_iter().map(|cause| cause.faults).collect()
}

#[test]
fn a_late_write_and_a_dropped_marker_are_told_apart() {
    let ended = [init(0), add("orders", 0, 0), produce(9, 0, 0), abort()];
    let then = |sequel: &[Exchange]| read(&[&ended[..], sequel].concat());
    let late = then(&[produce(9, 1, 2), fetch(2, 3)]);
    assert_eq!(faults_of_causes(late, LateWrite::Shown), [[Fault::GiveUp]]);
    let offset = then(&[commit_offset(3, 0), unstable()]);
    assert_eq!(
        faults_of_causes(offset, LateWrite::Shown),
        [[Fault::GiveUp]]
    );
    let dropped = faults_of_causes(then(&[fetch(0, 1)]), LateWrite::NoSign);
    assert_eq!(dropped, [[Fault::Leaderless]]);
    // Without the producer's traffic, both remain.
    let either = faults_of_causes(read(&[fetch(2, 3)]), LateWrite::Possible);
    assert_eq!(either, [[Fault::GiveUp], [Fault::Leaderless]]);
}
