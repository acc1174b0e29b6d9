//! `check --engine stateright` and `explore --ui stateright`.

use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json, stderr};
use fencepost_model::defects::KNOWN;
use serde_json::Value;
use std::process::Output;

fn run(line: &str) -> Output {
    fencepost(&Vec::from_iter(line.split(' ')))
}

/// The exit code and the first run of a check.
fn check(arguments: &str) -> (i32, Value) {
    let output = run(&format!("check {arguments} --threads 1 --json"));
    assert!(!output.stdout.is_empty(), "{}", stderr(&output));
    (code(&output), json(&output)["runs"][0].take())
}

fn violations(run: &Value) -> &[Value] {
    run["violations"].as_array().expect("a list")
}

#[test]
fn both_engines_reach_the_same_verdicts_in_the_same_json() {
    for (arguments, exit, violated) in [
        ("smoke --rules tv2", 0, &[][..]),
        ("late --rules tv2 --mutant M02", 1, &["S7"]),
        // This scenario delivers responses at once, which the actor model does not.
        ("offsets-only --rules tv1 --mutant M55", 1, &["S7"]),
    ] {
        let ours = check(arguments);
        let theirs = check(&format!("{arguments} --engine stateright"));
        assert_eq!([ours.0, theirs.0], [exit; 2], "{arguments}");
        for run in [&ours.1, &theirs.1] {
            let ids = violations(run)
                .iter()
                .filter_map(|it| it["property"].as_str());
            assert_eq!(
                Vec::from_iter(ids.filter(|id| id.starts_with('S'))),
                violated
            );
        }
        for field in ours.1.as_object().expect("a run").keys() {
            assert!(theirs.1.get(field).is_some(), "{field}");
        }
        assert_eq!(theirs.1["engine"], "stateright");
        assert_eq!(theirs.1["bounds"]["granularity"], "E0");
        assert!(theirs.1["distinct"].as_u64() >= ours.1["distinct"].as_u64());
    }
}

#[test]
fn saved_counterexamples_replay() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    for arguments in [
        "offsets-only --rules tv1 --mutant M55",
        // stateright's path needs a message that pruning drops.
        "storage --rules tv1 --mutant M14c --max-states 12000",
    ] {
        let traces = folder.path().display();
        let (_, run) = check(&format!(
            "{arguments} --engine stateright --traces {traces}"
        ));
        assert!(!violations(&run).is_empty(), "{arguments}");
        for violation in violations(&run) {
            let path = violation["saved"].as_str().expect("a path");
            let replayed = json(&fencepost(&["replay", path, "--json"]));
            let violated = replayed["violations"].as_array().expect("a list");
            assert!(violated.contains(&violation["property"]), "{replayed}");
        }
    }
}

#[test]
fn a_search_that_reaches_its_limit_is_incomplete() {
    let (exit, run) = check("timer --rules tv2 --engine stateright --max-states 100");
    assert_eq!((exit, run["verdict"].as_str()), (1, Some("incomplete")));
}

#[test]
fn what_stateright_cannot_do_is_a_usage_error() {
    let explore = "explore --ui stateright --address 127.0.0.1:0";
    for (line, reason) in [
        (
            "check smoke --engine stateright --mode dfs",
            "--mode dfs cannot be used",
        ),
        (
            "check smoke --engine stateright --time-limit 5s",
            "--time-limit cannot be used",
        ),
        ("check kill --engine stateright", "only the protocol model"),
        (explore, "needs a scenario"),
        (&format!("{explore} smoke --at L1"), "(L1) is not violated"),
        (&format!("{explore} smoke --at S1"), "(S1) is not violated"),
    ] {
        let output = run(line);
        assert_eq!(code(&output), 2, "{line}");
        assert!(stderr(&output).contains(reason), "{}", stderr(&output));
    }
}

#[test]
fn the_hint_opens_the_counterexample_in_the_explorer_of_stateright() {
    let (_, run) = check("late --rules tv2 --mutant M02 --engine stateright");
    let hint = violations(&run)[0]["explore"].as_str().expect("a hint");
    let explorer = Explorer::start(&Vec::from_iter(hint.split(' ').skip(2)));
    assert!(explorer.get("/").body.contains("Stateright Explorer"));
    assert!(
        explorer
            .get("/.status")
            .body
            .contains("S7 accurate responses")
    );

    // The last step of the URL is among the successors of the state before it, and has a sequence diagram.
    let url = explorer.opened["url"].as_str().expect("a URL");
    let (_, steps) = url.split_once("#/steps").expect("a fragment");
    let (before, last) = steps.rsplit_once('/').expect("a step");
    assert_eq!(explorer.opened["steps"], before.matches('/').count());
    let response = explorer.get(&format!("/.states{before}"));
    let successors: Value = serde_json::from_str(&response.body).expect("JSON");
    let state = &successors[last.parse::<usize>().expect("an index")];
    assert!(
        state["svg"].as_str().is_some_and(|it| it.contains("<svg")),
        "{state}"
    );
}

