//! The three steps of a consumer's fetch. The partition can change between them.

use super::{Consumer, FetchStage};
use crate::actors::partition::Partition;
use crate::actors::{Actor, Address, Input, Out, Step};
use crate::protocol::action::Action::{self, TakeAborted, TakeBound, TakeData};
use crate::protocol::fault::Budgets;
use crate::rules::groups::FetchRules;

/// What a step of a fetch reads.
pub(crate) struct ConsumerContext<'a> {
    pub rules: &'a FetchRules,
    /// The consumer's position among those of the scenario.
    pub index: u8,
}

impl Actor for Consumer {
    type Context<'a> = ConsumerContext<'a>;
    type Host<'a> = &'a Partition;

    fn timers(&self, ctx: &ConsumerContext<'_>, _: &Budgets, mut arm: impl FnMut(Action)) {
        arm(match self.stage {
            FetchStage::Idle | FetchStage::Parked => TakeBound(ctx.index),
            FetchStage::Bounded { .. } => TakeData(ctx.index),
            FetchStage::HasData { .. } => TakeAborted(ctx.index),
        });
    }

    fn step(
        &mut self,
        ctx: &ConsumerContext<'_>,
        partition: &Partition,
        input: &Input,
        out: &mut Out,
    ) -> Step {
        match *input {
            Input::Action(TakeBound(_)) => self.read_bound(partition, ctx.rules),
            Input::Action(TakeData(_)) => self.read_data(partition, ctx.rules),
            Input::Action(TakeAborted(_)) => {
                let from = self.position;
                let Some(records) = self.read_aborted(partition, ctx.rules) else {
                    return Step::NotEnabled;
                };
                let response = Input::FetchResponse {
                    from,
                    to: self.position,
                    records: records.into_vec(),
                };
                out.signal(Address::Consumer(ctx.index), response)
            }
            _ => Step::NotEnabled,
        }
    }
}
