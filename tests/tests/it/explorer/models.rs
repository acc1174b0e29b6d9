//! Every command works on every model, and counterexamples explain themselves.

use super::server::Explorer;
use crate::support::{code, fencepost, json, stderr};
use serde_json::Value;

fn succeeds(arguments: &[&str]) -> String {
    let output = fencepost(arguments);
    assert_eq!(code(&output), 0, "{arguments:?}: {}", stderr(&output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// A view of the run that `path` redirects to.
fn view(explorer: &Explorer, path: &str, name: &str) -> String {
    let redirect = explorer.get(path);
    let (page, steps) = redirect.location().split_once("#/steps").expect("a run");
    let (page, query) = page.split_once('?').expect("a query");
    let response = explorer.get(&format!("{page}run{steps}/{name}?{query}"));
    assert_eq!(response.status, 200, "{path}: {}", response.body);
    response.body
}

#[test]
fn every_scenario_opens() {
    let explorer = Explorer::start(&[]);
    let report = json(&fencepost(&["scenarios", "--json"]));
    for scenario in report["scenarios"].as_array().expect("a list") {
        let (name, rules) = (text(&scenario["name"]), text(&scenario["runs"][0]["rules"]));
        // The initial state of a crowd has thousands of successors, too many to render on a loaded machine.
        let path = if name.starts_with("crowd") { "" } else { "0" };
        let steps = explorer.get(&format!("/explore/{name}/{rules}/none/.states/{path}"));
        assert!(steps.body.contains("<svg"), "{name}: {}", steps.body);
    }
}

#[test]
fn each_known_tv2_violation_shows_its_cause() {
    let explorer = Explorer::start(&[]);
    for (scenario, property, evidence) in [
        ("leaderless", "S1", "browse/KAFKA-20734"),
        ("operator", "S1", "abort marker"),
        ("two-phase", "S7", "Produce fails with INVALID_TXN_STATE"),
        ("bump-retry", "S7", "EndTxn fails with PRODUCER_FENCED"),
        ("stale-coordinator", "S7", "is elected"),
        ("fsync-never-power-cut", "S1", "loses power"),
        ("group-deleted-topic-by-name", "S6", "deletes topic"),
        ("compaction-replica", "S2", "is compacted"),
        ("replicas-unclean", "L1", "from outside the ISR"),
        ("replicas-compaction", "S2", "compacts its log"),
    ] {
        let cause = view(
            &explorer,
            &format!("/at/{scenario}/tv2/none/{property}"),
            "view",
        );
        for expected in ["Cause: ", "Harm: ", "⚡ fault", evidence] {
            assert!(
                cause.contains(expected),
                "{scenario} lacks {expected}: {cause}"
            );
        }
    }
}

#[test]
fn a_mutant_of_the_shards_shows_the_election_that_loses_its_decision() {
    let cause = view(
        &Explorer::start(&[]),
        "/at/shards-elections/tv2/H01/S3",
        "view",
    );
    assert!(cause.contains("elects a leader"), "{cause}");
}

#[test]
fn a_lasso_opens_and_downloads_as_a_lasso() {
    let trace = view(
        &Explorer::start(&[]),
        "/at/smoke/tv2+answers/M02/L1",
        "trace",
    );
    assert!(trace.contains("expect: lasso L1 from "), "{trace}");
}

#[test]
fn traces_of_every_model_are_saved_replayed_and_exported() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path().to_str().expect("a UTF-8 path");
    for (scenario, fault) in [
        ("operator", "operator-marker"),
        ("fsync-never-power-cut", "power-cut"),
        ("group-deleted-topic-by-name", "topic-deletion"),
        ("replicas-unclean", "unclean-election"),
    ] {
        let options = [scenario, "--rules", "tv2", "--json", "--traces", folder];
        let report = json(&fencepost(&[&["check"], &options[..]].concat()));
        let violation = &report["runs"][0]["violations"][0];
        let (saved, property) = (text(&violation["saved"]), text(&violation["property"]));
        succeeds(&["replay", saved]);
        for format in ["html", "svg", "mermaid"] {
            let exported = succeeds(&["export", saved, "--format", format]);
            assert!(
                exported.contains(&format!(
                    "Violated: {}",
                    fencepost_model::output::property_names([property])
                )),
                "{exported}"
            );
        }
        let condition = format!("{property} is violated and {fault} happened");
        let found = json(&fencepost(&[&["find", &condition], &options[..]].concat()));
        assert_eq!(found["steps"], violation["steps"]);
        succeeds(&["replay", text(&found["saved"])]);
        let without = format!("{property} is violated and not {fault} happened");
        assert_eq!(code(&fencepost(&["find", &without, scenario])), 1);
    }
}

#[test]
fn an_exported_page_escapes_the_description_and_is_accepted_as_a_trace() {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let trace = "story: <img src=\"&lt;\">\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\nP start\n";
    std::fs::write(&file, trace).expect("the file is writable");
    let page = succeeds(&[
        "export",
        file.path().to_str().expect("a UTF-8 path"),
        "--format",
        "html",
    ]);
    assert!(page.contains("&lt;img") && !page.contains("<img"));
    std::fs::write(&file, &page).expect("the file is writable");
    let path = file.path().to_str().expect("a UTF-8 path");
    assert_eq!(succeeds(&["export", path, "--format", "html"]), page);
}

/// The file that `conform` saves is a divergence for every command that opens it.
#[test]
fn a_saved_divergence_has_one_marked_step_and_both_responses() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = directory.path().to_str().expect("a UTF-8 path");
    let scenario = "like: rotation;resend: end_txn;rule: overflow.retry_by_prev_producer_id=off";
    let output = fencepost(&["conform", scenario, "--rules", "tv2", "--traces", folder]);
    assert_eq!(code(&output), 1);
    let trace = crate::support::saved_traces(&directory).remove(0);
    let path = trace.to_str().expect("a UTF-8 path");
    let on_impl = fencepost(&["replay", path, "--on", "impl"]);
    let stdout = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    for text in [
        stdout(&output.stdout),
        succeeds(&["replay", path]),
        stdout(&on_impl.stdout),
    ] {
        assert_eq!(text.matches(" ^ ").count(), 1, "{text}");
        let row = "coordinator -> P  INVALID_PRODUCER_ID_MAPPING  OK, use 73/0";
        assert!(text.contains(row), "{text}");
    }
    let explorer = Explorer::start(&["--traces", folder]);
    for page in [
        std::fs::read_to_string(trace.with_extension("html")).expect("a page"),
        succeeds(&["export", path, "--format", "html"]),
        view(&explorer, "/trace/rotation_tv2.trace", "view"),
    ] {
        assert_eq!(page.matches("class=\"tag defect\"").count(), 1, "{page}");
        let row = "<td>INVALID_PRODUCER_ID_MAPPING</td><td>OK, use 73/0</td>";
        assert!(page.contains(row), "{page}");
    }
}

#[test]
fn conform_says_if_the_implementations_rule_replaces_the_users() {
    let scenario = "P: send p0;faults: leaderless-partition 1;rule: markers.drop_leaderless=on";
    let text = succeeds(&["conform", scenario]);
    assert!(
        text.contains("`markers.drop_leaderless=on` is not compared"),
        "{text}"
    );
    assert!(!text.contains("a divergence is expected"), "{text}");
}

#[test]
fn a_stored_divergence_keeps_its_table() {
    let text = succeeds(&["replay", "tests/divergences/rotation_fencepost.trace"]);
    let row = "coordinator -> P  INVALID_PRODUCER_ID_MAPPING  OK, use 73/0";
    assert!(text.contains(row), "{text}");
}

#[test]
fn a_trace_of_an_unnamed_scenario_gives_its_page_a_title() {
    let page = succeeds(&["export", "overflow_retry.trace", "--format", "html"]);
    assert!(!page.contains("<title>written") && !page.contains("<h1>written"));
    let explorer = Explorer::start(&[]);
    let link = explorer.get("/defect/9");
    let page = explorer
        .get(link.location().split('#').next().expect("a page"))
        .body;
    assert!(page.contains("<h1>Expired ID <span>TV1"), "{page}");
}

#[test]
fn the_hint_to_a_saved_counterexample_is_quoted_and_names_its_page() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = format!("{}/my traces", directory.path().display());
    let text = succeeds(&["check", "leaderless", "--rules", "tv2", "--traces", &folder]);
    assert!(
        text.contains(&format!("explore '{folder}/S1_leaderless_tv2.trace'")),
        "{text}"
    );
    assert!(text.contains("as a trace and an HTML page"), "{text}");
}
