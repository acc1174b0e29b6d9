//! Breaks text into lines that fit a terminal. A word is never split, so names and paths can be copied.

use std::io::IsTerminal;
use textwrap::{Options, WordSplitter};

pub const COLUMNS: usize = 80;

/// A paragraph that starts after `label`, and continues in the same column.
pub fn after(label: &str, text: &str) -> String {
    fill(text, label, &" ".repeat(label.len())) + "\n"
}

/// A comment of a properties file, for stdout. It is wrapped only for a terminal.
pub fn comment(text: &str) -> String {
    if std::io::stdout().is_terminal() {
        return fill(text, "# ", "# ") + "\n";
    }
    format!("# {text}\n")
}

/// Wraps each line. Its continuation is indented by two more columns.
pub fn lines(text: &str) -> String {
    let wrap = |line: &str| {
        fill(
            line,
            "",
            &" ".repeat(line.len() - line.trim_start().len() + 2),
        )
    };
    Vec::from_iter(text.split('\n').map(wrap)).join("\n")
}

/// Wraps only for a terminal. In a log, an error or a verdict stays on one line, where `grep` finds all of it.
pub fn for_stream(stream: &impl IsTerminal, text: &str) -> String {
    match stream.is_terminal() {
        true => lines(text),
        false => text.to_owned(),
    }
}

fn fill(text: &str, label: &str, indent: &str) -> String {
    let options = Options::new(COLUMNS)
        .initial_indent(label)
        .subsequent_indent(indent)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(text, options)
}
