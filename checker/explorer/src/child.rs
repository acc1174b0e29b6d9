//! Child processes that run a hidden command of this program, and never outlive their parent.

use std::process::{self, ChildStdin, ChildStdout, Command, Stdio};
use std::{env, io, thread};

/// A running child. Dropping it kills the process.
pub(crate) struct Child {
    pub process: process::Child,
    /// The child exits when this is closed.
    pub stdin: ChildStdin,
}

impl Child {
    pub(crate) fn spawn(
        name: &str,
        arguments: &[String],
        stderr: Stdio,
    ) -> io::Result<(Self, ChildStdout)> {
        let mut process = Command::new(env::current_exe()?)
            .arg(name)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(stderr)
            .spawn()?;
        let stdin = process.stdin.take().expect("stdin is piped");
        let stdout = process.stdout.take().expect("stdout is piped");
        Ok((Self { process, stdin }, stdout))
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// In the child: exits at EOF on stdin, which also occurs if the parent is killed.
pub(crate) fn exit_with_parent() {
    thread::spawn(|| {
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        process::exit(0);
    });
}
