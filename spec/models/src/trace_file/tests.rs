use super::*;
use fencepost_spec::scenario::{CATALOGUE, RuleSet};
use fencepost_spec::trace::vocabulary::{VERBS, find_verb};
use fencepost_spec::trace::{Change, actors, changes, facts, vocabulary};
use std::collections::BTreeSet;

#[test]
fn verbs_are_unique_per_actor() {
    for verb in VERBS {
        assert_eq!(find_verb(verb.actor, verb.word), Some(verb));
        assert!(verb.keys.iter().filter(|k| k.name == "error").count() <= 1);
        assert!(!verb.description.ends_with('.'), "{}", verb.description);
    }
}

#[test]
fn every_actor_name_parses_to_its_kind() {
    for entry in CATALOGUE.iter() {
        for (rules, _) in &entry.runs {
            for (name, kind) in actors(&entry.scenario(*rules)) {
                assert_eq!(vocabulary::ActorKind::of(&name), Some(kind), "{name}");
            }
        }
    }
    assert_eq!(vocabulary::ActorKind::of("coordinator"), None);
    assert_eq!(vocabulary::ActorKind::of("somebody"), None);
}

/// With duplicate fact names, a change could be attributed to the wrong fact.
#[test]
fn fact_names_are_unique_within_a_state() {
    let folder = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/traces/counterexample"
    );
    let mut seen = 0;
    for entry in std::fs::read_dir(folder).expect("the trace directory exists") {
        let path = entry.expect("an entry").path();
        let text = std::fs::read_to_string(&path).expect("a trace is text");
        let file = TraceFile::read(&text).expect("a saved trace parses");
        let run = file.replay().expect("a saved trace replays");
        for state in &run.states {
            let mut names = BTreeSet::new();
            for fact in facts(state) {
                let name = (fact.actor, fact.field);
                assert!(names.insert(name.clone()), "{name:?} in {}", path.display());
            }
            seen += 1;
        }
    }
    assert!(seen > 1_000, "{seen} states");
}

const HEADER: &str = "story: A start.\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\n";

#[test]
fn a_trace_is_read_written_and_replayed() -> Result<(), Unreadable> {
    let text = format!("{HEADER}\nP start\ncoordinator/0 init_producer_id from=P number=1\n");
    let file = TraceFile::read(&text)?;
    assert_eq!(file.rules, RuleSet::Tv2);
    assert_eq!(file.to_string(), text);
    let run = file.replay().map_err(|e| e.to_string());
    assert_eq!(run.as_ref().map(|r| r.states.len()), Ok(3));
    assert_eq!(run.map(|r| r.violations()), Ok(Vec::new()));
    Ok(())
}

#[test]
fn trace_parsing_ignores_case_spacing_and_line_endings() -> Result<(), Unreadable> {
    let text = format!(
        "{HEADER}\nP start\ncoordinator/0 init_producer_id from=P number=1\n\
         log append_txn_record broker=0 epoch=0 id=0 state=Empty identity=1/0 prev_producer_id=1 partitions={{}} version=tv2\n"
    );
    let written = TraceFile::read(&text)?.to_string();
    for changed in [
        text.replace('\n', "\r\n"),
        text.replace(": ", ":\t"),
        text.replace(": ", " : "),
        text.replace(": ", ":"),
        text.replace("story", "Story").replace("smoke", "Smoke"),
        text.replace("tv2", "TV2").replace("none", "None"),
        text.replace("holds", "Holds").replace("Empty", "empty"),
        text.replace("P start", "p START")
            .replace("from=P", "FROM=p"),
        format!("\n{text}\n\n  \n"),
    ] {
        let read = TraceFile::read(&changed).map(|file| file.to_string());
        assert_eq!(read.as_ref(), Ok(&written), "{changed}");
    }
    Ok(())
}

