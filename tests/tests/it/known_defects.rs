//! Known defects are named in any scenario, and can be asked for by name.

use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json, stderr};
use fencepost_model::address;
use fencepost_model::defects::{CATALOGUE, KNOWN};
use fencepost_model::model::SCENARIOS;
use fencepost_model::names::{Example, examples, is_scenario};
use fencepost_model::traces::{Cause, known_defect, replay};
use fencepost_spec::properties::{Id, PROPERTIES};
use fencepost_spec::scenario::{Profile, RuleSet};
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::pairs;
use fencepost_spec_models::scenarios::waiver;
use fencepost_tests::cpu;
use std::collections::BTreeSet;

/// The output with its line breaks and indentation removed.
fn run(arguments: &[&str], expected: i32) -> String {
    let output = fencepost(arguments);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), expected, "{text}{}", stderr(&output));
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn every_result_of_the_catalogue_is_recognized_explained_and_marked() {
    let _cores = cpu::reserve(1);
    for result in CATALOGUE.iter() {
        let trace = Example::Defect(result).trace().expect("a trace");
        let run = replay(&trace).expect("it replays").execution;
        let cause = Cause::of(&trace, result.property);
        let cause = cause.unwrap_or_else(|| panic!("no cause of {result:?}"));
        let number = cause.defect.map(|defect| defect.number);
        assert_eq!(number, Some(result.number), "{result:?}");
        assert!(cause.mechanism.is_some(), "{result:?}");
        let is_marked = run.steps.iter().any(|step| !step.remarks().is_empty());
        assert!(is_marked, "{result:?}");
        for (property, rules, scenario) in &result.also {
            let target = address::target(scenario, rules, "none").expect(scenario);
            let trace = Example::Violation(target, *property)
                .trace()
                .expect(scenario);
            let number = known_defect(&trace, *property).map(|defect| defect.number);
            assert_eq!(number, Some(result.number), "{scenario}");
        }
    }
    for defect in KNOWN.iter() {
        let found = examples(&defect.argument()).expect(defect.name);
        assert!(
            matches!(found[0], Example::Defect(it) if it.number == defect.number),
            "{defect}"
        );
    }
}

/// The oracle is what the manual says that each fault alone can cause. A harmless fault beside it must not change the name.
#[test]
fn a_generated_scenario_names_only_what_its_faults_can_cause() {
    let _cores = cpu::reserve(1);
    #[rustfmt::skip]
    let causes: [(&str, &str, &[&str]); 9] = [
        ("leaderless-partition", "tv1", &["Dropped marker"]),
        ("leaderless-partition", "tv2", &["Dropped marker"]),
        ("resent-request", "tv1", &["Late request", "Late offsets"]),
        ("resent-request", "tv2", &["Cleared guard"]),
        ("resent-marker", "tv1", &["Late marker"]),
        ("resent-marker", "tv2", &["Duplicate marker"]),
        ("resent-batch", "tv1", &["Late duplicate"]),
        ("given-up-produce, coordinator-crash", "tv1", &["Retried bump"]),
        ("given-up-produce, election", "tv2", &["Failed completion"]),
    ];
    let clients = [
        "P: send p0, 2 transactions",
        "P: commit offset, 2 transactions",
        "P: send p1;Q: id 0, send p1",
    ];
    let harmless = [
        "lost-marker",
        "clock-back",
        "producer-crash",
        "failed-append",
    ];
    let mut harmless = harmless.iter().cycle();
    for (faults, rules, expected) in causes {
        let mut named = BTreeSet::new();
        for (clients, other) in clients.iter().zip(&mut harmless) {
            let scenario = format!("{clients};faults: {faults}, {other};answers: at once");
            let limits = ["--threads", "1", "--max-states", "30000", "--json"];
            let words = [&["check", &scenario, "--rules", rules], &limits[..]].concat();
            let report = json(&fencepost(&words));
            for violation in report["runs"][0]["violations"].as_array().expect("a list") {
                let name = violation["defect"]["name"].as_str().unwrap_or("none");
                assert!(expected.contains(&name), "{scenario} {rules}: {violation}");
                named.insert(name.to_owned());
            }
        }
        assert_eq!(named.len(), expected.len(), "{faults} {rules}: {named:?}");
    }
}

