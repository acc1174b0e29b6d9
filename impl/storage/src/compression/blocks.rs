//! Shared parts of the frame parsers.

use std::io::{self, Read};

/// Which streams a decoder accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Strictness {
    /// Those that Kafka's broker and Java consumer accept.
    Kafka,
    /// Also those that earlier releases stored: lz4 with linked blocks or no end mark, and zstd with a wrong checksum or
    /// trailing bytes.
    Lenient,
}

pub(super) fn corrupt(reason: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.into())
}

/// Splits `count` bytes off the front of `input`.
pub(super) fn take<'a>(input: &mut &'a [u8], count: usize) -> io::Result<&'a [u8]> {
    input
        .split_off(..count)
        .ok_or_else(|| corrupt("the stream is truncated"))
}

pub(super) fn take_array<const N: usize>(input: &mut &[u8]) -> io::Result<[u8; N]> {
    take(input, N)?.try_into().map_err(io::Error::other)
}

/// A stream of independently compressed blocks.
pub(super) trait Blocks {
    /// Decodes the next block into the front of `buffer` and returns its length; `None` at the end of the stream.
    fn next_block(&mut self, buffer: &mut Vec<u8>) -> io::Result<Option<usize>>;
}

/// The first `length` bytes of a buffer that never shrinks, so that it is zeroed only once.
pub(super) fn front(buffer: &mut Vec<u8>, length: usize) -> &mut [u8] {
    buffer.resize(buffer.len().max(length), 0);
    &mut buffer[..length]
}

/// Reads [`Blocks`] one at a time.
pub(super) struct BlockReader<B> {
    blocks: Option<B>,
    buffer: Vec<u8>,
    unread: std::ops::Range<usize>,
}

impl<B> BlockReader<B> {
    pub(super) fn new(blocks: B) -> Self {
        Self {
            blocks: Some(blocks),
            buffer: Vec::new(),
            unread: 0..0,
        }
    }
}

impl<B: Blocks> Read for BlockReader<B> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.unread.is_empty()
            && let Some(blocks) = &mut self.blocks
        {
            match blocks.next_block(&mut self.buffer)? {
                Some(length) => self.unread = 0..length,
                None => self.blocks = None,
            }
        }
        let count = (&self.buffer[self.unread.clone()]).read(into)?;
        self.unread.start += count;
        Ok(count)
    }
}
