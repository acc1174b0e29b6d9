//! Launches the JDK's tools and Maven. An error quotes the tool's own reason.

use std::env;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// With its version, because Maven would otherwise choose one, and report any failed download as an unknown plugin prefix.
const BUILD_CLASSPATH: &str =
    "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath";
const QUOTED_LINES: usize = 20;

/// A tool of the JDK in `JAVA_HOME`, or else one on the `PATH`. Maven and Kafka's scripts choose in the same way.
#[must_use]
pub fn tool(name: &str) -> PathBuf {
    match env::var_os("JAVA_HOME") {
        Some(home) if !home.is_empty() => Path::new(&home).join("bin").join(name),
        Some(_) | None => name.into(),
    }
}

/// The Maven command that writes the classpath of a project's dependencies to the file `output`.
pub(crate) fn build_classpath(pom: &Path, output: &Path) -> Command {
    let mut maven = Command::new("mvn");
    maven.args(["-q", "-B", BUILD_CLASSPATH, "-f"]).arg(pom);
    maven.arg(format!("-Dmdep.outputFile={}", output.display()));
    maven
}

/// Starts a tool.
///
/// # Errors
/// `NotFound` if it is not installed.
pub fn spawn(command: &mut Command) -> io::Result<Child> {
    command.spawn().map_err(|error| {
        let program = Path::new(command.get_program());
        let remedy = if program.ends_with("mvn") {
            "Install Maven"
        } else {
            "Install JDK 25 or later, or set JAVA_HOME to one"
        };
        let message = format!("cannot run {}: {error}. {remedy}", program.display());
        io::Error::new(error.kind(), message)
    })
}

/// Runs a tool to its end.
///
/// # Errors
/// `NotFound` if it is not installed. If it fails, the error has the end of both its output streams.
pub fn run(command: &mut Command) -> io::Result<()> {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let output = spawn(command)?.wait_with_output()?;
    if output.status.success() {
        return Ok(());
    }
    let [stdout, stderr] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    Err(io::Error::other(format!(
        "{} failed ({}):\n{}",
        command.get_program().display(),
        output.status,
        reason(&stdout, &stderr)
    )))
}

/// The last lines of both streams, without stack frames. A JVM that cannot start reports on stdout, and Maven's script on stderr.
#[must_use]
pub fn reason(stdout: &str, stderr: &str) -> String {
    let is_noise = |line: &str| {
        let mut starts = ["\t", "SLF4J", "Note:"].iter();
        line.trim().is_empty() || starts.any(|start| line.starts_with(start))
    };
    let mut quoted: Vec<&str> = Vec::new();
    for stream in [stdout, stderr] {
        let lines = Vec::from_iter(stream.lines().filter(|line| !is_noise(line)));
        quoted.extend(&lines[lines.len().saturating_sub(QUOTED_LINES)..]);
    }
    quoted.join("\n")
}
