//! Migrations from the on-disk formats of earlier releases.
//!
//! Every release must open the data of all earlier releases without loss. A change to the data directory's format therefore needs
//! a step here and a sample written by the previous release. Neither is ever removed.

use std::io;

use crate::disk::Disk;
use crate::format::Format;

/// Migrates from one version to the next. A step may be interrupted at any point, and then reruns on its partial result. All its
/// changes are durable when it returns.
pub(crate) type Step = fn(&dyn Disk) -> io::Result<()>;

/// The first step migrates from version 1 to version 2.
pub(crate) const STEPS: &[Step] = &[to_version_2, to_version_3, to_version_4];

/// Version 2 adds replica directories and the log of ACLs and credentials, which a version 1 release would expose as a topic.
/// Existing files do not change.
fn to_version_2(disk: &dyn Disk) -> io::Result<()> {
    free_space_for_version(disk)
}

/// Version 3 appends the checksums of the transaction indexes to the checkpoint. Recovery computes the missing ones, because it
/// must first verify each index against its segment.
fn to_version_3(disk: &dyn Disk) -> io::Result<()> {
    free_space_for_version(disk)
}

/// Version 4 may log the partitions that join a large transaction in records of their own. An earlier release would skip those, and
/// write no marker to their partitions. Existing files do not change.
fn to_version_4(disk: &dyn Disk) -> io::Result<()> {
    free_space_for_version(disk)
}

/// A full disk must not prevent writing the new version number.
fn free_space_for_version(disk: &dyn Disk) -> io::Result<()> {
    match disk.available()? < 64 << 10 {
        true => crate::reserve::give(disk),
        false => Ok(()),
    }
}

/// The format version after the last of these steps.
pub(crate) const fn version_after(steps: &[Step]) -> u32 {
    1 + steps.len() as u32
}

/// Runs the steps not yet applied to the directory.
pub(crate) fn migrate(disk: &dyn Disk, mut format: Format, steps: &[Step]) -> io::Result<Format> {
    for (version, step) in (1..).zip(steps) {
        if version == format.version {
            step(disk)?;
            format.version += 1;
            format.write(disk)?;
        }
    }
    Ok(format)
}
