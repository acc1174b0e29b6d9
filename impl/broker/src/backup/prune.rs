//! The only code that deletes from a backup: first manifests, then the files that none of the others lists.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use fencepost_storage::Disk;
use fencepost_storage::backup::{DATA, Index, Object, Target, is_format1_directory};

use super::directory::{self, Catalog, GENERATIONS};
use super::expiry::expired;
use super::manifest::Generation;

/// Paths by their hashes, since a week's generations can list millions. A collision only keeps a file that is not needed.
#[derive(Clone, Default)]
pub(super) struct Paths(HashSet<u64>);

impl Paths {
    fn hash(path: &str) -> u64 {
        BuildHasherDefault::<DefaultHasher>::default().hash_one(path)
    }

    pub(super) fn contains(&self, path: &str) -> bool {
        self.0.contains(&Self::hash(path))
    }

    pub(super) fn add(&mut self, objects: impl IntoIterator<Item = Object>) {
        self.0
            .extend(objects.into_iter().map(|object| Self::hash(&object.path)));
    }

    pub(super) fn add_generation(
        &mut self,
        disk: &dyn Disk,
        generation: &Generation,
    ) -> io::Result<()> {
        for index in &generation.indexes {
            self.add(Index::read(disk, index)?.objects().chain([index.clone()]));
        }
        Ok(())
    }
}

/// Deletes from a directory whose lock the caller holds.
pub(super) struct Pruner<'a> {
    disk: &'a dyn Disk,
    /// Oldest first.
    generations: Vec<Generation>,
    /// Nothing shows the times of these generations, or which files they need.
    corrupt: BTreeMap<u64, io::Error>,
    verified: Paths,
    /// The files of the generations that were removed while a manifest was corrupt.
    released: Paths,
    /// The generations whose manifests were removed.
    pub(super) removed: Vec<u64>,
}

impl<'a> Pruner<'a> {
    pub(super) fn open(disk: &'a Arc<dyn Disk>) -> io::Result<Self> {
        let Catalog {
            generations,
            corrupt,
        } = Catalog::read(disk)?;
        if !directory::is_upgraded(disk.as_ref()) {
            return Err(io::Error::other(
                "the directory does not have the current format",
            ));
        }
        // A run that was killed may have added or removed a manifest without an fsync.
        if !generations.is_empty() {
            disk.sync_dir(GENERATIONS)?;
        }
        Ok(Self {
            disk: disk.as_ref(),
            generations,
            corrupt,
            verified: Paths::default(),
            released: Paths::default(),
            removed: Vec::new(),
        })
    }

    pub(super) fn generations(&self) -> &[Generation] {
        &self.generations
    }

    /// The errors of the corrupt manifests that are left.
    pub(super) fn corrupt_manifests(&self) -> impl Iterator<Item = &io::Error> {
        self.corrupt.values()
    }

    /// Removes the manifests that `keep` does not cover.
    pub(super) fn expire(
        &mut self,
        keep: Option<Duration>,
        warn: &mut dyn FnMut(String),
    ) -> io::Result<()> {
        // Newest first, so that each is compared with a successor that stays.
        for number in expired(&self.generations, keep).into_iter().rev() {
            self.remove(number, warn)?;
        }
        Ok(())
    }

    /// Removes a manifest with the corrupt ones next to it, unless it is the newest, or its successor has lost data that it has
    /// not. Returns whether it has.
    pub(super) fn remove(&mut self, number: u64, warn: &mut dyn FnMut(String)) -> io::Result<bool> {
        let Some(position) = self
            .generations
            .windows(2)
            .position(|pair| pair[0].number == number)
        else {
            return Ok(false);
        };
        match self.verify_successor(position) {
            Err(error) if Target::is_data_loss(&error) => {
                warn(format!(
                    "generation {number} is kept, because its successor cannot be restored: {error}"
                ));
                return Ok(false);
            }
            verified => verified?,
        }
        let earlier = self.generations[..position].last();
        let gap =
            earlier.map_or(0, |earlier| earlier.number)..self.generations[position + 1].number;
        let neighbours = Vec::from_iter(self.corrupt.range(gap).map(|(number, _)| *number));
        for number in neighbours.into_iter().chain([number]) {
            self.disk.remove(&directory::manifest_path(number))?;
            self.disk.sync_dir(GENERATIONS)?;
            self.corrupt.remove(&number);
            self.removed.push(number);
        }
        let generation = self.generations.remove(position);
        if !self.corrupt.is_empty() {
            // If its index is unreadable, its files wait until no manifest is corrupt.
            let _ = self.released.add_generation(self.disk, &generation);
        }
        Ok(true)
    }

