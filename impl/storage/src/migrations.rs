//! From the formats of earlier releases to this one's.
//!
//! What users stored opens, whole, in every later release. So whoever changes what lies in a data directory adds a step
//! here, and a sample that the release before has written. Neither ever goes.

use std::io;

use crate::disk::Disk;
use crate::format::Format;

/// Leads from one version to the next. It may be broken off at any moment, and is then done again over what it has left.
/// When it returns, all that it has changed is durable.
pub(crate) type Step = fn(&dyn Disk) -> io::Result<()>;

/// The first leads from version 1 to version 2.
pub(crate) const STEPS: &[Step] = &[to_version_2];

/// Version 2 adds replica directories and the log of ACLs and credentials, which a version 1 release would expose as a topic.
/// Existing files do not change.
fn to_version_2(disk: &dyn Disk) -> io::Result<()> {
    // A full disk must not prevent writing the new version number.
    match disk.available()? < 64 << 10 {
        true => crate::reserve::give(disk),
        false => Ok(()),
    }
}

/// The version that the last of these steps leads to.
pub(crate) const fn version_after(steps: &[Step]) -> u32 {
    1 + steps.len() as u32
}

/// Takes those steps that the directory has not taken yet.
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
