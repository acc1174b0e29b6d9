//! Helpers for messages held as JSON values, and for the bytes they come from.

use bytes::Buf;
use serde_json::Value;

/// Kafka's -1 where the field is absent.
pub(super) fn int(value: &Value) -> i64 {
    value.as_i64().unwrap_or(-1)
}

pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Calls `action` on every nested value, children first, with the name of the nearest enclosing field.
pub(super) fn visit(root: &mut Value, action: &mut dyn FnMut(&str, &mut Value)) {
    fn descend(name: &str, value: &mut Value, action: &mut dyn FnMut(&str, &mut Value)) {
        match value {
            Value::Array(all) => all.iter_mut().for_each(|it| descend(name, it, action)),
            Value::Object(all) => all
                .iter_mut()
                .for_each(|(name, it)| descend(name, it, action)),
            _ => {}
        }
        action(name, value);
    }
    descend("", root, action);
}

/// The values of all fields of this name, at any depth, with arrays flattened.
pub(super) fn find(root: &Value, field: &str) -> Vec<Value> {
    let mut found = Vec::new();
    visit(&mut root.clone(), &mut |name, value| {
        if name == field && !value.is_array() {
            found.push(value.clone());
        }
    });
    found
}

pub(super) fn any_array(root: &Value, test: impl Fn(&str, &[Value]) -> bool) -> bool {
    let mut found = false;
    visit(&mut root.clone(), &mut |name, value| {
        found |= value.as_array().is_some_and(|it| test(name, it))
    });
    found
}

pub(super) fn has_repeated_entry(root: &Value) -> bool {
    any_array(root, |_, all| {
        (1..all.len()).any(|it| all[..it].contains(&all[it]))
    })
}

/// Byte strings are held as Latin-1 text.
pub(super) fn text_of(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

pub(super) fn bytes_of(text: &str) -> Vec<u8> {
    text.chars().map(|it| it as u8).collect()
}

pub(super) fn take<'a>(bytes: &mut &'a [u8], length: usize) -> &'a [u8] {
    bytes
        .split_off(..length)
        .expect("a length within the message")
}

pub(super) fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

pub(super) fn get_varint(bytes: &mut &[u8]) -> u64 {
    match u64::from(bytes.get_u8()) {
        last @ ..0x80 => last,
        byte => byte & 0x7f | get_varint(bytes) << 7,
    }
}
