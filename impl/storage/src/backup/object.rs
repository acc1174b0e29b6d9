//! The immutable files of a backup directory.

use std::io;

use crate::disk::Disk;

const READ_BYTES: u64 = 1 << 20;

/// A file of a backup directory, and what it must hold. Bytes beyond its length are ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    pub path: String,
    pub length: u64,
    /// CRC-32C.
    pub checksum: u32,
}

impl Object {
    /// Writes a file, fsyncs it and reads it back. The caller must fsync its directory.
    pub(super) fn write(disk: &dyn Disk, path: String, bytes: &[u8]) -> io::Result<Self> {
        let file = disk.create(&path)?;
        file.write_at(bytes, 0)?;
        file.sync()?;
        drop(file);
        let object = Self {
            path,
            length: bytes.len() as u64,
            checksum: crc32c::crc32c(bytes),
        };
        object.verify(disk)?;
        Ok(object)
    }

    /// Fails with `NotFound` if the file is missing, and with `InvalidData` if it has other contents.
    pub fn verify(&self, disk: &dyn Disk) -> io::Result<()> {
        self.check(disk, scan(disk, &self.path, self.length, |_| {})?)
    }

    pub(super) fn read(&self, disk: &dyn Disk) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let checksum = scan(disk, &self.path, self.length, |part| {
            bytes.extend_from_slice(part)
        })?;
        self.check(disk, checksum)?;
        Ok(bytes)
    }

    fn check(&self, disk: &dyn Disk, checksum: u32) -> io::Result<()> {
        if checksum != self.checksum {
            return Err(corrupt(disk, &self.path, "its checksum does not match"));
        }
        Ok(())
    }
}

/// Reads a file's first `length` bytes from the medium, and returns their checksum.
pub(super) fn scan(
    disk: &dyn Disk,
    path: &str,
    length: u64,
    mut visit: impl FnMut(&[u8]),
) -> io::Result<u32> {
    let file = disk.open(path)?;
    let found = file.len()?;
    if found < length {
        return Err(corrupt(
            disk,
            path,
            &format!("it has {found} of {length} bytes"),
        ));
    }
    file.evict();
    let mut checksum = 0;
    for offset in (0..length).step_by(READ_BYTES as usize) {
        let bytes = file.read_vec(READ_BYTES.min(length - offset) as usize, offset)?;
        checksum = crc32c::crc32c_append(checksum, &bytes);
        visit(&bytes);
    }
    Ok(checksum)
}

/// `None` if the file is missing.
pub(super) fn length_of(disk: &dyn Disk, path: &str) -> io::Result<Option<u64>> {
    match disk.open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        file => file?.len().map(Some),
    }
}

pub(super) fn corrupt(disk: &dyn Disk, path: &str, problem: &str) -> io::Error {
    let message = format!("{} is corrupt: {problem}", disk.display(path));
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// Creates or replaces a file in the root or a directory of it. The name appears only once the contents have been read back.
pub fn publish(disk: &dyn Disk, path: &str, bytes: &[u8]) -> io::Result<()> {
    let dir = path.rsplit_once('/').map_or("", |(dir, _)| dir);
    if !dir.is_empty() {
        disk.create_dir(dir)?;
        disk.sync_dir("")?;
    }
    let unfinished = Object::write(disk, format!("{path}.tmp"), bytes)?;
    disk.rename(&unfinished.path, path)?;
    disk.sync_dir(dir)
}
