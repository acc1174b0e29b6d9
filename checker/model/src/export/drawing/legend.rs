//! The key to the drawing's symbols.

use crate::export::palette::Label;
use maud::{Html, html};

/// What the drawing's symbols mean. It needs [`STYLE`](crate::export::html::STYLE).
pub fn legend() -> Html {
    let cell = |class: &str, text: &str| html! { span class={ "cell " (class) } data-colour=(Label(0).colour()) { (text) } };
    let fate = |class: &str, text: &str| html! { b class={ "fate " (class) } { (text) } };
    let rows = [
        (
            Label(0).badge("A transaction"),
            "A transaction. Its records, and the entries and markers that end it, have its label and colour. A commit that its application did not request has neither.",
        ),
        (
            cell("record", "1/0 seq 2"),
            "A record of producer ID 1 at epoch 0, with sequence number 2. Its offset is in the corner.",
        ),
        (
            html! { (cell("marker commit", "✓ commit")) " " (cell("marker abort", "✗ abort")) },
            "The markers that end a transaction in a partition.",
        ),
        (
            cell("entry", "Ongoing"),
            "An entry of the transaction log. Most models retain only the last durable entry and those after it; the chart has the earlier ones.",
        ),
        (
            cell("record volatile", "record"),
            "A write that is not replicated or not fsynced, so an election or a crash can remove it.",
        ),
        (
            cell("gap", "no record"),
            "An offset whose record is removed, for example by compaction.",
        ),
        (
            fate("delivered", "✓ delivered"),
            "A read_committed fetch returns it now. “Committed” is a record that no fetch reaches yet, or a consumer offset that has taken effect.",
        ),
        (
            fate("skipped", "✗ skipped"),
            "A read_committed consumer drops it. “Aborted” is a record that no fetch reaches yet.",
        ),
        (fate("open", "… open"), "No durable marker has decided it."),
        (
            html! { span.unstable { "hatched" } },
            "From the last stable offset on, where read_committed consumers wait. In an input partition, from the group's committed offset on.",
        ),
        (
            html! { span.flag.wrong { "text (S1)" } },
            "What violates the property that the page explains. ∞ means forever, ∅ missing, and ↩ gone back.",
        ),
        (
            html! { span.flag.wrong.aside { "text (S4)" } },
            "What violates another property.",
        ),
        (
            html! { span.relation { "≠ !" } },
            "The application was told another outcome than consumers get (≠), or its transaction is harmed otherwise (!).",
        ),
    ];
    html! { dl.legend { @for (symbol, meaning) in rows { dt { (symbol) } dd { (meaning) } } } }
}