#[test]
fn a_name_that_a_scenario_shares_shows_its_defect_too() {
    let shared = KNOWN.iter().filter(|it| is_scenario(&it.argument()));
    let shared = Vec::from_iter(shared);
    assert!(shared.len() > 3);
    for defect in shared {
        let name = defect.argument();
        let report = json(&fencepost(&["check", &name, "--json"]));
        assert_eq!(report["runs"][0]["scenario"], name);
        for command in ["check", "replay"] {
            let text = run(&[command, &name], 0);
            let title = format!("{} (defect {}", defect.name, defect.number);
            assert!(text.contains(&title), "{command} {name}: {text}");
        }
    }
}

#[test]
fn a_result_names_the_rules_that_the_scenario_selects() {
    let scenario = "P: send p0;faults: leaderless-partition 1;rules: fencepost-tv1, fencepost";
    let text = run(&["check", scenario, "--rules", "tv2"], 0);
    assert!(
        text.contains("Held under fencepost: no lost commit"),
        "{text}"
    );
    assert!(
        text.contains("says nothing about Kafka's tv2") && !text.contains("TV2"),
        "{text}"
    );
}

#[test]
fn a_users_counterexample_reads_like_its_built_in_twin() {
    let own = "P: send p0, 2 transactions;faults: leaderless-partition";
    let own = run(&["check", own, "--rules", "tv2"], 1);
    let twin = run(&["check", "leaderless", "--rules", "tv2"], 0);
    let (_, explanation) = twin.split_once("Cause:").expect("a cause");
    let (explanation, _) = explanation.split_once("(defect 1").expect("a name");
    assert!(own.contains(explanation), "{own}");
    assert!(
        own.contains("finds no leader [fault] ") && own.contains(" ^ "),
        "{own}"
    );
    assert!(
        own.contains("by the known defect Dropped marker (KAFKA-20734)"),
        "{own}"
    );
    assert!(!own.contains("new violation"), "{own}");
}

#[test]
fn a_changed_rule_and_a_known_defect_do_not_hide_each_other() {
    let scenario = "P: send p0, 2 transactions;faults: leaderless-partition, timer";
    let rule = "log.timer_bumps_epoch=off";
    let text = run(&["check", scenario, "--rules", "tv2", "--rule", rule], 1);
    let (report, failed) = text.split_once("FAILED").expect("a verdict");
    let (_, failed) = failed.split_once("Violated: ").expect("a finding");
    let (due_to_rule, _) = failed
        .split_once(&format!("because of {rule}"))
        .expect(failed);
    assert!(
        due_to_rule.contains("(S2)") && due_to_rule.contains("(L2)"),
        "{failed}"
    );
    let (_, behind) = report
        .split_once("Dropped marker (KAFKA-20734), which")
        .expect(report);
    assert!(
        behind
            .split("Held")
            .next()
            .is_some_and(|it| it.contains("(S2)")),
        "{behind}"
    );
}

#[test]
fn the_cause_of_a_late_duplicate_is_marked_instead_of_its_symptom() {
    let text = run(&["replay", "S7_pipeline_tv1"], 0);
    let (before, _) = text.split_once(" ^ ").expect("a marked step");
    assert!(
        before.contains("(delayed, from P's first transaction)") && !before.contains(" 22. "),
        "{text}"
    );
}

