//! A child process that writes its output to files and is killed when dropped.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

pub(crate) struct Process {
    command: Command,
    child: Child,
    stdout: PathBuf,
    stderr: PathBuf,
}

impl Process {
    /// Runs `command` in `directory`, with its output in `NAME.out` and `NAME.err` there.
    pub(crate) fn start(mut command: Command, directory: &Path, name: &str) -> Self {
        let stdout = directory.join(format!("{name}.out"));
        let stderr = directory.join(format!("{name}.err"));
        command
            .current_dir(directory)
            // A killed JVM leaves its unpacked native libraries behind.
            .env(
                "JDK_JAVA_OPTIONS",
                format!("\"-Djava.io.tmpdir={}\"", directory.display()),
            )
            .stdin(Stdio::null())
            .stdout(File::create(&stdout).expect("the directory is writable"))
            .stderr(File::create(&stderr).expect("the directory is writable"));
        let child = command.spawn().expect("the program starts");
        Self {
            command,
            child,
            stdout,
            stderr,
        }
    }

    /// Sends SIGKILL and waits for the exit.
    pub(crate) fn kill(&mut self) {
        // Both fail only if the process is gone already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Starts a process that has exited again. Its output is appended.
    pub(crate) fn restart(&mut self) {
        self.child = self.command.spawn().expect("the program starts");
    }

    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("the child's status")
    }

    /// The complete lines printed so far.
    pub(crate) fn stdout(&self) -> String {
        let mut text = fs::read_to_string(&self.stdout).expect("the output is UTF-8");
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        text
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let log = fs::read_to_string(&self.stderr).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            let tail = lines[lines.len().saturating_sub(20)..].join("\n");
            eprintln!("--- the end of {}\n{tail}", self.stderr.display());
        }
    }
}
