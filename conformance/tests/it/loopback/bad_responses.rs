//! The report names the request whose response is missing or malformed.

use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_conformance::suite::{
    CaseResult, Format, Options, Report, Verdict, assess, lacks_transactions, run,
};

use super::broker;
use super::proxy::{self, Change};

const END_TXN: i16 = 26;
const FIND_COORDINATOR: i16 = 10;

/// Runs cases on a correct broker, through a proxy that alters its responses.
fn judged(change: Change, globs: &[&str], timeout: Duration) -> Report {
    let broker = broker(TransactionVersion::V2);
    let options = Options {
        globs: globs.iter().map(|it| (*it).to_owned()).collect(),
        timeout,
        ..Options::default()
    };
    run(proxy::start(broker.address(), change), &options, |_| {}).expect("a broker")
}

/// Asserts the last exchange, and that no earlier one is reported as the failure.
fn ends_with(case: &CaseResult, request: &str, answer: &str) {
    let story = case.story();
    let last = format!("  > {request}\n  < {answer}\n    allowed: ");
    assert!(story.contains(&last), "{story}");
    assert_eq!(story.matches("allowed: ").count(), 1, "{story}");
    assert!(
        case.reason.contains(&format!("{request}: {answer}")),
        "{}",
        case.reason
    );
}

#[test]
fn a_truncated_response_is_reported_with_its_request() {
    // The correlation id and the header's tags are left.
    let cut: Change = |key, answer| {
        if key == END_TXN {
            answer.truncate(5);
        }
        true
    };
    let report = judged(cut, &["end/04"], Options::default().timeout);
    let case = &report.cases[0];
    assert_eq!(case.verdict, Verdict::Fail);
    ends_with(
        case,
        "EndTxn v4 commit (X,2)",
        "malformed response: ends too early at byte 0",
    );
    let junit = report.render(Format::Junit);
    assert!(junit.contains("&gt; EndTxn v4 commit (X,2)"), "{junit}");
    assert!(junit.contains("(P,2) is a producer ID"), "{junit}");
}

/// Every other response arrives well within this time.
const TIMEOUT: Duration = Duration::from_secs(5);

#[test]
fn a_missing_response_is_reported_with_its_request() {
    let report = judged(|key, _| key != END_TXN, &["end/04"], TIMEOUT);
    let case = &report.cases[0];
    assert_eq!(case.verdict, Verdict::Inconclusive);
    ends_with(case, "EndTxn v4 commit (X,2)", "no response within 5 s");
    let junit = report.render(Format::Junit);
    assert!(junit.contains("&gt; EndTxn v4 commit (X,2)"), "{junit}");
}

/// The report names the failed routing request, and the run does not time out in every remaining case.
#[test]
fn a_run_on_an_unresponsive_broker_is_abandoned() {
    let report = judged(|key, _| key != FIND_COORDINATOR, &["end"], TIMEOUT);
    let (asked, rest) = report.cases.split_at(3);
    for case in asked {
        assert_eq!(case.verdict, Verdict::Inconclusive, "{}", case.line());
        assert!(
            case.reason.starts_with("FindCoordinator v"),
            "{}",
            case.reason
        );
        assert!(!case.story().contains("allowed: "), "{}", case.story());
    }
    assert!(rest.len() > 20);
    assert!(rest.iter().all(|it| it.verdict == Verdict::Skip));
    assert!(!report.ok);
    let last = report.told();
    let last = last.lines().last().expect("a line");
    assert!(last.contains("abandoned"), "{last}");
}

/// Wherever it dies, it is neither cleared nor accused.
#[test]
fn a_run_on_a_dying_broker_is_inconclusive() {
    let broker = broker(TransactionVersion::V2);
    let options = Options {
        globs: vec!["visible".to_owned(), "end".to_owned()],
        ..Options::default()
    };
    for requests in (8..100).step_by(7) {
        let address = proxy::dying(broker.address(), requests);
        let mut found = assess(&address.into(), &options, 1, |_| {}).expect("a broker");
        for guarantees_only in [false, true] {
            found.guarantees_only = guarantees_only;
            let text = found.render(Format::Text);
            assert_eq!(found.outcome().exit_code(), 2, "{requests}: {text}");
        }
    }
}

/// The first case has reached a guarantee, and the second has written nothing that could violate one.
#[test]
fn a_broker_that_stops_between_two_cases_is_not_cleared() {
    let mut broker = Some(broker(TransactionVersion::V2));
    let address = broker.as_ref().unwrap().address();
    let options = Options {
        globs: vec!["visible/01".to_owned(), "visible/02".to_owned()],
        ..Options::default()
    };
    let mut found = assess(&address.into(), &options, 1, |_| broker = None).expect("a broker");
    found.guarantees_only = true;
    let text = found.render(Format::Text);
    assert_eq!(found.outcome().exit_code(), 2, "{text}");
}

/// Cases that need a missing API are skipped, so the totals alone would suggest a correct broker.
#[test]
fn a_missing_transaction_api_is_reported() {
    let without: Change = |_, answer| {
        // In ApiVersions, replace EndTxn v0 to v5 with an unknown API key.
        fencepost_harness::relay::replace(answer, &[0, 26, 0, 0, 0, 5], &[3, 231, 0, 0, 0, 5]);
        true
    };
    let timeout = Options::default().timeout;
    let report = judged(without, &["init/01", "end/04"], timeout);
    assert_eq!((report.passed, report.skipped), (1, 1));
    let broker = broker(TransactionVersion::V2);
    let lacks = lacks_transactions(proxy::start(broker.address(), without), timeout);
    let lacks = lacks.expect("a broker").expect("it lacks EndTxn");
    assert!(
        lacks.starts_with("INCOMPLETE TRANSACTION SUPPORT: the broker does not support EndTxn,"),
        "{lacks}"
    );
}