#[test]
fn every_command_takes_a_scenario_a_trace_a_defect_and_a_ticket() {
    let _cores = cpu::reserve(1);
    for (name, shown) in [
        ("leaderless", "Dropped marker"),
        ("S1_leaderless_tv2.trace", "Dropped marker"),
        ("Dropped marker", "Dropped marker"),
        ("kafka-20734", "Dropped marker"),
        // Its scenario declares no violation, and has shorter counterexamples of other defects.
        ("aborting-bump", "Aborting bump"),
    ] {
        for words in [
            &["check", name][..],
            &["replay", name],
            &["export", name, "--format", "html"],
        ] {
            assert!(run(words, 0).contains(shown), "{words:?}");
        }
        let opened = &Explorer::start(&[name]).opened;
        assert!(
            opened["steps"].as_u64() > Some(0) || name == "leaderless",
            "{opened}"
        );
    }
    // Kafka has fixed this one, so a mutant shows it.
    assert!(run(&["replay", "KAFKA-6119"], 0).contains("^ without M08"));
    assert!(run(&["check", "KAFKA-6119"], 1).contains("as expected of this mutant"));
    let repaired = run(&["check", "dropped-marker", "--rules", "tv2-fixed"], 0);
    assert!(!repaired.contains("Violated"), "{repaired}");
    for (name, message) in [
        ("smoke", "has no counterexample"),
        ("leaderles", "`leaderless`"),
        ("Droped marker", "`Dropped marker`"),
        ("KAFKA-1", "no known defect or mutant"),
    ] {
        let output = fencepost(&["replay", name]);
        assert_eq!(code(&output), 2, "{name}");
        assert!(stderr(&output).contains(message), "{}", stderr(&output));
    }
}

#[test]
fn a_named_scenario_says_what_held_and_claims_no_more() {
    let held = |words: &[&str], exit_code| {
        let text = run(&[&["check", "--rules", "tv2"], words].concat(), exit_code);
        let rest = text.split_once("Held under TV2: ").unwrap_or_default().1;
        rest.split('.').next().unwrap_or_default().to_owned()
    };
    let one_partition = held(&["P: send p0"], 0);
    assert!(
        one_partition.contains("no lost commit (S1)"),
        "{one_partition}"
    );
    assert!(!one_partition.contains("atomicity"), "{one_partition}");
    assert!(held(&["P: send p0, send p1"], 0).contains("atomicity"));
    let violated = held(&["leaderless"], 0);
    assert!(
        violated.contains("(S12)") && !violated.contains("(S1)"),
        "{violated}"
    );
    assert_eq!(held(&["smoke", "--max-states", "50"], 1), "");
    assert_eq!(
        held(&["smoke", "--mode", "simulate", "--walks", "5"], 0),
        ""
    );
    assert!(!held(&["smoke", "--engine", "stateright"], 0).contains("(L"));
}

#[test]
#[ignore = "long"]
fn our_column_holds_in_every_row() {
    let _cores = cpu::reserve(1);
    let text = run(&["check", "--rules", "fencepost"], 0);
    for row in PROPERTIES {
        let line = format!("{} ({}) holds", row.name, row.id.name());
        assert!(text.contains(&line), "{line}: {text}");
    }
    for limit in ["Sender race", "fsync=never"] {
        assert!(text.contains(limit), "{text}");
    }
}

#[test]
fn our_column_needs_our_repairs() {
    // The scenario also has a client's defect, which must not excuse the lost commit.
    let rule = "--rule=repair.first_batch_goes_first=off";
    let text = run(
        &["check", "librdkafka-overtake", "--rules=fencepost", rule],
        1,
    );
    assert!(text.contains("Violated: no lost commit (S1)"), "{text}");
}

#[test]
fn an_idempotent_producers_overtaken_batch_is_named_under_both_versions() {
    let scenario = "P: no id, send p0, send p0, 2 in flight;faults: rejected-request 1";
    for rules in ["tv1", "tv2"] {
        let text = run(&["check", scenario, "--rules", rules], 1);
        assert!(text.contains("known defect Overtaken batch"), "{text}");
    }
}

