//! What a consumer's application gets from a Fetch response, compared with the outcomes in the log.

use super::{System, World};
use crate::actors::partition::{Record, RecordKind, decided};
use crate::protocol::fetch::FetchResponse;
use crate::protocol::property_id::Id;
use crate::protocol::types::*;
use std::ops::Range;

/// The result of a consumer's fetch.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Delivery {
    /// What the leader returns.
    pub response: FetchResponse,
    /// The records that the application gets.
    pub records: List<Record, 6>,
    /// From the consumer's old position to its new one.
    pub passed: Range<Offset>,
}

impl System {
    /// What the step [`Respond(limit)`](crate::actors::consumer::ConsumerStep::Respond) of this consumer would deliver.
    pub fn delivery(
        &self,
        world: &impl World,
        index: u8,
        limit: Option<Offset>,
    ) -> Option<Delivery> {
        let before = world.consumers().nth(index.into())?;
        let partition = world.partition(before.partition);
        let response = partition.fetch_response(&self.rules.fetch, before.fetch?, limit)?;
        let mut after = before.clone();
        let records = after.on_fetch_response(&self.consumer_context(index), &response)?;
        Some(Delivery {
            response,
            records,
            passed: before.position..after.position,
        })
    }

    /// S1, S2, S6 and S11: the application gets exactly the committed records that its consumer passes, and all are replicated.
    pub(super) fn violated_by_delivery(
        &self,
        world: &impl World,
        index: u8,
        limit: Option<Offset>,
    ) -> u32 {
        let Some(delivery) = self.delivery(world, index, limit) else {
            return 0;
        };
        let subscription = self.scenario.consumers[usize::from(index)];
        let partition = world.partition(subscription.partition);
        let mut violated = 0;
        if delivery.passed.end > partition.high_watermark && !partition.deleted {
            violated |= Id::S11.bit();
        }
        for record in partition
            .log
            .iter()
            .filter(|it| it.kind == RecordKind::Data)
        {
            let is_due = subscription.isolation == IsolationLevel::ReadUncommitted
                || decided(&partition.log, record) == Some(TransactionResult::Commit);
            let is_passed = delivery.passed.contains(&record.offset);
            violated |= match (delivery.records.contains(record), is_due, is_passed) {
                (false, true, true) => Id::S1.bit(),
                (true, false, _) => Id::S2.bit(),
                (true, true, false) => Id::S6.bit(),
                (true, true, true) | (false, false, _) | (false, true, false) => 0,
            };
        }
        violated
    }
}
