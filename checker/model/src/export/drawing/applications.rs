//! A producer, and for each of its transactions what the application was told beside what consumers get.

use super::frame::Frame;
use super::writes::{Write, is_split, writes};
use crate::export::palette;
use crate::notation::{Actor, Meaning, Names, Response};
use fencepost_spec::actors::producer::{Item, Outcome, Phase, Producer};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::RequestKind;
use fencepost_spec::properties::{Id, is_excused, known_outcome};
use fencepost_spec::types::{Ghost, ProducerIndex};
use maud::{Markup, html};

pub(super) fn producer(frame: &Frame<'_>, index: usize) -> Markup {
    let producer = &frame.state.producers[index];
    let (workload, writes) = (frame.workload(producer.index), writes(frame));
    html! {
        div.producer {
            p.instance {
                b { "Producer " (producer.index) }
                @if let Some(identity) = producer.identity { span.identity title="Producer ID/epoch" { (identity) } }
                (status(frame, producer))
            }
            (failure(frame, producer))
            @if workload.transactional_id.is_none() {
                (sends(frame, producer, &writes))
            } @else {
                @for number in 0..workload.transactions { (transaction(frame, producer, number, &writes)) }
            }
        }
    }
}

fn request_name(request: Option<RequestKind>) -> String {
    request.map_or("Produce".to_owned(), |request| format!("{request:?}"))
}

/// The newer instance of the same transactional ID.
fn successor(frame: &Frame<'_>, producer: &Producer) -> Option<ProducerIndex> {
    let id = frame.workload(producer.index).transactional_id?;
    let newest = frame.state.ghost_newest[usize::from(id.0)]?;
    (newest != producer.index && producer.identity.is_some()).then_some(newest)
}

fn status(frame: &Frame<'_>, producer: &Producer) -> Markup {
    let is_waiting = producer.request.is_some() || !producer.in_flight.is_empty();
    let is_running = !producer.is_finished() && producer.phase != Phase::Unstarted;
    let successor = successor(frame, producer);
    let twin = frame.state.producers.iter().find(|other| {
        let shares = |held| other.ghost_held().is_some_and(|it| it.overlaps(&held));
        other.index != producer.index && producer.ghost_held().is_some_and(shares)
    });
    let request = request_name(producer.request);
    html! {
        @if let Some(successor) = successor {
            span.flag.wrong[frame.violates(Id::S5)] { "zombie: replaced by " (successor) }
        }
        @if let Some(twin) = twin { (frame.flag(Id::S8, &format!("same ID and epoch as {}", twin.index))) }
        @if producer.ghost_went_back { (frame.flag(Id::S8, "↩ set back to an older ID or epoch")) }
        @if frame.violates(Id::L4) && is_running && successor.is_none() {
            @if is_waiting { (frame.flag(Id::L4, &format!("∞ waits forever for {request}"))) }
            @else { (frame.flag(Id::L4, "∞ can never continue")) }
        } @else {
            span.hint {
                @match producer.phase {
                    Phase::Unstarted => "not started",
                    Phase::Done => "finished",
                    Phase::Crashed => "crashed",
                    Phase::Fatal => "stopped",
                    Phase::Prepared => "prepared, waits for the database",
                    _ if is_waiting => { "waits for " (request) },
                    _ => "running",
                }
            }
        }
    }
}

/// The latest error that has reached the application, with the index of the step in which it did.
fn last_error(frame: &Frame<'_>, index: ProducerIndex) -> Option<(usize, Option<Response>)> {
    let at = frame.history.windows(2).rposition(|pair| {
        let [old, new] = [&pair[0], &pair[1]].map(|it| &it.producers[usize::from(index.0)]);
        let has_failed = matches!(new.phase, Phase::Fatal | Phase::AbortableError);
        has_failed && new.phase != old.phase || new.ghost_refused != old.ghost_refused
    })?;
    let response = frame.steps[at]
        .event
        .rows()
        .find_map(|row| match row.meaning {
            Meaning::Response(response)
                if row.actor == Actor::Producer(index) && response.error != ErrorCode::None =>
            {
                Some(response)
            }
            _ => None,
        });
    Some((at, response))
}

fn failure(frame: &Frame<'_>, producer: &Producer) -> Markup {
    let Some((at, response)) = last_error(frame, producer.index) else {
        return html! {};
    };
    let failed = &frame.history[at + 1].producers[usize::from(producer.index.0)];
    let is_transactional = frame.workload(producer.index).transactional_id.is_some();
    // A crash can undo the timeout that justified an earlier error.
    let is_unjustified = frame.violating_step(Id::S7).is_some_and(|step| {
        let state = &frame.history[step];
        let own = &state.producers[usize::from(producer.index.0)];
        step > at && is_transactional && !is_excused(frame.world, state, own, failed.txn)
    });
    let violates = |id| frame.violating_step(id) == Some(at + 1);
    let is_wrong = is_unjustified || violates(Id::S7) || violates(Id::S15);
    html! {
        p.failure.wrong[is_wrong].aside[frame.is_aside(&[Id::S7, Id::S15])] data-step=(at + 1) {
            @match response {
                Some(response) => { "✗ " (request_name(response.request)) " failed with " b { (response.error) } },
                None => "✗ The producer gave up",
            }
            @match failed.phase {
                Phase::Fatal => ": fatal, the producer must be closed",
                _ if is_transactional => ": the transaction must be aborted",
                _ => "",
            }
            @if is_unjustified {
                small { "Nothing justifies that: the producer has no successor, and no timeout is on record." }
            }
        }
    }
}

