//! A scenario's own invariants: their syntax, unset values, and what is reported as not exercised.

use crate::search::world;
use fencepost_runs::instrumented::Instrumented;
use fencepost_search::Options;
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::condition::Condition;
use fencepost_spec::condition::Coverage;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet::Tv2;
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::named;

/// The length of the shortest counterexample, and the coverage, on both of which the engines must agree.
fn check(scenario: &str, condition: &str) -> (Option<usize>, Coverage) {
    let entry = named(&format!("{scenario};invariant: own: {condition}"));
    let entry = entry.unwrap_or_else(|error| panic!("{condition}: {error}"));
    let model = Instrumented::new(System::of(&entry, Tv2));
    let found = model.check(&Options::default());
    let hit = found.violations.iter().find(|it| it.name == "I1");
    let coverage = model.world.coverage().remove(0);
    let actors = ActorSystem::from_system(&System::of(&entry, Tv2));
    let is_violated = actors.search(1, None).violated().contains(&Id::I1);
    assert_eq!(is_violated, hit.is_some(), "{condition}");
    assert_eq!(actors.system().coverage()[0], coverage, "{condition}");
    (hit.map(|it| it.trace.actions.len()), coverage)
}

const ONE: &str = "P: send p0";

#[test]
fn a_number_changes_when_it_gains_or_loses_its_value() {
    let overflow = "P: send p0;start: id 0 at 42/32765, next producer id 73";
    for (condition, is_violated) in [
        ("not id 0 NextProducerId changed", true),
        (
            "id 0 NextProducerId changed implies id 0 NextProducerId is set",
            true,
        ),
        (
            "id 0 NextProducerId changed implies id 0 state changed",
            false,
        ),
    ] {
        assert_eq!(
            check(overflow, condition).0.is_some(),
            is_violated,
            "{condition}"
        );
    }
}

#[test]
fn an_unset_number_violates_nothing_and_is_reported() {
    let (steps, coverage) = check(ONE, "P epoch <= id 0 epoch");
    assert_eq!(steps, None);
    assert_eq!(coverage.gaps, [""; 0]);
    assert_eq!(coverage.unset, ["P epoch", "id 0 epoch"]);
    // Neither does its negation, nor a conjunction that another part leaves open. One that another part decides is violated.
    assert_eq!(check(ONE, "not id 0 NextProducerId > 0").0, None);
    assert_eq!(
        check(ONE, "id 0 NextProducerId > 0 and p0 log end < 9").0,
        None
    );
    assert_eq!(
        check(ONE, "id 0 NextProducerId > 0 and p0 log end > 0").0,
        Some(0)
    );
    assert_eq!(check(ONE, "P epoch is set").0, Some(0));
    // A state is no number: an ID that does not exist is not Ongoing.
    assert_eq!(check(ONE, "P Unstarted implies id 0 Ongoing").0, Some(0));
}

#[test]
fn a_vacuous_invariant_has_a_gap() {
    for (condition, gap) in [
        (
            "id 0 NextProducerId > 99",
            "`id 0 NextProducerId` is never set",
        ),
        ("P Fatal implies P Done", "`P Fatal` never holds"),
        (
            "every e in p1 records: e epoch > 99",
            "`p1 records` is always empty",
        ),
        (
            "p0 producer 9 epoch > 99",
            "`p0 producer 9 epoch` is never set",
        ),
        (
            "always (P Crashed implies P Done)",
            "`P Crashed` never holds",
        ),
        (
            "p0 log end < 9 and (P Fatal implies P Done)",
            "`P Fatal` never holds",
        ),
    ] {
        let (steps, coverage) = check("P: send p0;partitions: 2", condition);
        assert_eq!((steps, coverage.gaps), (None, vec![gap.to_owned()]));
    }
    for condition in ["id 0 NextProducerId is unset", "P Done implies not P Fatal"] {
        assert_eq!(check(ONE, condition), (None, Coverage::default()));
    }
}

