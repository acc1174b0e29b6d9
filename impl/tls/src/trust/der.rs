//! DER as slices that can be matched. x509-parser's readers of extensions skip trailing bytes and fields that Java enforces.

use x509_parser::asn1_rs::{Any, FromDer};

pub(super) const BOOLEAN: u8 = 0x01;
pub(super) const INTEGER: u8 = 0x02;
pub(super) const BIT_STRING: u8 = 0x03;
pub(super) const OCTET_STRING: u8 = 0x04;
pub(super) const OID: u8 = 0x06;
pub(super) const SEQUENCE: u8 = 0x30;
pub(super) const SET: u8 = 0x31;

/// The first byte, which has the tag, and the content.
pub(super) type Element<'a> = (u8, &'a [u8]);

pub(super) fn elements(mut bytes: &[u8]) -> Option<Vec<Element<'_>>> {
    let mut elements = Vec::new();
    while let Some(&tag) = bytes.first() {
        let (rest, element) = Any::from_der(bytes).ok()?;
        let header_length = match element.data.len() {
            ..0x80 => 2,
            length => 3 + length.ilog(256) as usize,
        };
        // Only the shortest encoding of a length is DER.
        if bytes.len() - rest.len() != header_length + element.data.len() {
            return None;
        }
        elements.push((tag, element.data));
        bytes = rest;
    }
    Some(elements)
}

/// The content of the only element.
pub(super) fn only(tag: u8, bytes: &[u8]) -> Option<&[u8]> {
    match elements(bytes)?[..] {
        [element] => content(tag, element),
        _ => None,
    }
}

pub(super) fn content(expected: u8, (tag, content): Element<'_>) -> Option<&[u8]> {
    let is_valid = tag != OID || is_oid(content);
    (tag == expected && is_valid).then_some(content)
}

/// Reads each element of `bytes`, which must all have this tag.
pub(super) fn each<'a, T>(
    tag: u8,
    bytes: &'a [u8],
    mut read: impl FnMut(&'a [u8]) -> Option<T>,
) -> Option<Vec<T>> {
    let elements = elements(bytes)?.into_iter();
    elements
        .map(|element| read(content(tag, element)?))
        .collect()
}

/// A non-negative INTEGER that fits Java's `int`.
pub(super) fn count(content: &[u8]) -> Option<usize> {
    let is_shortest = !matches!(content, [0, 0..0x80, ..]);
    let is_valid = is_shortest && content.len() <= 4 && *content.first()? < 0x80;
    is_valid.then(|| {
        let bytes = content.iter();
        bytes.fold(0, |sum, byte| sum << 8 | usize::from(*byte))
    })
}

/// The first eight bits of a BIT STRING, the first as the highest.
pub(super) fn flags(bytes: &[u8]) -> Option<u8> {
    match only(BIT_STRING, bytes)? {
        [0] => Some(0),
        [unused @ 0..8, flags] => Some(flags >> unused << unused),
        [0..8, flags, ..] => Some(*flags),
        _ => None,
    }
}

fn is_oid(content: &[u8]) -> bool {
    let mut arcs = content.split_inclusive(|byte| *byte < 0x80);
    matches!(content, [.., 0..0x80]) && arcs.all(|arc| arc[0] != 0x80)
}
