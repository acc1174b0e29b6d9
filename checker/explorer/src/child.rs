//! Child processes that run a hidden command of this program, and never outlive their parent.

use std::process::{self, Stdio};
use std::{env, io, thread};
use tokio::process::Command;

/// In the parent, which must keep the child's stdin open. Dropping the child kills it.
pub(crate) fn command(name: &str) -> io::Result<Command> {
    let program = env::current_exe()?;
    let mut command = Command::new(&program);
    if let Some(folder) = program.parent() {
        // stateright's server serves pages from `ui` in its working directory, if that exists.
        command.current_dir(folder);
    }
    command
        .arg(name)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true);
    Ok(command)
}

/// In the child: exits at EOF on stdin, which also occurs if the parent is killed.
pub(crate) fn exit_with_parent() {
    thread::spawn(|| {
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        process::exit(0);
    });
}