#[test]
fn the_page_opens_on_a_named_counterexample_of_a_scenario_or_a_trace() {
    for (subject, violated, shown) in [
        (
            "leaderless --rules tv2",
            &["S1", "S2", "S4"][..],
            "KAFKA-20734",
        ),
        (
            "S6_consumer_two_revocations_tv2.trace",
            &["S6"],
            "Violated: exactly once",
        ),
        (
            "consumer-two-revocations",
            &["S6"],
            "Violated: exactly once",
        ),
        (
            "L2_m61_lost_marker_tv2_lasso.trace",
            &["L1", "L2"],
            "Violated: prepared transactions complete (L2)",
        ),
        (
            "late-callback --rules tv2 --at L2",
            &["L2"],
            "Violated: prepared transactions complete (L2)",
        ),
        ("10_two_phase_overflow.trace", &[], "NextProducerId"),
    ] {
        let explorer = Explorer::start(&Vec::from_iter(
            subject.split(' ').chain(["--ui", "stateright"]),
        ));
        let get = |path: &str| -> Value {
            let response =
                explorer.ask(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes());
            serde_json::from_str(&response.body).expect("JSON")
        };
        let status = get("/.status");
        assert!(!status.to_string().contains("Extended"), "{status}");
        let properties = status["properties"].as_array().expect("a list");
        let found = properties.iter().filter(|it| it[2].is_string());
        let found = found.filter_map(|it| Some(it[1].as_str()?.split_once(' ')?.0));
        assert_eq!(Vec::from_iter(found), violated, "{status}");
        // One more row stands for the other properties, which hold only once the search is done.
        assert_eq!(properties.len(), violated.len() + 1, "{status}");
        assert_eq!(status["done"], false);

        let url = explorer.opened["url"].as_str().expect("a URL");
        let (before, last) = url
            .split_once("#/steps")
            .and_then(|it| it.1.rsplit_once('/'))
            .expect("a step");
        let state = &get(&format!("/.states{before}"))[last.parse::<usize>().expect("an index")];
        let (explanation, _) = state["svg"]
            .as_str()
            .and_then(|it| it.rsplit_once("<svg"))
            .expect("a diagram");
        assert!(explanation.contains(shown), "{explanation}");
    }
}

/// Clicks "Run to completion", and waits for the search.
fn run_to_completion(explorer: &Explorer) -> Value {
    let response = explorer.ask(b"POST /.runtocompletion HTTP/1.0\r\nHost: localhost\r\n\r\n");
    assert_eq!(response.status, 200);
    loop {
        let status: Value = serde_json::from_str(&explorer.get("/.status").body).expect("JSON");
        if status["undecided"] != "Searching" {
            return status;
        }
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
}

#[test]
fn run_to_completion_is_the_search_of_check_and_explains_what_it_discovers() {
    let arguments = "operator --rules tv2";
    let (_, run) = check(&format!("{arguments} --engine stateright"));
    let words = arguments
        .split(' ')
        .chain(["--ui", "stateright", "--at", "S3"]);
    let explorer = Explorer::start(&Vec::from_iter(words));
    let status = run_to_completion(&explorer);
    assert_eq!(status["done"], true, "{status}");
    assert_eq!(status["unique_state_count"], run["distinct"]);
    let properties = status["properties"].as_array().expect("a list");
    assert_eq!(properties.len(), violations(&run).len() + 1, "{status}");
    for property in &properties[..properties.len() - 1] {
        let [name, path] = [1, 2].map(|at| property[at].as_str().expect("a string"));
        let pane = |path: &str| {
            let (before, last) = path.rsplit_once('/').expect("a step");
            let response = explorer.get(&format!("/.states/{before}"));
            let successors: Value = serde_json::from_str(&response.body).expect("JSON");
            let pane = &successors[last.parse::<usize>().expect("an index")]["svg"];
            pane.as_str().expect("a pane").to_owned()
        };
        let at_end = pane(path);
        for part in [name, "Cause: ", "Harm: ", "class=\"drawing"] {
            assert!(at_end.contains(part), "{name} lacks {part}: {at_end}");
        }
        // The path stops at the step that violates the property.
        let (before, _) = path.rsplit_once('/').expect("a step");
        assert!(
            name.starts_with("S3") || !pane(before).contains(name),
            "{name}"
        );
    }
}

#[test]
fn a_directory_named_ui_does_not_replace_the_page() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    std::fs::create_dir(directory.path().join("ui")).expect("a new folder");
    std::fs::write(directory.path().join("ui/app.js"), "// mine").expect("a new file");
    let mut program = crate::support::command(&[]);
    program.current_dir(&directory);
    let explorer = Explorer::start_with(program, &["smoke", "--ui", "stateright"]);
    let script = explorer.get("/app.js").body;
    assert!(script.contains("function App()") && !script.contains("// mine"));
}

