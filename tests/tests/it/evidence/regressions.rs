//! The smallest evidence of each kind that a tool once misjudged.

use serde_json::{Value, json};

use crate::evidence::history::{Batch, History, Step};
use crate::evidence::pasted::session;
use crate::evidence::recording::{Recording, Response};
use crate::evidence::segments::{dump, later_segment, segment};
use crate::evidence::tools::{Report, audit, explain, inspect_partitions, validate};
use crate::evidence::wide::Run;

/// Batches of one record by producer 7, each given as its epoch and, for a marker, its result.
fn log(batches: &[(i16, Option<bool>)]) -> Vec<Batch> {
    let batch = |(name, &(epoch, marker)): (usize, &(i16, Option<bool>))| Batch {
        name,
        offset: name as i64,
        count: 1,
        producer: (7, epoch),
        sequence: if marker.is_some() { -1 } else { 0 },
        marker,
    };
    batches.iter().enumerate().map(batch).collect()
}

/// One record is committed, and a consumer then fetches these batches of the log from offset 0.
fn commit_then_fetch(served: std::ops::Range<usize>) -> Report {
    validate(&commit_then_fetches(&[served]).join("\n"), true, false)
}

fn commit_then_fetches(served: &[std::ops::Range<usize>]) -> Vec<String> {
    let log = log(&[(0, None), (1, Some(true))]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::End((7, 0), true),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    // Every request but the first is incremental, and omits the partition.
    for batches in served {
        recording.fetch(0, &Response::of(&history.log[batches.clone()], 0, 2));
    }
    recording.lines
}

#[test]
fn an_impossible_field_of_a_response_is_reported() {
    for (field, value, code, text) in [
        (
            "partitions/0/batches/1/last",
            json!(0),
            1,
            "has offsets 1 to 0",
        ),
        (
            "partitions/0/batches/1/transactional",
            json!(false),
            1,
            "is not transactional",
        ),
        ("partitions/0/error", json!(48), 1, "INVALID_TXN_STATE"),
        (
            "partitions/0/high_watermark",
            json!(999),
            0,
            "lower-high-watermark",
        ),
        ("written/0/offset", json!(-1), 0, "unknown-offset"),
    ] {
        let lines = commit_then_fetches(&[0..2, 0..2]);
        let mut events = Vec::from_iter(lines.iter().map(|it| it.parse::<Value>().expect("JSON")));
        let pointer = format!("/answer/{field}");
        *events
            .iter_mut()
            .find_map(|it| it.pointer_mut(&pointer))
            .expect(field) = value;
        let report = validate(
            &String::from_iter(events.iter().map(|it| format!("{it}\n"))),
            true,
            false,
        );
        assert_eq!(
            (report.code, report.mentions(text)),
            (code, true),
            "{field}"
        );
    }
}

#[test]
fn duplicate_sequence_number_needs_an_earlier_copy_of_the_batch() {
    let history = History {
        is_tv2: true,
        steps: vec![Step::Init((7, 0))],
        log: Vec::new(),
    };
    let batch = json!({"at": ["t", 0], "producer": [7, 0], "sequence": 0, "count": 1, "transactional": true});
    let produce = json!({"kind": "produce", "version": 12, "id": null, "batches": [batch]});
    let response = |error: i16| json!({"kind": "produce", "written": [{"at": ["t", 0], "error": error, "offset": -1}]});
    for (earlier, is_violation) in [
        (vec![], true),
        (vec![Some(response(10))], true),
        (vec![Some(response(7))], false),
        (vec![None], false),
    ] {
        let mut recording = Recording::of(&history, &history.log, None);
        for response in earlier.iter().chain([&Some(response(46))]) {
            let exchange = recording.ask(&produce);
            recording.answer(exchange, response.as_ref());
        }
        let report = validate(&recording.lines.join("\n"), true, false);
        let expected = match is_violation {
            true => "no copy of it",
            false => "unknown-offset",
        };
        assert_eq!(
            (report.code == 1, report.mentions(expected)),
            (is_violation, true),
            "{earlier:?}"
        );
    }
}

#[test]
fn a_commit_marker_without_its_record_violates_s1() {
    assert_eq!(commit_then_fetch(0..2).code, 0);
    let report = commit_then_fetch(1..2);
    assert_eq!((report.code, report.mentions("(S1)")), (1, true));
}

#[test]
fn an_empty_log_after_a_commit_is_inconclusive() {
    let report = commit_then_fetch(0..0);
    assert_eq!(report.code, 2);
    assert_eq!(report.json["limitations"][0]["kind"], "unreached-records");
}

#[test]
fn a_commit_that_still_blocks_consumers_is_noted() {
    let report = commit_then_fetch(0..1);
    assert_eq!(report.code, 0);
    assert_eq!(report.json["limitations"][0]["kind"], "awaited-marker");
}

#[test]
fn a_consumer_that_makes_no_progress_is_inconclusive() {
    let code = |served: &[_]| validate(&commit_then_fetches(served).join("\n"), true, false).code;
    assert_eq!(code(&[0..1, 0..1, 0..1]), 2);
    assert_eq!(code(&[0..1, 0..1, 0..1, 0..2]), 0);
    // The marker is in the log, but the responses have no batches, or their last stable offset does not pass it.
    for stable in [2, 0] {
        let mut lines = commit_then_fetches(&[0..2, 0..2, 0..2]);
        for line in &mut lines {
            let mut event: Value = line.parse().expect("JSON");
            if let Some(partition) = event.pointer_mut("/answer/partitions/0") {
                (partition["batches"], partition["last_stable_offset"]) =
                    (json!([]), json!(stable));
            }
            *line = event.to_string();
        }
        let report = validate(&lines.join("\n"), true, false);
        assert_eq!(
            (report.code, report.mentions("stalled-consumer")),
            (2, true),
            "{stable}"
        );
    }
}

fn init(expected: Option<(i64, i16)>, keep_prepared: bool) -> Value {
    json!({"kind": "init_producer_id", "id": "shop", "expected": expected, "two_phase": true, "keep_prepared": keep_prepared})
}

fn identity(error: i16, producer: (i64, i16)) -> Value {
    json!({"kind": "identity", "error": error, "producer": producer})
}

#[test]
fn validate_accepts_the_responses_in_which_fencepost_differs_from_kafka() {
    let add = json!({"kind": "add_partitions", "id": "shop", "producer": (7, 1), "partitions": [("orders", 0)]});
    let end = |version| json!({"kind": "end_txn", "version": version, "id": "shop", "producer": (7, 1), "commit": true});
    let (added, none) = (json!({"kind": "plain", "error": 0}), (-1, -1));
    let bump = init(Some((7, 0)), false);
    let open = [
        (init(None, false), identity(0, (7, 0))),
        (bump.clone(), identity(0, (7, 1))),
        (add, added),
    ];
    let committed = (end(4), identity(0, none));
    let kept = json!({"kind": "identity", "error": 0, "producer": (7, 2), "ongoing": (7, 1)});
    let last_bump = (init(Some((7, 32765)), false), identity(0, (7, 32766)));
    for exchanges in [
        [
            &open[..],
            &[(bump.clone(), identity(90, none)), committed.clone()],
        ]
        .concat(),
        [
            &open[..],
            &[committed.clone(), (bump, identity(0, (7, 1))), committed],
        ]
        .concat(),
        [
            &open[..],
            &[(init(None, true), kept), (end(4), identity(48, none))],
        ]
        .concat(),
        vec![
            (init(None, false), identity(0, (7, 32765))),
            last_bump.clone(),
            last_bump,
        ],
    ] {
        let mut recording = Recording::default();
        for (request, response) in &exchanges {
            recording.exchange(request, response);
        }
        let report = validate(&recording.lines.join("\n"), true, false);
        assert_eq!(report.code, 0, "{exchanges:?}: {}", report.json);
    }
}

#[test]
fn a_recording_may_begin_with_two_concurrent_instances() {
    let mut recording = Recording::default();
    let exchanges = [(); 2].map(|()| recording.ask(&init(None, false)));
    for (epoch, exchange) in (4..).zip(exchanges) {
        recording.answer(exchange, Some(&identity(0, (7, epoch))));
    }
    recording.exchange(&init(Some((7, 5)), false), &identity(0, (7, 6)));
    assert_eq!(validate(&recording.lines.join("\n"), true, false).code, 0);
}

#[test]
fn a_block_by_a_transaction_from_before_the_recording_is_named() {
    let mut recording = Recording::default();
    let response = Response {
        batches: Vec::new(),
        aborted: Vec::new(),
        high_watermark: 3,
        last_stable_offset: 0,
    };
    recording.fetch(0, &response);
    let report = validate(&recording.lines.join("\n"), true, false);
    assert!(report.mentions("unknown-transaction"), "{}", report.json);
}

#[test]
fn a_fetch_before_the_commit_shows_no_open_transaction() {
    let lines = commit_then_fetches(std::slice::from_ref(&(0..1)));
    let (transaction, fetch) = lines.split_at(lines.len() - 2);
    let (open, end) = transaction.split_at(transaction.len() - 2);
    let is_held = |lines: [&[String]; 3]| explain(&lines.concat().join("\n")).mentions("held open");
    assert!(is_held([open, end, fetch]) && !is_held([open, fetch, end]));
}

#[test]
fn partitions_are_compared_by_producer_epoch() {
    let (data, commit, abort) = (
        |epoch| (epoch, None),
        |epoch| (epoch, Some(true)),
        |epoch| (epoch, Some(false)),
    );
    for (first, second, expected) in [
        (
            vec![data(0), abort(1)],
            vec![data(0), commit(1)],
            Some(("split", false)),
        ),
        (
            vec![data(0), abort(0), commit(1)],
            vec![data(0), commit(1)],
            Some(("split", false)),
        ),
        (
            vec![data(0), abort(0)],
            vec![data(0), commit(1)],
            Some(("split", true)),
        ),
        (
            vec![data(0), abort(0), commit(0)],
            vec![data(0), commit(0)],
            Some(("overridden", true)),
        ),
        (
            vec![data(0)],
            vec![data(0), commit(1)],
            Some(("hanging", true)),
        ),
        // Under TV1, these are two transactions.
        (vec![data(0), abort(0)], vec![data(0), commit(0)], None),
        (vec![data(0), abort(1)], vec![data(64), commit(65)], None),
    ] {
        let (reports, dump) = inspect_partitions(&[log(&first), log(&second)]);
        for report in reports {
            let finding = &report.json["findings"][0];
            assert_eq!(
                finding["kind"]
                    .as_str()
                    .zip(finding["inconclusive"].as_bool()),
                expected,
                "{dump}"
            );
        }
    }
}

#[test]
fn a_fenced_transaction_that_still_blocks_consumers_is_noted() {
    let log = log(&[(0, None)]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::Fence((7, 0)),
            Step::Init((7, 2)),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    recording.fetch(0, &Response::of(&history.log, 0, 1));
    let report = validate(&recording.lines.join("\n"), true, false);
    assert_eq!(report.json["limitations"][0]["kind"], "awaited-marker");
}

#[test]
fn a_transaction_that_no_request_explains_is_noted_if_it_blocks_consumers() {
    let log = log(&[(0, None), (1, Some(false)), (0, None)]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::Fence((7, 0)),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    recording.fetch(0, &Response::of(&history.log, 0, 2));
    let report = validate(&recording.lines.join("\n"), true, false);
    assert_eq!(report.json["limitations"][0]["kind"], "unknown-transaction");
}

fn both(log: &[Batch]) -> [Report; 2] {
    [audit(&[segment(log)]), explain(&dump(log, true))]
}

#[test]
fn a_marker_two_epochs_after_its_records_is_suspect() {
    for report in both(&log(&[(0, None), (1, Some(false))])) {
        assert_eq!(report.verdict(), 0);
    }
    for report in both(&log(&[(0, None), (2, Some(false))])) {
        assert_eq!(report.verdict(), 2);
        assert_eq!(report.json["findings"][0]["kind"], "suspect-marker");
    }
}

#[test]
fn two_transactions_with_one_marker_are_a_finding() {
    for report in both(&log(&[(2, None), (3, None), (4, Some(false))])) {
        assert_eq!(report.verdict(), 1);
        assert_eq!(report.json["findings"][0]["kind"], "no-marker");
    }
}

#[test]
fn an_empty_log_is_inconclusive() {
    assert_eq!(both(&[]).map(|it| it.verdict()), [2, 2]);
}

#[test]
fn a_dumped_batch_with_a_wrong_checksum_is_not_evidence() {
    let text = dump(&log(&[(0, None), (1, Some(true))]), false);
    assert_eq!(
        explain(&text.replacen("isvalid: true", "isvalid: false", 1)).verdict(),
        2
    );
}

#[test]
fn transactions_over_many_partitions_conform() {
    for (is_tv2, count) in [(false, 6), (false, 50), (true, 12), (true, 300)] {
        let mut run = Run::new(is_tv2, count);
        for commit in [true, false, true] {
            run.write(&Vec::from_iter(0..count), 1, 1, false);
            run.end(commit, false);
        }
        run.consume();
        assert_eq!(run.validate().code, 0, "{count} partitions");
    }
}

#[test]
fn a_lost_response_in_each_transaction_stays_conclusive() {
    for is_tv2 in [false, true] {
        let mut run = Run::new(is_tv2, 1);
        for round in 0..12 {
            run.write(&[0], 1, 2, round % 2 == 0);
            run.end(true, round % 2 == 1);
        }
        run.consume();
        assert_eq!(run.validate().code, 0, "{is_tv2}");
    }
}

#[test]
fn a_zombies_rejected_batch_is_not_blamed_on_its_successor() {
    let mut run = Run::new(false, 2);
    run.write(&[1], 1, 1, false);
    run.restart();
    run.reject_zombie((7, 0), 1);
    run.write(&[1], 1, 1, false);
    run.end(true, false);
    let report = run.validate();
    assert_eq!((report.code, report.has("/warnings")), (0, false));
}

#[test]
fn a_rejected_batch_that_is_served_is_a_violation() {
    let mut run = Run::new(false, 1);
    run.commit_rejected(0, 87);
    run.consume();
    let report = run.validate();
    assert_eq!(
        (report.code, report.mentions("but the log has it")),
        (1, true)
    );
}

#[test]
fn a_commit_that_no_consumer_fetches_is_noted() {
    let mut run = Run::new(true, 1);
    run.write(&[0], 1, 1, false);
    run.end(true, false);
    assert_eq!(
        run.validate().json["limitations"][0]["kind"],
        "unfetched-records"
    );
}

#[test]
fn a_quoted_or_unknown_partition_does_not_make_a_transaction_hang() {
    for arguments in [
        "--topic \"orders\" --partition 0",
        "--topic $TOPIC --partition 0",
        "--topic orders --partition $p",
        "--topic orders --partition 0\n$ kafka-transactions.sh describe-producers --topic orders --partition 1",
    ] {
        assert_eq!(
            session(arguments, "orders-0").0.json["open"][0]["hangs"],
            false,
            "{arguments}"
        );
    }
}

#[test]
fn a_marker_is_certainly_missing_only_if_no_segment_can_have_it() {
    let log = log(&[(0, None), (1, Some(true)), (1, None), (2, Some(true))]);
    let (first, last) = (segment(&log[..1]), segment(&log[2..]));
    assert_eq!(audit(&[[&first[..], &last].concat()]).code, 1);
    assert_eq!(audit(&[first, last]).code, 2);
}

#[test]
fn a_producer_that_starts_again_after_expiry_repeats_no_batch() {
    let log = log(&[(0, None), (0, Some(true)), (0, None), (0, Some(true))]);
    let code = |delay| audit(&[segment(&log[..2]), later_segment(&log[2..], delay)]).code;
    assert_eq!([code(0), code(90_000_000)], [1, 0]);
    // A retry gets a new timestamp too if the broker sets it.
    let text = dump(&log[..2], false) + &dump(&log[2..], false).replace("Time: 17", "Time: 18");
    assert_eq!(explain(&text).verdict(), 0);
    assert_eq!(
        explain(&text.replace("CreateTime", "LogAppendTime")).verdict(),
        2
    );
}

#[test]
fn explain_names_every_rejection_that_validate_counts() {
    for (code, name) in [
        (22, "ILLEGAL_GENERATION"),
        (25, "UNKNOWN_MEMBER_ID"),
        (30, "GROUP_AUTHORIZATION_FAILED"),
        (120, "TRANSACTION_ABORTABLE"),
    ] {
        let recording = [
            r#"{"event":"asked","exchange":1,"request":{"kind":"txn_offset_commit","version":4,"id":"t","producer":[1,0],"group":"g","offsets":[[["in",0],1]]}}"#,
            &format!(
                r#"{{"event":"answered","exchange":1,"answer":{{"kind":"plain","error":{code}}}}}"#
            ),
            r#"{"event":"asked","exchange":2,"request":{"kind":"end_txn","version":3,"id":"t","producer":[1,0],"commit":false}}"#,
        ];
        for lines in [2, 3] {
            assert!(
                explain(&recording[..lines].join("\n")).mentions(name),
                "{name}"
            );
        }
    }
}

/// A TV1 recording in which producer 1 initializes, and then makes these requests with these responses.
fn after_init(exchanges: &[(Value, Value)]) -> String {
    let init = (
        json!({"kind": "init_producer_id", "id": "t", "expected": null, "two_phase": false, "keep_prepared": false}),
        json!({"kind": "identity", "error": 0, "producer": [1, 0], "ongoing": null}),
    );
    let events = [&init].into_iter().chain(exchanges).zip(1..);
    let lines = events.map(|((request, response), exchange)| {
        let request = json!({"event": "asked", "exchange": exchange, "request": request});
        let response = json!({"event": "answered", "exchange": exchange, "answer": response});
        format!("{request}\n{response}\n")
    });
    lines.collect()
}

fn add(topic: &str) -> (Value, Value) {
    (
        json!({"kind": "add_partitions", "id": "t", "partitions": [[topic, 0]], "producer": [1, 0]}),
        json!({"kind": "plain", "error": 0}),
    )
}

fn produce(producer: (i64, i16), sequence: i32, error: i16) -> (Value, Value) {
    let batch = json!({"at": ["p", 0], "count": 1, "producer": producer, "sequence": sequence, "transactional": true});
    let written =
        json!({"at": ["p", 0], "error": error, "offset": if error == 0 { 0 } else { -1 }});
    (
        json!({"kind": "produce", "version": 11, "id": "t", "batches": [batch]}),
        json!({"kind": "produce", "written": [written]}),
    )
}

#[test]
fn a_partition_may_lose_an_idle_producers_sequence_only_if_expiry_is_allowed() {
    let commit = (
        json!({"kind": "end_txn", "version": 4, "id": "t", "commit": true, "producer": [1, 0]}),
        json!({"kind": "identity", "error": 0, "producer": [-1, -1], "ongoing": null}),
    );
    let (first, rejected) = (produce((1, 0), 0, 0), produce((1, 0), 1, 45));
    let recording = after_init(&[add("p"), first, commit, add("p"), rejected]);
    let codes = [false, true].map(|expiry| validate(&recording, false, expiry).code);
    assert_eq!(codes, [1, 0]);
}

#[test]
fn a_batch_without_a_producer_id_needs_no_transaction() {
    let code = |producer| {
        validate(
            &after_init(&[add("other"), produce(producer, 0, 0)]),
            false,
            false,
        )
        .code
    };
    assert_eq!([code((1, 0)), code((-1, -1))], [1, 0]);
}

#[test]
fn a_write_outside_any_transaction_is_not_called_ongoing() {
    let partition = json!({"at": ["p", 0], "error": 0, "high_watermark": 1, "last_stable_offset": 0, "aborted": [], "batches": []});
    let fetch = (
        json!({"kind": "fetch", "committed": true, "partitions": [[["p", 0], 0]]}),
        json!({"kind": "fetch", "partitions": [partition]}),
    );
    let mut write = produce((1, 0), 0, 0);
    write.0["version"] = json!(9);
    let recording = after_init(&[write, fetch.clone(), fetch.clone(), fetch]);
    let explained = explain(&recording);
    assert!(explained.mentions("p-0 is held open") && !explained.mentions("is Ongoing"));
    assert_ne!(validate(&recording, false, false).code, 0);
}

#[test]
fn a_recorded_two_phase_transaction_has_no_timeout() {
    let mut write = produce((1, 0), 0, 0);
    write.0["version"] = json!(12);
    let recording = after_init(&[write]).replace(r#""two_phase":false"#, r#""two_phase":true"#);
    let explained = explain(&recording);
    assert!(explained.mentions("It has no timeout") && !explained.mentions("txn abort"));
}

#[test]
fn a_pipelined_batch_may_fail_after_its_retry_has_succeeded() {
    let batch = |sequence, error| produce((1, 0), sequence, error);
    let recording = after_init(&[add("p"), batch(0, 19), batch(1, 45), batch(0, 0)]);
    let mut lines = Vec::from_iter(recording.lines());
    let late = lines.remove(5);
    lines.push(late);
    assert_eq!(validate(&lines.join("\n"), false, false).code, 0);
}
