//! `ssl.principal.mapping.rules` (KIP-371).

use regex_lite::{Captures, Regex};

/// The first rule that matches a certificate's subject names the principal.
#[derive(Debug)]
pub(super) struct PrincipalMapping(Vec<Rule>);

#[derive(Debug)]
enum Rule {
    Default,
    Replace {
        /// The pattern, anchored at both ends.
        whole: Regex,
        pattern: Regex,
        replacement: Vec<Part>,
        convert_case: fn(&str) -> String,
    },
}

#[derive(Debug)]
enum Part {
    Literal(char),
    Group(usize),
}

const SYNTAX: &str = "expected DEFAULT or RULE:PATTERN/REPLACEMENT/, optionally followed by L or U";

impl PrincipalMapping {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (mut rules, mut rest) = (Vec::new(), text.trim());
        while !rest.is_empty() || rules.is_empty() {
            let invalid = |why| {
                format!(
                    "ssl.principal.mapping.rules, rule {}: {why}",
                    rules.len() + 1
                )
            };
            let (rule, tail) = Rule::parse(rest).map_err(invalid)?;
            rules.push(rule);
            rest = tail.trim_start();
        }
        Ok(Self(rules))
    }

    /// `None` if no rule matches or the name is empty.
    pub(super) fn name(&self, subject: &str) -> Option<String> {
        self.0
            .iter()
            .find_map(|it| it.apply(subject))
            .filter(|it| !it.is_empty())
    }
}

impl Rule {
    /// The first rule, and the text after its comma.
    fn parse(text: &str) -> Result<(Self, &str), String> {
        let Some(rest) = text.strip_prefix("RULE:") else {
            return match until_comma(text) {
                ("DEFAULT", rest) => Ok((Self::Default, rest)),
                _ => Err(SYNTAX.to_owned()),
            };
        };
        let (source, rest) = until_slash(rest).ok_or(SYNTAX)?;
        let (replacement, rest) = until_slash(rest).ok_or(SYNTAX)?;
        let (flag, rest) = until_comma(rest);
        let compile = |it: &str| Regex::new(it).map_err(|error| error.to_string());
        let pattern = compile(source)?;
        let rule = Self::Replace {
            whole: compile(&format!(r"\A(?:{source})\z"))?,
            replacement: parse_replacement(replacement, &pattern)
                .ok_or("the replacement refers to a group that the pattern lacks")?,
            pattern,
            convert_case: match flag {
                "" => str::to_owned,
                "L" => str::to_lowercase,
                "U" => str::to_uppercase,
                _ => return Err(SYNTAX.to_owned()),
            },
        };
        Ok((rule, rest))
    }

    /// Kafka requires a whole match, and then applies Java's `replaceAll`, which may match less. The result must be the same, or
    /// existing ACLs would apply to other clients.
    fn apply(&self, subject: &str) -> Option<String> {
        let Self::Replace {
            whole,
            pattern,
            replacement,
            convert_case,
        } = self
        else {
            return Some(subject.to_owned());
        };
        if !whole.is_match(subject) {
            return None;
        }
        let (mut name, mut copied, mut next) = (String::new(), 0, Some(0));
        while let Some(groups) = next.and_then(|at| pattern.captures_at(subject, at)) {
            let found = groups.get(0)?;
            name.push_str(&subject[copied..found.start()]);
            expand(replacement, &groups, &mut name);
            copied = found.end();
            next = match found.is_empty() {
                true => subject[copied..]
                    .chars()
                    .next()
                    .map(|it| copied + it.len_utf8()),
                false => Some(copied),
            };
        }
        Some(convert_case(&(name + &subject[copied..])))
    }
}

fn expand(replacement: &[Part], groups: &Captures<'_>, out: &mut String) {
    for part in replacement {
        match part {
            Part::Literal(it) => out.push(*it),
            Part::Group(index) => out.extend(groups.get(*index).map(|it| it.as_str())),
        }
    }
}

fn until_comma(text: &str) -> (&str, &str) {
    let (before, after) = text.split_once(',').unwrap_or((text, ""));
    (before.trim(), after)
}

fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut escaped = false;
    text.split_once(|it| {
        let ends = it == '/' && !escaped;
        escaped = it == '\\' && !escaped;
        ends
    })
}

/// The syntax of Java's `Matcher.appendReplacement`: a group number takes as many digits as still name a group.
fn parse_replacement(text: &str, pattern: &Regex) -> Option<Vec<Part>> {
    let (mut parts, mut chars) = (Vec::new(), text.chars());
    while let Some(next) = chars.next() {
        parts.push(match next {
            '\\' => Part::Literal(chars.next()?),
            '$' if chars.as_str().starts_with('{') => {
                let (name, rest) = chars.as_str()[1..].split_once('}')?;
                chars = rest.chars();
                Part::Group(pattern.capture_names().position(|it| it == Some(name))?)
            }
            '$' => {
                let mut group = None;
                while let Some(digit) = chars.clone().next().and_then(|it| it.to_digit(10))
                    && let longer = group.unwrap_or(0) * 10 + digit as usize
                    && longer < pattern.captures_len()
                {
                    group = Some(longer);
                    chars.next();
                }
                Part::Group(group?)
            }
            other => Part::Literal(other),
        });
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use fencepost_storage::Random;

    use super::*;

    const SUBJECT: &str = "CN=Ann,OU=Ops,O=a/b";

    /// The expected names come from Kafka 4.4's `SslPrincipalMapper`.
    #[test]
    fn names_are_the_same_as_in_kafka() {
        for (rules, name) in [
            ("DEFAULT", Some(SUBJECT)),
            ("RULE:^CN=(.*?),OU=Ops.*$/$1/", Some("Ann")),
            ("RULE:^CN=(.*?),OU=(.*?),O=(.*)$/$1@$2/L", Some("ann@ops")),
            (
                "RULE:^CN=x$/y/, RULE:^.*[Oo][Uu]=([a-zA-Z]{1,9}).*$/$1/U ,DEFAULT",
                Some("OPS"),
            ),
            ("RULE:CN=Ann/x/,DEFAULT", Some(SUBJECT)),
            ("RULE:CN=Ann/x/", None),
            ("RULE:(.*)/<$1>/", Some("<CN=Ann,OU=Ops,O=a/b><>")),
            ("RULE:CN=(.*?)/$1/", Some("Ann,OU=Ops,O=a/b")),
            (r"RULE:^CN=(\w+).*a\/b$/$1_x\/\$/", Some("Ann_x/$")),
            (r"RULE:^CN=(?<n>\w+).*/${n}$10/", Some("AnnAnn0")),
            (r"RULE:^CN=(x)?(\w+).*/$1$2/", Some("Ann")),
        ] {
            let mapping = PrincipalMapping::parse(rules).expect(rules);
            assert_eq!(mapping.name(SUBJECT).as_deref(), name, "{rules}");
        }
    }

    #[test]
    fn invalid_rules_are_rejected() {
        for rules in [
            "",
            "default",
            "RULE:a/b",
            "RULE:a/b//L",
            "RULE:a/b/ DEFAULT",
            "RULE:(a)/$2/",
            "RULE:a)(/b/",
            "RULE:(?!a).*/b/",
        ] {
            assert!(PrincipalMapping::parse(rules).is_err(), "{rules}");
        }
    }

    #[test]
    fn a_random_rule_never_gives_an_empty_name() {
        const PARTS: [&str; 10] = ["(.*)", ".*?", "é", "\\", "/", "$", "1", "{", "|", ","];
        let mut named = 0;
        for seed in 0..5000 {
            let mut random = Random::new(seed);
            let mut text = || {
                (0..random.below(4))
                    .map(|_| PARTS[random.below(10) as usize])
                    .collect::<String>()
            };
            let rules = format!("RULE:{}/{}/", text(), text());
            if let Some(name) = PrincipalMapping::parse(&rules)
                .ok()
                .and_then(|it| it.name("CN=é"))
            {
                assert_ne!(name, "", "{rules}");
                named += 1;
            }
        }
        assert!(named > 100, "{named}");
    }
}
