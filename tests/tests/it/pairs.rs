//! Searches of named fault combinations, and the group offsets model's mutants.

use crate::support::{fencepost, json};

#[test]
fn a_fault_pair_is_searched_in_every_workload_with_a_trace_of_both_faults() {
    let arguments = ["check", "timer.failed-append", "--rules", "tv2", "--json"];
    let report = json(&fencepost(&arguments));
    let runs = report["runs"].as_array().expect("runs is a list");
    let names: Vec<_> = runs.iter().map(|run| run["scenario"].as_str()).collect();
    let casts = ["alone", "gone", "two", "group"];
    let expected = casts.map(|cast| format!("{cast}.timer.failed-append"));
    assert_eq!(names, expected.each_ref().map(|name| Some(&**name)));
    for run in runs {
        let met = &run["met"];
        assert!(met["states"].as_u64() > Some(0), "{run}");
        let way = met["way"].as_array().expect("way is a list").iter();
        let way: Vec<_> = way.filter_map(|step| step.as_str()).collect();
        let has = |word: &str| way.iter().any(|step| step.contains(word));
        assert!(has(" timeout ") && has(" fail_append "), "{way:?}");
    }
}

#[test]
fn three_faults_may_violate_other_properties_than_their_pairs_only_by_a_known_defect() {
    let scenario = "group.timer.offset-expiry.unreplicated-tail";
    let arguments = ["check", scenario, "--rules", "tv2", "--json"];
    let output = fencepost(&arguments);
    let run = &json(&output)["runs"][0];
    let expected = run["expected_violations"].as_array().expect("a list");
    let violations = run["violations"].as_array().expect("a list");
    let violation = |id: &str| violations.iter().find(|it| it["property"] == id);
    assert!(expected.contains(&"S2".into()) && violation("S2").is_none());
    assert!(!expected.contains(&"S3".into()));
    let defect = &violation("S3").expect("S3 is violated")["defect"];
    assert_eq!(defect["name"], "Unreplicated load");
    assert_eq!(output.status.code(), Some(0), "{run}");

    let mutated = fencepost(&[&arguments[..], &["--mutant", "M02"]].concat());
    assert_eq!(mutated.status.code(), Some(1));
}

#[test]
fn a_mutant_of_the_offsets_model_is_detected() {
    let output = fencepost(&["check", "group-inputs", "--rules", "tv2", "--mutant", "O01"]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(
        text.contains("Violated: exactly once and in order (S6)")
            && text.contains("committed offset for topic 0"),
        "{text}"
    );
}
