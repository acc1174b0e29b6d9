//! Parses the tables of `kafka-transactions.sh`: list, describe, describe-producers and find-hanging. Columns are identified by
//! name, and separated by tabs, spaces or a spreadsheet's delimiter.

use std::collections::BTreeMap;

/// Columns that only these tables have. Each table has one.
const HEADS: [&str; 3] = [
    "TransactionState",
    "CurrentTransactionStartOffset",
    "StartOffset",
];

/// The first columns of the tables.
const FIRST: [&str; 4] = ["Topic", "TransactionalId", "CoordinatorId", "ProducerId"];

/// Numeric columns, whose only other value is `None`.
const NUMBERS: [&str; 15] = [
    "Coordinator",
    "CoordinatorId",
    "CoordinatorEpoch",
    "CurrentTransactionStartOffset",
    "CurrentTransactionStartTimeMs",
    "Duration(min)",
    "LastTimestamp",
    "LatestCoordinatorEpoch",
    "LastSequence",
    "Partition",
    "ProducerEpoch",
    "ProducerId",
    "StartOffset",
    "TransactionDurationMs",
    "TransactionTimeoutMs",
];
/// Columns that identify a transaction, and so must have a value.
const EXACT: [&str; 4] = [
    "CurrentTransactionStartOffset",
    "Partition",
    "ProducerId",
    "StartOffset",
];
/// Columns of text. The last may be empty.
const TEXTS: [&str; 3] = ["Topic", "TransactionalId", LIST];
const LIST: &str = "TopicPartitions";

/// The states of a transaction, under Kafka's names.
pub(super) const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

fn names() -> impl Iterator<Item = &'static str> {
    let all = HEADS.iter().chain(&NUMBERS).chain(&TEXTS);
    all.copied()
}

/// A row, by the names of its columns.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Row(BTreeMap<String, String>);

impl Row {
    /// The value in a column; `None` if it is empty or there is no such column.
    pub(super) fn text(&self, column: &str) -> Option<&str> {
        self.0.get(column).map(String::as_str)
    }

    /// The integer in a column, if it has one.
    pub(super) fn number(&self, column: &str) -> Option<i64> {
        whole(self.text(column)?)
    }
}

/// Parses an integer. A spreadsheet may have added a decimal point; exponent notation has lost precision.
fn whole(cell: &str) -> Option<i64> {
    cell.strip_suffix(".0").unwrap_or(cell).parse().ok()
}

/// The tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// `list` and `describe`.
    Ids,
    /// `describe-producers`.
    Producers,
    /// `find-hanging`.
    Hanging,
}

impl Kind {
    /// The message for a table with no open or decided transaction.
    pub(super) fn without_any(self) -> &'static str {
        match self {
            Self::Ids => "The table has no open transaction.",
            Self::Producers => "No transaction is open on the described partition.",
            Self::Hanging => {
                "find-hanging has found nothing. It ignores transactions younger than its --max-transaction-timeout."
            }
        }
    }
}

/// The separator between the cells of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Separator {
    Blanks,
    Sign(char),
}

/// The columns of a table.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Columns {
    names: Vec<String>,
    between: Separator,
}

impl Columns {
    /// The start of a table in a line, if any. A wrapped header may end in the middle of a name.
    pub(super) fn begin(line: &str) -> Option<usize> {
        let words = words(line);
        let mut known = words
            .iter()
            .filter_map(|(at, word)| Some((*at, column(word)?)));
        let (start, first) = known.next()?;
        let more: Vec<_> = known.map(|(_, name)| name).collect();
        let has_mark = HEADS.contains(&first) || more.iter().any(|it| HEADS.contains(it));
        let is_head = has_mark && !more.is_empty();
        let begins = FIRST.contains(&first) && Self::are_known(&line[start..]);
        (is_head || begins).then(|| start - usize::from(line[..start].ends_with('"')))
    }

    /// Whether these columns are followed by the header of another table.
    pub(super) fn is_followed(head: &str, next: &str) -> bool {
        let mut names = words(head).into_iter().filter_map(|(_, word)| column(word));
        let is_whole = names.any(|it| HEADS.contains(&it));
        let first = words(next).first().and_then(|(_, word)| column(word));
        is_whole && first.is_some_and(|it| FIRST.contains(&it))
    }

    /// Whether the text contains only column names, the last of which may be truncated.
    pub(super) fn are_known(text: &str) -> bool {
        let words = words(text);
        let Some(((_, last), whole)) = words.split_last() else {
            return false;
        };
        let begins = |name: &str| {
            let start = name.get(..last.len());
            start.is_some_and(|it| it.eq_ignore_ascii_case(last))
        };
        whole.iter().all(|(_, word)| column(word).is_some()) && names().any(begins)
    }

    /// Parses a table header.
    pub(super) fn read(head: &str) -> Option<Self> {
        let words = words(head);
        let [(_, first), (second, _), ..] = words.as_slice() else {
            return None;
        };
        let gap = &head[words[0].0 + first.len()..*second];
        let sign = gap.chars().find(|it| [',', ';', '|'].contains(it));
        let between = sign.map_or(Separator::Blanks, Separator::Sign);
        let named = |cell: String| column(&cell).map_or(cell, str::to_owned);
        let mut names: Vec<_> = between.cells(head).into_iter().map(named).collect();
        while names.last().is_some_and(String::is_empty) {
            names.pop();
        }
        let has = |name: &str| names.iter().any(|it| it == name);
        let is_head =
            HEADS.into_iter().any(has) && (has("TransactionalId") || !has("TransactionState"));
        is_head.then_some(Self { names, between })
    }

