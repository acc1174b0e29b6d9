//! The transaction log of one transactional ID as a row of cells, and what each coordinator has in memory.
//!
//! The model keeps only an ID's last entry, so the row is rebuilt from the earlier states.

use super::frame::Frame;
use crate::export::palette;
use crate::notation::Names;
use fencepost_spec::actors::coordinator::{
    Coordinator, Role, TransactionMetadata, TransactionState,
};
use fencepost_spec::properties::Id;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, ProducerId};
use maud::{Markup, html};

struct Entry {
    /// `None` is a tombstone.
    value: Option<TransactionMetadata>,
    /// The number of the step that gave it its status.
    step: usize,
    status: Status,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Replicated,
    Unreplicated,
    /// A new leader, or a restarted broker, does not have it.
    Lost,
}

fn history(frame: &Frame<'_>, id: usize) -> Vec<Entry> {
    let unreplicated = |at: usize| {
        let appended = frame.history[at].log.appended.iter();
        let own = appended.filter(|append| usize::from(append.transactional_id.0) == id);
        Vec::from_iter(own.map(|append| append.value))
    };
    let mut entries: Vec<Entry> = Vec::new();
    let entry = |value, step, status| Entry {
        value,
        step,
        status,
    };
    let first = frame.history[0].log.committed[id];
    entries.extend(first.map(|_| entry(first, 0, Status::Replicated)));
    for step in 1..frame.history.len() {
        let (old, new) = (&frame.history[step - 1].log, &frame.history[step].log);
        let value = new.committed[id];
        let has_new_leader = new.epoch != old.epoch;
        if value != old.committed[id] {
            let is_kept = |it: &Entry| it.status == Status::Replicated && it.value == value;
            let kept = entries.iter().rposition(is_kept).map(|at| at + 1);
            let may_go_back = has_new_leader && !unreplicated(step - 1).contains(&value);
            match kept
                .or(value.is_none().then_some(0))
                .filter(|_| may_go_back)
            {
                Some(kept) => entries[kept..]
                    .iter_mut()
                    .for_each(|it| it.status = Status::Lost),
                None => entries.push(entry(value, step, Status::Replicated)),
            }
        }
        for lost in unreplicated(step - 1) {
            if has_new_leader && lost != value && !unreplicated(step).contains(&lost) {
                entries.push(entry(lost, step, Status::Lost));
            }
        }
    }
    let last = frame.history.len() - 1;
    for value in unreplicated(last) {
        let absent = (0..last).rfind(|at| !unreplicated(*at).contains(&value));
        entries.push(entry(
            value,
            absent.map_or(0, |at| at + 1),
            Status::Unreplicated,
        ));
    }
    entries
}

/// NextProducerId, the producer ID and PrevProducerId: the places through which an ID moves, from top to bottom.
fn places(entry: Option<TransactionMetadata>) -> [Option<ProducerId>; 3] {
    let Some(entry) = entry else {
        return [None; 3];
    };
    let next = entry.next.map(|next| next.producer_id);
    [next, Some(entry.producer_id), Some(entry.prev_producer_id)]
}

