//! `sasl.scram.initial.credentials`, in the syntax of `kafka-storage.sh format --add-scram` (KIP-900).

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroU32;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::credentials::{ITERATIONS, ScramCredential, ScramMechanism, ScramUsers, random_text};
use crate::settings::Settings;
use crate::settings::security::INITIAL_CREDENTIALS;

const SYNTAX: &str = "expected SCRAM-SHA-256=[name=NAME,password=PASSWORD] or the same with SCRAM-SHA-512; put a value that contains `,` or `]` in double quotes";

pub(crate) fn load(settings: &Settings) -> io::Result<ScramUsers> {
    let text = settings
        .security
        .get(INITIAL_CREDENTIALS)
        .unwrap_or_default();
    parse(text).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))
}

/// Errors quote nothing, because any part of a malformed entry may be a password.
fn parse(text: &str) -> Result<ScramUsers, String> {
    let (mut users, mut rest) = (ScramUsers::new(), text.trim());
    while !rest.is_empty() {
        let number = users.len() + 1;
        let tail = add_entry(rest, &mut users)
            .map_err(|why| format!("{INITIAL_CREDENTIALS} (--add-scram), entry {number}: {why}"))?;
        rest = tail.trim_start_matches(|it: char| it == ',' || it.is_whitespace());
    }
    Ok(users)
}

/// Returns the text after the entry.
fn add_entry<'a>(text: &'a str, users: &mut ScramUsers) -> Result<&'a str, &'static str> {
    let (mechanism, rest) = text.split_once("=[").ok_or(SYNTAX)?;
    let mechanism = ScramMechanism::from_name(mechanism).ok_or(SYNTAX)?;
    let (mut fields, rest) = fields(rest).ok_or(SYNTAX)?;
    let name = fields.remove("name").ok_or(SYNTAX)?;
    let iterations = fields
        .remove("iterations")
        .map_or(Some(*ITERATIONS.start()), |it| it.parse().ok());
    let iterations = iterations
        .filter(|it| ITERATIONS.contains(it))
        .and_then(NonZeroU32::new)
        .ok_or("iterations must be from 4096 to 16384")?;
    let mut bytes = |key| {
        let decoded = fields.remove(key).map(|it| BASE64_STANDARD.decode(it));
        decoded
            .transpose()
            .map_err(|_| "salt and saltedpassword must be in Base64")
    };
    let (salt, salted) = match (
        bytes("salt")?,
        bytes("saltedpassword")?,
        fields.remove("password"),
    ) {
        (Some(salt), Some(salted), None) => (salt, salted),
        (salt, None, Some(password)) => {
            let salt = salt.unwrap_or_else(|| random_text().into_bytes());
            let salted = mechanism.salted_password(password, &salt, iterations);
            (salt, salted)
        }
        _ => return Err("expected either password, or salt and saltedpassword"),
    };
    if !fields.is_empty() {
        return Err(SYNTAX);
    }
    let credential =
        ScramCredential::from_salted_password(mechanism, salt, &salted, iterations.get());
    match users.insert((name.to_owned(), mechanism), credential) {
        None => Ok(rest),
        Some(_) => Err("the user and mechanism are repeated"),
    }
}

/// Parses `KEY=VALUE,...]`.
fn fields(mut text: &str) -> Option<(BTreeMap<&str, &str>, &str)> {
    let mut fields = BTreeMap::new();
    loop {
        let (key, rest) = text.split_once('=')?;
        let (value, rest) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => rest.split_at(rest.find([',', ']'])?),
        };
        if value.is_empty() || fields.insert(key.trim(), value).is_some() {
            return None;
        }
        match rest.strip_prefix(']') {
            Some(rest) => return Some((fields, rest)),
            None => text = rest.strip_prefix(',')?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::tests::support::mutations;

    const ENTRY: &str =
        r#"SCRAM-SHA-512=[name=a,salt=c2FsdA==,iterations=4097,password="hunter2,]="]"#;

    #[test]
    fn a_password_and_its_salted_form_give_the_same_credential() {
        let salted =
            ScramMechanism::Sha512.salted_password("hunter2,]=", b"salt", 4097.try_into().unwrap());
        let salted = BASE64_STANDARD.encode(salted);
        let users = parse(&format!(
            "{ENTRY}, SCRAM-SHA-512=[name=b,iterations=4097,salt=c2FsdA==,saltedpassword={salted}]"
        ))
        .unwrap();
        let [a, b] = ["a", "b"].map(|it| &users[&(it.to_owned(), ScramMechanism::Sha512)]);
        assert_eq!(a, b);
    }

    #[test]
    fn invalid_entries_are_rejected_without_being_quoted() {
        for (valid, invalid) in [
            ("512", "1"),
            ("name=a,", ""),
            ("4097", "4095"),
            ("4097", "16385"),
            ("salt", "slat"),
            ("\"", ""),
        ] {
            assert!(parse(&ENTRY.replace(valid, invalid)).is_err(), "{valid}");
        }
        assert!(parse(&ENTRY.repeat(2)).is_err());
        for text in mutations(ENTRY.as_bytes(), 200) {
            let result = parse(&String::from_utf8_lossy(&text));
            assert!(!format!("{result:?}").contains("hunter"));
        }
    }
}
