//! The state of the protocol's actors as a picture: what each application was told beside what consumers get, then the logs.
//!
//! The markup has only classes and data attributes. `page.css` gives them their shapes and colours.

mod applications;
mod frame;
mod partitions;
mod transaction_log;
mod writes;

use super::spans::spans;
use crate::traces::{Replay, Trace};
use fencepost_spec::system::System;
use frame::Frame;
use maud::{Markup, html};

/// Every state of a run. Each part is drawn once for all the consecutive steps in which it stays the same.
pub(super) fn drawing(world: &System, trace: &Trace, replay: &Replay) -> Markup {
    let steps = 0..replay.states.len();
    let frames = Vec::from_iter(steps.map(|at| Frame::new(world, trace, replay, at)));
    let part = |draw: &dyn Fn(&Frame<'_>) -> Markup| {
        let versions = Vec::from_iter(frames.iter().map(|frame| draw(frame).into_string()));
        html! {
            @for (from, to, markup) in spans(&versions) {
                div data-from=(from) data-to=(to) hidden[to + 1 < frames.len()] { (maud::PreEscaped(markup)) }
            }
        }
    };
    html! {
        div.drawing {
            section.applications {
                div.headings { h2 { "Transaction" } h2 { "The application was told" } span {} h2 { "A read_committed consumer gets" } }
                @for index in 0..frames[0].state.producers.len() { (part(&|frame| applications::producer(frame, index))) }
            }
            section.partitions {
                @for index in 0..frames[0].state.partitions.len() { (part(&|frame| partitions::partition(frame, index))) }
            }
            section.coordinators {
                @for id in 0..frames[0].state.log.committed.len() {
                    (part(&|frame| transaction_log::entries(frame, id)))
                    (part(&|frame| transaction_log::memory(frame, id)))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::palette::system;
    use super::*;
    use crate::builtin_traces;
    use crate::traces::replay;
    use fencepost_spec::properties::Id;

    /// The drawing finds what is wrong in the logs and responses. The spec's properties are the independent judge of that.
    #[test]
    fn the_harm_of_every_saved_counterexample_is_drawn_and_no_other_run_shows_any() {
        let (mut harmed, mut unharmed, mut missed) = (0, 0, Vec::new());
        for name in builtin_traces::names() {
            let trace = Trace::read(name.as_ref()).expect("a built-in trace");
            let (model, replay) = (trace.target.model(), replay(&trace).expect("it replays"));
            let Some(world) = system(&model) else {
                continue;
            };
            let last = Frame::new(world, &trace, &replay, replay.states.len() - 1);
            let producers = 0..last.state.producers.len();
            let drawn = producers.map(|index| applications::producer(&last, index).into_string());
            let is_marked = String::from_iter(drawn).contains("wrong");
            match replay.violation(&trace) {
                Some(Id::S1 | Id::S2 | Id::S3 | Id::S4 | Id::S5 | Id::S7) => {
                    harmed += 1;
                    missed.extend((!is_marked).then_some(name));
                }
                Some(_) => {}
                None => {
                    unharmed += 1;
                    let page = drawing(world, &trace, &replay).into_string();
                    assert!(!page.contains("wrong"), "{name}: {page}");
                }
            }
        }
        assert_eq!(missed, [""; 0]);
        assert!(harmed > 50 && unharmed > 10, "{harmed} and {unharmed}");
    }
}
