//! The files in a run's directory.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use itertools::Itertools;

/// The application's `{dir}`.
pub(crate) fn state(directory: &Path) -> PathBuf {
    directory.join("state")
}

/// The file with an instance's stdout and stderr.
pub(crate) fn log(directory: &Path, instance: usize) -> PathBuf {
    directory.join(format!("instance-{instance}.log"))
}

/// The last lines of a file, without control characters.
pub(crate) fn tail(path: &Path, lines: usize) -> io::Result<Vec<String>> {
    let (mut file, mut bytes) = (File::open(path)?, Vec::new());
    let start = file.metadata()?.len().saturating_sub(200 * lines as u64);
    file.seek(SeekFrom::Start(start))?;
    file.read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok(text.lines().tail(lines).map(printable).collect())
}

pub(crate) fn printable(line: &str) -> String {
    let escape = |it: char| match it.is_control() {
        true => it.escape_default().to_string(),
        false => it.to_string(),
    };
    line.chars().map(escape).collect()
}

/// Lines as a quotation below a message.
pub(crate) fn quoted(lines: &[String]) -> String {
    lines.iter().map(|it| format!("\n  | {it:.300}")).join("")
}

/// What is directly in a directory.
pub(crate) fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    fs::read_dir(directory)?.map_ok(|it| it.path()).collect()
}

/// Removes a file or a directory tree. It follows no link.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata()?.is_dir() {
        true => fs::remove_dir_all(path),
        false => fs::remove_file(path),
    }
}

/// The size and modification time of every file below a directory. Files that disappear meanwhile are left out.
pub(crate) fn snapshot(directory: &Path) -> Vec<(PathBuf, u64, Option<SystemTime>)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        match entry.metadata() {
            Ok(it) if it.is_dir() => files.extend(snapshot(&entry.path())),
            Ok(it) => files.push((entry.path(), it.len(), it.modified().ok())),
            Err(_) => {}
        }
    }
    files
}
