//! What a harm predicts for the input must follow from the last state of its trace.

use serde_json::Value;

use crate::support::{fencepost, json};

/// Loops with one input record, whose offset is therefore always 1, each with a delayed request of some type.
fn scenarios() -> Vec<String> {
    let scripts = ["send p0, commit offset", "commit offset, send p0"];
    let scenario = |script, request| {
        format!(
            "P: 1 input, 2 transactions, fetch offset, {script};faults: resent-request;resend: {request}"
        )
    };
    let of_script =
        |script| ["txn_offset_commit", "end_txn"].map(|request| scenario(script, request));
    scripts.into_iter().flat_map(of_script).collect()
}

/// Whether a partition's log has a record that a commit marker has decided. All records have the same producer ID.
fn has_committed_record(partition: &Value) -> bool {
    let log = (0..).map_while(|offset| partition[format!("offset {offset}")].as_str());
    let log = Vec::from_iter(log);
    log.windows(2)
        .any(|pair| pair[0].starts_with("data") && pair[1].starts_with("commit marker"))
}

#[test]
fn a_harm_to_the_input_agrees_with_the_last_state() {
    let _cores = fencepost_tests::cpu::reserve(1);
    let (mut predictions, mut coincidences) = (0, 0);
    for scenario in scenarios() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().to_str().expect("a UTF-8 path");
        fencepost(&["check", &scenario, "--rules", "tv1", "--traces", path]);
        for trace in crate::support::saved_traces(&folder) {
            let trace = trace.display().to_string();
            let text = String::from_utf8_lossy(&fencepost(&["replay", &trace]).stdout).into_owned();
            let harm = text.split_once("Harm:").expect("a harm").1;
            let harm = Vec::from_iter(harm.split_whitespace()).join(" ");
            let export = json(&fencepost(&["export", &trace, "--format", "json"]));
            let last = &export["steps"]
                .as_array()
                .and_then(|it| it.last())
                .expect("a step")["state"];
            let (has_output, has_offset) = (
                has_committed_record(&last["p0"]),
                has_committed_record(&last["p1"]),
            );
            let repeats =
                harm.contains("will process it again") || harm.contains("will be processed again");
            let skips = harm.contains("will skip") || harm.contains("counts as processed");
            assert!(!repeats || !has_offset, "{scenario}\n{text}");
            assert!(!skips || has_offset && !has_output, "{scenario}\n{text}");
            predictions += usize::from(repeats || skips);
            coincidences += usize::from(harm.contains("happens"));
        }
    }
    assert!(
        predictions > 0 && coincidences > 0,
        "{predictions}, {coincidences}"
    );
}
