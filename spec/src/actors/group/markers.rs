//! Markers on the offsets partition: pending offsets are committed or dropped, then the marker is acknowledged.
//!
//! WHO: transaction coordinator to group coordinator. SOURCE: KIP-98; KAFKA-17507 (acknowledged
//! only once applied).

use super::deviations::{bug, repair};
use super::{Group, Staged};
use crate::actors::partition::{Partition, Record, RecordKind, decided, marker_response};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::WriteTxnMarkers;
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::groups::GroupRules;
use itertools::Itertools;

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
                if repair::append_applies_marker(ctx.rules) {
                    self.apply_appended_marker(&ctx.rules.group, request, partition);
                }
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
        self.complete(&decided, self.applied_records(partition), ctx, out)
    }

    /// Applies the marker at the end of the log. It stays queued for its acknowledgement, which then decides nothing.
    fn apply_appended_marker(
        &mut self,
        rules: &GroupRules,
        marker: &WriteTxnMarkers,
        partition: &Partition,
    ) {
        let decided = self.staged.iter().copied().filter(|it| it.decided);
        let decided: List<Staged, 2> = decided.collect();
        let earlier = &partition.log[..partition.log.len() - 1];
        self.resolve(rules, &decided, marker.result, earlier);
    }

    /// The records before the oldest queued marker. The queued markers are the last ones in the log.
    fn applied_records<'a>(&self, partition: &'a Partition) -> &'a [Record] {
        let positions = partition.log.iter().positions(Record::is_marker);
        let oldest = positions.rev().take(self.unapplied.len()).last();
        &partition.log[..oldest.unwrap_or(0)]
    }

    /// The pending offsets that any queued marker of the oldest marker's producer has decided.
    fn decided_offsets(&self) -> List<Staged, 2> {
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
        let mut records = self.applied_records(partition).iter();
        let previous = records.rfind(|it| it.identity.producer_id == marker.producer_id)?;
        let staged = Staged {
            identity: previous.identity,
            offset: previous.payload,
            decided: true,
            ghost: previous.ghost,
        };
        (previous.kind == RecordKind::Data && staged.is_decided_by(rules, marker)).then_some(staged)
    }

    /// Commits or drops `decided` as the oldest queued marker says, and acknowledges that marker.
    fn complete(
        &mut self,
        decided: &[Staged],
        applied: &[Record],
        ctx: &Context<'_>,
        out: &mut Out,
    ) -> Step {
        if self.unapplied.is_empty() {
            return Step::NotEnabled;
        }
        let marker = self.unapplied.remove(0);
        self.resolve(&ctx.rules.group, decided, marker.result, applied);
        if !bug::acknowledges_before_applying(&ctx.rules.group) {
            out.send(marker_response(&marker, ErrorCode::None));
        }
        Step::Handled
    }

    /// Commits or drops these pending offsets, whose marker follows the records `applied`.
    fn resolve(
        &mut self,
        rules: &GroupRules,
        decided: &[Staged],
        result: TransactionResult,
        applied: &[Record],
    ) {
        for staged in decided {
            if let Some(at) = self.staged.iter().position(|it| it == staged) {
                self.staged.remove(at);
            }
            if result == TransactionResult::Commit {
                self.commit(rules, staged, applied);
            }
        }
    }

    /// Commits a pending offset, whose marker follows the records `applied`. Like Kafka, which compares their positions in the log, the
    /// group keeps a committed offset that was written later.
    pub(super) fn commit(&mut self, rules: &GroupRules, staged: &Staged, applied: &[Record]) {
        let producer_id = staged.identity.producer_id;
        let mut later = applied
            .iter()
            .rev()
            .take_while(|record| record.identity.producer_id != producer_id);
        let is_superseded = later.any(|record| {
            record.kind == RecordKind::Data
                && decided(applied, record) == Some(TransactionResult::Commit)
        });
        if !is_superseded || bug::keeps_offset_committed_last(rules) {
            self.committed = staged.offset;
        }
        self.ghost_published.push(staged.ghost);
        self.ghost_published.sort_short();
    }

    /// Marks as decided the producer's pending offsets that precede the marker in the log.
    fn decide(&mut self, ctx: &Context<'_>, marker: &WriteTxnMarkers) {
        for staged in &mut self.staged {
            staged.decided |= staged.is_decided_by(&ctx.rules.group, marker.identity);
        }
        self.staged.sort_short();
    }
}
