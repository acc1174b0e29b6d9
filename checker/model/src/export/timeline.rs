//! A run as the rows of a sequence chart in HTML, which a page can fold to its key steps. `page.js` places them on the lanes.

use super::chart::{Style, style};
use super::palette::Label;
use crate::notation::{self, Actor, Meaning, Names, Row};
use crate::output::violation_title;
use crate::traces::{Execution, Replay, Trace, key_steps, text};
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, RequestKind};
use fencepost_spec::properties::Kind;
use fencepost_spec::system::{Actors, System};
use maud::{Html, html};
use std::collections::BTreeSet;

pub(super) fn timeline(world: Option<&System>, trace: &Trace, replay: &Replay) -> Html {
    let (run, violation) = (&replay.execution, replay.violation(trace));
    let sent = Vec::from_iter((0..run.steps.len()).map(|at| delayed_since(world, run, at)));
    let mut key = BTreeSet::from_iter(key_steps(run, violation));
    key.retain(|at| !run.steps[*at].rows().into_iter().all(is_routine));
    for (at, step) in run.steps.iter().enumerate() {
        key.extend(sent[at].map(|sent| [sent, at]).into_iter().flatten());
        if step.is_fault
            || !step.remarks().is_empty()
            || !step.violates.is_empty()
            || at + 1 == run.steps.len()
        {
            key.insert(at);
        }
    }
    let rows = run.steps.iter().flat_map(|step| step.rows());
    let actors = BTreeSet::from_iter(rows.flat_map(|row| row.sender.iter().chain([&row.actor])));
    let lane = |actor: &Actor| actors.iter().take_while(|other| **other != actor).count();
    let is_terminal = violation.is_some_and(|id| id.row().kind == Kind::Liveness);
    let mark = match trace.differences.is_empty() {
        true if trace.target.changed_rules().is_empty() => "◆ defect",
        true => "◆ cause",
        false => "≠ divergence",
    };
    html! {
        div.lanes { @for actor in &actors { span { (actor.title()) } } }
        ol.rows {
            li.step.key data-step="0" { span.number { "0" } p.hint { "Initial state" } }
            @for (at, step) in run.steps.iter().enumerate() {
                li.step.key[key.contains(&at)].fault[step.is_fault].defect[step.shows_defect()]
                    .violation[!step.violates.is_empty()].repeats[trace.loop_start().is_some_and(|from| at >= from)]
                    data-step=(at + 1) data-sent=[sent[at].map(|sent| sent + 1)] {
                    span.number { (at + 1) }
                    @for (index, row) in step.rows().into_iter().enumerate() {
                        @let transaction = world.and_then(|world| label(world, run.actors.get(at + 1)?, row));
                        p class=(class(row)) data-sender=[row.sender.as_ref().map(lane)] data-lane=(lane(&row.actor))
                            data-colour=[transaction.as_ref().map(|(label, _)| label.colour())] title=(row) {
                            span {
                                @if index == 0 && step.is_fault { b.tag.fault { "⚡ fault" } " " }
                                @if let Some((label, name)) = &transaction { (label.badge(name)) " " }
                                (row.text)
                            }
                        }
                    }
                    @for (index, remark) in step.remarks().iter().enumerate() {
                        p.remark { @if index == 0 && step.shows_defect() { b.tag.defect { (mark) } " " } (remark) }
                    }
                    @if !step.violates.is_empty() {
                        p.violated { @for id in &step.violates { span { (violation_title(&run.invariants, *id)) } " " } }
                    }
                }
            }
        }
        @if let Some(ending) = text::ending(trace, is_terminal) {
            p.ending data-step=[trace.loop_start()] { "∞ " (ending) }
        }
    }
}

/// Whether the drawing makes a row unnecessary: a verification, or the acknowledgement of a write or of a new partition.
fn is_routine(row: &Row) -> bool {
    match row.meaning {
        Meaning::Request(Message::VerifyPartition(_)) => true,
        Meaning::Response(response) if response.error == ErrorCode::None => matches!(
            response.request,
            None | Some(
                RequestKind::AddPartitionsToTxn
                    | RequestKind::AddOffsetsToTxn
                    | RequestKind::TxnOffsetCommit
            )
        ),
        _ => false,
    }
}

/// If step `at` receives a delayed request, the step that sent it.
fn delayed_since(world: Option<&System>, run: &Execution, at: usize) -> Option<usize> {
    let headline = &run.steps[at].event.headline;
    let Meaning::Request(request) = headline.meaning else {
        return None;
    };
    let has_moved_on = notation::delay(world?, &run.actors[at], request).is_some();
    let is_delayed = headline.sender.is_some() && (has_moved_on || run.is_late(at));
    run.sending_step(at).filter(|_| is_delayed)
}

fn class(row: &Row) -> &'static str {
    match (style(row), row.sender.is_some()) {
        (Style::ErrorResponse, true) => "message response error",
        (Style::Response | Style::LostResponse, true) => "message response",
        (_, true) => "message",
        (_, false) => "note",
    }
}

/// The label and the name of the transaction that a row is about.
fn label(world: &System, state: &Actors, row: &Row) -> Option<(Label, String)> {
    let (ghost, decision) = match row.meaning {
        Meaning::Request(Message::WriteTxnMarkers(marker)) => (marker.ghost, Some(marker.result)),
        Meaning::Request(request) => (notation::origin(&request)?.1, None),
        Meaning::Appended(_, record) => match record.kind {
            RecordKind::Marker(result) => (record.ghost, Some(result)),
            RecordKind::Data | RecordKind::Emptied => (record.ghost, None),
        },
        Meaning::Logged(entry) | Meaning::Proposed(entry) => (entry.ghost, entry.state.prepared()),
        Meaning::EndRequested(ghost) | Meaning::Outcome(ghost) => (ghost, None),
        _ => return None,
    };
    let transaction = ghost.ghost_reveal(world.scenario.ghost_key)?;
    let label = Label::of(world, state, transaction, decision)?;
    Some((label, world.transaction(ghost)))
}
