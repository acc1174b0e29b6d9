//! The project's saved traces, embedded in the binary.

use crate::exit::{Failure, closest};
use include_dir::{Dir, include_dir};
use std::path::Path;

static TRACES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/$FENCEPOST_TRACES");

/// The paths of all of them, as in `kafka/S1_leaderless_tv2.trace`.
pub fn names() -> Vec<&'static str> {
    let folders = TRACES.dirs().flat_map(Dir::files);
    let names = folders.filter_map(|file| file.path().to_str());
    names.filter(|name| name.ends_with(".trace")).collect()
}

/// Their file names, which are enough to find them.
pub fn file_names() -> impl Iterator<Item = &'static str> {
    let file_name = |path| Path::new(path).file_name()?.to_str();
    names().into_iter().filter_map(file_name)
}

/// The text of a trace, by its path or its unique file name.
pub fn find(name: &Path) -> Option<&'static str> {
    let is_it = |path: &&str| {
        Path::new(path) == name || Path::new(path).file_name() == Some(name.as_os_str())
    };
    let path = names().into_iter().find(is_it)?;
    TRACES.get_file(path)?.contents_utf8()
}

/// The error for a missing file whose name resembles that of a built-in trace.
pub(crate) fn misspelt(path: &Path) -> Option<Failure> {
    let name = path
        .to_str()
        .filter(|name| !name.contains('/') && !path.exists())?;
    closest(name, &Vec::from_iter(file_names()))?;
    Some(Failure::unlisted(
        "trace",
        name,
        file_names(),
        "replay --list",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_built_in_trace_is_found_by_path_and_by_file_name() {
        let names = names();
        assert!(names.len() > 100, "{}", names.len());
        let own: BTreeSet<_> = names
            .iter()
            .filter_map(|name| Path::new(name).file_name())
            .collect();
        assert_eq!(own.len(), names.len());
        for name in names {
            let own = Path::new(name).file_name().unwrap_or_default();
            assert_eq!(find(Path::new(name)), find(Path::new(own)), "{name}");
        }
        assert_eq!(find(Path::new("no.trace")), None);
    }
}
