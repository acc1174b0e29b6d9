//! Takes each defect that is reproduced on Kafka through the model, stateright's Explorer and the implementation.

use crate::browser;
use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json, root, stderr};
use fencepost_model::defects::{DEFECTS, Defect, SUMMARIES};
use fencepost_model::traces::{Trace, replay};
use fencepost_model::{address, model};
use fencepost_proof::assumptions::NAMES;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::known_violations;
use fencepost_spec_models::scenarios::named;
use fencepost_spec_models::scenarios::pairs::FaultCombination;
use fencepost_spec_models::scenarios::pairs::reasons;
use fencepost_tests::cpu;
use fencepost_tests::setup::{Missing, skip};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

fn command(defect: &Defect) -> Vec<&'static str> {
    let mut words = defect
        .condition
        .map_or(vec!["check"], |condition| vec!["find", condition]);
    words.extend([defect.scenario, "--rules", defect.rules]);
    words
}

fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// The sentence after the cause names the defect, and exactly one of the two cites its ticket.
fn assert_named(defect: &Defect, text: &str) {
    let (name, number) = (defect.summary().name, defect.number);
    let sentence = format!("Reproduced on Kafka 4.4.0: {name} (defect {number}");
    let (before, after) = text.split_once(&sentence).expect(text);
    let (_, cause) = before.rsplit_once("Cause: ").expect(text);
    let ending = match defect.summary().ticket {
        Some(ticket) if !cause.contains(ticket) => format!(", {ticket})."),
        Some(_) | None => ").".to_owned(),
    };
    assert!(after.starts_with(&ending), "{defect:?}: {text}");
}

/// Runs the documented command, and returns the path of its trace.
fn shown_by_the_model(defect: &Defect, folder: &Path) -> String {
    let folder_name = folder.to_str().expect("a UTF-8 path");
    let output = fencepost(
        &[
            command(defect),
            vec!["--threads", "1", "--traces", folder_name],
        ]
        .concat(),
    );
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 0, "{defect:?}: {text}{}", stderr(&output));
    let is_step = |line: &&str| line.starts_with("   ");
    let steps = unwrapped(&String::from_iter(text.lines().filter(is_step)));
    for phrases in [defect.result, defect.cause] {
        let rest = phrases
            .split(" … ")
            .try_fold(&*steps, |rest, phrase| Some(rest.split_once(phrase)?.1));
        assert!(
            rest.is_some(),
            "defect {} lacks `{phrases}`: {text}",
            defect.number
        );
    }
    assert_named(defect, &unwrapped(&text));
    let saved = crate::support::saved_traces(folder).into_iter();
    let mut saved = saved.map(|path| path.display().to_string());
    let prefix = format!("/{}_", defect.property.name());
    saved
        .find(|path| defect.condition.is_some() || path.contains(&prefix))
        .expect("a trace")
}

/// The rule by which the implementation leaves the trace.
fn replayed_on_the_implementation(defect: &Defect, trace: &str) -> Option<String> {
    let on_model = json(&fencepost(&["replay", trace, "--json"]));
    assert!(
        on_model["violations"]
            .as_array()
            .expect("a list")
            .contains(&defect.property.name().into()),
        "{on_model}"
    );
    let output = fencepost(&["replay", trace, "--on", "impl", "--json"]);
    assert_eq!(code(&output), 0, "{defect:?}: {}", stderr(&output));
    let report = json(&output);
    assert!(
        report["deviation"]["step"].is_u64() || report["agreed"] == on_model["steps"],
        "{report}"
    );
    report["deviation"]["rule"].as_str().map(str::to_owned)
}

/// The start page's link to a defect opens the steps that the command of its first result has saved.
fn assert_linked(explorer: &Explorer, defect: &Defect, trace: &str) {
    if !Defect::numbered(defect.number).is_some_and(|first| std::ptr::eq(first, defect)) {
        return;
    }
    let trace = Trace::read(Path::new(trace)).expect("a trace");
    let steps = address::steps(&replay(&trace).expect("it replays").choices);
    let link = explorer.get(&format!("/defect/{}", defect.number));
    let (page, opened) = link.location().split_once("#/steps").expect("steps");
    assert_eq!(opened, steps, "{defect:?}");
    assert!(explorer.get(page).body.contains(defect.summary().name));
    let shown = explorer
        .get(&page.replace('?', &format!("run{steps}/view?")))
        .body;
    assert!(shown.contains(defect.property.row().name), "{shown}");
    assert!(
        defect.explanation.is_none_or(|cause| shown.contains(cause)),
        "{shown}"
    );
}

/// The sentence of the table, or else of the scenario.
fn cause(defect: &Defect) -> String {
    let of_scenario = || {
        let entry = named(defect.scenario).ok()?;
        let rules = RuleSet::parse(defect.rules)?;
        let of_pair =
            || reasons::cause(FaultCombination::of(&entry)?, rules, defect.property).map(|it| it.0);
        known_violations::cause(&entry, rules)
            .map(|it| it.description)
            .or_else(of_pair)
    };
    let of_other_model = || {
        model::scenario(defect.scenario)
            .ok()
            .map(|it| it.description)
    };
    let cause = defect
        .explanation
        .or_else(of_scenario)
        .map(str::to_owned)
        .or_else(of_other_model);
    cause.expect(defect.scenario)
}