    /// The table that has these columns.
    pub(super) fn kind(&self) -> Kind {
        let has = |name: &str| self.names.iter().any(|it| it == name);
        match (has("TransactionState"), has("StartOffset")) {
            (true, _) => Kind::Ids,
            (false, true) => Kind::Hanging,
            (false, false) => Kind::Producers,
        }
    }

    /// Parses a row of this table; `None` if the line is not one.
    pub(super) fn row(&self, line: &str) -> Option<Row> {
        let cells = self.between.cells(line);
        let id = self.names.iter().position(|it| it == "TransactionalId");
        // In a space-separated row, an ID that contains spaces spans several cells.
        let spare = (cells.len() + 1).saturating_sub(self.names.len());
        let spare = if line.contains('\t') { 0 } else { spare };
        let widths = 1..=id.map_or(1, |_| spare + 1);
        widths.into_iter().find_map(|width| {
            let id = id.unwrap_or(0);
            let end = (id + width).min(cells.len());
            let mut cells = cells.clone();
            if width > 1 {
                let whole = cells[id..end].join(" ");
                cells.splice(id..end, [whole]);
            }
            self.fitting(cells)
        })
    }

    fn fitting(&self, mut cells: Vec<String>) -> Option<Row> {
        let many = self.names.len();
        if self.ends_with_a_list() && cells.len() > many {
            let list = cells.split_off(many - 1);
            let list: Vec<_> = list.into_iter().filter(|it| !it.is_empty()).collect();
            cells.push(list.join(","));
        }
        let all = self.names.iter().zip(&cells);
        let fits = all.clone().all(|(name, cell)| match name.as_str() {
            "TransactionalId" => !cell.is_empty(),
            "TransactionState" => STATES.contains(&cell.as_str()),
            it if EXACT.contains(&it) => cell == "None" || whole(cell).is_some(),
            // A spreadsheet may have written a time as 1.8E+12.
            it if NUMBERS.contains(&it) => {
                let is_number = cell.starts_with(|it: char| it == '-' || it.is_ascii_digit());
                cell == "None" || is_number && !cell.contains(' ')
            }
            _ => true,
        });
        let least = many - usize::from(self.ends_with_a_list());
        let filled = all.filter(|(_, cell)| !cell.is_empty());
        let entry = |(name, cell): (&String, &String)| (name.clone(), cell.clone());
        (fits && cells.len() >= least).then(|| Row(filled.map(entry).collect()))
    }

    /// Whether an unparsable line looks like a row: it contains numbers and is not a command.
    pub(super) fn is_like_a_row(&self, line: &str) -> bool {
        let cells = self.between.cells(line);
        let has_number = cells.iter().any(|it| it.parse::<i64>().is_ok());
        has_number && !line.contains("kafka-")
    }

    /// The start of each column in a header; `None` if the header has different columns.
    pub(super) fn starts(&self, head: &[char]) -> Option<Vec<usize>> {
        let is_start = |at: &usize| !head[*at].is_whitespace() && (*at == 0 || head[at - 1] == ' ');
        let starts: Vec<usize> = (0..head.len()).filter(is_start).collect();
        (starts.len() == self.names.len()).then_some(starts)
    }

    /// Parses a row whose cells start at these positions.
    pub(super) fn row_at(&self, starts: &[usize], line: &[char]) -> Option<Row> {
        let ends = starts[1..].iter().copied().chain([line.len()]);
        let cells = starts.iter().zip(ends).map(|(start, end)| {
            let cell = line.get(*start..end)?;
            // The last column has any width, and spaces separate the others.
            let is_whole = end == line.len() || cell.ends_with(&[' ']);
            is_whole.then(|| cell.iter().collect::<String>().trim().to_owned())
        });
        self.fitting(cells.collect::<Option<_>>()?)
    }

    /// Whether a line can be the rest of a long last column.
    pub(super) fn is_continuation(&self, line: &str) -> bool {
        let is_part = |it: char| it.is_ascii_alphanumeric() || "._-,".contains(it);
        self.ends_with_a_list() && line.trim().chars().all(is_part)
    }

    /// Whether the last column is one of many partitions, or of none.
    fn ends_with_a_list(&self) -> bool {
        self.names.last().is_some_and(|it| it == LIST)
    }
}

impl Separator {
    fn cells(self, line: &str) -> Vec<String> {
        let sign = match self {
            // A web page or chat may have converted tabs to spaces, which hides empty cells.
            Self::Blanks if !line.contains('\t') => {
                return line.split_whitespace().map(str::to_owned).collect();
            }
            Self::Blanks => '\t',
            Self::Sign(sign) => sign,
        };
        let (mut cells, mut cell, mut quoted) = (Vec::new(), String::new(), false);
        for it in line.strip_prefix('\t').unwrap_or(line).chars() {
            match it {
                '"' if quoted || cell.trim().is_empty() => quoted = !quoted,
                _ if it == sign && !quoted => cells.push(std::mem::take(&mut cell)),
                _ => cell.push(it),
            }
        }
        cells.push(cell);
        cells.iter().map(|cell| cell.trim().to_owned()).collect()
    }
}

/// The words of a header, each with its start position.
fn words(line: &str) -> Vec<(usize, &str)> {
    let is_between = |it: char| it.is_whitespace() || [',', ';', '|', '"', '>'].contains(&it);
    let mut words = Vec::new();
    let mut start = 0;
    for part in line.split(is_between) {
        if !part.is_empty() {
            words.push((start, part));
        }
        let next = line[start + part.len()..].chars().next();
        start += part.len() + next.map_or(0, char::len_utf8);
    }
    words
}

/// The column of this name, however it is written.
fn column(word: &str) -> Option<&'static str> {
    names().find(|name| name.eq_ignore_ascii_case(word))
}
