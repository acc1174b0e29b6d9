//! Claims a data directory: ownership check, lock and format version.

use std::io;

use crate::disk::{Disk, Lock};
use crate::error::OpenError;
use crate::format::{self, Format};
use crate::migrations::{STEPS, migrate, version_after};
use crate::{journal, segments};

const LOCK: &str = "lock";
/// The identity of a cluster member. Its presence makes the directory a replica.
pub(crate) const MEMBER: &str = "member";
/// Exists from the start of a conversion to a replica until it is renamed to [`MEMBER`].
pub(crate) const UNFINISHED_MEMBER: &str = "member.tmp";

pub(crate) fn is_replica(disk: &dyn Disk) -> Result<bool, OpenError> {
    let names = disk.list("").map_err(|it| OpenError::io(disk, "", it))?;
    Ok(names.iter().any(|name| name == MEMBER))
}

/// A single node would serve a replica's stale state, and diverge from its cluster.
pub(crate) fn reject_replica(disk: &dyn Disk) -> Result<(), OpenError> {
    if is_replica(disk)? {
        let error = io::Error::new(
            io::ErrorKind::AlreadyExists,
            "the directory already belongs to a cluster",
        );
        return Err(OpenError::io(disk, "", error));
    }
    Ok(())
}

/// Locks the directory and checks that this release can read it. Initialises an empty directory.
pub(crate) fn claim(disk: &dyn Disk) -> Result<(Lock, Format), OpenError> {
    // Check first, so that not even a lock file is created in an unrelated directory.
    is_broker_owned(disk)?;
    let lock = disk.lock(LOCK).map_err(|source| {
        let path = disk.display(LOCK);
        match source.kind() {
            io::ErrorKind::WouldBlock => OpenError::Locked { path },
            _ => OpenError::Io { path, source },
        }
    })?;
    let is_new = !is_broker_owned(disk)?;
    let format = if is_new {
        let new = Format::new(disk, version_after(STEPS));
        let written = new.write(disk);
        written.map_err(|it| OpenError::io(disk, format::NAME, it))?;
        new
    } else {
        let migrated = migrate(disk, Format::read_up_to(disk, version_after(STEPS))?, STEPS);
        migrated.map_err(|it| OpenError::io(disk, format::NAME, it))?
    };
    let ready = disk
        .create_dir(journal::DIR)
        // If it is missing on a later start, the checkpoint determines whether that is an error.
        .and_then(|()| match is_new {
            true => disk.create_dir(segments::DIR),
            false => Ok(()),
        })
        .and_then(|()| disk.sync_dir(""));
    ready.map_err(|it| OpenError::io(disk, "", it))?;
    Ok((lock, format))
}

/// Whether a broker has used the directory; `false` if it is effectively empty.
pub(crate) fn is_broker_owned(disk: &dyn Disk) -> Result<bool, OpenError> {
    let names = disk.list("").map_err(|it| OpenError::io(disk, "", it))?;
    if names.iter().any(|name| name == format::NAME) {
        return Ok(true);
    }
    match names.iter().find(|name| !is_ignorable(name)) {
        None => Ok(false),
        Some(found) => Err(OpenError::NotOurs {
            path: disk.display(""),
            found: found.clone(),
        }),
    }
}

/// Entries that an interrupted first start, a file system, a file manager or version control puts into an empty directory.
pub fn is_ignorable(name: &str) -> bool {
    const NAMES: &[&str] = &[
        LOCK,
        format::UNFINISHED,
        UNFINISHED_MEMBER,
        "lost+found",
        ".snapshot",
        ".snapshots",
        ".zfs",
        ".DS_Store",
        ".localized",
        ".fseventsd",
        ".Spotlight-V100",
        ".TemporaryItems",
        ".metadata_never_index",
        ".directory",
        "Thumbs.db",
        "desktop.ini",
        "System Volume Information",
        "$RECYCLE.BIN",
        "@eaDir",
        ".gitkeep",
        ".gitignore",
        ".keep",
    ];
    const PREFIXES: [&str; 3] = ["._", ".Trash", ".nfs"];
    NAMES.contains(&name) || PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimDisk;

    #[test]
    fn system_files_do_not_make_a_directory_foreign() {
        for (name, is_claimed) in [
            (".DS_Store", true),
            ("._x", true),
            (".gitkeep", true),
            (".bashrc", false),
            ("meta.properties", false),
        ] {
            let disk = SimDisk::new(1);
            disk.create(name).unwrap();
            assert_eq!(claim(&disk).is_ok(), is_claimed, "{name}");
        }
    }
}