#[test]
fn every_defect_opens_by_its_name_at_its_violation() {
    for defect in KNOWN.iter() {
        let explorer = Explorer::start(&[defect.name, "--ui", "stateright"]);
        let status = explorer.get("/.status").body;
        let property = format!("\"{} ", defect.first_result().property.name());
        assert!(status.contains(&property), "{defect}: {status}");
        assert!(explorer.opened["steps"].as_u64() > Some(0), "{defect}");
    }
}

/// The first scenario merges responses into the steps that send them, and the second does not.
#[test]
fn the_path_of_the_actors_has_the_step_numbers_of_the_trace() {
    for (scenario, property) in [("uncommitted-load", "S3"), ("leaderless", "S1")] {
        let arguments = [scenario, "--rules", "tv2", "--at", property];
        let ours = Explorer::start(&arguments);
        let steps = |explorer: &Explorer| {
            let url = explorer.opened["url"].as_str().expect("a URL");
            url.split_once("#/steps").expect("steps").1.to_owned()
        };
        let trace = ours.get(&format!(
            "/explore/{scenario}/tv2/none/run{}/trace",
            steps(&ours)
        ));
        let (_, lines) = trace.body.split_once("\n\n").expect("a header");

        let actors = Explorer::start(&[scenario, "--rules", "tv2", "--ui", "stateright"]);
        let (mut path, mut numbered) = ("/0".to_owned(), Vec::new());
        for choice in steps(&actors).split('/').skip(2) {
            let response = actors
                .ask(format!("GET /.states{path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes());
            let successors: Value = serde_json::from_str(&response.body).expect("JSON");
            let label = successors[choice.parse::<usize>().expect("an index")]["action"].as_str();
            let label = label.expect("a label").trim_start();
            if !label.starts_with('+') {
                numbered.push(label.to_owned());
            }
            path += &format!("/{choice}");
        }
        assert_eq!(numbered.len(), lines.lines().count(), "{numbered:#?}");
        for (number, (label, line)) in (1..).zip(numbered.iter().zip(lines.lines())) {
            assert!(label.starts_with(&format!("{number}. ")), "{label}");
            // A label attributes the steps of the cluster and the network to a coordinator.
            if let Some((actor @ ("P" | "p0" | "p1" | "log"), _)) = line.split_once(' ') {
                assert!(label.contains(actor), "{label}: {line}");
            }
        }
    }
}

#[test]
fn the_explorer_of_stateright_serves_only_a_loopback_host() {
    let direct = Explorer::start(&["smoke", "--rules", "tv2", "--ui", "stateright"]);
    let mut linked = Explorer::start(&[]);
    let link = linked.get("/stateright/smoke/tv2/none");
    let address = link.location().split('/').nth(2).expect("a URL");
    linked.address = address.parse().expect("HOST:PORT");
    for explorer in [direct, linked] {
        for (path, kind) in [
            ("/", "text/html"),
            ("/app.css", "text/css"),
            ("/app.js", "text/javascript"),
            ("/.status", "application/json"),
            ("/.states", "application/json"),
        ] {
            let response = explorer.get(path);
            assert!(
                response.status == 200 && response.head.contains(kind),
                "{path}"
            );
            let request = format!("GET {path} HTTP/1.0\r\nHost: other.invalid\r\n\r\n");
            assert_eq!(explorer.ask(request.as_bytes()).status, 403, "{path}");
        }
    }
}
