//! A broker process under strace, with a fresh data directory.

use std::io::{self, BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::rc::Rc;
use std::sync::mpsc;
use std::time::Duration;
use std::{env, fs, thread};

use tempfile::TempDir;

use super::trace::{SYSCALLS, Trace};

const EXIT_TIMEOUT: Duration = Duration::from_secs(300);

/// Whether strace works here. If not, reports the skip, or panics under `FENCEPOST_REQUIRE_ALL=1`.
pub(crate) fn has_strace() -> bool {
    let probe = Command::new("strace").arg("true").output();
    if probe.as_ref().is_ok_and(|it| it.status.success()) {
        return true;
    }
    let is_required = env::var_os("FENCEPOST_REQUIRE_ALL").is_some_and(|it| it == "1");
    assert!(!is_required, "strace cannot run here: {probe:?}");
    // Unlike `eprintln!`, this bypasses the test runner's capture.
    writeln!(
        io::stderr(),
        "SKIPPED: the system-call tests: install strace (Linux only) and allow ptrace"
    )
    .expect("stderr");
    false
}

pub(super) struct TracedBroker {
    pub address: SocketAddr,
    child: Child,
    directory: Rc<TempDir>,
    /// Delivers stderr once both the broker and strace have closed it. The trace is complete by then.
    log: mpsc::Receiver<io::Result<String>>,
}

pub(super) struct Exit {
    pub status: ExitStatus,
    pub log: String,
    pub trace: Trace,
}

impl TracedBroker {
    /// `command` must stop when its stdin closes. `inject` is an expression for strace's `--inject`.
    pub(super) fn start(command: &[&str], settings: &[&str], inject: &str) -> Self {
        // strace prints the paths of descriptors with symbolic links resolved.
        let parent = env::temp_dir()
            .canonicalize()
            .expect("a temporary directory");
        let directory = tempfile::tempdir_in(parent).expect("a temporary directory");
        Self::start_in(Rc::new(directory), command, settings, inject)
    }

    /// Kills the broker with SIGKILL and starts another on its data directory. Also returns the trace of the first.
    pub(super) fn crash_and_restart(mut self, command: &[&str], inject: &str) -> (Trace, Self) {
        self.child.kill().expect("the broker is running");
        let directory = Rc::clone(&self.directory);
        let trace = self.wait().expect("SIGKILL ends it").trace;
        (trace, Self::start_in(directory, command, &[], inject))
    }

    fn start_in(directory: Rc<TempDir>, command: &[&str], settings: &[&str], inject: &str) -> Self {
        let data = directory.path().join("new/data");
        let mut child = Command::new("strace")
            // -D makes the broker our direct child.
            .args(["-D", "-f", "-y", "-qq", "-s", "16384", "-o"])
            .arg(directory.path().join("trace"))
            .args(["-e", "signal=none", "-e", &format!("trace={SYSCALLS}")])
            .args(["-e", &format!("inject={inject}")])
            .args(command)
            .arg("--set=listeners=127.0.0.1:0")
            .arg("--set=log.retention.ms=-1")
            .arg("--set=offsets.topic.num.partitions=1")
            .arg("--set=transaction.state.log.num.partitions=1")
            .arg(format!("--set=log.dirs={}", data.display()))
            .args(settings.iter().map(|it| format!("--set={it}")))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("strace starts");
        let stderr = child.stderr.take().expect("a pipe");
        let (sender, log) = mpsc::channel();
        thread::spawn(move || sender.send(io::read_to_string(stderr)));
        let mut line = String::new();
        let mut stdout = BufReader::new(child.stdout.as_mut().expect("a pipe"));
        stdout.read_line(&mut line).expect("stdout is readable");
        let address = line.trim().strip_prefix("ready ");
        let address = address.unwrap_or_else(|| panic!("startup failed: {:?}", log.recv()));
        Self {
            address: address.parse().expect("an address"),
            child,
            directory,
            log,
        }
    }

    /// Requests a shutdown, which may fail.
    pub(super) fn try_stop(mut self) -> Result<Exit, String> {
        drop(self.child.stdin.take());
        self.wait()
    }

    /// Shuts the broker down cleanly.
    pub(super) fn stop(self) -> Trace {
        let exit = self.try_stop().expect("a clean shutdown");
        assert!(exit.status.success(), "{}", exit.log);
        exit.trace
    }

    /// Waits for the broker to exit on its own.
    pub(super) fn wait(mut self) -> Result<Exit, String> {
        let log = self.log.recv_timeout(EXIT_TIMEOUT);
        let log = log.map_err(|_| "the broker did not exit")?;
        let trace = fs::read_to_string(self.directory.path().join("trace"));
        Ok(Exit {
            status: self.child.wait().expect("an exit status"),
            log: log.expect("stderr is readable"),
            trace: Trace::parse(&trace.expect("strace wrote a trace")),
        })
    }
}

impl Drop for TracedBroker {
    fn drop(&mut self) {
        // The broker has usually exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
