//! The value of `sasl.jaas.config` (KIP-85) and JAAS files, which Kafka reads with `java.io.StreamTokenizer`.

use std::collections::BTreeMap;

use crate::error::Error;
use crate::secret::Secret;

const CONTROL_FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// One login module with its options.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct JaasConfig {
    /// The class name.
    pub login_module: String,
    /// The options, any of which may be a credential.
    pub options: BTreeMap<String, Secret>,
}

enum Token {
    Text(String),
    Equals,
    Semicolon,
    Open,
    Close,
}

impl JaasConfig {
    /// Parses `MODULE FLAG (KEY=VALUE)*;`.
    ///
    /// # Errors
    /// The syntax is invalid. The message quotes nothing: after a misplaced quote, any token may be a password.
    pub fn parse(text: &str) -> Result<Self, Error> {
        tokenize(text, "")
            .and_then(|tokens| Self::from_tokens(&tokens))
            .map_err(|cause| Error::new("invalid JAAS configuration", cause))
    }

    /// Parses `(NAME { (MODULE FLAG (KEY=VALUE)*;)* };)*`.
    ///
    /// # Errors
    /// As [`Self::parse`].
    #[doc(hidden)]
    pub fn parse_file(text: &str) -> Result<BTreeMap<String, Vec<Self>>, Error> {
        let parse = || {
            let (tokens, mut sections) = (tokenize(text, "{}")?, BTreeMap::new());
            let mut rest = &tokens[..];
            while !rest.is_empty() {
                let end = rest
                    .iter()
                    .position(|it| matches!(it, Token::Close))
                    .unwrap_or(0);
                let (
                    [Token::Text(name), Token::Open, modules @ ..],
                    [Token::Close, Token::Semicolon, tail @ ..],
                ) = rest.split_at(end)
                else {
                    return Err("expected a section of the form `KafkaServer { ... };`");
                };
                let modules = modules.split_inclusive(|it| matches!(it, Token::Semicolon));
                sections.insert(
                    name.clone(),
                    modules.map(Self::from_tokens).collect::<Result<_, _>>()?,
                );
                rest = tail;
            }
            Ok(sections)
        };
        parse().map_err(|cause| Error::new("invalid JAAS file", cause))
    }

    fn from_tokens(tokens: &[Token]) -> Result<Self, &'static str> {
        use Token::{Equals, Semicolon, Text};
        let [Text(login_module), Text(flag), rest @ ..] = tokens else {
            return Err("expected a login module and a control flag, such as `required`");
        };
        if !CONTROL_FLAGS.iter().any(|it| it.eq_ignore_ascii_case(flag)) {
            return Err("the control flag must be required, requisite, sufficient or optional");
        }
        let (mut rest, mut options) = (rest, BTreeMap::new());
        while let [Text(key), Equals, Text(value), tail @ ..] = rest {
            options.insert(key.clone(), Secret::new(value));
            rest = tail;
        }
        match rest {
            [Semicolon] => Ok(Self {
                login_module: login_module.clone(),
                options,
            }),
            [] => Err("the final semicolon is missing"),
            [Semicolon, ..] => Err("only one login module is allowed"),
            _ => Err("expected an option of the form key=\"value\""),
        }
    }
}

/// `braces` are the characters that delimit a section.
fn tokenize(mut text: &str, braces: &str) -> Result<Vec<Token>, &'static str> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let rest = &text[first.len_utf8()..];
        let (token, rest) = match first {
            '\0'..=' ' => (None, rest),
            '=' => (Some(Token::Equals), rest),
            ';' => (Some(Token::Semicolon), rest),
            '{' if braces.contains(first) => (Some(Token::Open), rest),
            '}' if braces.contains(first) => (Some(Token::Close), rest),
            '/' => match rest.strip_prefix('*') {
                Some(comment) => (
                    None,
                    comment.split_once("*/").ok_or("a comment is not closed")?.1,
                ),
                None => (None, rest.split_once('\n').map_or("", |it| it.1)),
            },
            '"' | '\'' => {
                let (value, rest) = unquote(rest, first).ok_or("a quote is not closed")?;
                (Some(Token::Text(value)), rest)
            }
            _ => {
                let end = text.find(|it| it <= ' ' || "=;/\"'".contains(it) || braces.contains(it));
                let (word, rest) = text.split_at(end.unwrap_or(text.len()));
                (Some(Token::Text(word.to_owned())), rest)
            }
        };
        tokens.extend(token);
        text = rest;
    }
    Ok(tokens)
}

/// The string up to the closing quote, and the text after it.
fn unquote(text: &str, quote: char) -> Option<(String, &str)> {
    let (mut chars, mut value) = (text.chars(), String::new());
    loop {
        value.push(match chars.next()? {
            end if end == quote => return Some((value, chars.as_str())),
            '\\' => match chars.next()? {
                'a' => '\u{7}',
                'b' => '\u{8}',
                'f' => '\u{c}',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\u{b}',
                first @ '0'..='7' => {
                    let mut code = first.to_digit(8)?;
                    for _ in 0..if first <= '3' { 2 } else { 1 } {
                        if let Some(digit) = chars.clone().next()?.to_digit(8) {
                            code = code * 8 + digit;
                            chars.next();
                        }
                    }
                    char::from_u32(code)?
                }
                other => other,
            },
            other => other,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_escapes_and_comments_are_read() {
        let text = "a.B Required /* c */ a=b-1 // d\n c = 'x\";' \"e f\"=\"\\101\\t\\477\" ; ";
        let config = JaasConfig::parse(text).unwrap();
        let options: Vec<_> = config
            .options
            .iter()
            .map(|(key, value)| (key.as_str(), value.expose()))
            .collect();
        assert_eq!(config.login_module, "a.B");
        assert_eq!(options, [("a", "b-1"), ("c", "x\";"), ("e f", "A\t'7")]);
    }

    #[test]
    fn errors_name_the_cause_and_quote_nothing() {
        for (text, cause) in [
            ("hunter2", "login module"),
            ("M hunter2;", "control flag"),
            ("M required p=\"hunter2\"", "semicolon"),
            ("M required p=\"hunter2;", "quote"),
            ("M required p=a hunter2;", "option"),
            ("M required; hunter2 required;", "only one"),
        ] {
            let error = JaasConfig::parse(text).unwrap_err().to_string();
            assert!(
                error.contains(cause) && !error.contains("hunter2"),
                "{error}"
            );
        }
    }

    #[test]
    fn no_part_of_a_file_section_parses() {
        let text = "A{M required p=\"};\"; N optional q=r;};";
        assert_eq!(JaasConfig::parse_file(text).unwrap()["A"].len(), 2);
        for end in 1..text.len() {
            assert!(
                JaasConfig::parse_file(&text[..end]).is_err(),
                "{}",
                &text[..end]
            );
        }
    }

    #[test]
    fn any_password_round_trips_and_no_prefix_parses() {
        let letters: Vec<char> = "an1 =;/*\"'\\é".chars().collect();
        for seed in 0..500 {
            let mut random = fastrand::Rng::with_seed(seed);
            let password: String = (0..seed % 9)
                .filter_map(|_| random.choice(&letters))
                .collect();
            let escaped = password.replace('\\', "\\\\").replace('"', "\\\"");
            let text = format!("M required p=\"{escaped}\";");
            assert_eq!(
                JaasConfig::parse(&text).unwrap().options["p"].expose(),
                password
            );
            for (end, _) in text.char_indices() {
                assert!(JaasConfig::parse(&text[..end]).is_err(), "{text}");
            }
        }
    }
}
