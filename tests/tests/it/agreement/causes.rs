//! `check`, `find`, "Ask the model" and a trace's page name the same rules, cause and harm, and blame a rule change only rightly.

use super::subject::{stdout, text, violated, violations};
use crate::explorer::queries::verdict;
use crate::explorer::server::Explorer;
use crate::support::{fencepost, json};
use fastrand::Rng;
use fencepost_tests::cpu;
use itertools::Itertools;
use serde_json::Value;

const SCENARIOS: [&str; 4] = [
    "P: send p0",
    "P: send p0;faults: timer 1",
    "P: send p0, 2 transactions;answers: at once",
    "P: send p0, send p1;answers: at once",
];

/// Each lets a known defect of Kafka, or a waived fault, violate some property.
const DEFECTS: [&str; 5] = [
    "faults: leaderless-partition 1",
    "faults: election 1;routing: stale",
    "faults: resent-marker 1",
    "faults: resent-request 1",
    "faults: operator-marker 1",
];

/// These change a log entry or a limit, but never an outcome.
const HARMLESS: [&str; 2] = [
    "markers.completion_clears_partitions=off",
    "produce.window=4",
];

const HARMFUL: [&str; 4] = [
    "end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE",
    "end_txn.cell=tv2:ongoing:abort:current:PRODUCER_FENCED",
    "end_txn.bump_epoch_at_prepare=off",
    "produce.abort_clears_all=off",
];

/// A scenario under a rule set, with a rule change.
#[derive(Debug)]
struct Question {
    scenario: String,
    rules: &'static str,
    change: &'static str,
}

