//! Every command that needs Java chooses the same JDK and classpath, and quotes a tool that fails. The tools are stubs.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::support::{code, command, stderr};

/// The two ways to name a classpath, each with a command that reads it.
fn commands(classpath: &str) -> [Command; 2] {
    let mut server = command(&["conform", "--kafka", "one-node", "visible/02"]);
    server.env("KAFKA_CLASSPATH", classpath);
    [server, command(&["conform", "--kafka-classes", classpath])]
}

/// A directory with a JDK that is not on the `PATH`, Maven, and the files of a classpath.
struct Host(TempDir);

impl Host {
    /// Both tools fail with a reason, which they print with this redirection.
    fn new(redirection: &str) -> Self {
        let script = format!(
            r#"mkdir -p bin jdk/bin patched libs && touch libs/kafka.jar
            for tool in bin/mvn jdk/bin/java; do
                printf '#!/bin/sh\n[ "$1" = -version ] && exit\necho "reason of %s" {redirection}\nexit 1\n' $tool >$tool
                chmod +x $tool
            done"#
        );
        let directory = TempDir::new().unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", &script]).current_dir(&directory);
        assert!(shell.status().unwrap().success());
        Self(directory)
    }

    /// Runs a command that must fail, and returns its stderr.
    fn run(&self, mut command: Command, java_home: &str) -> String {
        let root = self.0.path();
        command
            .current_dir(root)
            .env("PATH", root.join("bin"))
            .env("JAVA_HOME", root.join(java_home))
            .env("XDG_CACHE_HOME", root);
        let output = command.output().unwrap();
        assert!(code(&output) >= 2, "{command:?}");
        stderr(&output)
    }
}

#[test]
fn a_failure_quotes_the_tool_whichever_stream_it_uses() {
    for redirection in ["", ">&2"] {
        let host = Host::new(redirection);
        for (classpath, java_home, expected) in [
            ("patched:libs/*:", "jdk", "reason of jdk/bin/java"),
            ("patched:4.4.0", "jdk", "reason of bin/mvn"),
            ("libs/kafka.jar", "patched", "JAVA_HOME"),
        ] {
            for command in commands(classpath) {
                let error = host.run(command, java_home);
                assert!(error.contains(expected), "{classpath}: {error}");
            }
        }
    }
}

#[test]
fn an_entry_that_java_would_ignore_is_rejected() {
    let host = Host::new("");
    fs::write(host.0.path().join("patched/Patch.class"), "").unwrap();
    for entry in [
        "pached",
        "patched/*",
        "patched*",
        "libs/*.jar",
        "missing/*",
        "*",
        "",
    ] {
        for command in commands(&format!("{entry}:libs/*")) {
            let error = host.run(command, "jdk");
            assert!(error.contains(&format!("entry `{entry}`")), "{error}");
        }
    }
}
