//! The selection of cases, and their verdicts.

use super::*;

fn first(level: Level) -> Case {
    let all = super::super::all();
    all.into_iter()
        .find(|case| case.level == level)
        .expect("a case")
}

fn wrong() -> Option<Stop> {
    Some(Stop::Wrong("EndTxn: NONE".to_owned()))
}

#[test]
fn a_wrong_response_fails_unless_it_is_a_known_failure_or_optional() {
    let must = first(Level::Core);
    let may = Case {
        requirement: Requirement::May,
        ..must
    };
    assert_eq!(verdict_of(&must, wrong(), None).0, Verdict::Fail);
    assert_eq!(verdict_of(&must, wrong(), Some("ours")).0, Verdict::Known);
    assert_eq!(verdict_of(&may, wrong(), None).0, Verdict::Inconclusive);
    assert_eq!(verdict_of(&must, None, None).0, Verdict::Pass);
    assert_eq!(
        verdict_of(&must, None, Some("ours")).0,
        Verdict::UnexpectedPass
    );
}

#[test]
fn a_skipped_or_inconclusive_case_is_not_a_failure() {
    let must = first(Level::Core);
    let skip = Some(Stop::Skip("no EndTxn v5".to_owned()));
    assert_eq!(verdict_of(&must, skip, Some("ours")).0, Verdict::Skip);
    let unclear = Some(Stop::Unclear("no response".to_owned()));
    assert_eq!(verdict_of(&must, unclear, None).0, Verdict::Inconclusive);
}

#[test]
fn an_inconclusive_must_or_should_case_keeps_the_run_from_passing() {
    let case = |requirement, verdict| {
        let case = Case {
            requirement,
            ..first(Level::Core)
        };
        CaseResult::new(&case, verdict)
    };
    assert!(!case(Requirement::Must, Verdict::Inconclusive).is_settled());
    assert!(!case(Requirement::Should, Verdict::Inconclusive).is_settled());
    assert!(case(Requirement::May, Verdict::Inconclusive).is_settled());
    assert!(case(Requirement::Must, Verdict::Skip).is_settled());
}

#[test]
fn patterns_select_from_every_level_and_the_default_is_core() {
    let plain = chosen(&Options::default()).expect("cases");
    assert!(plain.iter().all(|case| case.level == Level::Core));
    let globs = Options {
        globs: vec!["epoch/*".to_owned()],
        ..Options::default()
    };
    let slow = chosen(&globs).expect("cases");
    assert!(slow.iter().any(|case| case.level == Level::Slow));
    let both = Options {
        level: Some(Level::Core),
        ..globs
    };
    assert!(matches!(chosen(&both), Err(SuiteError::NoCase(_))));
}

#[test]
fn a_restart_command_adds_the_recovery_cases_to_a_level_but_not_to_patterns() {
    let ids = |globs: &[&str]| {
        let options = Options {
            globs: globs.iter().map(|glob| (*glob).to_owned()).collect(),
            restart: Some(RestartCommand("restart".to_owned())),
            ..Options::default()
        };
        selected_ids(&options).expect("cases")
    };
    let has = |id: &str| ids(&[]).iter().any(|selected| selected == id);
    assert!(has("init/01") && has("parts/24"));
    assert!(!has("epoch/07") && !has("parts/19"));
    assert_eq!(ids(&["init/01"]), ["init/01"]);
}

#[test]
fn every_pattern_must_select_a_case() {
    let options = Options {
        globs: ["end/10", "edn/21"].map(str::to_owned).into(),
        ..Options::default()
    };
    let expected = SuiteError::NoCase("edn/21 at any level".to_owned());
    assert_eq!(selected_ids(&options), Err(expected));
}
