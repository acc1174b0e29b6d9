//! The directory of Kafka's launch files: the source tree, or a cached copy if the binary runs without it.

use std::env;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The Maven file, the launcher and the common properties.
const FILES: [(&str, &str); 4] = [
    ("pom.xml", include_str!("../../kafka/pom.xml")),
    ("run-node.sh", include_str!("../../kafka/run-node.sh")),
    (
        "server.properties",
        include_str!("../../kafka/server.properties"),
    ),
    (
        "log4j2.properties",
        include_str!("../../kafka/log4j2.properties"),
    ),
];

/// The directory of the launch files, which also caches Maven's classpath.
pub(super) fn kafka_folder() -> &'static Path {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    FOLDER.get_or_init(|| {
        let source = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/kafka"));
        if source.join(FILES[0].0).is_file() {
            return source.to_owned();
        }
        let folder = cache().join("fencepost").join("kafka");
        // If this fails, opening a file in the directory reports the error with its path.
        let _ = write_out(&folder);
        folder
    })
}

/// The user's cache directory.
fn cache() -> PathBuf {
    let named = env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    let home = || env::var_os("HOME").map(|home| Path::new(&home).join(".cache"));
    named
        .filter(|path| path.is_absolute())
        .or_else(home)
        .unwrap_or_else(env::temp_dir)
}

fn write_out(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for (name, text) in FILES {
        let path = folder.join(name);
        // Another process may be reading, so an up-to-date file is not rewritten.
        if fs::read_to_string(&path).ok().as_deref() != Some(text) {
            let fresh = folder.join(format!("{name}.{}", std::process::id()));
            fs::write(&fresh, text)?;
            fs::rename(fresh, path)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracted_launch_files_match_the_source_tree() {
        let folder = env::temp_dir().join(format!("fencepost-kafka-{}", std::process::id()));
        for _ in 0..2 {
            write_out(&folder).expect("a temporary folder can be written");
        }
        for (name, _) in FILES {
            let source = Path::new(env!("CARGO_MANIFEST_DIR"))
                .join("kafka")
                .join(name);
            let read = |path: PathBuf| fs::read(path).expect(name);
            assert_eq!(read(folder.join(name)), read(source), "{name}");
        }
        fs::remove_dir_all(folder).expect("the directory can be removed");
    }
}
