//! Incident evidence: reads the output of Kafka's tools or a recording, reports the open transactions, and derives a condition
//! to search the model for.

mod anomalies;
mod audit;
mod command_line;
mod dump;
mod entries;
mod incident;
mod lines;
mod outputs;
mod query;
mod recorded;
mod rows;
mod summary;
mod table;
#[cfg(test)]
mod tests;
mod txn_log;
mod unrecognized;

use fencepost_model::exit::Failure;
use fencepost_model::file_kind::{begins_recording, is_scenario, scenario_hint};
use fencepost_model::input;
use fencepost_model::numbers::several;
use incident::{Incident, Source};
use outputs::{Output, outputs};
use std::path::Path;

pub use anomalies::Anomalies;
pub use incident::{Rejection, is_open};
pub use query::Query;
pub use summary::{Open, printable};

/// How many ranges of skipped lines are printed.
const RANGES_SHOWN: usize = 10;

const RECORDED_WELL: &str =
    "it shows no open or rejected transaction; `fencepost validate` checks the responses";
const NOT_VALIDATED: &str =
    "The broker's responses were not checked; `fencepost validate` does that.";
const WRAPPED: &str = "a table's lines are wrapped and cannot all be rejoined; redirect the output: `kafka-transactions.sh ... > FILE`";
const MISMATCH: &str =
    "a table's rows do not match its header; expected both as `kafka-transactions.sh` prints them";

/// The evidence in a file.
pub struct Evidence {
    /// The open transactions.
    pub open: Vec<Open>,
    /// The requests that failed with a non-retriable error.
    pub refused: Vec<Rejection>,
    /// The numbers of the lines that were not parsed, from 1.
    pub skipped: Vec<usize>,
    /// The anomalies in dumped logs.
    pub anomalies: Anomalies,
    is_recording: bool,
    /// What to search the model for, or the message to print if nothing is open.
    pub query: Result<Query, String>,
}

impl Evidence {
    /// Reads a file.
    ///
    /// # Errors
    /// A file that cannot be read or is inconclusive. An all-clear requires that every line was parsed.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let text = input::text(path)?;
        let inconclusive =
            |why: String| Failure::Usage(format!("{}: inconclusive: {why}", path.display()));
        if begins_recording(&text) {
            return Self::of_recording(path)?.ok_or_else(|| inconclusive(RECORDED_WELL.to_owned()));
        }
        let parsed = parse(&text).map_err(inconclusive)?;
        let query = Query::of(&parsed.incident);
        let open = summary::open(&parsed.incident);
        let anomalies = Anomalies::of(&parsed.incident.audited);
        let query = match parsed.all_clear {
            // A trace to the markers that are present would not explain an anomaly.
            Some(all_clear) if open.is_empty() && anomalies.exit().is_some() => Err(all_clear),
            _ if !query.is_empty() => Ok(query),
            Some(all_clear) => Err(all_clear),
            None if is_scenario(&text) => return Err(Failure::Usage(scenario_hint(path))),
            None => return Err(inconclusive(unrecognized::named(&text))),
        };
        let evidence = Self {
            open,
            anomalies,
            is_recording: false,
            refused: Vec::new(),
            skipped: parsed.skipped.iter().map(|index| index + 1).collect(),
            query,
        };
        let mut sources = parsed.incident.held.iter().map(|it| it.source);
        let is_unproven = evidence.open.iter().all(|it| it.hangs.is_none())
            && sources.all(|it| it == Source::BeforeGap);
        match evidence.note() {
            Some(note) if is_unproven && evidence.anomalies.exit().is_none() => Err(inconclusive(
                format!("the parsed lines prove no open transaction. {note}"),
            )),
            _ => Ok(evidence),
        }
    }

    fn of_recording(path: &Path) -> Result<Option<Self>, Failure> {
        let (mut query, mut incident) = (Query::default(), Incident::default());
        let truncated = recorded::read(path, &mut query, &mut incident)?;
        if query.is_empty() {
            let seen = query.seen;
            query = Query::of(&incident);
            query.seen = seen;
        }
        if query.is_empty() && !incident.refused.is_empty() {
            return Err(Failure::Usage(format!(
                "{}: inconclusive: no transaction is open, and the model is not searched for the causes of these errors:\n{}",
                path.display(),
                summary::format_evidence(&[], &incident.refused).trim_end()
            )));
        }
        Ok((!query.is_empty()).then(|| Self {
            open: summary::open(&incident),
            refused: incident.refused,
            anomalies: Anomalies::default(),
            is_recording: true,
            skipped: truncated.map(|line| line as usize).into_iter().collect(),
            query: Ok(query),
        }))
    }

    /// The anomalies, open transactions and rejected requests, as text.
    pub fn text(&self) -> String {
        self.anomalies.text() + &summary::format_evidence(&self.open, &self.refused)
    }

    /// What was not read or not checked.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.note());
        notes.extend_from_slice(self.anomalies.notes());
        notes.extend(self.is_recording.then(|| NOT_VALIDATED.to_owned()));
        notes
    }

    /// A sentence that names the skipped lines, if there are any.
    fn note(&self) -> Option<String> {
        let runs = self.skipped.chunk_by(|a, b| a + 1 == *b);
        let ranges = runs.take(RANGES_SHOWN + 1).enumerate().map(|it| match it {
            (RANGES_SHOWN, _) => "and more".to_owned(),
            (_, [first, .., last]) => format!("{first}-{last}"),
            (_, single) => single[0].to_string(),
        });
        let ranges = ranges.collect::<Vec<_>>().join(", ");
        let count = several(self.skipped.len(), "line");
        (!self.skipped.is_empty())
            .then(|| format!("Skipped {count} that could not be parsed: {ranges}."))
    }
}

/// The tool outputs of a file, combined.
struct Parsed {
    incident: Incident,
    /// Line indexes, ascending.
    skipped: Vec<usize>,
    /// The message to print if nothing is open; `None` if no output could have shown an open transaction.
    all_clear: Option<String>,
}

fn parse(text: &str) -> Result<Parsed, String> {
    let (mut incident, mut skipped) = (Incident::default(), Vec::new());
    let (mut all_clear, mut unnamed) = (Vec::new(), 0);
    for output in outputs(text, &mut skipped) {
        match output {
            Output::Table {
                unread: 1..,
                is_wrapped: true,
                ..
            } => return Err(WRAPPED.to_owned()),
            Output::Table {
                unread: 1.., rows, ..
            } if rows.is_empty() => return Err(MISMATCH.to_owned()),
            Output::Table {
                kind,
                rows,
                queried,
                ..
            } => {
                let partition = queried.unwrap_or_else(|| {
                    unnamed += usize::from(kind == rows::Kind::Producers);
                    match unnamed {
                        0 | 1 => "the described partition".to_owned(),
                        many => format!("described partition {many}"),
                    }
                });
                table::read(&rows, &partition, &mut incident);
                all_clear.push(kind.without_any());
            }
            Output::Log(entries) => {
                if dump::read(&entries, &mut incident, &mut skipped)? {
                    all_clear.push("The dumped files show no open transaction.");
                }
            }
        }
    }
    all_clear.dedup();
    skipped.sort_unstable();
    Ok(Parsed {
        incident,
        skipped,
        all_clear: (!all_clear.is_empty()).then(|| all_clear.join("\n")),
    })
}
