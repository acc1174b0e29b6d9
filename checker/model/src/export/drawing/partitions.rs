//! A partition as a row of cells, with its last stable offset and high watermark. Its followers are rows below it.

use super::frame::Frame;
use super::writes::{Fate, Write, ever_written, writes};
use crate::export::palette;
use crate::notation::{Actor, Names};
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::properties::Id;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, Offset};
use maud::{Markup, html};

pub(super) fn partition(frame: &Frame<'_>, index: usize) -> Markup {
    let partition = &*frame.state.partitions[index];
    let name = frame.world.partition(partition.index);
    let group = frame.state.group.as_ref().filter(|_| name == Actor::Group);
    let followers = frame.replicas.filter(|_| index == 0);
    let followers = followers.map_or(&[][..], |state| state.data_followers());
    html! {
        div.log data-log=(name) {
            p.name {
                b { @if group.is_some() { "Consumer offsets" } @else { (name.title()) } }
                @if let Some(group) = group { small { "committed offset " b { (group.committed.0) } } }
                @if partition.deleted { small { "topic deleted" } }
                @if partition.recovering { small { "leader is recovering" } }
                @for consumer in frame.state.consumers.iter().filter(|it| it.partition == partition.index) {
                    small { "consumer at offset " (consumer.position.0) }
                }
            }
            ol.cells { (leader(frame, partition)) }
        }
        @if let Some(records) = &partition.follower { (follower(frame, partition, "follower", "", records)) }
        @for it in followers {
            @let membership = if it.in_isr { "in the ISR" } else { "outside the ISR" };
            (follower(frame, partition, &format!("replica {}", it.number), membership, &it.log.log))
        }
    }
}

fn leader(frame: &Frame<'_>, partition: &Partition) -> Markup {
    let mut writes = writes(frame);
    writes.retain(|write| write.partition.index == partition.index);
    let written = ever_written(frame, partition);
    let end = written.last().map_or(0, |last| last.offset.0 + 1);
    let end = end.max(partition.log_end.0);
    // A recovering leader has no last stable offset yet, so this is the one that it will have.
    let mut recovered = partition.clone();
    if partition.recovering {
        recovered.recover_state(&frame.world.rules);
    }
    let stable = recovered.last_stable_offset();
    let earlier = frame
        .history
        .iter()
        .map(|it| &it.partitions[usize::from(partition.index.0)]);
    let highest = earlier
        .filter(|it| !it.recovering)
        .map(|it| it.last_stable_offset())
        .max();
    let retracted = highest.filter(|it| frame.violates(Id::S10) && *it > stable);
    let is_blocked = frame.violates(Id::L1) && stable < partition.high_watermark;
    let hangs = writes.iter().any(|write| {
        let is_abandoned = write.fate == Fate::Open && write.is_wrong && write.remark.is_none();
        write.lacks_marker() && (write.fate == Fate::Hanging || is_abandoned)
    });
    let bounds = |offset: Offset| {
        html! {
            @if stable == offset { li.bound.stable.wrong[is_blocked] { span { "last stable offset " (offset.0) } } }
            @if partition.high_watermark == offset { li.bound.watermark { span { "high watermark " (offset.0) } } }
        }
    };
    html! {
        @for offset in (0..end).map(Offset) {
            (bounds(offset))
            @let present = partition.record_at(offset);
            @let record = present.or(written.iter().rfind(|record| record.offset == offset));
            @let write = writes.iter().find(|write| Some(&write.record) == record);
            li.slot.unstable[present.is_some() && offset >= stable] {
                @if let Some(record) = record { (cell(frame, partition, record, present.is_none(), write)) }
                @if let Some(write) = write {
                    small class={ (write.fate.class()) @if write.is_wrong { " wrong" } } { (write.outcome()) }
                } @else if present.is_none() {
                    small.gone { "∅ gone" }
                }
            }
        }
        (bounds(Offset(end)))
        @if hangs { li.slot.unstable { div.cell.absent { "no marker" } } }
        @if is_blocked {
            li.remark.wrong.aside[frame.is_aside(&[Id::L1, Id::S1])] { "∞ consumers are blocked at offset " (stable.0) " forever" }
        }
        @if let Some(highest) = retracted {
            li.remark.wrong.aside[frame.is_aside(&[Id::S10])] { "↩ the last stable offset went back from " (highest.0) " to " (stable.0) }
        }
    }
}

fn follower(
    frame: &Frame<'_>,
    partition: &Partition,
    name: &str,
    membership: &str,
    records: &[Record],
) -> Markup {
    let end = records.last().map_or(0, |last| last.offset.0 + 1);
    html! {
        div.log.follower {
            p.name { (name) small { (membership) } }
            ol.cells {
                @for offset in (0..end).map(Offset) {
                    li.slot {
                        @if let Some(record) = records.iter().find(|record| record.offset == offset) {
                            (cell(frame, partition, record, false, None))
                        }
                    }
                }
            }
        }
    }
}

fn cell(
    frame: &Frame<'_>,
    partition: &Partition,
    record: &Record,
    is_removed: bool,
    write: Option<&Write<'_>>,
) -> Markup {
    let world = frame.world;
    let is_consumer_offset = world.partition(partition.index) == Actor::Group;
    let (kind, text) = match record.kind {
        RecordKind::Marker(Commit) => ("marker commit", "✓ commit".to_owned()),
        RecordKind::Marker(Abort) => ("marker abort", "✗ abort".to_owned()),
        RecordKind::Emptied => ("record emptied", "empty".to_owned()),
        RecordKind::Data if is_consumer_offset => {
            ("record", format!("offset {}", record.payload.0))
        }
        RecordKind::Data if record.ghost == Ghost::NONE => {
            ("record", format!("#{}", record.payload.0))
        }
        RecordKind::Data => ("record", "record".to_owned()),
    };
    let mut logs = frame
        .history
        .iter()
        .map(|it| &it.partitions[usize::from(partition.index.0)].log);
    let written_in = logs.position(|log| log.contains(record));
    html! {
        div class={
                "cell " (kind)
                @if is_removed { " removed" }
                @if let Some(write) = write { " " (write.fate.class()) @if write.is_wrong { " wrong" } }
                @if frame.is_bystander(record.ghost) { " aside" }
            }
            data-colour=[palette::colour(world, record.ghost)] data-step=[written_in]
            title={ "Offset " (record.offset.0) ": " (world.record(partition.index, record)) } {
            span.top { i { (record.offset.0) } b { (palette::label(world, record.ghost).unwrap_or_default()) } }
            span.kind { (text) }
            span.identity { (record.identity) }
        }
    }
}
