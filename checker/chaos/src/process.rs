//! A process tree that cannot outlive the test.

use std::io::{self, Read, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};

#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process_group, test_kill_process_group};

const MARK: &str = "FENCEPOST_PROCESS_TREE";

/// A process and its descendants. Dropping it kills them.
#[derive(Debug)]
pub(crate) struct ProcessTree {
    root: Child,
    watchdog: Child,
}

impl ProcessTree {
    pub(crate) fn spawn(command: &mut Command) -> io::Result<Self> {
        let id = format!("{}-{:x}", std::process::id(), fastrand::u64(..));
        // The watchdog comes first, so that the application is never without one.
        let mut watchdog = Command::new("/bin/sh");
        watchdog
            .args([
                "-c",
                include_str!("watchdog.sh"),
                "watchdog",
                &format!("{MARK}={id}"),
            ])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut watchdog = spawn_group(&mut watchdog)?;
        let root = spawn_group(command.env(MARK, id)).inspect_err(|_| drop(watchdog.wait()))?;
        let mut tree = Self { root, watchdog };
        tree.send(&tree.root.id().to_string())?;
        Ok(tree)
    }

    /// Returns once every process has been sent the signal with this name.
    pub(crate) fn signal(&mut self, name: &str) -> io::Result<()> {
        self.send(name)
    }

    fn send(&mut self, line: &str) -> io::Result<()> {
        let pipes = self
            .watchdog
            .stdin
            .as_mut()
            .zip(self.watchdog.stdout.as_mut());
        let (commands, acknowledgements) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
        writeln!(commands, "{line}")?;
        acknowledgements.read_exact(&mut [0])
    }

    pub(crate) fn group(&self) -> ProcessGroup {
        ProcessGroup(self.root.id())
    }

    pub(crate) fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        self.root.try_wait()
    }
}

impl Drop for ProcessTree {
    fn drop(&mut self) {
        // `wait` closes the watchdog's stdin. These calls fail only for a process that is gone.
        let _ = self.watchdog.wait();
        let _ = self.root.kill();
        let _ = self.root.wait();
    }
}

/// Lets a proxy's thread stop a process group, without the delay of a message to the run's thread.
#[derive(Debug, Default)]
pub(crate) struct Tripwire(Mutex<Option<ProcessGroup>>);

impl Tripwire {
    /// `None` disarms it. No group is stopped after that call has returned.
    pub(crate) fn set(&self, group: Option<ProcessGroup>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = group;
    }

    pub(crate) fn trip(&self) {
        let group = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        group.inspect(|it| it.stop());
    }
}

/// The process group of a [`ProcessTree`], for signals that must arrive at once, or only once.
///
/// A signal fails only if the group is gone.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProcessGroup(u32);

#[cfg(unix)]
impl ProcessGroup {
    pub(crate) fn terminate(self) {
        let _ = self.id().map(|it| kill_process_group(it, Signal::TERM));
    }

    pub(crate) fn stop(self) {
        let _ = self.id().map(|it| kill_process_group(it, Signal::STOP));
    }

    pub(crate) fn is_alive(self) -> bool {
        self.id()
            .is_some_and(|it| test_kill_process_group(it).is_ok())
    }

    pub(crate) fn id(self) -> Option<Pid> {
        Pid::from_raw(self.0.cast_signed())
    }
}

/// No process tree can be started on these systems.
#[cfg(not(unix))]
impl ProcessGroup {
    pub(crate) fn terminate(self) {}

    pub(crate) fn stop(self) {}

    pub(crate) fn is_alive(self) -> bool {
        self.0 != 0
    }
}

#[cfg(unix)]
fn spawn_group(command: &mut Command) -> io::Result<Child> {
    std::os::unix::process::CommandExt::process_group(command, 0).spawn()
}

#[cfg(not(unix))]
fn spawn_group(_: &mut Command) -> io::Result<Child> {
    Err(io::Error::other(
        "pausing an application needs Unix signals",
    ))
}
