//! Tests of conditions: the examples, the vocabulary, and suggestions for parse errors.

use super::*;
use crate::scenarios::named;
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::condition::{Condition, EXAMPLES, ParseError, documented_words, events};
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::Action;
use fencepost_spec::system::Fault;
use fencepost_spec::system::System;
use fencepost_spec::view::{Kind, Type};

fn read(text: &str) -> Result<Condition, String> {
    text.parse().map_err(|error: ParseError| error.to_string())
}

/// The length of the shortest trace that satisfies a condition.
fn shortest(text: &str, scenario: &str) -> Option<usize> {
    shortest_trace(text, scenario).map(|(_, actions)| actions.len())
}

/// The world and the shortest trace that satisfies a condition.
fn shortest_trace(text: &str, scenario: &str) -> Option<(System, Vec<Action>)> {
    let query: Condition = text
        .parse()
        .unwrap_or_else(|error| panic!("{text}: {error}"));
    let entry = named(scenario).unwrap_or_else(|error| panic!("{scenario}: {error}"));
    let world = System::of(&entry, RuleSet::Tv2);
    let model =
        QueryModel::new(world, &query).unwrap_or_else(|| panic!("{text}: not in {scenario}"));
    let checks = Checks::new(
        ["condition"],
        |model: &QueryModel<System>, moment| u64::from(model.holds(moment)),
        |model: &QueryModel<System>, moment| u64::from(model.holds_at_end(moment)),
    );
    let checks = checks
        .expect("one condition")
        .stepping(|model, from, action, to| model.step(from, &action, to));
    let options = Options {
        stop_at_first: true,
        ..Options::default()
    };
    let found = run_bfs(&model, &checks, &options);
    let hit = found.violations.first();
    assert!(hit.is_some() || found.incomplete.is_none());
    hit.map(|hit| (model.world().clone(), hit.trace.actions.clone()))
}

#[test]
fn the_steps_that_satisfy_a_condition_are_identified() {
    let turned = |text: &str| {
        let (world, actions) = shortest_trace(text, "smoke").expect(text);
        let condition = read(text).expect(text);
        let turns = key_steps(&world, &condition, &actions);
        let last = turns.last().map(|turn| turn.step + 1);
        assert_eq!(last, Some(actions.len()), "{text}");
        let parts = turns.iter().map(|turn| turn.part.to_string());
        parts.collect::<Vec<_>>()
    };
    let text = "it told committed and a reader returned it and P Done";
    let parts = turned(text);
    assert_eq!(parts.len(), 3, "{parts:?}");
    assert!(parts.contains(&"P Done".to_owned()), "{parts:?}");
    assert!(
        parts
            .iter()
            .all(|part| !part.split(' ').any(|word| word == "it")),
        "which transaction it was: {parts:?}"
    );
    // A part that held from the start has no such step.
    assert_eq!(
        turned("not P Fatal and P0 told committed"),
        ["P0's commit is acknowledged"]
    );
    // One alternative of a disjunction is enough.
    assert_eq!(
        turned("P Fatal or P0 told committed"),
        ["P0's commit is acknowledged"]
    );
}

#[test]
fn every_example_query_has_its_expected_result() {
    for example in EXAMPLES {
        let steps = shortest(example.asks, example.scenario);
        assert_eq!(
            steps.is_some(),
            example.found,
            "{}: {steps:?}",
            example.asks
        );
    }
}

#[test]
fn temporal_operators_distinguish_past_from_current_states() {
    let acknowledged = shortest("P0 told committed", "smoke");
    assert!(acknowledged > shortest("P0 asked to commit", "smoke"));
    // `ever` stays true after the transaction has ended; the plain fact does not.
    let open = "p0 has an open transaction and p1 has an open transaction";
    assert!(
        shortest(
            &format!("ever ({open}) and in the end P0 told committed"),
            "smoke"
        )
        .is_some()
    );
    assert_eq!(shortest(&format!("({open}) forever"), "smoke"), None);
    assert_eq!(
        shortest(
            "always not p0 has data and in the end P0 told committed",
            "smoke"
        ),
        None
    );
    // `it` binds both facts to the same transaction.
    assert_eq!(
        shortest("it told committed and it told aborted", "smoke"),
        None
    );
}

#[test]
fn parse_errors_suggest_corrections() {
    for (text, expected) in [
        ("p0 last stable ofset < 2", "offset"),
        ("id 0 CompletCommit", "CompleteCommit"),
        ("P end_txn answered INVALID_TXN_STAT", "INVALID_TXN_STATE"),
        ("p0 high watermark", "as in `"),
        ("P0 is lost", "a consumer skipped P0"),
        ("id 0 CompleteCommit and", "a condition is missing"),
        ("(id 0 Ongoing", "not closed"),
        ("id 0 Ongoing)", "has no matching"),
        ("", "a condition is missing"),
        (&"not ".repeat(100), "nested too deeply"),
    ] {
        let message = read(text);
        assert!(
            message
                .as_ref()
                .is_err_and(|message| message.contains(expected)),
            "{text}: {message:?}"
        );
    }
}

