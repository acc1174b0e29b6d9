//! Collects the bytes of one write. Large batches are referenced instead of copied, and reach the file in a vectored write.

use std::io;

use bytes::Bytes;

use crate::disk::DiskFile;

/// Fewer bytes are cheaper to copy than to pass to the kernel as a slice of their own.
const MIN_SHARED_BYTES: usize = 1024;

#[derive(Debug, Default)]
pub(crate) struct WriteBuffer {
    copied: Vec<u8>,
    /// Each with the length that `copied` had when it was added.
    shared: Vec<(usize, Bytes)>,
    shared_bytes: usize,
}

impl WriteBuffer {
    pub(crate) fn len(&self) -> usize {
        self.copied.len() + self.shared_bytes
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn clear(&mut self) {
        self.copied.clear();
        self.shared.clear();
        self.shared_bytes = 0;
    }

    /// The copied bytes, to extend or to edit. What is appended here follows everything added so far.
    pub(crate) fn copied(&mut self) -> &mut Vec<u8> {
        &mut self.copied
    }

    pub(crate) fn push(&mut self, bytes: &Bytes) {
        if bytes.len() < MIN_SHARED_BYTES {
            return self.copied.extend_from_slice(bytes);
        }
        self.shared.push((self.copied.len(), bytes.clone()));
        self.shared_bytes += bytes.len();
    }

    /// The contents in order, without the first `skipped` bytes, which must be copied ones.
    pub(crate) fn parts(&self, skipped: usize) -> impl Iterator<Item = &[u8]> {
        let tail = self.shared.last().map_or(skipped, |(at, _)| *at);
        let mut from = skipped;
        let pairs = self.shared.iter().flat_map(move |(at, bytes)| {
            [
                &self.copied[std::mem::replace(&mut from, *at)..*at],
                &bytes[..],
            ]
        });
        pairs
            .chain([&self.copied[tail..]])
            .filter(|it| !it.is_empty())
    }

    pub(crate) fn write_to(&self, file: &dyn DiskFile, offset: u64) -> io::Result<()> {
        match self.shared.is_empty() {
            true => file.write_at(&self.copied, offset),
            false => file.write_vectored_at(&Vec::from_iter(self.parts(0)), offset),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{Disk, RealDisk};
    use crate::random::Random;

    /// One system call takes at most 1,024 slices, so the longest write is partial at first.
    #[test]
    fn a_file_gets_the_concatenation_of_small_and_large_parts() {
        let dir = tempfile::tempdir().unwrap();
        let disk = RealDisk::scratch(dir.path()).unwrap();
        let (mut random, mut buffer) = (Random::new(1), WriteBuffer::default());
        for count in (1..20).chain([3000, 1]) {
            let mut expected = vec![0; 7];
            buffer.clear();
            for number in 1..=count {
                let part =
                    vec![number as u8; 1 + random.below(2 * MIN_SHARED_BYTES as u64) as usize];
                expected.extend(&part);
                buffer.push(&part.into());
            }
            assert_eq!(7 + buffer.len(), expected.len());
            buffer
                .write_to(disk.create("file").unwrap().as_ref(), 7)
                .unwrap();
            assert!(
                std::fs::read(dir.path().join("file")).unwrap() == expected,
                "{count} parts"
            );
        }
    }
}
