//! Kafka's classpath, as Maven resolves it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::{Mutex, PoisonError};

use super::{StartError, kafka_folder};

/// Held while the classpath is resolved, because a process's threads share one temporary file name.
static RESOLVING: Mutex<()> = Mutex::new(());

/// The classpath, from the cache if all of its files still exist. `release` overrides the version in `pom.xml`.
pub(super) fn resolve(release: Option<&str>) -> Result<String, StartError> {
    let _alone = RESOLVING.lock().unwrap_or_else(PoisonError::into_inner);
    run("java", Command::new("java").arg("-version"))?;
    let name = release.map_or_else(|| "classpath".to_owned(), |it| format!("classpath-{it}"));
    let kept = kafka_folder().join("target").join(name);
    if let Some(classpath) = fs::read_to_string(&kept).ok().filter(|it| complete(it)) {
        return Ok(classpath);
    }
    let target = kafka_folder().join("target");
    fs::create_dir_all(&target)?;
    // Two test processes may resolve at once: each writes its own file and renames it.
    let fresh: PathBuf = target.join(format!("classpath.{}", std::process::id()));
    let output = run(
        "mvn",
        Command::new("mvn")
            .args(["-q", "-B", "dependency:build-classpath", "-f"])
            .arg(kafka_folder().join("pom.xml"))
            .args(release.map(|it| format!("-Dkafka.version={it}")))
            .arg(format!("-Dmdep.outputFile={}", fresh.display())),
    )?;
    if !output.status.success() {
        return Err(StartError::Failed(format!(
            "mvn dependency:build-classpath: {}",
            String::from_utf8_lossy(&output.stdout)
        )));
    }
    let classpath = fs::read_to_string(&fresh)?;
    fs::rename(&fresh, &kept)?;
    Ok(classpath)
}

fn complete(classpath: &str) -> bool {
    !classpath.is_empty()
        && classpath
            .trim()
            .split(':')
            .all(|entry| Path::new(entry).exists())
}

fn run(program: &str, command: &mut Command) -> Result<Output, StartError> {
    command.output().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => StartError::Missing(format!(
            "no {program} on the path: install JDK 17 or later and Maven"
        )),
        _ => StartError::Failed(format!("{program}: {error}")),
    })
}