#[test]
fn conditions_accept_the_fault_names_of_scenarios() {
    for fault in Fault::ALL {
        let condition = format!("{} happened", fault.name());
        assert_eq!(read(&condition).map(|it| it.to_string()), Ok(condition));
    }
    let steps = |condition: &str| shortest(condition, "timer");
    assert!(steps("timer happened").is_some());
    assert_eq!(steps("timer happened"), steps("timeout happened"));
    // Producer and coordinator crashes are different faults with the same verb.
    let steps = |condition: &str| shortest(condition, "two-phase");
    assert!(steps("crash happened").is_some());
    assert_eq!(steps("producer-crash happened"), steps("crash happened"));
    assert_eq!(steps("coordinator-crash happened"), None);
}

#[test]
fn conditions_accept_the_spelling_of_printed_traces() {
    for (one, other) in [
        (
            "p0 last_stable_offset < high_watermark forever",
            "in the end p0 LSO<p0 HW",
        ),
        ("P transaction P0 CommitTold", "P0 was told committed"),
        ("log id 0 state CompleteCommit", "id 0 completecommit"),
        (
            "the application was told committed, and a reader passed it by",
            "it told committed and reader passed it",
        ),
        (
            "EndTxn answered invalid_txn_state",
            "end_txn was answered INVALID_TXN_STATE",
        ),
    ] {
        assert_eq!(read(one), read(other), "{one}");
        assert!(read(one).is_ok(), "{one}");
    }
}

#[test]
fn standard_terms_parse_as_synonyms() {
    for (text, meaning) in [
        (
            "EndTxn returns INVALID_TXN_STATE",
            "end_txn answered INVALID_TXN_STATE",
        ),
        ("P gets PRODUCER_FENCED", "P answered PRODUCER_FENCED"),
        (
            "P EndTxn is rejected with PRODUCER_FENCED",
            "P end_txn answered PRODUCER_FENCED",
        ),
        ("a consumer receives P0", "a reader returned P0"),
        ("the transaction timed out", "timer happened"),
        ("S1 is violated", "S1 broken"),
        ("P0's commit was acknowledged", "P0 told it is committed"),
        ("P transaction P0: abort requested", "P0 asked to abort"),
        (
            "P0 is never told committed",
            "in the end not ever P0 told committed",
        ),
    ] {
        assert_eq!(read(text), Ok(read(meaning).expect(meaning)));
    }
}

#[test]
fn a_suggestion_is_a_whole_condition_that_parses() {
    for (text, meant) in [
        ("a record is duplicated in p0", "S6 violated"),
        ("P0 is read twice", "S6 violated"),
        ("P never told committed", "P0 never told committed"),
        (
            "timer happened and P told committed",
            "timer happened and P0 told committed",
        ),
        (
            "P timed out or id 0 Ongoign",
            "timer happened or id 0 Ongoing",
        ),
    ] {
        let error = read(text).expect_err(text);
        let suggestion = error.rsplit('`').nth(1).expect("a suggestion");
        assert_eq!(read(suggestion), Ok(read(meant).expect(meant)), "{error}");
    }
}

#[test]
fn a_response_after_verification_belongs_to_its_producer() {
    for response in [
        "verify_partition answered NONE",
        "write_txn_markers answered NONE",
        "produce answered INVALID_TXN_STATE",
        "txn_offset_commit answered NONE",
    ] {
        let to_anyone = shortest(response, "offsets-late");
        assert!(to_anyone.is_some(), "{response}");
        assert_eq!(
            shortest(&format!("P {response}"), "offsets-late"),
            to_anyone
        );
    }
}

#[test]
fn queries_name_the_producer_ids_of_an_epoch_overflow() {
    let found = |text: &str| shortest(text, "two-phase-rotation").is_some();
    assert!(found(
        "id 0 ProducerId = 42 and id 0 ProducerEpoch = 32767 and id 0 NextProducerId = 73"
    ));
    assert!(found(
        "id 0 Ongoing and id 0 NextProducerEpoch = 1 and R ProducerId = id 0 NextProducerId"
    ));
    assert!(!found(
        "id 0 NextProducerId = ProducerId and id 0 epoch = 32766"
    ));
    assert!(!found("P Prepared and P ProducerId != 42"));
    let rotated = "id 0 PrevProducerId != ProducerId and id 0 last_producer_epoch = 32766";
    assert!(shortest(rotated, "rotation").is_some());
    assert_eq!(shortest("id 0 PrevProducerId != ProducerId", "smoke"), None);
    // An absent field makes every comparison false.
    assert_eq!(shortest("id 0 NextProducerId != 0", "smoke"), None);
}

