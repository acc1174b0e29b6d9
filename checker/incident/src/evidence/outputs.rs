//! Splits a file into tool outputs. Tables of `kafka-transactions.sh` are recognised by their headers, and the output of
//! `kafka-dump-log.sh` by its line format.

use super::command_line::partition_of;
use super::entries::{self, Entry, entries};
use super::lines::{Prefix, is_noise, joined, plain};
use super::rows::{Columns, Kind, Row};

/// One output.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Output {
    /// A table.
    Table {
        kind: Kind,
        rows: Vec<Row>,
        /// The partition that the command line above it names.
        queried: Option<String>,
        /// Whether its lines are wrapped.
        is_wrapped: bool,
        /// The number of lines that contain numbers but do not match the header.
        unread: usize,
    },
    /// Dumped files, or formatted records.
    Log(Vec<Entry>),
}

/// The maximum number of lines in a row of a wrapped table.
const MOST_LINES: usize = 12;

/// The outputs in order. The indexes of lines that belong to none are added to `skipped`.
pub(super) fn outputs(text: &str, skipped: &mut Vec<usize>) -> Vec<Output> {
    // Old spreadsheets use CR line endings.
    let end = if text.contains('\n') { '\n' } else { '\r' };
    let lines: Vec<String> = text.split(end).map(plain).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let mut outputs = Vec::new();
    // The lines since the previous table began, among which is the next one's command line.
    let (mut at, mut since) = (0, 0);
    while at < lines.len() {
        if let Some((start, _)) = entries::start(lines[at]) {
            let prefix = Prefix::of(&lines[at][..start]);
            let is_table = |at: &usize| {
                entries::start(lines[*at]).is_none() && Head::at(&lines[*at..]).is_some()
            };
            let end = (at..lines.len()).find(is_table).unwrap_or(lines.len());
            outputs.push(Output::Log(entries(&lines[at..end], at, prefix)));
            at = end;
        } else if let Some(head) = Head::at(&lines[at..]) {
            let queried = partition_of(&lines[since..at]);
            at += head.lines;
            since = at;
            let is_other = |at: &usize| {
                entries::start(lines[*at]).is_some() || Head::at(&lines[*at..]).is_some()
            };
            let end = (at..lines.len()).find(is_other).unwrap_or(lines.len());
            let (rows, others) = head.rows(&lines[at..end]);
            let others = others.iter().map(|index| at + index);
            let text = |index: &usize| head.prefix.cut(lines[*index]);
            let unread = others
                .clone()
                .filter(|it| head.columns.is_like_a_row(text(it)))
                .count();
            skipped.extend(others.filter(|it| !is_noise(text(it))));
            outputs.push(Output::Table {
                kind: head.columns.kind(),
                rows,
                queried,
                is_wrapped: head.lines > 1,
                unread,
            });
            at = end;
        } else {
            skipped.extend((!is_noise(lines[at])).then_some(at));
            at += 1;
        }
    }
    outputs
}

/// The header of a table.
struct Head {
    prefix: Prefix,
    columns: Columns,
    /// The header's lines in the file.
    parts: Vec<String>,
    /// The number of those lines.
    lines: usize,
}

impl Head {
    /// The table that starts here. A wrapped header continues for as long as column names follow.
    fn at(lines: &[&str]) -> Option<Self> {
        let start = Columns::begin(lines[0])?;
        let prefix = Prefix::of(&lines[0][..start]);
        let mut whole = lines[0][start..].to_owned();
        let mut taken = 1;
        for line in lines[1..].iter().take(MOST_LINES) {
            let more = prefix.cut(line);
            let longer = [String::new(), " ".to_owned()].map(|blank| whole.clone() + &blank + more);
            let longer = longer.into_iter().find(|it| Columns::are_known(it));
            let is_continuation = !more.trim().is_empty() && !Columns::is_followed(&whole, more);
            let Some(longer) = longer.filter(|_| is_continuation) else {
                break;
            };
            whole = longer;
            taken += 1;
        }
        let parts = lines[..taken].iter().map(|it| prefix.cut(it).to_owned());
        Some(Self {
            prefix,
            columns: Columns::read(&whole)?,
            parts: parts.collect(),
            lines: taken,
        })
    }

    /// The rows of a wrapped table with aligned columns. Each spans as many lines as the header. Trailing spaces may be lost.
    fn aligned(&self, lines: &[&str]) -> Option<(Vec<Row>, Vec<usize>)> {
        let is_blank = |line: &&&str| line.trim().is_empty();
        let taken = self.lines + lines.iter().take_while(is_blank).count();
        let head: Vec<&str> = self.parts.iter().map(String::as_str).collect();
        let widest = head
            .iter()
            .chain(lines)
            .map(|it| it.chars().count())
            .max()?;
        // If every line lost trailing spaces, the terminal was wider than all of them.
        [widest, widest + 1].into_iter().find_map(|width| {
            let padded = |parts: &[&str]| -> Vec<char> {
                let parts = parts.iter().map(|it| format!("{it:<width$}"));
                parts.collect::<String>().chars().collect()
            };
            let starts = self.columns.starts(&padded(&head))?;
            let below = &lines[taken - self.lines..];
            let rows = below.chunks(taken);
            let rows = rows.map_while(|parts| self.columns.row_at(&starts, &padded(parts)));
            let rows: Vec<_> = rows.collect();
            let rest = taken - self.lines + rows.len() * taken..lines.len();
            (!rows.is_empty()).then(|| (rows, rest.collect()))
        })
    }

    /// The rows below it, and the indexes of the other lines.
    fn rows(&self, lines: &[&str]) -> (Vec<Row>, Vec<usize>) {
        let lines: Vec<&str> = lines.iter().map(|it| self.prefix.cut(it)).collect();
        if self.lines > 1
            && let Some(read) = self.aligned(&lines)
        {
            return read;
        }
        let width = lines.iter().map(|it| it.chars().count()).max();
        let width = width.unwrap_or(0);
        let most = if self.lines > 1 { MOST_LINES } else { 1 };
        let row_at = |at: usize| {
            let ends = at + 1..=(at + most).min(lines.len());
            ends.into_iter().find_map(|end| {
                // If every line lost trailing spaces, none has the terminal's full width.
                let mut forms = [width, usize::MAX].into_iter();
                let form = |width| joined(&lines[at..end], width);
                let fits = |it: &String| self.columns.row(it).is_some();
                Some((forms.by_ref().map(form).find(fits)?, end))
            })
        };
        let mut rows: Vec<String> = Vec::new();
        let (mut at, mut last, mut others) = (0, 0, Vec::new());
        while at < lines.len() {
            let Some((row, end)) = row_at(at) else {
                // The last column may be longer than a line.
                match rows.last_mut() {
                    Some(row) if last == at && self.columns.is_continuation(lines[at]) => {
                        *row = joined(&[row, lines[at]], 0);
                        last += 1;
                    }
                    _ => others.push(at),
                }
                at += 1;
                continue;
            };
            rows.push(row);
            (at, last) = (end, end);
        }
        let rows = rows.iter().filter_map(|row| self.columns.row(row));
        (rows.collect(), others)
    }
}