pub(super) fn round(seed: u64, questions: usize) {
    let _cores = cpu::reserve(1);
    let (explorer, mut random) = (Explorer::start(&[]), Rng::with_seed(seed));
    let mut blamed = 0;
    for number in 0..questions {
        let mut choose = |choices: &[&'static str]| choices[random.usize(..choices.len())];
        let (plain, defect) = (choose(&SCENARIOS), choose(&DEFECTS));
        let is_harmless = number % 3 == 2;
        let question = Question {
            scenario: format!("{plain};{defect}"),
            rules: choose(&["tv2", "tv2", "trunk", "tv1"]),
            change: choose(if is_harmless { &HARMLESS } else { &HARMFUL }),
        };
        println!("FENCEPOST_SEED={seed}: {question:?}");
        let causes = question.causes(&explorer);
        let blames =
            |cause: &str| cause.starts_with(&format!("The rule change {}", question.change));
        if is_harmless {
            assert!(!causes.iter().any(|(_, it)| blames(it)), "{causes:?}");
            continue;
        }
        // The oracle: without the defect's fault, only the change can violate a property.
        let without_defect = Question {
            scenario: plain.to_owned(),
            ..question
        };
        let report = json(&without_defect.run(&["check", "--json"]));
        for (id, cause) in causes
            .iter()
            .filter(|(id, _)| violated(&report).contains(&**id))
        {
            assert!(blames(cause), "{id}: {cause}");
            blamed += 1;
        }
    }
    assert!(
        seed != 1 || blamed > 3,
        "only {blamed} violations were due to a change"
    );
}

impl Question {
    fn run(&self, command: &[&str]) -> std::process::Output {
        let own = [&self.scenario, "--rules", self.rules, "--rule", self.change];
        fencepost(&[command, &own, &["--threads", "1"]].concat())
    }

    fn ask(&self, explorer: &Explorer, condition: &str) -> String {
        let fields = [
            ("scenario", &*self.scenario),
            ("rules", self.rules),
            ("changes", self.change),
            ("condition", condition),
        ];
        verdict(explorer, &fields)
    }

    /// Each violated property with its cause, on which every interface has agreed.
    fn causes(&self, explorer: &Explorer) -> Vec<(String, String)> {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let folder = directory.path().to_str().expect("a UTF-8 path");
        let report = json(&self.run(&["check", "--json", "--traces", folder]));
        let terminal = flat(&stdout(&self.run(&["check", "--verbose"])));
        let asked = self.ask(explorer, "");
        // The conclusions differ only in the time that they state.
        let conclusion = plain_text(between(&asked, "<pre class=\"conclusion\">", "</pre>"));
        for part in conclusion.split(" states in ") {
            let (_, after_time) = part.split_once(" s. ").unwrap_or(("", part));
            assert!(
                after_time.ends_with(" s") || terminal.contains(after_time),
                "{conclusion}"
            );
        }
        let mut causes = Vec::new();
        let links = asked.split("class=\"open\" href=\"").skip(1);
        let links = Vec::from_iter(links.map(|it| between(it, "", "\"").replace("&amp;", "&")));
        for violation in violations(&report).unique_by(|it| text(&it["property"])) {
            let id = text(&violation["property"]);
            let link = links.iter().find(|it| it.contains(&format!("?at={id}&")));
            let link = link.unwrap_or_else(|| panic!("no link to {id} in {asked}"));
            let shown = Explanation::on(&view(explorer, link));
            assert!(
                shown
                    .title
                    .to_lowercase()
                    .ends_with(&format!("under {}", self.rules)),
                "{shown:?}"
            );
            shown.assert_in(&terminal);
            shown.assert_in(&plain_text(&asked));
            assert_eq!(
                Explanation::on(&view(explorer, &located(explorer, violation))),
                shown
            );
            let saved = std::path::Path::new(text(&violation["saved"])).with_extension("html");
            let saved = std::fs::read_to_string(saved).expect("a saved page");
            assert_eq!(Explanation::on(&saved), shown);
            self.assert_leads_back(explorer, link);
            causes.push((id.to_owned(), shown.cause));
        }
        if let Some((id, _)) = causes.last() {
            self.assert_find_agrees(explorer, id);
        }
        causes
    }

    /// `find` may find other steps than `check`, but it explains the property that it was asked for, as their page does.
    fn assert_find_agrees(&self, explorer: &Explorer, id: &str) {
        let condition = format!("{id} is violated");
        let report = json(&self.run(&["find", &condition, "--json"]));
        let shown = Explanation::on(&view(explorer, &located(explorer, &report)));
        assert!(shown.title.contains(&format!("({id})")), "{shown:?}");
        shown.assert_in(&plain_text(&self.ask(explorer, &condition)));
        let terminal = flat(&stdout(&self.run(&["find", &condition])));
        assert!(
            terminal.contains(&shown.cause) && terminal.contains(&shown.harm),
            "{terminal}"
        );
    }

    /// "Edit and search" on a counterexample's page opens the form as it was sent.
    fn assert_leads_back(&self, explorer: &Explorer, link: &str) {
        let page = explorer.get(between(link, "", "#")).body;
        let edit = between(&page, "id=\"ask\" href=\"", "\"").replace("&amp;", "&");
        let form = explorer.get(&edit).body;
        let field = |name| {
            between(
                between(&form, &format!("name=\"{name}\""), "</textarea>"),
                ">",
                "",
            )
        };
        assert_eq!(field("scenario").trim(), self.scenario);
        assert_eq!(field("changes").trim(), self.change);
        assert!(form.contains(&format!("<option selected>{}<", self.rules)));
    }
}

/// What a page says about its violation. The cause is empty if none is known.
#[derive(Debug, PartialEq)]
struct Explanation {
    title: String,
    cause: String,
    harm: String,
}

impl Explanation {
    fn on(page: &str) -> Self {
        let section = between(page, "id=\"cause\"", "</section>");
        Self {
            title: plain_text(between(section, "<h3>", "</h3>")),
            cause: plain_text(between(section, "<span class=\"cause\">", "</span>")),
            harm: plain_text(between(section, "<p class=\"harm\">", "</p>")),
        }
    }

    /// The text has the title, and then the cause and the harm before any other violation's.
    fn assert_in(&self, text: &str) {
        let has_it = |(at, _): (usize, _)| {
            let own = between(&text[at..], "", &self.harm);
            text[at..].contains(&self.harm) && own.contains(&self.cause) && !own.contains("Harm: ")
        };
        assert!(
            self.title.starts_with("Violated: ") && self.harm.starts_with("Harm: "),
            "{self:?}"
        );
        assert!(
            text.match_indices(&self.title).any(has_it),
            "{self:?} is not in {text}"
        );
    }
}

/// The text after the first `start`, up to the next `end` or else to the end. Empty without a `start`.
fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = text.split_once(start).unwrap_or_default();
    match rest.split_once(end) {
        Some((inside, _)) if !end.is_empty() => inside,
        Some(_) | None => rest,
    }
}

fn flat(text: &str) -> String {
    text.split_whitespace().join(" ")
}

fn plain_text(markup: &str) -> String {
    let parts = markup
        .split('<')
        .map(|it| it.split_once('>').map_or(it, |(_, after)| after));
    let text = String::from_iter(parts);
    flat(
        &text
            .replace("&gt;", ">")
            .replace("&lt;", "<")
            .replace("&quot;", "\""),
    )
}

/// The address of the run to which the `url` of a report leads.
fn located(explorer: &Explorer, report: &Value) -> String {
    let path = text(&report["url"]).trim_start_matches("http://127.0.0.1:3000");
    match path.starts_with("/at/") {
        true => explorer.get(path).location().to_owned(),
        false => path.to_owned(),
    }
}

/// What a model's page loads for the run in its address.
fn view(explorer: &Explorer, address: &str) -> String {
    let (page, steps) = address.split_once("#/steps").expect("a run");
    let (page, query) = page.split_once('?').expect("a property");
    explorer.get(&format!("{page}run{steps}/view?{query}")).body
}
