//! A scene and its marks as HTML.

use super::marks::Mark;
use super::scene::{Cell, Fate, Log, Places, Scene, Shape, Status, Transaction};
use fencepost_spec::properties::Id;
use fencepost_spec::types::ProducerId;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::view::Object;
use maud::{Html, html};

pub(super) const SECTIONS: usize = 3;

/// The number of shapes that `page.css` has for producer IDs.
const ID_SHAPES: usize = 3;

pub(super) struct Frame<'a> {
    pub scene: &'a Scene,
    pub marks: Vec<Mark>,
    /// A producer ID's position here gives it its shape.
    pub producer_ids: &'a [ProducerId],
}

impl Frame<'_> {
    pub(super) fn sections(&self) -> [Html; SECTIONS] {
        let scene = self.scene;
        let applications = html! {
            section.applications {
                (flags(self.marks.iter().filter(|mark| !scene.has(mark.object))))
                div.headings { h2 { "Transaction" } h2 { "The application was told" } span {} h2 { "A read_committed consumer gets" } }
                @for client in &scene.clients {
                    (self.status(&client.status, "instance"))
                    @for transaction in &client.transactions { (self.transaction(transaction)) }
                }
            }
        };
        [
            applications,
            html! { section.logs { @for log in &scene.logs { (self.log(log)) } } },
            html! { section.others { @for status in &scene.others { (self.status(status, "memory")) } } },
        ]
    }

    fn marks_of(&self, object: Option<Object>) -> impl Iterator<Item = &Mark> {
        self.marks
            .iter()
            .filter(move |mark| Some(mark.object) == object)
    }

    fn status(&self, status: &Status, class: &str) -> Html {
        html! {
            p class=(class) data-object=(status.object) {
                b { (status.title) } " "
                span { span.clauses { (status.clauses.join("; ")) } (flags(self.marks_of(Some(status.object)))) }
            }
        }
    }

    fn transaction(&self, transaction: &Transaction) -> Html {
        let Transaction { told, writes, .. } = transaction;
        let own = || self.marks_of(Some(transaction.object));
        let of_writes = writes.iter().flat_map(|write| self.marks_of(write.object));
        let marks = Vec::from_iter(own().chain(of_writes));
        // A foreign marker or a duplicate is wrong even where the outcome is the one that the application was told.
        let mut marked = writes
            .iter()
            .filter(|write| self.marks_of(write.object).next().is_some());
        let differs = told.result.is_some()
            && (marked.any(|write| write.fate.result != told.result)
                || own().any(|mark| matches!(mark.property, Id::S1 | Id::S2)));
        html! {
            div class={ "transaction" (emphasis(marks.iter().copied())) } data-object=(transaction.object) {
                span.name { @if let Some(label) = transaction.label { (label.badge(&transaction.name)) " " } (transaction.name) }
                span class={ "told " (class(told)) } { (told.text) }
                span.relation { @if differs { "≠" } @else if !marks.is_empty() { "!" } }
                ul.gets {
                    @for write in writes {
                        li class={ "write " (class(&write.fate)) (emphasis(self.marks_of(write.object))) } {
                            span { (write.name) } " " b { (write.fate.text) }
                        }
                        @if self.marks_of(write.object).next().is_some() { li { (flags(self.marks_of(write.object))) } }
                    }
                    @if own().next().is_some() { li { (flags(own())) } } @else if writes.is_empty() { li.none { "nothing" } }
                }
            }
        }
    }

    fn log(&self, log: &Log) -> Html {
        let bounds = |at: usize| {
            html! {
                @if let Some((position, text)) = &log.stable && *position == at { li.bound.stable { span { (text) } } }
                @if let Some((position, text)) = &log.high_watermark && *position == at { li.bound.watermark { span { (text) } } }
            }
        };
        let is_bounded = log.stable.is_some() || log.high_watermark.is_some();
        // A transaction's row has the marks of its own writes.
        let writes = || self.scene.transactions().flat_map(|it| &it.writes);
        let is_listed = |cell: &Cell| writes().any(|write| write.object == cell.object);
        let unlisted = log.cells.iter().filter(|cell| !is_listed(cell));
        let marks = self
            .marks_of(log.object)
            .chain(unlisted.flat_map(|cell| self.marks_of(cell.object)));
        let rotates = log.cells.iter().any(|cell| cell.places.is_some());
        html! {
            div.log.follower[log.is_follower].bounded[is_bounded] data-log=(log.key) {
                p.name {
                    b { (log.title) }
                    @for note in &log.notes { " " small { (note) } }
                    @if rotates { span.places { span { "NextProducerId" } span { "ProducerId/epoch" } span { "PrevProducerId" } } }
                }
                ol.cells {
                    @for (at, cell) in log.cells.iter().enumerate() {
                        (bounds(at))
                        @if at > 0 && let (Some(old), Some(new)) = (&log.cells[at - 1].places, &cell.places) { (moves(old, new)) }
                        li.slot.unstable[log.stable.as_ref().is_some_and(|(position, _)| at >= *position)] { (self.cell(cell)) }
                    }
                    (bounds(log.cells.len()))
                    @if log.cells.is_empty() { li.none { "empty" } }
                    li.remark { (flags(marks)) }
                }
            }
        }
    }

    fn cell(&self, cell: &Cell) -> Html {
        let shape = match cell.shape {
            Shape::Record => "record",
            Shape::Marker(Commit) => "marker commit",
            Shape::Marker(Abort) => "marker abort",
            Shape::Entry(None) => "entry",
            Shape::Entry(Some(Commit)) => "entry commit",
            Shape::Entry(Some(Abort)) => "entry abort",
            Shape::Gap => "gap",
        };
        let fate = cell.fate.as_ref().map_or("", class);
        let id_shape = |id| Some(self.producer_ids.iter().position(|it| it == id)? % ID_SHAPES);
        html! {
            div class={ "cell " (shape) " " (fate) @if cell.is_volatile { " volatile" } (emphasis(self.marks_of(cell.object))) }
                data-colour=[cell.label.map(|label| label.colour())] data-step=[cell.step] {
                span.top { i { @if let Some(offset) = cell.offset { (offset) } } " " b { @if let Some(label) = cell.label { (label) } } }
                @for line in &cell.lines { " " span.line { (line) } }
            }
            @if let Some(places) = &cell.places {
                span.places {
                    @for place in places {
                        span data-id=[place.as_ref().and_then(|(id, _)| id_shape(id))] { @if let Some((_, text)) = place { (text) } }
                    }
                }
            }
            @if let Some(it) = &cell.fate { " " small class=(fate) { (it.text) } }
        }
    }
}

