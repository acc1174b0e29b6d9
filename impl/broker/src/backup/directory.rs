//! The generations of a backup directory. Nothing is cached, because a write that fails may still have taken effect.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use fencepost_storage::Disk;
use fencepost_storage::backup::{Index, Target, is_format1_directory, is_ignorable, publish};

use super::manifest::{FORMAT, Generation, Manifest, ShardFiles, corrupt, read_versioned};

pub(super) const GENERATIONS: &str = "generations";
pub(super) const LOCK: &str = "lock";
/// The time between two attempts to get the lock.
pub const LOCK_POLL: Duration = Duration::from_millis(250);
/// The manifest of format 1. Later it holds only the format, which keeps an earlier release from deleting files that are shared.
const ROOT: &str = "manifest.json";

#[derive(Debug, Default)]
pub struct Catalog {
    /// Oldest first.
    pub generations: Vec<Generation>,
    /// The error of each manifest that is corrupt, by generation.
    pub corrupt: BTreeMap<u64, io::Error>,
}

/// What a command prints when it begins to wait for the lock.
pub fn lock_notice(disk: &dyn Disk) -> String {
    format!(
        "waiting for {}, which a backup, a restore or an off-site copy holds",
        disk.display(LOCK)
    )
}

pub(super) fn manifest_path(generation: u64) -> String {
    format!("{GENERATIONS}/{generation:08}.json")
}

/// The path of each generation's manifest. Fails if the directory has other contents than a backup.
pub(super) fn manifests(disk: &dyn Disk) -> io::Result<BTreeMap<u64, String>> {
    let names = disk.list("")?;
    let mut paths = BTreeMap::new();
    for name in disk.list(GENERATIONS)? {
        let path = format!("{GENERATIONS}/{name}");
        if let Ok(generation) = name.trim_end_matches(".json").parse()
            && path == manifest_path(generation)
        {
            paths.insert(generation, path);
        }
    }
    match read_versioned(disk, ROOT) {
        Ok((FORMAT, _)) => {}
        Ok(_) => {
            let generation = Manifest::read(disk, ROOT)?.generation;
            // An interrupted upgrade leaves both.
            paths.entry(generation).or_insert_with(|| ROOT.to_owned());
        }
        // No generation needs this file, and an interrupted copy of the directory may lack it.
        Err(error) if Target::is_data_loss(&error) && !paths.is_empty() => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let is_ours = |name: &str| {
                is_ignorable(name) || name.starts_with(ROOT) || is_format1_directory(name)
            };
            if let Some(name) = names.iter().find(|name| !is_ours(name)) {
                return Err(io::Error::other(format!(
                    "{} is not a backup: it has {name:?}, and no {ROOT}",
                    disk.display("")
                )));
            }
        }
        Err(error) => return Err(error),
    }
    Ok(paths)
}

pub(super) fn read(disk: &dyn Disk, generation: u64, path: &str) -> io::Result<Manifest> {
    let manifest = Manifest::read(disk, path)?;
    if manifest.generation != generation {
        return Err(corrupt(disk, path, "it describes another generation"));
    }
    Ok(manifest)
}

/// The newest manifest that is intact. Fails if all are corrupt, because nothing then shows whose backup this is.
pub(super) fn newest(
    disk: &dyn Disk,
    manifests: &BTreeMap<u64, String>,
) -> io::Result<Option<Manifest>> {
    let mut result = Ok(None);
    for (generation, path) in manifests.iter().rev() {
        result = read(disk, *generation, path).map(Some);
        if !result.as_ref().is_err_and(Target::is_data_loss) {
            break;
        }
    }
    result
}

impl Catalog {
    pub(super) fn read(disk: &Arc<dyn Disk>) -> io::Result<Self> {
        let mut catalog = Self::default();
        for (generation, path) in manifests(disk.as_ref())? {
            match read(disk.as_ref(), generation, &path).and_then(|manifest| manifest.summary(disk))
            {
                Ok(generation) => catalog.generations.push(generation),
                Err(error) if Target::is_data_loss(&error) => {
                    catalog.corrupt.insert(generation, error);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(catalog)
    }
}

/// Completes a generation, whose objects must be durable.
pub(super) fn commit(disk: &dyn Disk, manifest: &Manifest) -> io::Result<()> {
    publish(
        disk,
        &manifest_path(manifest.generation),
        &serde_json::to_vec_pretty(manifest)?,
    )
}

/// Gives the directory the current format. In a new one, this tries the operations that a backup needs before anything is copied.
pub(super) fn upgrade(disk: &Arc<dyn Disk>, newest: Option<&mut Manifest>) -> io::Result<()> {
    if let Some(manifest) = newest
        && manifest.index(0).is_none()
    {
        let mut files = Vec::new();
        for point in &manifest.shards {
            let state = manifest.state(disk, point.shard.into())?;
            let index = Index::of_format1(disk, point.shard, manifest.generation, &state)?;
            files.push(ShardFiles::new(
                &state,
                index.write(disk.as_ref())?,
                index.bytes(),
            )?);
        }
        let upgraded = Manifest::new(manifest.generation, manifest.shards.clone(), files)?;
        commit(disk.as_ref(), &upgraded)?;
        *manifest = upgraded;
    }
    if is_upgraded(disk.as_ref()) {
        return Ok(());
    }
    // A run that was killed may have left the manifest that replaces this one without an fsync.
    if !disk.list(GENERATIONS)?.is_empty() {
        disk.sync_dir(GENERATIONS)?;
    }
    publish(
        disk.as_ref(),
        ROOT,
        format!("{{ \"format\": {FORMAT} }}\n").as_bytes(),
    )
}

pub(super) fn is_upgraded(disk: &dyn Disk) -> bool {
    matches!(read_versioned(disk, ROOT), Ok((FORMAT, _)))
}