#[test]
fn a_step_and_its_signals_are_one_step_in_both_engines() {
    // stateright delivers the election to the new coordinator as a step of its own.
    let elected = "leader epoch changed implies some c in coordinators: c role changed";
    let scenario = "P: send p0;faults: election 1";
    assert_eq!(check(scenario, elected).1.gaps, [""; 0]);
    let loaded =
        "coordinator/1 Leader implies coordinator/1 Leader before or coordinator/1 Loading before";
    assert_eq!(check(scenario, loaded), (None, Coverage::default()));
    assert!(
        check(scenario, "coordinator/1 role = role before")
            .0
            .is_some()
    );
}

#[test]
fn both_engines_remember_the_past() {
    let scenario = "P: send p0;faults: timer 1";
    for (condition, holds) in [
        (
            "its commit is acknowledged implies ever id 0 PrepareCommit",
            true,
        ),
        (
            "its abort is acknowledged implies ever id 0 PrepareCommit",
            false,
        ),
        ("P Fatal implies timer happened", true),
        ("timer happened implies not P Done", false),
        ("not EndTxn returns NONE or not id 0 Empty", true),
        ("not P EndTxn returns NONE", false),
    ] {
        assert_eq!(check(scenario, condition).0.is_none(), holds, "{condition}");
    }
}

#[test]
fn an_invariant_that_holds_adds_no_state_and_keeps_the_reductions_that_it_cannot_see() {
    let search = |text: &str| {
        let found = Instrumented::new(world(text, Tv2)).check(&Options::default());
        (found.distinct, found.digest)
    };
    let scenario = "P: send p0;faults: timer 1;answers: at once";
    let own = |condition| search(&format!("{scenario};invariant: own: {condition}"));
    assert_eq!(own("p0 LSO <= HW"), search(scenario));
    let stepwise = search(&format!("{scenario};answers: in steps"));
    assert_eq!(own("p0 HW >= HW before"), stepwise);
    assert_ne!(stepwise, search(scenario));
}

#[test]
fn symmetry_is_off_because_an_invariant_can_tell_producers_apart() {
    let scenario = "P: send p0;Q: send p0";
    assert!(!world(scenario, Tv2).symmetries().is_empty());
    let own = world(
        &format!("{scenario};invariant: own: Q Unstarted or not P Unstarted"),
        Tv2,
    );
    assert_eq!(own.symmetries(), []);
}

#[test]
fn a_scenario_with_invariants_round_trips_and_can_declare_their_violation() {
    let text = "breaks: tv2 short-log\nP: send p0\ninvariant: quiet: count(messages) < 9\ninvariant: Short  log: p0 log end<2 # two\n";
    let entry = named(text).expect("a scenario");
    assert_eq!(entry.known_violations(Tv2), [Id::I2]);
    assert_eq!(entry.contradictions(), [""; 0]);
    for again in [entry.file(), entry.word().to_owned()] {
        let again = named(&again).expect("a scenario");
        assert_eq!(again.scenario(Tv2), entry.scenario(Tv2));
        assert_eq!(again.runs, entry.runs);
    }
}

