//! The saved traces under a folder.

use fencepost_model::builtin_traces;
use fencepost_model::exit::Failure;
use fencepost_model::traces::Trace;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// The maximum directory depth to scan.
const DEEPEST: usize = 6;
/// The limits on directory entries scanned and on traces listed.
const MAX_ENTRIES: usize = 20_000;
const MAX_TRACES: usize = 2_000;

/// A folder with traces, at any depth.
pub(crate) struct Saved {
    folder: PathBuf,
}

/// A trace of the folder.
pub(crate) struct Listed {
    /// Its path below the folder, with `/`.
    pub name: String,
    /// The parsed trace, or the read error.
    pub file: Result<Trace, Failure>,
}

impl Saved {
    /// The traces under `folder`.
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// All traces, by name, or the built-in ones if the directory has none. Skips hidden directories, symlinks and build output.
    pub(crate) fn list(&self) -> Vec<Listed> {
        let listed = |name: &str, path: &Path| Listed {
            name: name.to_owned(),
            file: Trace::read(path),
        };
        let mut names = self.names();
        if names.is_empty() {
            // Their file names are unique.
            let builtin = |name| Some(listed(name, Path::new(name).file_name()?.as_ref()));
            return Vec::from_iter(builtin_traces::names().into_iter().filter_map(builtin));
        }
        names.sort();
        names.truncate(MAX_TRACES);
        Vec::from_iter(
            names
                .iter()
                .map(|name| listed(name, &self.folder.join(name))),
        )
    }

    /// The file of a listed name, or the name itself for a built-in trace. `None` if the name escapes the directory or is not a
    /// trace.
    pub(crate) fn path(&self, name: &str) -> Option<PathBuf> {
        self.file(name)
            .or_else(|| builtin_traces::find(Path::new(name)).map(|_| PathBuf::from(name)))
    }

    fn file(&self, name: &str) -> Option<PathBuf> {
        let named = Path::new(name);
        let plain = |part| matches!(part, Component::Normal(_));
        if !named.components().all(plain) || named.extension()? != "trace" {
            return None;
        }
        let folder = self.folder.canonicalize().ok()?;
        let path = folder.join(named).canonicalize().ok()?;
        (path.starts_with(&folder) && path.is_file()).then_some(path)
    }

    fn names(&self) -> Vec<String> {
        let mut folders = vec![(self.folder.clone(), String::new(), 0)];
        let (mut names, mut seen) = (Vec::new(), 0);
        while let Some((folder, prefix, depth)) = folders.pop() {
            // An unreadable directory is treated as empty.
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                seen += 1;
                if seen > MAX_ENTRIES {
                    return names;
                }
                let (Ok(kind), Ok(own)) = (entry.file_type(), entry.file_name().into_string())
                else {
                    continue;
                };
                let name = format!("{prefix}{own}");
                if kind.is_file() && own.ends_with(".trace") {
                    names.push(name);
                } else if kind.is_dir() && depth < DEEPEST && may_hold_traces(&own) {
                    folders.push((entry.path(), format!("{name}/"), depth + 1));
                }
            }
        }
        names
    }
}

fn may_hold_traces(folder: &str) -> bool {
    !folder.starts_with('.') && !matches!(folder, "target" | "node_modules")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trace_lookup_is_confined_to_the_directory() {
        let saved = Saved::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests"));
        let list = saved.list();
        assert!(list.len() > 100);
        let nested = list
            .iter()
            .find(|it| it.name.starts_with("traces/counterexample/"));
        assert!(saved.path(&nested.expect("a nested trace").name).is_some());
        let empty = tempfile::tempdir().expect("a temporary folder");
        let builtin = Saved::new(empty.path().to_owned()).list();
        assert_eq!(builtin.len(), builtin_traces::names().len());
        for list in [list, builtin] {
            let of_node =
                |it: &&Listed| it.file.as_ref().is_ok_and(|it| it.target.entry().is_none());
            assert!(list.iter().filter(of_node).count() > 20);
            let unread = list.iter().find(|it| it.file.is_err());
            assert!(unread.is_none(), "{:?}", unread.map(|it| &it.name));
        }
        for outside in [
            "../README.md",
            "/etc/passwd",
            "Cargo.toml",
            "no.trace",
            "traces/../traces/x.trace",
            "",
        ] {
            assert_eq!(saved.path(outside), None, "{outside}");
        }
    }
}
