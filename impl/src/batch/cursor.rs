//! Reads record fields from a stream without buffering a record.

use std::io::{self, BufRead, Write};

use super::codecs::StreamError;
use super::error::BatchError;
use crate::varint::{take_i32, take_i64};

/// The fields before a record's key.
pub(super) struct Prefix {
    pub(super) attributes: u8,
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i32,
}

/// A position inside one record. No read goes past the record's declared length.
///
/// The methods are always inlined, because returning a `Result` through memory costs more than reading a field.
pub(super) struct Cursor<'a, R> {
    input: &'a mut R,
    index: i32,
    remaining: usize,
}

impl<'a, R: BufRead> Cursor<'a, R> {
    /// Reads the length of the next record.
    #[inline(always)]
    pub(super) fn begin(input: &'a mut R, index: i32) -> Result<Self, StreamError> {
        let mut cursor = Self {
            input,
            index,
            remaining: usize::MAX,
        };
        cursor.remaining = cursor.length()?;
        Ok(cursor)
    }

    /// Unread bytes of the record.
    pub(super) fn remaining(&self) -> usize {
        self.remaining
    }

    pub(super) fn malformed(&self) -> StreamError {
        BatchError::Record { index: self.index }.into()
    }

    #[inline(always)]
    pub(super) fn prefix(&mut self) -> Result<Prefix, StreamError> {
        Ok(Prefix {
            attributes: self.byte()?,
            timestamp_delta: self.varint(take_i64)?,
            offset_delta: self.varint(take_i32)?,
        })
    }

    /// A non-negative length or count.
    #[inline(always)]
    pub(super) fn length(&mut self) -> Result<usize, StreamError> {
        usize::try_from(self.varint(take_i32)?).map_err(|_| self.malformed())
    }

    /// Copies a length-prefixed field to `out`. Returns `false` if the field is null.
    #[inline(always)]
    pub(super) fn field(&mut self, out: &mut impl Write) -> Result<bool, StreamError> {
        let length = self.varint(take_i32)?;
        if length == -1 {
            return Ok(false);
        }
        let length = usize::try_from(length).map_err(|_| self.malformed())?;
        self.copy(length, out).map(|()| true)
    }

    /// Like [`Self::field`], but discards the bytes.
    #[inline(always)]
    pub(super) fn skip_field(&mut self) -> Result<bool, StreamError> {
        self.field(&mut io::sink())
    }

    #[inline(always)]
    pub(super) fn copy(
        &mut self,
        mut length: usize,
        out: &mut impl Write,
    ) -> Result<(), StreamError> {
        if length > self.remaining {
            return Err(self.malformed());
        }
        while length > 0 {
            let buffer = self.input.fill_buf()?;
            let count = buffer.len().min(length);
            if count == 0 {
                return Err(self.malformed());
            }
            out.write_all(&buffer[..count])?;
            self.advance(count);
            length -= count;
        }
        Ok(())
    }

    #[inline(always)]
    fn varint<T>(&mut self, take: impl Fn(&mut &[u8]) -> Option<T>) -> Result<T, StreamError> {
        let buffer = self.input.fill_buf()?;
        let buffer = &buffer[..buffer.len().min(self.remaining)];
        let mut rest = buffer;
        if let Some(value) = take(&mut rest) {
            let count = buffer.len() - rest.len();
            self.advance(count);
            return Ok(value);
        }
        self.split_varint(take)
    }

    /// Reads a varint that is malformed, or spans two buffers.
    #[cold]
    fn split_varint<T>(
        &mut self,
        take: impl Fn(&mut &[u8]) -> Option<T>,
    ) -> Result<T, StreamError> {
        let mut bytes = [0; 10];
        for byte in &mut bytes {
            *byte = self.byte()?;
            if *byte < 0x80 {
                break;
            }
        }
        take(&mut &bytes[..]).ok_or_else(|| self.malformed())
    }

    #[inline(always)]
    fn byte(&mut self) -> Result<u8, StreamError> {
        let byte = self.input.fill_buf()?.first().copied();
        let byte = byte
            .filter(|_| self.remaining > 0)
            .ok_or_else(|| self.malformed())?;
        self.advance(1);
        Ok(byte)
    }

    fn advance(&mut self, count: usize) {
        self.input.consume(count);
        self.remaining -= count;
    }
}
