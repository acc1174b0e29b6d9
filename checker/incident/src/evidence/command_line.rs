//! Reads the partition from a pasted `describe-producers` command line. A wrong name makes a healthy transaction look hanging,
//! so anything that only the user's shell could resolve is unknown.

/// With the typographic ones that chat clients and word processors substitute.
const QUOTES: [char; 6] = ['"', '\'', '\u{2018}', '\u{2019}', '\u{201c}', '\u{201d}'];
const MAX_TOPIC_LENGTH: usize = 249;

/// The partition of the table below these lines, unless their commands name several.
pub(super) fn partition_of(lines: &[&str]) -> Option<String> {
    let lines = lines.iter().filter(|it| it.contains("describe-producers"));
    let mut named = lines.map(|it| named_in(it));
    let first = named.next()??;
    named.all(|it| it.as_ref() == Some(&first)).then_some(first)
}

fn named_in(line: &str) -> Option<String> {
    let line = line.replace(QUOTES, "");
    let words = line
        .split([' ', '\t', '=', ';', '|'])
        .filter(|it| !it.is_empty());
    let words: Vec<&str> = words.collect();
    let value = |flag: &str| {
        let mut values = words.windows(2).filter(|it| it[0] == flag).map(|it| it[1]);
        values.next().filter(|_| values.next().is_none())
    };
    let topic = value("--topic").filter(|it| is_legal_topic(it))?;
    let partition: u32 = value("--partition")?.parse().ok()?;
    Some(format!("{topic}-{partition}"))
}

fn is_legal_topic(name: &str) -> bool {
    let is_legal = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    name.len() <= MAX_TOPIC_LENGTH
        && name.chars().all(is_legal)
        && name.chars().any(|it| it != '.')
        && !name.starts_with("--")
}