    /// Skips the objects that both share, whose loss would affect both alike.
    fn verify_successor(&mut self, position: usize) -> io::Result<()> {
        let mut shared = Paths::default();
        // If its own index is unreadable, all of the successor is verified.
        let _ = shared.add_generation(self.disk, &self.generations[position]);
        for index in &self.generations[position + 1].indexes {
            for object in Index::read(self.disk, index)?.objects() {
                if !shared.contains(&object.path) && !self.verified.contains(&object.path) {
                    object.verify(self.disk)?;
                    self.verified.add([object]);
                }
            }
        }
        Ok(())
    }

    /// Removes the files that neither a generation nor `needed` lists.
    pub(super) fn sweep(&self, mut needed: Paths) -> io::Result<()> {
        for alike in self
            .generations
            .chunk_by(|one, next| one.indexes == next.indexes)
        {
            needed
                .add_generation(self.disk, &alike[0])
                .map_err(|error| {
                    let manifest = self
                        .disk
                        .display(&directory::manifest_path(alike[0].number));
                    match Target::is_data_loss(&error) {
                        true => io::Error::other(format!(
                            "{error}. Replace that file, or delete {manifest}"
                        )),
                        false => error,
                    }
                })?;
        }
        // The operator may yet replace a corrupt manifest. What it shares with a removed generation, its neighbour lists too,
        // because a generation inherits files only from its predecessor.
        let is_unneeded = |path: &str| {
            !needed.contains(path) && (self.corrupt.is_empty() || self.released.contains(path))
        };
        walk(self.disk, &mut |entry| match entry {
            Entry::File(path) if is_unneeded(path) => self.disk.remove(path),
            Entry::Directory(path) if path != DATA && self.disk.list(path)?.is_empty() => {
                self.disk.remove_dir(path)
            }
            Entry::File(_) | Entry::Directory(_) => Ok(()),
        })
    }
}

/// The size of the stored files, except these.
pub(super) fn stored_bytes(disk: &dyn Disk, except: &Paths) -> io::Result<u64> {
    let mut bytes = 0;
    walk(disk, &mut |entry| {
        if let Entry::File(path) = entry
            && !except.contains(path)
        {
            bytes += disk.open(path)?.len()?;
        }
        Ok(())
    })?;
    Ok(bytes)
}

enum Entry<'a> {
    File(&'a str),
    /// It follows its contents.
    Directory(&'a str),
}

type Visitor<'a> = dyn FnMut(Entry<'_>) -> io::Result<()> + 'a;

fn walk(disk: &dyn Disk, visit: &mut Visitor<'_>) -> io::Result<()> {
    for name in disk.list("")? {
        if name == DATA || is_format1_directory(&name) {
            walk_directory(disk, &name, visit)?;
        }
    }
    Ok(())
}

/// Visits only names that a backup gives. An operator, NFS or a NAS may have added others.
fn walk_directory(disk: &dyn Disk, dir: &str, visit: &mut Visitor<'_>) -> io::Result<()> {
    let is_random = |name: &str| name.len() == 16 && u64::from_str_radix(name, 16).is_ok();
    let is_plain = |name: &str| name.starts_with(|first: char| first.is_ascii_alphanumeric());
    for name in disk.list(dir)?.iter().filter(|name| is_plain(name)) {
        let path = format!("{dir}/{name}");
        match Vec::from_iter(path.split('/'))[..] {
            [DATA, run] if is_random(run) => walk_directory(disk, &path, visit)?,
            [DATA, other] if !other.strip_suffix(".files").is_some_and(is_random) => {}
            [_, "topics"] | [_, "topics", _] => walk_directory(disk, &path, visit)?,
            _ => visit(Entry::File(&path))?,
        }
    }
    visit(Entry::Directory(dir))
}