#[test]
#[ignore = "long"]
fn every_defect_goes_through_the_model_the_explorer_and_the_implementation() {
    let _cores = cpu::reserve(1);
    // The README's defect also opens on the actors.
    let mut explorers = vec![Explorer::start(&[
        "uncommitted-load",
        "--rules",
        "tv2",
        "--ui",
        "stateright",
    ])];
    let status = explorers[0].get("/.status").body;
    assert!(
        status.contains("ActorSystem") && status.contains("S3 atomicity"),
        "{status}"
    );
    let start_page = Explorer::start(&[]);
    for defect in DEFECTS.iter() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let trace = shown_by_the_model(defect, folder.path());
        assert_eq!(
            replayed_on_the_implementation(defect, &trace).as_deref(),
            defect.differs,
            "{defect:?}"
        );
        assert_linked(&start_page, defect, &trace);
        explorers.push(Explorer::start(&[&trace, "--ui", "stateright"]));
    }
    let chromium = match browser::set_up() {
        Ok(chromium) => chromium,
        Err(Missing(reason)) => return skip("the defects in a browser", &reason),
    };
    let in_readme = DEFECTS
        .iter()
        .filter(|defect| defect.scenario == "uncommitted-load");
    let causes = in_readme.take(1).chain(DEFECTS.iter()).map(cause);
    let output = Command::new("node")
        .arg("first_screen.js")
        .args(explorers.iter().zip(causes).flat_map(|(explorer, cause)| {
            [
                explorer.opened["url"].as_str().expect("a URL").to_owned(),
                cause,
            ]
        }))
        .env("CHROMIUM", chromium)
        .current_dir(root().join("tests/browser"))
        .output()
        .expect("Node.js runs");
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn the_manual_has_the_commands_and_counts_of_the_table() {
    let read = |path| fs::read_to_string(root().join(path)).expect(path);
    let (page, readme) = (read("docs/results/kafka-violations.md"), read("README.md"));
    let findings = read("conformance/findings.md");
    let rows = Vec::from_iter(findings.split("\n##").filter_map(|section| {
        let (number, text) = section.strip_prefix("# ")?.split_once('.')?;
        Some((number.parse::<u8>().ok()?, text))
    }));
    for defect in DEFECTS.iter() {
        let own = rows.iter().filter(|(number, _)| *number == defect.number);
        let mut documented = own
            .flat_map(|(_, row)| row.split('`'))
            .filter_map(|code| shlex::split(code.strip_prefix("fencepost ")?));
        assert!(
            documented.any(|words| words == command(defect)),
            "{defect:?}"
        );
        let is_theorem =
            [Id::S1, Id::S2, Id::S3, Id::S4, Id::S5, Id::S6].contains(&defect.property);
        assert!(
            defect
                .assumption
                .map_or(!is_theorem, |name| NAMES.contains(&name)),
            "{defect:?}"
        );
    }
    let numbers = BTreeSet::from_iter(DEFECTS.iter().map(|defect| defect.number));
    assert_eq!(numbers, rows.iter().map(|(number, _)| *number).collect());
    assert!(SUMMARIES.iter().map(|defect| &defect.number).eq(&numbers));
    let plain = page.replace('`', "");
    for defect in SUMMARIES.iter() {
        let (name, harm) = (defect.name, defect.harm);
        let opening = format!(
            "### {}. {name}\n\n**{harm}.** {}\n",
            defect.number, defect.symptom
        );
        assert!(plain.contains(&opening), "{opening}");
        let start = format!("| {harm} | [{name}]");
        let row = page
            .lines()
            .find(|line| line.starts_with(&start))
            .expect(&start);
        assert!(
            defect
                .ticket
                .map_or(!row.contains("KAFKA-"), |ticket| row.contains(ticket)),
            "{row}"
        );
    }
    let mut violated = BTreeSet::from_iter(DEFECTS.iter().filter_map(|defect| defect.assumption));
    // It excludes mixed transaction versions, and claims nothing about Kafka.
    violated.remove("clients");
    let claim = format!("[{} defects]", numbers.len());
    assert!(readme.contains(&claim), "{claim}");
    let claim = format!(
        "violate {} of its {} assumptions",
        violated.len(),
        NAMES.len()
    );
    assert!(page.contains(&claim), "{claim}");
}

#[test]
fn reports_show_what_the_implementation_shares_and_what_was_not_compared() {
    let directory = tempfile::tempdir().expect("a directory");
    let folder = directory.path().to_str().expect("UTF-8");
    let text = |arguments: &[&str]| String::from_utf8(fencepost(arguments).stdout).expect("UTF-8");
    let summary = text(&[
        "check",
        "unexpected-error",
        "--rules",
        "tv2",
        "--rule",
        "repair.internal_errors_are_retried=on",
        "--traces",
        folder,
    ]);
    assert!(
        summary.contains("Still violated: no lost commit (S1)"),
        "{summary}"
    );
    let trace = format!("{folder}/S1_unexpected_error_tv2.trace");
    let replay = text(&["replay", &trace, "--on", "impl"]);
    assert!(
        replay.contains("violates no lost commit (S1) too"),
        "{replay}"
    );
    let replay = text(&["replay", "S7_bump_retry_tv1.trace", "--on", "impl"]);
    assert!(replay.contains("fix log.log_last_epoch=on"), "{replay}");
    let report = format!("{folder}/report.xml");
    text(&[
        "conform",
        "paused-timeout",
        "--rules",
        "tv2",
        "--junit",
        &report,
    ]);
    let report = std::fs::read_to_string(report).expect("a report");
    assert!(report.contains("skipped=\"1\""), "{report}");
}