#[test]
fn queries_with_producer_ids_round_trip_and_get_suggestions() {
    let query: Condition = "not id 0 prev_producer_id < nextproducerid"
        .parse()
        .expect("a query");
    assert_eq!(
        query.to_string(),
        "not id 0 PrevProducerId < id 0 NextProducerId"
    );
    assert_eq!(query.to_string().parse(), Ok(query.clone()));
    assert!(
        read("id 0 PrevProducrId = 1").is_err_and(|it| it.contains("`id 0 PrevProducerId = 1`"))
    );
    let entry = find("smoke").expect("a scenario");
    let world = System::of(entry, RuleSet::Tv2);
    for absent in ["id 1 ProducerId = 1", "Q ProducerId = 1"] {
        assert!(QueryModel::new(world.clone(), &absent.parse().expect("a query")).is_none());
    }
}

#[test]
fn forever_restricts_only_its_own_alternative() {
    let (passing, lasting) = ("id 0 PrepareCommit", "p0 has an open transaction forever");
    let alone = shortest(passing, "smoke");
    assert!(alone.is_some());
    assert_eq!(shortest(&format!("{passing} or {lasting}"), "smoke"), alone);
    assert_eq!(
        shortest(&format!("{passing} and P Done forever"), "smoke"),
        None
    );
}

#[test]
fn end_txn_succeeds_only_after_its_decision_is_logged() {
    let undecided = "not ever id 0 PrepareAbort and not ever id 0 PrepareCommit";
    for success in ["EndTxn returns NONE", "P EndTxn returns NONE"] {
        assert!(shortest(success, "timer-once").is_some());
        assert_eq!(
            shortest(&format!("{success} and {undecided}"), "timer-once"),
            None
        );
    }
}

#[test]
fn a_suffix_belongs_to_the_innermost_part_except_under_always_and_never() {
    for (text, meaning) in [
        ("ever P Done forever", "ever (in the end P Done)"),
        ("not P Done forever", "not (in the end P Done)"),
        (
            "always not P Done forever",
            "in the end (always not P Done)",
        ),
        ("never P Done forever", "in the end (never P Done)"),
    ] {
        assert_eq!(read(text), Ok(read(meaning).expect(meaning)));
    }
}

#[test]
fn facts_follow_changed_rules_and_takeovers() {
    let aborted_read = "P0's abort is acknowledged and a consumer received P0";
    let scenario = "P: send p0;reader: p0";
    assert_eq!(shortest(aborted_read, scenario), None);
    let changed = format!("{scenario};rule: fetch.aborted_list_when_delayed=off");
    assert!(shortest(aborted_read, &changed).is_some());
    assert!(shortest("P0's commit is acknowledged", "two-phase-double-overflow").is_some());
}

#[test]
fn the_manual_documents_every_word() {
    let page = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../docs/reference/conditions.md"
    );
    let page = std::fs::read_to_string(page).expect("the page exists");
    // Every other piece is in backticks.
    let code = Vec::from_iter(page.split('`').skip(1).step_by(2)).join(" ");
    let words = |text: &str| {
        let text = text.to_lowercase().replace('_', "");
        format!(
            " {} ",
            Vec::from_iter(
                text.split(|c: char| !c.is_alphanumeric())
                    .filter(|it| !it.is_empty())
            )
            .join(" ")
        )
    };
    let mut expected = documented_words();
    expected.extend(events::OTHER_FAULTS.map(str::to_owned));
    for field in [Kind::Producer, Kind::Id].map(Kind::main_field) {
        let Some(Type::Enum(states)) = field.map(|it| it.of_type) else {
            panic!("both have states");
        };
        expected.extend((states.values)().into_iter().map(str::to_owned));
    }
    // `is` may stand within a phrase.
    let code = words(&code) + &words(&code.replace(" is ", " "));
    expected.retain(|it| !code.contains(&words(it)));
    assert_eq!(expected, [""; 0]);
}

#[test]
fn the_obstacle_names_what_the_scenario_lacks() {
    let entry = named("P: no id, send p0").expect("a scenario");
    let world = System::of(&entry, RuleSet::Tv2);
    let reason = |text: &str| {
        let query: Condition = text.parse().expect(text);
        obstacle(&query, &world, Some(&world))
    };
    assert_eq!(reason("P Done"), None);
    for (text, expected) in [
        ("P Done and Q Done", "no producer Q, which `Q Done`"),
        ("P1's commit is requested", "no transaction P1,"),
        ("its commit is requested", "no transaction,"),
        ("id 0 NextProducerId > 0", "no transactional ID 0,"),
        ("p0 log end < p1 log end", "no partition p1,"),
        ("reader/0 position > 0", "no consumer reader/0,"),
        ("coordinator/1 id 0 Ongoing", "no coordinator/1,"),
        ("group generation > 0", "no group,"),
        ("power-cut happened", "lacks what `power-cut happened`"),
    ] {
        let found = reason(text).unwrap_or_default();
        assert!(found.contains(expected), "{text}: {found}");
    }
}
