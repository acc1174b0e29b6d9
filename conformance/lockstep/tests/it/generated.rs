//! The model and production agree on scenarios drawn from the whole grammar, and their clients classify errors alike.

#[path = "../../../../spec/tests/it/generated/scenario_text.rs"]
mod scenario_text;

use fencepost::client::{Api, Class};
use fencepost_lockstep::map::impl_error;
use fencepost_lockstep::sample_runs;
use fencepost_spec::client::{ErrorClass, classify};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::RequestKind;
use scenario_text::{for_all, nightly};

fn agree(seed: u64, cases: u64) {
    const STEPS: usize = 150;
    for_all(seed, cases, |text| {
        let entry = text.entry().expect("a scenario");
        // Production does not have the rules that a `rule` line changes.
        let entry = entry.without_settings();
        let runs = entry.runs.iter().map(|(rules, _)| (entry, *rules));
        sample_runs(runs, STEPS)
            .map(drop)
            .map_err(|it| format!("differs after {} steps: {:?}", it.steps, it.differences))
    });
}

#[test]
fn generated_scenarios_agree_on_random_walks() {
    agree(98, 200);
}

#[test]
#[ignore = "takes minutes"]
fn many_generated_scenarios_agree() {
    let (seed, cases) = nightly(20_000);
    agree(seed, cases);
}

#[test]
fn both_clients_classify_every_error_alike() {
    let requests = [
        (None, Api::Produce),
        (Some(RequestKind::InitProducerId), Api::InitProducerId),
        (
            Some(RequestKind::AddPartitionsToTxn),
            Api::AddPartitionsToTxn,
        ),
        (Some(RequestKind::AddOffsetsToTxn), Api::AddOffsetsToTxn),
        (Some(RequestKind::TxnOffsetCommit), Api::TxnOffsetCommit),
        (Some(RequestKind::EndTxn), Api::EndTxn),
    ];
    for (request, api) in requests {
        for error in ErrorCode::ALL {
            let code = impl_error(*error).expect("production knows the code");
            let expected = match fencepost::client::classify(api, code) {
                Class::Success => ErrorClass::Fine,
                Class::Retry | Class::FindAndRetry => ErrorClass::Retriable,
                Class::Abortable | Class::AbortableWithBump | Class::OutOfOrder => {
                    ErrorClass::Abortable
                }
                Class::Fatal => ErrorClass::Fatal,
            };
            assert_eq!(classify(request, *error), expected, "{api:?} {error}");
        }
    }
}
