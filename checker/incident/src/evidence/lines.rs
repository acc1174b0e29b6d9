//! Restores a tool's output lines after a terminal, web page or log collector has altered them.

/// A line without colour codes, and with ASCII spaces.
pub(super) fn plain(line: &str) -> String {
    let mut plain = String::with_capacity(line.len());
    let mut rest = line.chars();
    while let Some(sign) = rest.next() {
        match sign {
            // ECMA-48: a control sequence ends with its first character from `@` upwards.
            '\u{1b}' => {
                if rest.next() == Some('[') {
                    let _ = rest.find(|it| ('@'..='~').contains(it));
                }
            }
            '\u{200b}' | '\u{feff}' | '\r' => {}
            '\t' => plain.push('\t'),
            _ if sign.is_whitespace() => plain.push(' '),
            _ => plain.push(sign),
        }
    }
    plain
}

/// The prefix of each line of an output: a log collector's timestamp and source, or an email's `> `.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Prefix {
    /// The number of whole words. Timestamps differ in length, so characters cannot be counted.
    words: usize,
    /// The characters directly before the output's first word.
    signs: usize,
}

impl Prefix {
    /// The prefix of a line whose output starts after `before`.
    pub(super) fn of(before: &str) -> Self {
        let glued = before.rsplit(char::is_whitespace).next().unwrap_or("");
        Self {
            words: before.split_whitespace().count() - usize::from(!glued.is_empty()),
            signs: glued.chars().count(),
        }
    }

    /// Strips the prefix from a line.
    pub(super) fn cut(self, line: &str) -> &str {
        if self == Self::default() {
            return line;
        }
        let mut rest = line.trim_start();
        for _ in 0..self.words {
            let end = rest.find(char::is_whitespace).unwrap_or(rest.len());
            rest = rest[end..].trim_start();
        }
        let start = rest.char_indices().nth(self.signs);
        start.map_or("", |(at, _)| &rest[at..])
    }
}

/// Rejoins wrapped lines. A full-width line continues directly; a shorter one has lost its trailing spaces.
pub(super) fn joined(lines: &[&str], width: usize) -> String {
    let mut whole = String::new();
    for (i, line) in lines.iter().enumerate() {
        whole += line;
        if i + 1 < lines.len() && line.chars().count() < width {
            whole.push(' ');
        }
    }
    whole
}

/// Whether a line carries no data: blank, a rule, a prompt, a command, or a tool's own chatter.
pub(super) fn is_noise(line: &str) -> bool {
    let line = line.trim();
    let is_command = line.contains("kafka-") && (line.contains(" --") || line.contains(".sh "));
    let starts = ["$ ", "--", "```", "SLF4J", "Processed a total of "];
    !line.contains(char::is_alphanumeric)
        || is_command
        || line.ends_with(['$', '#'])
        || starts.iter().any(|it| line.starts_with(it))
}

/// The text after the first occurrence of a field's name.
pub(super) fn value<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.split_once(name).map(|(_, rest)| rest.trim_start())
}

/// The integer after the first occurrence of a field's name.
pub(super) fn number(line: &str, name: &str) -> Option<i64> {
    let rest = value(line, name)?;
    let is_digit = |it: char| it.is_ascii_digit() || it == '-';
    let end = rest.find(|it| !is_digit(it)).unwrap_or(rest.len());
    rest[..end].parse().ok()
}
