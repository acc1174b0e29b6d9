//! Kafka's classpath: that of a release, as Maven resolves it, or one that the user has given.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::{env, fs};

use super::StartError;
use crate::java;

const POM: &str = include_str!("../../kafka/pom.xml");

/// Held while Maven runs, because concurrent downloads can corrupt its repository.
static RESOLVING: Mutex<()> = Mutex::new(());

/// The classpath of a server. `release` overrides the version in `pom.xml`; without one, `KAFKA_CLASSPATH` overrides the result.
pub(super) fn of_server(release: Option<&str>) -> Result<String, StartError> {
    run(Command::new(java::tool("java")).arg("-version"))?;
    match (release, env::var_os("KAFKA_CLASSPATH")) {
        (None, Some(patched)) => resolve_classpath(&patched.to_string_lossy()),
        (Some(_), _) | (None, None) => of_release(release),
    }
}

/// Replaces each version in a user's classpath with the jars of that release, and rejects an entry that Java would ignore.
/// A misspelt patch directory would otherwise test the release behind it.
#[doc(hidden)]
pub fn resolve_classpath(classpath: &str) -> Result<String, StartError> {
    let entries = classpath.trim().trim_end_matches(':').split(':');
    let resolved: Result<Vec<_>, _> = entries.map(resolve_entry).collect();
    Ok(resolved?.join(":"))
}

fn resolve_entry(entry: &str) -> Result<String, StartError> {
    let path = Path::new(entry);
    let numbers = entry
        .split(['.', '-'])
        .take_while(|part| part.parse::<u8>().is_ok());
    let problem = if numbers.count() == 3 && !entry.contains('/') {
        if entry >= "4" {
            return of_release(Some(entry));
        }
        "is older than Kafka 4.0"
    } else if path.ends_with("*") {
        if has_jar(&path.with_file_name(".")) {
            return Ok(entry.to_owned());
        }
        "matches no jar"
    } else if path.exists() {
        return Ok(entry.to_owned());
    } else {
        "is neither a file, a directory nor a version such as 4.4.0"
    };
    Err(StartError::Failed(format!(
        "the classpath entry `{entry}` {problem}"
    )))
}

fn has_jar(directory: &Path) -> bool {
    let mut files = fs::read_dir(directory).into_iter().flatten().flatten();
    files.any(|file| {
        let path = file.path();
        path.extension()
            .is_some_and(|extension| extension.eq_ignore_ascii_case("jar"))
    })
}

/// From the user's cache, if all of its files still exist.
fn of_release(release: Option<&str>) -> Result<String, StartError> {
    let _alone = RESOLVING.lock().unwrap_or_else(PoisonError::into_inner);
    let cache = cache_file(release);
    if let Some(cache) = &cache
        && let Ok(classpath) = fs::read_to_string(cache)
        && classpath.split(':').all(|jar| Path::new(jar).exists())
    {
        return Ok(classpath);
    }
    let directory = tempfile::tempdir()?;
    let [pom, output] = ["pom.xml", "classpath"].map(|name| directory.path().join(name));
    fs::write(&pom, POM)?;
    let version = release.map(|release| format!("-Dkafka.version={release}"));
    run(java::build_classpath(&pom, &output).args(version))?;
    let classpath = fs::read_to_string(output)?;
    if let Some(cache) = cache {
        // Without a writable cache, Maven runs each time.
        let _ = store(&cache, &classpath);
    }
    Ok(classpath)
}

/// Its name depends on `pom.xml`, because binaries of several versions share the directory.
fn cache_file(release: Option<&str>) -> Option<PathBuf> {
    let named = env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    let home = || env::var_os("HOME").map(|home| Path::new(&home).join(".cache"));
    let cache = named.filter(|path| path.is_absolute()).or_else(home)?;
    let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one((POM, release));
    Some(cache.join(format!("fencepost/kafka/classpath-{hash:016x}")))
}

/// Another process may be reading the file, so it is replaced by a rename.
fn store(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let fresh = path.with_extension(std::process::id().to_string());
    fs::write(&fresh, text)?;
    fs::rename(fresh, path)
}

fn run(command: &mut Command) -> Result<(), StartError> {
    java::run(command).map_err(|error| match error.kind() {
        ErrorKind::NotFound => StartError::Missing(error.to_string()),
        _ => error.into(),
    })
}
