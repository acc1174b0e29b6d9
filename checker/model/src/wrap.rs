//! Breaks text into lines that fit a terminal. A word is never split, so names and paths can be copied.

use std::io::IsTerminal;
use textwrap::{Options, WordSplitter};

pub const COLUMNS: usize = 80;

/// A paragraph that starts after `label`, and continues in the same column.
pub fn after(label: &str, text: &str) -> String {
    fill(text, COLUMNS, label, &" ".repeat(label.len())) + "\n"
}

/// One row of a table, with each cell wrapped to its width.
pub fn columns(cells: &[&str], widths: &[usize]) -> String {
    let wrapped = cells.iter().zip(widths);
    let wrapped = Vec::from_iter(wrapped.map(|(cell, width)| fill(cell, *width, "", "")));
    let height = wrapped.iter().map(|cell| cell.lines().count()).max();
    let mut text = String::new();
    for at in 0..height.unwrap_or(0) {
        let mut line = String::new();
        for (cell, width) in wrapped.iter().zip(widths) {
            line += &format!("  {:width$}", cell.lines().nth(at).unwrap_or_default());
        }
        text += &format!("{}\n", line.trim_end());
    }
    text
}

/// A comment of a properties file, for stdout. It is wrapped only for a terminal.
pub fn comment(text: &str) -> String {
    if std::io::stdout().is_terminal() {
        return fill(text, COLUMNS, "# ", "# ") + "\n";
    }
    format!("# {text}\n")
}

/// Wraps each line. Its continuation is indented by two more columns.
pub fn lines(text: &str) -> String {
    lines_within(text, COLUMNS)
}

fn lines_within(text: &str, columns: usize) -> String {
    let wrap = |line: &str| {
        if is_command(line) {
            return line.to_owned();
        }
        let indent = " ".repeat(line.len() - line.trim_start().len() + 2);
        fill(line, columns, "", &indent)
    };
    Vec::from_iter(text.split('\n').map(wrap)).join("\n")
}

/// Whether the line is a command to copy, alone or after a label. A line break would end it early in the user's shell.
fn is_command(line: &str) -> bool {
    let own = format!("{} ", crate::program::name());
    line.split(": ").take(2).map(str::trim_start).any(|part| {
        let first_word = part.split(' ').next().unwrap_or_default();
        part.starts_with(&own) || first_word == "fencepost" || first_word.ends_with(".sh")
    })
}

/// Wraps only for a terminal, and uses the whole width of a wide one. In a log, an error or a verdict stays on one line,
/// where `grep` finds all of it.
pub fn for_stream(stream: &impl IsTerminal, text: &str) -> String {
    match stream.is_terminal() {
        true => lines_within(text, textwrap::termwidth().max(COLUMNS)),
        false => text.to_owned(),
    }
}

fn fill(text: &str, columns: usize, label: &str, indent: &str) -> String {
    let options = Options::new(columns)
        .initial_indent(label)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_stays_on_one_line() {
        let options = " --option".repeat(12);
        for (start, expected) in [
            ("  fencepost serve", 1),
            ("Reproduce: fencepost simulate", 1),
            ("kafka-transactions.sh abort", 1),
            ("Start it with `fencepost serve`", 2),
        ] {
            let wrapped = lines(&format!("{start}{options}"));
            assert_eq!(wrapped.lines().count(), expected, "{wrapped}");
        }
    }
}