#[test]
fn a_profile_opens_with_a_table_that_claims_only_what_its_runs_show() {
    let _cores = cpu::reserve(1);
    let upgrade = run(&["check", "--rules", "upgrade"], 0);
    assert!(
        PROPERTIES.iter().all(|row| upgrade.contains(row.name)),
        "{upgrade}"
    );
    for row in [
        "bounded last stable offset (S11) holds",
        "the last epoch is reserved (S14) holds",
        // No run of the profile violates this one, but the catalogue knows one that does.
        "no lost commit (S1) 7 defects",
        "its own transaction (S4) violated",
        "explore dropped-marker",
    ] {
        assert!(upgrade.contains(row), "{row}: {upgrade}");
    }
    let stopped = run(&["check", "--max-states", "20"], 1);
    assert!(
        stopped.contains("Fencepost Kafka TV1 Kafka TV2") && stopped.contains("inconclusive"),
        "{stopped}"
    );
    assert!(
        !stopped.contains(") holds") && !stopped.contains("keeps every guarantee"),
        "{stopped}"
    );
    let changed = run(
        &["check", "--rules", "upgrade", "--rule", "produce.window=4"],
        0,
    );
    assert!(changed.contains("(S13) not tested"), "{changed}");
    assert!(
        !changed.contains("Kafka 4.4.0") && !changed.contains(" defect "),
        "{changed}"
    );
}

/// Otherwise the table of a default `check` would say that it holds.
#[test]
fn a_property_that_a_fault_pair_violates_is_violated_in_the_catalogue_or_by_default() {
    for entry in pairs::scenarios() {
        for (rules, _) in &entry.runs {
            let is_waived = |id: Id| waiver(&entry.scenario(*rules), id).is_some();
            for id in entry.known_violations(*rules) {
                let by_default = SCENARIOS.iter().any(|it| {
                    let mut sets = it
                        .rule_sets()
                        .filter(|it| it == rules || *rules == RuleSet::Upgrade);
                    it.profile == Profile::Default
                        && it.entry().is_some()
                        && sets.any(|rules| it.known_violations(rules).contains(&id))
                });
                let is_listed = CATALOGUE.iter().any(|it| it.violates(id, *rules));
                assert!(
                    by_default || is_listed || is_waived(id),
                    "{} {rules:?} {id:?}",
                    entry.name
                );
            }
        }
    }
}

#[test]
fn a_defect_that_another_hides_is_named_too() {
    let scenario = "P: client librdkafka, 2 transactions, send p0;faults: given-up-produce";
    let text = run(&["check", scenario, "--rules", "tv1"], 1);
    let (_, first) = text.split_once("Violated: ").expect(&text);
    assert!(first.starts_with("no lost commit (S1)"), "{text}");
    let hidden = "also has: Reused sequence (KAFKA-14397), which violates no lost commit (S1)";
    assert!(
        text.contains("Abandoned write") && text.contains(hidden),
        "{text}"
    );
    let on_ours = run(&["check", scenario, "--rules", "fencepost-tv1"], 1);
    assert!(!on_ours.contains("Reused sequence"), "{on_ours}");
    // Dropped marker is reported for its hang, while Sender race has the shorter lost commit.
    let scenario = "P: client java, 2 transactions, send p0, send p1;faults: leaderless-partition";
    let text = run(&["check", scenario, "--rules", "tv2"], 1);
    assert!(
        text.contains("Dropped marker (KAFKA-20734), which violates no lost commit"),
        "{text}"
    );
}

#[test]
fn a_loop_over_input_is_told_whether_it_is_exactly_once() {
    let scenario =
        "P: 2 transactions, 2 inputs, fetch offset, send p0, commit offset;faults: timer";
    let text = run(&["check", scenario, "--rules", "tv2"], 0);
    let (_, held) = text.split_once("Held under TV2: ").expect(&text);
    assert!(held.contains("exactly once and in order (S6)"), "{text}");
}

#[test]
fn every_fault_is_defined_in_a_sentence() {
    let text = run(&["scenarios", "--faults"], 0);
    for fault in Fault::ALL {
        let sentence = fault.description();
        assert!(
            sentence.ends_with('.') && !sentence.contains(". "),
            "{sentence}"
        );
        assert!(
            text.contains(&format!("{} {sentence}", fault.name())),
            "{text}"
        );
    }
}
