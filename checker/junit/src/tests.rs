//! The text, the JSON, the JUnit report and the exit code agree for every combination of verdicts.

use serde_json::{Value, json};

use super::*;

const VERDICTS: [Verdict; 6] = {
    use Verdict::*;
    [Held, Violated, Differs, Known, Inconclusive, Skipped]
};
/// What a broker or an application may put into a reason.
const REASONS: [&str; 4] = [
    "a reason",
    "two\nlines",
    "<failure message=\"x\"> & <error \u{1}",
    "\n\x1b[1mbold\x1b[0m\r\nOK",
];

/// Every list of up to four verdicts.
fn lists() -> impl Iterator<Item = Vec<Verdict>> {
    (0..=4).flat_map(|length| {
        let digit = |number: usize, place| VERDICTS[number / 6_usize.pow(place) % 6];
        (0..6_usize.pow(length)).map(move |it| (0..length).map(|place| digit(it, place)).collect())
    })
}

/// The message and the content of each element with this tag.
fn elements<'a>(xml: &'a str, tag: &str) -> Vec<(&'a str, &'a str)> {
    let (start, end) = (format!("<{tag} message=\""), format!("</{tag}>"));
    let parts = |rest: &'a str| rest.split_once(&end).unwrap().0.split_once("\">").unwrap();
    xml.split(&start).skip(1).map(parts).collect()
}

fn check(verdicts: &[Verdict], is_search: bool, outcome: &Outcome) {
    use Verdict::*;
    let has = |verdict| verdicts.contains(&verdict);
    let (conclusion, exit_code, heading) = if has(Violated) || has(Differs) {
        ("failed", 1, Some("FAILED:"))
    } else if has(Inconclusive) || !has(Held) && !has(Known) {
        (
            "inconclusive",
            if is_search { 1 } else { 2 },
            Some("INCONCLUSIVE:"),
        )
    } else {
        ("passed", 0, None)
    };
    assert_eq!(
        (outcome.exit_code(), outcome.is_ok()),
        (exit_code, exit_code == 0)
    );

    let text = outcome.text();
    assert_eq!(text.lines().nth(1), heading);
    assert!(
        text.lines().skip(2).all(|line| line.starts_with("  ")),
        "{text}"
    );

    let json: Value = serde_json::to_value(outcome.after(&json!({ "own": 1 }))).unwrap();
    assert_eq!(
        (&json["own"], &json["outcome"]["conclusion"]),
        (&json!(1), &json!(conclusion))
    );
    for (at, verdict) in verdicts.iter().enumerate() {
        assert_eq!(json["outcome"]["cases"][at]["verdict"], json!(verdict));
    }

    let xml = outcome.junit();
    let [failures, errors] = ["failure", "error"].map(|tag| elements(&xml, tag));
    assert_eq!(!failures.is_empty(), exit_code == 1, "{xml}");
    assert_eq!(
        failures.is_empty() && !errors.is_empty(),
        exit_code == 2,
        "{xml}"
    );
    let tests = json["outcome"]["cases"].as_array().unwrap().len();
    assert_eq!(xml.matches("<testcase ").count(), tests, "{xml}");
    let totals = format!(
        r#"tests="{tests}" skipped="{}" failures="{}" errors="{}""#,
        elements(&xml, "skipped").len(),
        failures.len(),
        errors.len()
    );
    assert!(xml.lines().nth(1).unwrap().contains(&totals), "{xml}");
    for (message, content) in failures.into_iter().chain(errors) {
        assert_eq!(message.lines().count(), 1, "{xml}");
        assert!(
            content.contains(message) && !content.contains("[1m"),
            "{xml}"
        );
    }
}

#[test]
fn the_four_renderings_agree() {
    for (number, verdicts) in lists().enumerate() {
        let case = |(at, verdict): (usize, &Verdict)| {
            let case = Case::new("a<b", *verdict, REASONS[(number + at) % REASONS.len()]);
            match number % 3 {
                0 => case.in_suite(["one", "two"][at / 2]),
                _ => case,
            }
        };
        let cases = Vec::from_iter(verdicts.iter().enumerate().map(case));
        check(&verdicts, false, &Outcome::new("conform", cases.clone()));
        check(&verdicts, true, &Outcome::of_search("check", cases));
    }
}

#[test]
fn equal_names_are_numbered_and_steps_become_the_content() {
    let failed = Case::new("a<b", Verdict::Violated, "S1 & S2").with_details(&numbered(["x", "y"]));
    let cases = [Case::held("a<b"), failed].map(|case| case.with_seconds(0.5));
    let xml = Outcome::new("check", cases.into()).junit();
    for expected in [
        r#"tests="2" skipped="0" failures="1" errors="0" time="1.000""#,
        r#"name="a&lt;b" classname="check" time="0.500"/>"#,
        r#"name="a&lt;b (2)" classname="check" time="0.500">"#,
        "<failure message=\"S1 &amp; S2\">    1. x\n    2. y\n</failure>",
    ] {
        assert!(xml.contains(expected), "{xml}");
    }
}
