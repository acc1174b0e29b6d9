//! Generates requests for any API from its schema. The node's unit tests include this file too.

use bytes::{BufMut, Bytes};
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_storage::Random;

use super::known::KNOWN;
use crate::protocol::apis::Api;
use fencepost_codec::lengths::{Field, Kind};
use fencepost_codec::limits::MAX_STRING_BYTES;

/// A family of requests that differ only in the length of one array. The seed decides each field independently of that length, so
/// a large request takes the same path through the broker as a small one.
#[derive(Clone, Copy)]
pub(super) struct Template {
    pub(super) api: &'static Api,
    pub(super) version: i16,
    pub(super) seed: u64,
    /// The index of the array that grows, in schema order.
    pub(super) array: usize,
}

impl Template {
    pub(super) fn new(api: &'static Api, seed: u64) -> Self {
        let mut random = Random::new(!seed);
        let version = api.versions.start() + random.below(api.versions.len() as u64) as i16;
        let array = random.below(arrays(api.schema.fields, version).max(1) as u64) as usize;
        Self {
            api,
            version,
            seed,
            array,
        }
    }

    /// The frame with `length` elements in the growing array, and whether it is within the size limits.
    pub(super) fn frame(&self, length: usize) -> (Bytes, bool) {
        let mut writer = Writer {
            template: *self,
            length,
            out: Vec::new(),
        };
        writer.out.put_i16(self.api.key as i16);
        writer.out.put_i16(self.version);
        writer.out.put_i32(0);
        let client_id_bytes = if self.seed % 16 == 15 {
            MAX_STRING_BYTES
        } else {
            0
        };
        writer.out.put_i16(client_id_bytes as i16);
        writer.out.put_slice(&b"c".repeat(client_id_bytes));
        writer.end_structure();
        let header = writer.out.len();
        writer.structure(self.api.schema.fields, Random::new(self.seed), 0, 0);
        let is_within_limits = self.api.accepts(self.version, &writer.out[header..]);
        (writer.out.into(), is_within_limits)
    }
}

impl std::fmt::Display for Template {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            out,
            "{:?} v{} seed {}",
            self.api.key, self.version, self.seed
        )
    }
}

fn batch() -> NewBatch {
    let record = NewRecord::new(Timestamp::from_millis(0), None, Some("value".into()));
    NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![record],
    }
}

fn present(fields: &[Field], version: i16) -> impl Iterator<Item = &Field> {
    fields
        .iter()
        .filter(move |it| (it.from..=it.to).contains(&version))
}

pub(super) fn arrays(fields: &[Field], version: i16) -> usize {
    present(fields, version)
        .map(|it| match it.kind {
            Kind::Array(inner) => 1 + arrays(inner, version),
            Kind::Values(_) | Kind::Texts => 1,
            _ => 0,
        })
        .sum()
}

struct Writer {
    template: Template,
    length: usize,
    out: Vec<u8>,
}

impl Writer {
    /// `array` is the index of the first array in `fields`, and `index` that of the enclosing element of the growing array.
    fn structure(&mut self, fields: &[Field], mut random: Random, mut array: usize, index: usize) {
        for field in present(fields, self.template.version) {
            self.value(field.kind, Random::new(random.number()), array, index);
            array += arrays(&[*field], self.template.version);
        }
        self.end_structure();
    }

    fn value(&mut self, kind: Kind, mut random: Random, array: usize, index: usize) {
        match kind {
            Kind::Fixed(size) => {
                let (max, index) = (i128::MAX >> (128 - 8 * size), index as i128);
                let choices = [0, 0, 0, 0, 1, 1, -1, -1, index, index, 2, 10_000, max, !max];
                let number = choices[random.below(choices.len() as u64) as usize];
                self.out.put_slice(&number.to_be_bytes()[16 - size..]);
            }
            Kind::Text => match random.below(12) {
                0..5 => self.bytes(KNOWN.as_bytes(), 2),
                5..7 => self.bytes(b"", 2),
                7..9 => self.bytes(format!("name-{index}").as_bytes(), 2),
                9 => self.bytes(&[b'x'; MAX_STRING_BYTES], 2),
                _ => self.length(-1, 2),
            },
            Kind::Blob if random.chance(30) => self.length(-1, 4),
            Kind::Blob => self.bytes(batch().write().unwrap().bytes(), 4),
            Kind::Array(_) | Kind::Values(_) | Kind::Texts => {
                let indexes = match random.below(6) {
                    _ if array == self.template.array => 0..self.length,
                    0 => return self.length(-1, 4),
                    1 => 0..0,
                    _ => index..index + 1,
                };
                self.length(indexes.len() as i64, 4);
                // Descending order is the worst case of a sorted vector.
                for index in indexes.rev() {
                    match kind {
                        Kind::Array(fields) => {
                            self.structure(fields, random.clone(), array + 1, index)
                        }
                        Kind::Values(size) => {
                            self.value(Kind::Fixed(size), random.clone(), array, index)
                        }
                        _ => self.value(Kind::Text, random.clone(), array, index),
                    }
                }
            }
            Kind::Struct(_) if random.chance(70) => self.out.put_i8(-1),
            Kind::Struct(fields) => {
                self.out.put_i8(1);
                self.structure(fields, random, array, index);
            }
            Kind::Tagged(..) => {}
        }
    }

    fn is_flexible(&self) -> bool {
        self.template.version >= self.template.api.schema.flexible_from
    }

    fn bytes(&mut self, bytes: &[u8], width: usize) {
        self.length(bytes.len() as i64, width);
        self.out.put_slice(bytes);
    }

    fn length(&mut self, length: i64, width: usize) {
        if !self.is_flexible() {
            return self.out.put_int(length, width);
        }
        let mut rest = length + 1;
        while rest >= 0x80 {
            self.out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        self.out.push(rest as u8);
    }

    fn end_structure(&mut self) {
        if self.is_flexible() {
            self.out.push(0);
        }
    }
}