fn transaction(frame: &Frame<'_>, producer: &Producer, number: u8, all: &[Write<'_>]) -> Markup {
    let ghost = Ghost::of(producer.index, number, frame.world.scenario.ghost_key);
    let own = Vec::from_iter(all.iter().filter(|write| write.record.ghost == ghost));
    let told = known_outcome(frame.world, frame.state, producer.index, number);
    let has_begun = producer.txn >= number && producer.identity.is_some();
    if own.is_empty() && told == Outcome::Open && !has_begun {
        return html! {};
    }
    let mut missing = Vec::new();
    if told == Outcome::CommitAcknowledged && frame.violates(Id::S1) {
        let workload = frame.workload(producer.index);
        for partition in frame.state.partitions.iter().filter(|it| !it.deleted) {
            let name = frame.world.partition(partition.index);
            let sent = match name {
                Actor::Group => usize::from(workload.items.contains(&Item::CommitOffset)),
                _ => workload.sends_to(partition.index),
            };
            let written = own
                .iter()
                .filter(|it| it.partition.index == partition.index);
            let mut values = Vec::from_iter(written.map(|write| write.record.payload));
            if !workload.processes_input() {
                values.sort_unstable();
                values.dedup();
            }
            missing.extend((values.len()..sent).map(|_| name.clone()));
        }
    }
    let (class, told) = match told {
        Outcome::Open => ("open", "nothing yet: still open"),
        Outcome::AbortRequested if producer.phase == Phase::Fatal => {
            ("skipped", "✗ the abort failed")
        }
        Outcome::CommitRequested => ("open", "nothing yet: it asked to commit"),
        Outcome::AbortRequested => ("open", "nothing yet: it asked to abort"),
        Outcome::CommitAcknowledged => ("delivered", "✓ committed"),
        Outcome::AbortAcknowledged => ("skipped", "✗ aborted"),
        Outcome::DefiniteError => ("skipped", "✗ the commit failed"),
        Outcome::Unknown => ("open", "? the outcome is unknown"),
    };
    let name = html! { (palette::badge(frame.world, ghost)) " " (frame.world.transaction(ghost)) };
    let is_split = frame.is_unsafe() && is_split(ghost, all);
    row(frame, &name, (class, told), &own, &missing, is_split)
}

/// The records of a producer without transactions.
fn sends(frame: &Frame<'_>, producer: &Producer, all: &[Write<'_>]) -> Markup {
    let Some(identity) = producer.identity else {
        return html! {};
    };
    let is_own = |write: &&Write<'_>| write.record.identity.producer_id == identity.producer_id;
    let own = Vec::from_iter(all.iter().filter(is_own));
    let (mut acknowledged, mut missing) = (Vec::new(), Vec::new());
    for (at, item) in (0..).zip(&frame.workload(producer.index).items) {
        if let Item::Send(partition) = *item
            && producer.acked & (1 << at) != 0
        {
            acknowledged.push(format!("#{}", at + 1));
            if frame.violates(Id::S1) && own.iter().all(|it| it.record.payload.0 != at + 1) {
                missing.push(frame.world.partition(partition));
            }
        }
    }
    let written = format!("✓ {} written", acknowledged.join(", "));
    let told = match acknowledged.is_empty() {
        true => ("open", "nothing yet"),
        false => ("delivered", written.as_str()),
    };
    row(
        frame,
        &html! { "no transaction" },
        told,
        &own,
        &missing,
        false,
    )
}

fn row(
    frame: &Frame<'_>,
    name: &Markup,
    (class, told): (&str, &str),
    writes: &[&Write<'_>],
    missing: &[Actor],
    is_split: bool,
) -> Markup {
    let is_wrong = !missing.is_empty() || writes.iter().any(|write| write.is_wrong);
    // A foreign marker or a duplicate is wrong even where the outcome is the one that the application was told.
    let differs = !missing.is_empty()
        || class != "open"
            && writes
                .iter()
                .any(|write| write.is_wrong && write.fate.class() != class);
    let is_aside = writes
        .first()
        .is_some_and(|write| frame.is_bystander(write.record.ghost));
    html! {
        div.transaction.wrong[is_wrong].aside[is_aside] {
            span.name { (name) }
            span class={ "told " (class) } { (told) }
            span.relation { @if differs { "≠" } @else if is_wrong { "!" } }
            ul.gets {
                @for write in writes {
                    li class={ (write.fate.class()) @if write.is_wrong { " wrong" } } {
                        span { (place(frame, write)) } " " b { (write.outcome()) }
                        @if let Some(remark) = &write.remark { small { (remark) } }
                    }
                }
                @for partition in missing { li.gone.wrong { span { "a write to " (partition) } " " b { "∅ not in the log" } } }
                @if is_split { li.part { "only part of the transaction" } }
                @if writes.is_empty() && missing.is_empty() { li.none { "nothing is written" } }
            }
        }
    }
}

fn place(frame: &Frame<'_>, write: &Write<'_>) -> String {
    let Write { record, .. } = write;
    if write.is_consumer_offset {
        return format!("consumer offset {}", record.payload.0);
    }
    let partition = frame.world.partition(write.partition.index);
    let place = format!("{partition} offset {}", record.offset.0);
    if record.ghost == Ghost::NONE {
        return format!("#{} at {place}", record.payload.0);
    }
    if frame.processes_input(record.ghost) {
        return format!("{place} (input {})", record.payload.0);
    }
    place
}
