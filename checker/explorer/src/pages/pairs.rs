//! The grid of fault pairs. Each square links to a run that injects both faults.

use super::{page, property, rules};
use fencepost_model::model::Target;
use fencepost_model::{address, program};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::Fault;
use fencepost_spec_models::scenarios::built_in;
use fencepost_spec_models::scenarios::pairs::{APART, ClientSet, Faults, News, Square, reasons};
use maud::{Html, html};

/// The page.
pub(crate) fn pairs() -> String {
    let squares: Vec<_> = Square::grid().collect();
    let body = html! {
        body.start {
            header {
                h1 { "Fault pairs" }
                p { "Each cell is a pair of faults in the smallest scenarios that allow both, searched exhaustively by "
                    code { (program::name()) " check --profile pairs" } ". Click a cell to open one. The diagonal has each fault alone." }
                nav { a href="/" { "All scenarios" } }
            }
            main {
                section {
                    table.pairs {
                        thead { tr { th {} @for number in 1..=Fault::ALL.len() { th { (number) } } } }
                        tbody { @for (number, fault) in (1..).zip(Fault::ALL.iter().copied()) {
                            tr {
                                th scope="row" { (number) " " (fault.name()) }
                                @for other in Fault::ALL.iter().copied().take(number) {
                                    (square(&squares, Faults::from_iter([fault, other])))
                                }
                            }
                        } }
                    }
                    p.hint { "A dot: no violation beyond those of either fault. 1, 2, *: a new violation under that "
                        "transaction.version or both; u: in an upgrade. A dash: the faults cannot interact." }
                }
                (violations(&squares))
                section {
                    h2 { "Faults that cannot interact" }
                    @for row in APART { p {
                        b { (row.one.name()) }
                        @for other in row.others { ", " (other.name()) }
                        @for other in row.except { " except " (other.name()) }
                        ": " (row.why)
                    } }
                }
            }
        }
    };
    page("Pairs of faults", &[], &body)
}

fn square(squares: &[Square], faults: Faults) -> Html {
    let Some(square) = squares.iter().find(|it| it.faults == faults) else {
        return html! { td {} };
    };
    let first = square.news.first().map(|news| (news.cast, news.rules));
    // Prefer a run with a violation, then the newest rules.
    let run = first.or_else(|| square.meets.iter().max_by_key(|(_, rules)| *rules).copied());
    html! {
        td {
            @match run.and_then(|run| model(faults, run)) {
                Some(model) => a href=(address::page(&model)) title=(faults.to_string()) { (square.sign()) },
                None => span title={ (faults.to_string()) ": " (square.apart().map_or("", |it| it.why)) } { "–" },
            }
        }
    }
}

/// The run of a cast under rules.
fn model(faults: Faults, (cast, rules): (ClientSet, RuleSet)) -> Option<Target> {
    let entry = built_in(&format!("{}.{faults}", cast.name()))?;
    Some(Target::from((entry, rules)))
}

/// The violations that a fault pair causes and neither fault causes alone.
fn violations(squares: &[Square]) -> Html {
    let of_two = squares.iter().filter(|square| square.faults.count() == 2);
    html! {
        section {
            h2 { "Violations that need both faults" }
            table {
                thead { tr { th { "Run" } th { "Rules" } th { "Violates" } th { "Why" } } }
                tbody { @for square in of_two { @for news in &square.news { (news_row(square.faults, news)) } } }
            }
        }
    }
}

fn news_row(faults: Faults, news: &News) -> Html {
    let combination = news.combination(faults);
    let cause = |id: &_| reasons::cause(combination, news.rules, *id);
    let why = news.breaks.iter().find_map(cause);
    html! {
        tr {
            th scope="row" { (combination) }
            td { (rules(news.rules)) }
            td.links { @if let Some(model) = model(faults, (news.cast, news.rules)) {
                @for id in &news.breaks { (property(&model, *id)) }
            } }
            td { (why.map_or("", |(cause, _)| cause)) }
        }
    }
}