fn class(fate: &Fate) -> &'static str {
    match fate.result {
        Some(Commit) => "delivered",
        Some(Abort) => "skipped",
        None => "open",
    }
}

/// The classes of a part with these marks.
fn emphasis<'a>(marks: impl Iterator<Item = &'a Mark>) -> &'static str {
    match marks.map(|mark| mark.is_aside).min() {
        Some(false) => " wrong",
        Some(true) => " wrong aside",
        None => "",
    }
}

fn flags<'a>(marks: impl Iterator<Item = &'a Mark>) -> Html {
    html! {
        @for mark in marks {
            " " span.flag.wrong.aside[mark.is_aside] data-property=(mark.property.name()) {
                (mark.text) @if mark.object != Object::State { " (" (mark.property.name()) ")" }
            }
        }
    }
}

/// An arrow for each producer ID that moves to another place between two entries.
fn moves(old: &Places, new: &Places) -> Html {
    let [old, new] =
        [old, new].map(|places| places.each_ref().map(|it| it.as_ref().map(|(id, _)| *id)));
    let y = |place: usize| 10 + 20 * place;
    // PrevProducerId usually equals the producer ID. An ID that has left the other places has moved there all the same.
    let has_moved = |to: usize| {
        new[to] != old[to] || old[..to].contains(&new[to]) && !new[..to].contains(&new[to])
    };
    html! {
        li.moves {
            svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 60" {
                @for to in (0..3).filter(|to| new[*to].is_some() && has_moved(*to)) {
                    @if let Some(from) = old.iter().position(|id| *id == new[to]) {
                        path.move d={ "M0 " (y(from)) "C12 " (y(from)) " 6 " (y(to)) " 22 " (y(to)) "m-5 -4l5 4l-5 4" } {}
                    }
                }
            }
        }
    }
}