#[test]
fn an_error_names_the_line_and_the_cause() {
    let many = |line: fn(usize) -> String, count| {
        Vec::from_iter((0..count).map(line)).join("\ninvariant: ")
    };
    let nine = many(|at| format!("n{at}: P Done"), 9);
    let past = format!(
        "own: {}",
        Vec::from_iter((0..65).map(|n| format!("ever p0 HW = {n}"))).join(" or ")
    );
    for (line, expected) in [
        ("id 0 epoch >= 0", "line 2: the invariant has no name"),
        ("<b>: P Done", "`<b>` is not a valid name"),
        ("$(x): P Done", "not a valid name"),
        ("-x: P Done", "not a valid name"),
        ("atomicity: P Done", "already names a property"),
        (
            "own: P Done\ninvariant: OWN: P Done",
            "line 3: `OWN` already names",
        ),
        (&nine, "line 10: too many invariants"),
        (&past, "too many facts about the past"),
        ("own:", "a condition is missing"),
        (
            "own: Q epoch > 0",
            "no producer Q, which `Q epoch > 0` refers to",
        ),
        (
            "own: every x in producers: x epoch < id 1 epoch",
            "no transactional ID 1",
        ),
        ("own: never P Fatal", "`not` in place of `never`"),
        (
            "own: id 0 was Ongoing implies P Done",
            "`was` does not say when",
        ),
        (
            "own: for all p in partitions: p HW >= 0",
            "`every x in producers: x Done`",
        ),
        ("own: not S1 is violated", "refers to a property"),
        ("own: not flush happened", "only in another model"),
        (
            "own: id 0 NextProducerId = -1",
            "`id 0 NextProducerId is unset`",
        ),
        (
            "own: id 0 PrevProducerID = PorducerId",
            "`id 0 PrevProducerId = id 0 ProducerId`",
        ),
        (
            "own: p0 last stable ofset <= HW",
            "`p0 last stable offset <= p0 high watermark`",
        ),
        (
            "own: no m in mesages: m EndTnx",
            "`no m in messages: m EndTxn`",
        ),
        (
            "own: p0 size > 0",
            "`p0` has no variable `size`; expected one of its variables: log end,",
        ),
        (
            "own: id 0 state = Done",
            "a transaction state: Empty, Ongoing,",
        ),
        (
            "own: id 0 state = P state",
            "is a transaction state, but `P state` is a producer state",
        ),
        ("own: id 0 state < Ongoing", "has no order"),
        ("own: P in id 0 partitions", "`P` is a producer, but"),
        ("own: x epoch > 0", "unknown word `x`"),
        (
            "own: every x in producers x Done",
            "unexpected `x`; expected `:`",
        ),
        (
            "own: every P in producers: P Done",
            "cannot name the elements",
        ),
        (
            "own: every x in producers: ever x Done",
            "cannot refer to `x`",
        ),
        ("own: P Done\nbreaks: tv2 I2", "line 3: no property `I2`"),
    ] {
        let error = named(&format!("{ONE}\ninvariant: {line}\n")).expect_err(line);
        assert!(error.to_string().contains(expected), "{line}: {error}");
    }
}

#[test]
fn other_spellings_mean_the_same() {
    let read = |text: &str| {
        let condition: Condition = text
            .parse()
            .unwrap_or_else(|error| panic!("{text}: {error}"));
        condition.to_string()
    };
    for (text, meaning) in [
        (
            "if P Done, then id 0 is not Ongoing",
            "P Done implies not id 0 Ongoing",
        ),
        (
            "P Done => id 0 epoch==epoch before+1",
            "P Done implies id 0 epoch = id 0 epoch before + 1",
        ),
        ("P epoch-1 < 2", "P epoch - 1 < 2"),
        (
            "id 0 state before = state",
            "id 0 state before = id 0 state",
        ),
        ("id 0 before Ongoing", "id 0 Ongoing before"),
        ("id 0 partitions contains p0", "p0 in id 0 partitions"),
        ("p0 is not in id 0 partitions", "not p0 in id 0 partitions"),
        ("id 0 partitions is empty", "count(id 0 partitions) = 0"),
        (
            "id 0 partitions = partitions before",
            "id 0 partitions = id 0 partitions before",
        ),
        ("P version = version", "P version = version"),
        ("P request != unset", "P request is set"),
        (
            "p0 producer id 0 epoch is 0",
            "p0 producer (id 0 ProducerId) epoch = 0",
        ),
        (
            "a partition has an open transaction",
            "a partition has an open transaction",
        ),
        (
            "every a in transactions: a's commit is acknowledged",
            "every a in transactions: a CommitAcknowledged",
        ),
        (
            "every partition in partitions: partition has an open transaction",
            "every partition in partitions: partition has an open transaction",
        ),
        (
            "every id in ids: coordinator id id state = id state",
            "every id in ids: coordinator id (id) state = id state",
        ),
        (
            "no a, b in producers: a != b",
            "no a in producers: some b in producers: a != b",
        ),
    ] {
        assert_eq!(read(text), meaning);
    }
}
