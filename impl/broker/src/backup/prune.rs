//! The only code that deletes from a backup: first manifests, then the files that none of the others lists.

use std::collections::{BTreeSet, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use fencepost_storage::Disk;
use fencepost_storage::backup::{DATA, Index, Object, Target, is_format1_directory};

use super::directory::{self, Catalog, GENERATIONS};
use super::manifest::Generation;

const DAY_MS: i64 = 86_400_000;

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

/// The numbers of the generations to prune. Those of the last day stay, and before that the first of each day (UTC).
fn expired(generations: &[Generation], keep: Option<Duration>) -> BTreeSet<u64> {
    let now = generations.last().map_or(0, |newest| newest.unix_ms);
    let keep_ms = keep.map_or(7 * DAY_MS, |keep| {
        keep.as_millis().try_into().unwrap_or(i64::MAX)
    });
    let mut days = BTreeSet::new();
    let mut expired = BTreeSet::new();
    for (generation, successor) in generations.iter().zip(generations.iter().skip(1)) {
        let age = now - generation.unix_ms;
        let is_first_of_day = days.insert(generation.unix_ms / DAY_MS);
        let is_wanted = age <= keep_ms && (age <= DAY_MS || is_first_of_day);
        // After a long pause in the schedule, or a jump of the clock, one run would otherwise erase the whole history.
        let was_just_replaced = keep.is_none() && now - successor.unix_ms < DAY_MS;
        if !is_wanted && !was_just_replaced {
            expired.insert(generation.number);
        }
    }
    expired
}

/// Deletes from a directory whose lock the caller holds.
pub(super) struct Pruner<'a> {
    disk: &'a dyn Disk,
    /// Oldest first.
    generations: Vec<Generation>,
    verified: Paths,
}

impl<'a> Pruner<'a> {
    /// Fails unless it is known which files every generation needs.
    pub(super) fn open(disk: &'a Arc<dyn Disk>) -> io::Result<Self> {
        let Catalog {
            generations,
            corrupt,
        } = Catalog::read(disk)?;
        if let Some(error) = corrupt.first() {
            return Err(io::Error::other(format!(
                "{error}. Replace or delete that file"
            )));
        }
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
            verified: Paths::default(),
        })
    }

    pub(super) fn generations(&self) -> &[Generation] {
        &self.generations
    }

    /// Removes the manifests that `keep` does not cover, and returns their numbers.
    pub(super) fn expire(
        &mut self,
        keep: Option<Duration>,
        warn: &mut dyn FnMut(String),
    ) -> io::Result<Vec<u64>> {
        let mut removed = Vec::new();
        // Newest first, so that each is compared with a successor that stays.
        for number in expired(&self.generations, keep).into_iter().rev() {
            if self.remove(number, warn)? {
                removed.insert(0, number);
            }
        }
        Ok(removed)
    }

    /// Removes a manifest, unless it is the newest, or its successor has lost data that it has not. Returns whether it has.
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
        self.disk.remove(&directory::manifest_path(number))?;
        self.disk.sync_dir(GENERATIONS)?;
        self.generations.remove(position);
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
        walk(self.disk, &mut |entry| match entry {
            Entry::File(path) if !needed.contains(path) => self.disk.remove(path),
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The hours whose generations are left after a backup at each of them.
    fn kept(hours: impl IntoIterator<Item = u64>, keep_hours: Option<u64>) -> Vec<u64> {
        let mut generations = Vec::new();
        for number in hours {
            generations.push(Generation {
                number,
                unix_ms: number as i64 * 3_600_000,
                total_bytes: 0,
                indexes: Vec::new(),
            });
            let expired = expired(&generations, keep_hours.map(Duration::from_hours));
            generations.retain(|generation| !expired.contains(&generation.number));
        }
        generations
            .iter()
            .map(|generation| generation.number)
            .collect()
    }

    #[test]
    fn the_last_day_stays_whole_and_earlier_days_keep_one_generation() {
        let since = |first: u64| Vec::from_iter((first..=216).step_by(24).chain(221..=245));
        assert_eq!(kept(0..=245, None), since(96));
        assert_eq!(kept(0..=245, Some(72)), since(192));
        assert_eq!(kept(0..=245, Some(2)), [243, 244, 245]);
        assert_eq!(kept([0, 1, 1000, 1001], None), [1, 1000, 1001]);
        assert_eq!(kept([0, 1, 1000], Some(2)), [1000]);
    }
}
