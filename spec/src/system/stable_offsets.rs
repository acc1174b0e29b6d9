//! S17: what OffsetFetch returns, compared with the log of the offsets partition.
//!
//! SOURCE: KIP-447 (`require_stable`).

use super::exemptions::spent;
use super::{System, World};
use crate::actors::group::Group;
use crate::actors::partition::{Partition, RecordKind, decided};
use crate::actors::{Actor, Input, Out};
use crate::protocol::action::Action;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::Fault;
use crate::protocol::message::Message;
use crate::protocol::property_id::Id;
use crate::protocol::types::{Payload, TransactionResult};

impl System {
    /// S17 if the action handles an OffsetFetch, and returns an offset that is outdated, or may become so.
    #[inline]
    pub(super) fn violated_by_offset_fetch(&self, before: &impl World, action: &Action) -> u32 {
        if !matches!(action.carried(), Some(Message::OffsetFetch(_))) {
            return 0;
        }
        let (Some(group), Some(partition)) = (before.group(), before.offsets_partition()) else {
            return 0;
        };
        let (ctx, mut out) = (
            self.leader_context(partition.index, before.version()),
            Out::default(),
        );
        let input = Input::Action(*action);
        Group::clone(group).step(&ctx, &mut partition.clone(), &input, &mut out);
        let Some(&Message::OffsetFetchResponse {
            error: ErrorCode::None,
            offset,
            ..
        }) = out.messages.first()
        else {
            return 0;
        };
        let may_have_expired = offset == Payload(0) && spent(self, before, Fault::OffsetExpiry);
        match stable_offset(partition) {
            Some(stable) if stable == offset || may_have_expired => 0,
            Some(_) | None => Id::S17.bit(),
        }
    }
}

/// The committed offset that was written last, or 0 if there is none; `None` while an offset has no marker.
pub fn stable_offset(offsets: &Partition) -> Option<Payload> {
    let mut stable = Payload(0);
    for record in offsets.log.iter().filter(|it| it.kind == RecordKind::Data) {
        if decided(&offsets.log, record)? == TransactionResult::Commit {
            stable = record.payload;
        }
    }
    Some(stable)
}