pub(super) fn entries(frame: &Frame<'_>, id: usize) -> Markup {
    let entries = history(frame, id);
    // Each producer ID has its own shape and shade, by order of appearance.
    let mut ids = Vec::new();
    for entry in &entries {
        for id in places(entry.value).into_iter().rev().flatten() {
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
    }
    let mut values = entries.iter().filter_map(|entry| entry.value);
    let rotates = values.any(|it| it.next.is_some() || it.prev_producer_id != it.producer_id);
    let is_replicated = |entry: &Entry| entry.status == Status::Replicated;
    let replicated = entries
        .iter()
        .rposition(is_replicated)
        .map_or(0, |at| at + 1);
    let invalid = frame.violating_step(Id::S12);
    let followers = frame.replicas.map_or(&[][..], |state| state.txn_logs().1);
    html! {
        div.log.entries.rotates[rotates] data-log="transactions" {
            p.name {
                b { "Transaction log" }
                @if frame.state.log.committed.len() > 1 { small { "transactional ID " (id) } }
                @if rotates { span.places { span { "NextProducerId" } span { "ProducerId/epoch" } span { "PrevProducerId" } } }
            }
            ol.cells {
                @for (at, entry) in entries.iter().enumerate() {
                    @if at == replicated { (watermark()) }
                    @if rotates && at > 0 { (moves(entries[at - 1].value, entry.value)) }
                    @let is_invalid = invalid == Some(entry.step) && is_replicated(entry);
                    li.slot.unstable[entry.status == Status::Unreplicated] {
                        (cell(frame, entry, transaction(&entries[..=at]), is_invalid, rotates.then_some(&ids[..])))
                        @match entry.status {
                            Status::Replicated if is_invalid => small.wrong { "✗ invalid" },
                            Status::Replicated => {},
                            Status::Unreplicated => small { "unreplicated" },
                            Status::Lost => small.gone { "∅ lost" },
                        }
                    }
                }
                @if replicated == entries.len() { (watermark()) }
                @if let Some(step) = invalid { (transition(frame, id, step)) }
            }
        }
        @for follower in followers {
            div.log.entries.follower {
                p.name { "replica " (follower.number) small { @if follower.in_isr { "in the ISR" } @else { "outside the ISR" } } }
                ol.cells {
                    @for (_, _, value) in follower.log.records().filter(|(_, key, _)| usize::from(key.0) == id) {
                        @let ghost = value.map_or(Ghost::NONE, |it| it.ghost);
                        li.slot { div.cell data-colour=[palette::colour(frame.world, ghost)] { (contents(frame, value, ghost)) } }
                    }
                }
            }
        }
    }
}

fn watermark() -> Markup {
    html! { li.bound.watermark { span { "high watermark" } } }
}

/// The change of state in a step, which the coordinator's state machine does not allow.
fn transition(frame: &Frame<'_>, id: usize, step: usize) -> Markup {
    let [old, new] = [step - 1, step].map(|at| frame.history[at].log.committed[id]);
    let name = |entry: Option<TransactionMetadata>| {
        entry.map_or("nothing".to_owned(), |entry| format!("{:?}", entry.state))
    };
    let was_decided = old.is_some_and(|entry| entry.state.prepared().is_some());
    html! {
        @if old != new {
            li.remark.wrong.aside[frame.is_aside(&[Id::S12])] {
                @if was_decided { "the decision is undone: " }
                (name(new)) " must not follow " (name(old))
            }
        }
    }
}

/// The transaction of the last entry. One that completes a transaction no longer names it, but the decision before it does.
fn transaction(entries: &[Entry]) -> Ghost {
    let mut values = entries.iter().rev().map(|entry| entry.value);
    let Some(last) = values.next().flatten() else {
        return Ghost::NONE;
    };
    let is_completed =
        |it: &TransactionMetadata| it.state.prepared().is_some() && it.state.may_become(last.state);
    values
        .next()
        .flatten()
        .filter(is_completed)
        .unwrap_or(last)
        .ghost
}

fn cell(
    frame: &Frame<'_>,
    entry: &Entry,
    ghost: Ghost,
    is_invalid: bool,
    ids: Option<&[ProducerId]>,
) -> Markup {
    let decision = entry.value.and_then(|it| it.state.prepared());
    html! {
        div.cell.commit[decision == Some(Commit)].abort[decision == Some(Abort)].removed[entry.status == Status::Lost].wrong[is_invalid]
            data-colour=[palette::colour(frame.world, ghost)] data-step=(entry.step)
            title=(frame.world.entry(entry.value.as_ref())) {
            (contents(frame, entry.value, ghost))
        }
        @if let Some((ids, value)) = ids.zip(entry.value) {
            @let shape = |id| ids.iter().position(|known| *known == id).map(|at| at % 3);
            span.places {
                span data-id=[value.next.and_then(|next| shape(next.producer_id))] { @if let Some(next) = value.next { (next) } }
                span data-id=[shape(value.producer_id)] { (value.identity()) }
                span data-id=[shape(value.prev_producer_id)] { (value.prev_producer_id.0) }
            }
        }
    }
}

fn contents(frame: &Frame<'_>, value: Option<TransactionMetadata>, ghost: Ghost) -> Markup {
    let Some(value) = value else {
        return html! { span.kind { "tombstone" } };
    };
    let words = match value.state {
        TransactionState::Empty => ["Empty", ""],
        TransactionState::Ongoing => ["Ongoing", ""],
        TransactionState::PrepareCommit => ["Prepare", "Commit"],
        TransactionState::PrepareAbort => ["Prepare", "Abort"],
        TransactionState::CompleteCommit => ["Complete", "Commit"],
        TransactionState::CompleteAbort => ["Complete", "Abort"],
    };
    let partitions = value
        .partitions
        .iter()
        .map(|it| frame.world.partition(it).to_string());
    html! {
        span.top { span.identity { (value.identity()) } b { (palette::label(frame.world, ghost).unwrap_or_default()) } }
        span.kind { (words[0]) }
        @if value.state == TransactionState::Ongoing {
            span.identity { (Vec::from_iter(partitions).join(" ")) }
        } @else {
            span.kind { (words[1]) }
        }
    }
}

/// An arrow for each producer ID that moves to another place between two entries.
fn moves(old: Option<TransactionMetadata>, new: Option<TransactionMetadata>) -> Markup {
    let (old, new) = (places(old), places(new));
    let y = |place: usize| 10 + 20 * place;
    // PrevProducerId usually equals the producer ID. An ID that has left the other places has moved there all the same.
    let has_moved = |to: usize| {
        new[to] != old[to] || old[..to].contains(&new[to]) && !new[..to].contains(&new[to])
    };
    html! {
        li.moves {
            svg viewBox="0 0 24 60" {
                @for to in (0..3).filter(|to| new[*to].is_some() && has_moved(*to)) {
                    @if let Some(from) = old.iter().position(|id| *id == new[to]) {
                        path.move d={ "M0 " (y(from)) "C12 " (y(from)) " 6 " (y(to)) " 22 " (y(to)) "m-5 -4l5 4l-5 4" } {}
                    }
                }
            }
        }
    }
}

/// One line for each coordinator.
pub(super) fn memory(frame: &Frame<'_>, id: usize) -> Markup {
    let coordinators = frame.state.coordinators.iter();
    html! { @for it in coordinators { (coordinator(frame, it, id)) } }
}

fn coordinator(frame: &Frame<'_>, coordinator: &Coordinator, id: usize) -> Markup {
    let (world, slot) = (frame.world, &coordinator.slots[id]);
    let actor = world.coordinator(coordinator.broker);
    let is_current = coordinator.role == Role::Leader && coordinator.epoch == frame.state.log.epoch;
    let logged = frame.state.log.committed[id];
    let state = slot.metadata.map(|entry| entry.state);
    let is_busy = slot.pending.is_some() || state.is_some_and(|it| it.prepared().is_some());
    let differs = slot.pending.is_none() && slot.metadata != logged;
    let is_ongoing = logged.is_some_and(|entry| entry.state == TransactionState::Ongoing);
    let has_thrown = frame.violating_step(Id::S15).is_some_and(|step| {
        let thrower = &frame.steps[step - 1].event.headline.actor;
        let mut all = frame.state.coordinators.iter();
        // The step that throws may be named after another actor, such as the transaction log.
        *thrower == actor || is_current && all.all(|it| world.coordinator(it.broker) != *thrower)
    });
    let describe = |entry: Option<TransactionMetadata>| {
        entry.map_or("nothing".to_owned(), |entry| world.entry(Some(&entry)))
    };
    html! {
        p.memory {
            b { (actor.title()) }
            span {
                @match coordinator.role {
                    Role::Follower if coordinator.broker == frame.state.log.leader => {
                        span.hint { "is elected, and does not know it yet" }
                    },
                    Role::Follower => span.hint { "follower" },
                    Role::Loading => span.hint { "is loading the log" },
                    Role::Leader => {
                        span.hint { @if !is_current { "deposed; " } "in memory: " } (describe(slot.metadata))
                    },
                }
                @if has_thrown { (frame.flag(Id::S15, "✗ throws an exception")) }
                @if is_current {
                    @if differs { (frame.flag(Id::S9, &format!("≠ the log has {}", describe(logged)))) }
                    @if is_busy { (frame.flag(Id::L2, "∞ stuck here forever: rejects every request for this ID")) }
                    @if is_ongoing { (frame.flag(Id::L1, "∞ the transaction stays Ongoing forever")) }
                }
            }
        }
    }
}
