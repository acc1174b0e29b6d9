//! Markers on the offsets partition: pending offsets are committed or dropped, then the marker is acknowledged.
//!
//! WHO: transaction coordinator to group coordinator. SOURCE: KIP-98; KAFKA-17507 (acknowledged
//! only once applied).

use super::deviations::bug;
use super::{Group, Staged};
use crate::actors::partition::{Partition, RecordKind, marker_response};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::WriteTxnMarkers;
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::groups::GroupRules;

impl Group {
    /// Handles WriteTxnMarkers: the marker is appended; applying it is a step of its own.
    pub fn handle_write_txn_markers(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        request: &WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        if partition.recovering {
            return Step::NotEnabled;
        }
        match partition.append_marker(ctx, request) {
            Err(error) => out.send(marker_response(request, error)),
            Ok(_) if bug::ignores_marker(&ctx.rules.group, self.state) => {
                out.send(marker_response(request, ErrorCode::None))
            }
            Ok(_) => {
                if bug::acknowledges_before_applying(&ctx.rules.group) {
                    out.send(marker_response(request, ErrorCode::None));
                }
                self.decide(ctx, request);
                self.unapplied.push(*request);
            }
        }
        Step::Handled
    }

    /// Applies the oldest marker that is only in the log of `partition`, the offsets partition.
    #[doc(hidden)]
    pub fn apply_marker(
        &mut self,
        partition: &Partition,
        ctx: &Context<'_>,
        out: &mut Out,
    ) -> Step {
        let mut decided = self.decided_offsets();
        // If markers are acknowledged before they are applied, this one also takes its producer's newer pending offsets.
        if !bug::acknowledges_before_applying(&ctx.rules.group) && self.has_later_marker() {
            let own = self.offset_before_marker(&ctx.rules.group, partition);
            decided = own.into_iter().filter(|it| decided.contains(it)).collect();
        }
        self.complete(&decided, ctx, out)
    }

    /// Applies the oldest queued marker. Without the log, only its epoch can tell a duplicate marker from the next
    /// transaction's, so under TV1 the result may differ from that of [`Self::apply_marker`].
    #[doc(hidden)]
    pub fn apply_marker_by_epoch(&mut self, ctx: &Context<'_>, out: &mut Out) -> Step {
        let mut decided = self.decided_offsets();
        if let Some(marker) = self.unapplied.first().map(|it| it.identity) {
            let mut queued = self.unapplied.iter().map(|it| it.identity);
            let is_superseded = queued.any(|it| {
                it.producer_id == marker.producer_id && it.producer_epoch > marker.producer_epoch
            });
            if is_superseded && !bug::acknowledges_before_applying(&ctx.rules.group) {
                decided.retain(|it| it.identity.producer_epoch < marker.producer_epoch);
            }
        }
        self.complete(&decided, ctx, out)
    }

    /// The pending offsets that any queued marker of the oldest marker's producer has decided.
    pub(crate) fn decided_offsets(&self) -> List<Staged, 2> {
        let producer_id = self.unapplied.first().map(|it| it.identity.producer_id);
        let is_decided = |it: &Staged| it.decided && Some(it.identity.producer_id) == producer_id;
        self.staged.iter().copied().filter(is_decided).collect()
    }

    /// Whether another marker of the same producer is queued behind the oldest.
    fn has_later_marker(&self) -> bool {
        let mut producers = self.unapplied.iter().map(|it| it.identity.producer_id);
        producers
            .next()
            .is_some_and(|first| producers.any(|it| it == first))
    }

    /// The pending offset that the oldest queued marker decides. Under TV1 consecutive transactions share an epoch, so only
    /// the order of the log distinguishes a duplicate marker, which decides nothing, from the next transaction's.
    fn offset_before_marker(&self, rules: &GroupRules, partition: &Partition) -> Option<Staged> {
        let marker = self.unapplied.first()?.identity;
        let mut records = partition.log.iter().rev();
        // The queued markers are the last ones in the log.
        let mut markers = records
            .by_ref()
            .filter(|it| matches!(it.kind, RecordKind::Marker(_)));
        markers.nth(self.unapplied.len() - 1)?;
        let previous = records.find(|it| it.identity.producer_id == marker.producer_id)?;
        let staged = Staged {
            identity: previous.identity,
            offset: previous.payload,
            decided: true,
            ghost: previous.ghost,
        };
        (previous.kind == RecordKind::Data && staged.is_decided_by(rules, marker)).then_some(staged)
    }

    /// Commits or drops `decided` as the oldest queued marker says, and acknowledges that marker.
    pub(crate) fn complete(
        &mut self,
        decided: &[Staged],
        ctx: &Context<'_>,
        out: &mut Out,
    ) -> Step {
        if self.unapplied.is_empty() {
            return Step::NotEnabled;
        }
        let marker = self.unapplied.remove(0);
        for staged in decided {
            if let Some(at) = self.staged.iter().position(|it| it == staged) {
                self.staged.remove(at);
            }
            if marker.result == TransactionResult::Commit {
                self.committed = staged.offset;
                self.ghost_published.push(staged.ghost);
                self.ghost_published.sort_short();
            }
        }
        if !bug::acknowledges_before_applying(&ctx.rules.group) {
            out.send(marker_response(&marker, ErrorCode::None));
        }
        Step::Handled
    }

    /// Marks as decided the producer's pending offsets that precede the marker in the log.
    fn decide(&mut self, ctx: &Context<'_>, marker: &WriteTxnMarkers) {
        for staged in &mut self.staged {
            staged.decided |= staged.is_decided_by(&ctx.rules.group, marker.identity);
        }
        self.staged.sort_short();
    }
}
