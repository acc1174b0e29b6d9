//! The three steps of a consumer's fetch. The partition can change between them.

use super::{Consumer, FetchStage};
use crate::actors::partition::Partition;
use crate::actors::{Address, Input, Outbox, Step};
use crate::protocol::action::Action::{self, TakeAborted, TakeBound, TakeData};
use crate::rules::groups::FetchRules;

/// The next step of the fetch in progress.
pub(crate) fn timer(consumer: u8, fetch: &Consumer) -> Action {
    match fetch.stage {
        FetchStage::Idle | FetchStage::Parked => TakeBound(consumer),
        FetchStage::Bounded { .. } => TakeData(consumer),
        FetchStage::HasData { .. } => TakeAborted(consumer),
    }
}

pub(crate) fn step(
    fetch: &mut Consumer,
    partition: &Partition,
    rules: &FetchRules,
    input: &Input,
    outbox: &mut Outbox,
) -> Step {
    match *input {
        Input::Action(TakeBound(_)) => fetch.read_bound(partition, rules),
        Input::Action(TakeData(_)) => fetch.read_data(partition, rules),
        Input::Action(TakeAborted(consumer)) => {
            let from = fetch.position;
            let Some(records) = fetch.read_aborted(partition, rules) else {
                return Step::NotEnabled;
            };
            let response = Input::FetchResponse {
                from,
                to: fetch.position,
                records: records.into_vec(),
            };
            outbox.signal(Address::Consumer(consumer), response)
        }
        _ => Step::NotEnabled,
    }
}
