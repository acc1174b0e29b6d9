//! The file format of `java.util.Properties`.
//!
//! Kafka decodes such a file as Latin-1. We do so unless it is valid UTF-8 or has a byte-order mark, and we also skip
//! non-ASCII indentation. Kafka would garble or ignore the affected lines.

use encoding_rs::UTF_8;
use encoding_rs::mem::decode_latin1;

const WHITESPACE: [char; 3] = [' ', '\t', '\u{c}'];

/// One key and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Property {
    /// The line on which it starts, from 1.
    pub line: usize,
    /// The key, unescaped.
    pub key: String,
    /// `None` if it contains a malformed `\u` escape.
    pub value: Option<String>,
}

/// Every property of a file in order, repeated keys included.
///
/// # Errors
/// The file is not text in a supported encoding.
pub fn read(bytes: &[u8]) -> Result<Vec<Property>, &'static str> {
    let text = decode(bytes)?.replace("\r\n", "\n");
    let mut properties = Vec::new();
    let (mut logical, mut first_line) = (String::new(), 0);
    // The extra empty line ends a continuation at the end of the file.
    for (number, line) in (1..).zip(text.split(['\n', '\r']).chain([""])) {
        let mut line = line.trim_start_matches(WHITESPACE);
        if logical.is_empty() {
            line = line.trim_start();
            if line.is_empty() || line.starts_with(['#', '!']) {
                continue;
            }
            first_line = number;
        }
        logical.push_str(line);
        if is_continued(line) {
            logical.pop();
            continue;
        }
        let (key, value) = split(&logical);
        properties.push(Property {
            line: first_line,
            key: unescape(key).unwrap_or_else(|| key.to_owned()),
            value: unescape(value),
        });
        logical.clear();
    }
    Ok(properties)
}

/// The text of a file in UTF-8, UTF-16 or Latin-1, without its byte-order mark.
///
/// # Errors
/// As [`read`].
pub fn decode(bytes: &[u8]) -> Result<String, &'static str> {
    if let [0, ..] | [_, 0, ..] | [0xff, 0xfe, 0, 0, ..] = bytes {
        return Err(
            "the file is binary, UTF-32, or UTF-16 without a byte-order mark; save it as UTF-8",
        );
    }
    // A byte-order mark overrides the encoding.
    match UTF_8.decode(bytes) {
        (text, _, false) => Ok(text.into_owned()),
        (_, encoding, true) if encoding == UTF_8 => {
            let unmarked = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            Ok(decode_latin1(unmarked).into_owned())
        }
        (_, _, true) => Err("the file is not valid UTF-16"),
    }
}

/// Joins each line that ends in a backslash with the next, as [`read`] does, and leaves other escapes.
#[doc(hidden)]
#[must_use]
pub fn join_continued_lines(text: &str) -> String {
    let (mut joined, mut continues) = (String::new(), false);
    for mut line in text.split_inclusive('\n') {
        if continues {
            line = line.trim_start_matches(WHITESPACE);
        }
        let content = line.trim_end_matches(['\r', '\n']);
        // Without a line break, the backslash may end a password.
        continues = content != line && is_continued(content);
        joined.push_str(if continues {
            &content[..content.len() - 1]
        } else {
            line
        });
    }
    joined
}

/// Whether a line ends in an unescaped backslash.
fn is_continued(line: &str) -> bool {
    line.chars().rev().take_while(|it| *it == '\\').count() % 2 == 1
}

fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.find(|it: char| {
        let ends = !escaped && (matches!(it, '=' | ':') || WHITESPACE.contains(&it));
        escaped = !escaped && it == '\\';
        ends
    });
    let Some(end) = end else { return (line, "") };
    let rest = line[end..].trim_start_matches(WHITESPACE);
    let rest = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (&line[..end], rest.trim_start_matches(WHITESPACE))
}