#[test]
fn an_unknown_word_is_a_parse_error_that_lists_the_alternatives() {
    let cases = [
        ("X start", "no actor `X`", "P, coordinator/0"),
        ("Q start", "no actor `Q`", "P, coordinator/0"),
        ("P jump", "P has no action `jump`", "start, end"),
        ("P start now", "`now` is not KEY=VALUE", "takes no values"),
        ("P start at=1", "`start` has no key `at`", "takes no values"),
        (
            "P end result=maybe",
            "`maybe` is not a value for `result`",
            "commit or abort",
        ),
        ("P end", "`end` needs `result`", "commit or abort"),
    ];
    for (line, what, expected) in cases {
        let error = TraceFile::read(&format!("{HEADER}{line}\n")).err();
        let error = error.map(|e| (e.line, e.to_string()));
        assert!(
            error
                .as_ref()
                .is_some_and(|(n, e)| *n == 6 && e.contains(what) && e.contains(expected)),
            "{line}: {error:?}"
        );
    }
}

#[test]
fn an_invalid_header_is_a_parse_error() {
    let cases = [
        ("scenario: smoke", "scenario: smok", "no scenario `smok`"),
        ("rules: tv2", "rules: tv3", "no rules `tv3`"),
        ("mutant: none", "mutant: M99", "no mutant `M99`"),
        ("expect: holds", "expect: violates S99", "no property `S99`"),
        ("expect: holds", "expect: perhaps", "no verdict `perhaps`"),
        ("story: A start.", "tale: A start.", "no header `tale`"),
        ("story: A start.\n", "", "the header has no `story`"),
    ];
    for (good, bad, what) in cases {
        let error = TraceFile::read(&HEADER.replace(good, bad))
            .err()
            .map(|e| e.to_string());
        assert!(
            error.as_ref().is_some_and(|e| e.contains(what)),
            "{bad}: {error:?}"
        );
    }
}

#[test]
fn a_disabled_step_reports_the_enabled_actions() {
    let file = TraceFile::read(&format!("{HEADER}P start\nP start\n"));
    let error = file.map(|f| f.replay().err());
    assert!(matches!(
        error,
        Ok(Some(NotEnabled { line: 7, step: 2, enabled, .. })) if enabled.iter().any(|l| l.verb == "init_producer_id")
    ));
}

/// An arbitrary client's line includes the transactional ID unless it is the first. Without one, the first match is
/// taken.
#[test]
fn an_arbitrary_clients_request_selects_its_transactional_id() {
    let replay = |line: &str| {
        let header = HEADER.replace("smoke", "crowd");
        let file = TraceFile::read(&format!("{header}{line}\n")).expect("the trace parses");
        let run = file.replay().expect("the step is enabled");
        let slots = &run.last().coordinators[0].slots;
        let pending = |id: &usize| slots[*id].pending.is_some();
        (0..slots.len()).filter(pending).collect::<Vec<_>>()
    };
    let init = "coordinator/0 init_producer_id from=S stranger=true";
    assert_eq!(replay(init), [0]);
    assert_eq!(replay(&format!("{init} id=5")), [5]);
}

#[test]
fn the_changes_of_a_step_cover_its_actor_and_the_network() {
    let file = TraceFile::read(&format!("{HEADER}P start\n"));
    let changed = file.ok().and_then(|f| {
        let run = f.replay().ok()?;
        let lists: Vec<_> = run.states.iter().map(|state| facts(state)).collect();
        Some(
            changes(&lists[0], &lists[1])
                .iter()
                .map(Change::to_string)
                .collect::<Vec<_>>(),
        )
    });
    let changed = changed.unwrap_or_default();
    assert!(
        changed.contains(&"P phase: Unstarted -> Initializing".to_owned()),
        "{changed:?}"
    );
    assert!(
        changed
            .iter()
            .any(|c| c.starts_with("in flight: → coordinator: init producer id (from P")),
        "{changed:?}"
    );
}

#[test]
fn the_previous_producer_id_is_shown_after_a_rotation() {
    let path = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/traces/tour/8_last_epoch.trace"
    );
    let text = &std::fs::read_to_string(path).expect("a saved trace");
    let run = TraceFile::read(text)
        .expect("a saved trace parses")
        .replay()
        .expect("a saved trace replays");
    let shown = |state| {
        let facts = facts(state).into_iter().map(|it| it.to_string());
        facts
            .filter(|it| it.starts_with("coordinator/0 id 0 Prev"))
            .collect::<Vec<_>>()
    };
    assert!(shown(&run.states[0]).is_empty());
    assert_eq!(
        shown(run.last()),
        ["coordinator/0 id 0 PrevProducerId/LastProducerEpoch = 42/32766"]
    );
}
