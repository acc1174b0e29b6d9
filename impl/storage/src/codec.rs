//! Encoding of numbers, strings and lists in this crate's own formats: big-endian, with checked length prefixes.

use bytes::{Buf, BufMut, Bytes};
use fencepost::types::Offset;
use thiserror::Error;
use uuid::Uuid;

/// A decoding error in data with a valid checksum: either another release wrote it, or this one has a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum FormatError {
    /// The input ends inside a field, or a length exceeds the remaining input.
    #[error("unexpected end of data")]
    Ends,
    /// Bytes are left after the last field.
    #[error("{0} bytes follow the last field")]
    Trailing(usize),
    /// A kind of record that this release does not know.
    #[error("unknown record from a later release: kind {kind}, version {version}")]
    Unknown {
        /// The kind.
        kind: u8,
        /// The version of that kind.
        version: u8,
    },
    /// A field has a value outside its range.
    #[error("invalid {0}")]
    Field(&'static str),
}

impl From<bytes::TryGetError> for FormatError {
    fn from(_: bytes::TryGetError) -> Self {
        Self::Ends
    }
}

/// Reads a length-prefixed byte string.
pub(crate) fn take_bytes(from: &mut Bytes) -> Result<Bytes, FormatError> {
    let length = usize::try_from(from.try_get_u32()?).map_err(|_| FormatError::Ends)?;
    if length > from.len() {
        return Err(FormatError::Ends);
    }
    Ok(from.split_to(length))
}

pub(crate) fn take_text(from: &mut Bytes) -> Result<String, FormatError> {
    let bytes = take_bytes(from)?;
    String::from_utf8(bytes.into()).map_err(|_| FormatError::Field("text"))
}

pub(crate) fn take_uuid(from: &mut Bytes) -> Result<Uuid, FormatError> {
    Ok(Uuid::from_u128(from.try_get_u128()?))
}

pub(crate) fn take_offset(from: &mut Bytes) -> Result<Offset, FormatError> {
    Offset::from_wire(from.try_get_i64()?).ok_or(FormatError::Field("offset"))
}

/// Reads the count of a list whose elements take at least `least` bytes each. The count is checked against the remaining input,
/// which bounds the allocation.
pub(crate) fn take_count(from: &mut Bytes, least: usize) -> Result<usize, FormatError> {
    let count = usize::try_from(from.try_get_u32()?).map_err(|_| FormatError::Ends)?;
    if count.saturating_mul(least) > from.len() {
        return Err(FormatError::Ends);
    }
    Ok(count)
}

pub(crate) fn finish(from: &Bytes) -> Result<(), FormatError> {
    if from.is_empty() {
        Ok(())
    } else {
        Err(FormatError::Trailing(from.len()))
    }
}

/// Writes a count or a length.
///
/// # Panics
/// Above 4 GiB. No value comes close, and a truncated length would corrupt the file.
pub(crate) fn put_length(out: &mut Vec<u8>, length: usize) {
    out.put_u32(u32::try_from(length).expect("a length fits 32 bits"));
}

pub(crate) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_length(out, bytes.len());
    out.extend_from_slice(bytes);
}