fn unescape(text: &str) -> Option<String> {
    // Escapes are UTF-16 code units, so two of them may form one character.
    let mut units = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    while let Some(next) = chars.next() {
        let unescaped = match next {
            '\\' => match chars.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'f' => '\u{c}',
                'u' => {
                    let digit = |unit, _| Some(unit * 16 + chars.next()?.to_digit(16)? as u16);
                    units.push((0..4).try_fold(0, digit)?);
                    continue;
                }
                other => other,
            },
            other => other,
        };
        units.extend_from_slice(unescaped.encode_utf16(&mut [0; 2]));
    }
    Some(String::from_utf16_lossy(&units))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(bytes: &[u8]) -> Vec<(usize, String, String)> {
        let found = read(bytes).expect("text");
        found
            .into_iter()
            .map(|it| (it.line, it.key, it.value.expect("valid escapes")))
            .collect()
    }

    #[test]
    fn every_form_is_read() {
        let file = "# a comment\r\n! another\r\n\r\n  a = 1 \r\nb:2\r\nc 3\r\nd\r\ne=x\\\r\n   y\r\nf\\=g=\\u0041\\\\\r\n";
        let expected = [
            (4, "a", "1 "),
            (5, "b", "2"),
            (6, "c", "3"),
            (7, "d", ""),
            (8, "e", "xy"),
            (10, "f=g", "A\\"),
        ];
        let expected = expected.map(|(line, key, value)| (line, key.to_owned(), value.to_owned()));
        assert_eq!(pairs(file.as_bytes()), expected);
        for ending in ["\n", "\r"] {
            assert_eq!(pairs(file.replace("\r\n", ending).as_bytes()), expected);
        }
        let marked = [&[0xef, 0xbb, 0xbf], file.as_bytes()].concat();
        assert_eq!(pairs(&marked), expected);
        let wide = file.encode_utf16().flat_map(u16::to_le_bytes);
        let wide: Vec<u8> = [0xff, 0xfe].into_iter().chain(wide).collect();
        assert_eq!(pairs(&wide), expected);
    }

    #[test]
    fn edge_cases_are_read_as_java_reads_them() {
        for (file, value) in [
            (&b"# gr\xfc\xdfe\na=\xe4"[..], Some("ä")),
            (b"a=\\ud83d\\ude00", Some("\u{1f600}")),
            (b"a=1\\", Some("1")),
            (b"a=1\\\n#2", Some("1#2")),
            (b"# comment\\\na==1", Some("=1")),
            (b"\\\n# comment\na=1", Some("1")),
            (b"a=C:\\users", None),
            (b"a=\\u+123", None),
        ] {
            let read = read(file).expect("text");
            let read: Vec<_> = read
                .iter()
                .map(|it| (it.key.as_str(), it.value.as_deref()))
                .collect();
            assert_eq!(read, [("a", value)], "{}", file.escape_ascii());
        }
    }

    #[test]
    fn utf16_that_is_invalid_or_has_no_byte_order_mark_is_rejected() {
        assert!(read(b"\xff\xfea\0=\0\0\xd8").is_err());
        assert!(read(b"#\0\n\0a\0=\0").is_err());
    }

    /// Escapes a key or value as `Properties.store` does.
    fn escaped(text: &str) -> String {
        let escape = |letter: char| match letter {
            '\n' => "\\n".to_owned(),
            '\r' => "\\r".to_owned(),
            '\t' => "\\t".to_owned(),
            '\u{c}' => "\\f".to_owned(),
            ' ' | '=' | ':' | '#' | '!' | '\\' => format!("\\{letter}"),
            '\u{e9}' => "\\u00e9".to_owned(),
            other => other.to_string(),
        };
        text.chars().map(escape).collect()
    }

    #[test]
    fn escaped_text_round_trips() {
        const LETTERS: [char; 14] = [
            'a', 'n', 'u', '0', '.', '=', ':', ' ', '#', '!', '\\', '\n', '\t', '\u{e9}',
        ];
        for seed in 0..2000 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut word = |least: u64| {
                let length = least + random.u64(..6);
                let letters = (0..length).map(|_| LETTERS[random.usize(..14)]);
                letters.collect::<String>()
            };
            let (mut file, mut expected) = (String::new(), Vec::new());
            for line in 1..5 {
                let (key, value) = (word(1), word(0));
                file.push_str(&format!("{}={}\n", escaped(&key), escaped(&value)));
                expected.push((line, key, value));
            }
            assert_eq!(pairs(file.as_bytes()), expected, "seed {seed}: {file}");
        }
    }
}
