//! Parses the output of `strace -f -y`.
//!
//! strace logs each entry and return before it resumes the thread, so line numbers respect happens-before.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// The calls to trace. `?` marks those that some architectures lack.
pub(super) const SYSCALLS: &str = "recvfrom,sendto,sendmsg,write,writev,pwrite64,pwritev,fsync,fdatasync,syncfs,\
    openat,?mkdir,mkdirat,?rename,?renameat,renameat2,?unlink,unlinkat";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Receive,
    Send,
    Write,
    Fsync,
    Syncfs,
    Create,
    Rename { from: PathBuf },
    Unlink,
}

#[derive(Debug)]
pub(super) struct Call {
    pub kind: Kind,
    /// The file, directory or `socket:[INODE]`. For a rename, the new name.
    pub path: PathBuf,
    /// As strace prints them, buffers included.
    pub arguments: String,
    pub succeeded: bool,
    /// The line at which the call was entered.
    pub entered: usize,
    /// The line at which it returned.
    pub returned: usize,
}

/// System calls in the order in which they returned.
pub(super) struct Trace(Vec<Call>);

impl Trace {
    pub(super) fn parse(text: &str) -> Self {
        let mut unfinished = HashMap::new();
        let mut calls = Vec::new();
        for (number, line) in text.lines().enumerate() {
            let (thread, line) = line.split_once(' ').expect("a thread ID");
            let line = line.trim_start();
            if let Some(head) = line.strip_suffix(" <unfinished ...>") {
                unfinished.insert(thread, (number, head));
            } else if line.starts_with("<... ") {
                let (_, tail) = line.split_once("resumed>").expect("a resumed call");
                let (entered, head) = unfinished.remove(thread).unwrap_or_default();
                calls.extend(Call::parse(&format!("{head}{tail}"), entered, number));
            } else {
                calls.extend(Call::parse(line, number, number));
            }
        }
        Self(calls)
    }

    /// The calls that succeeded.
    pub(super) fn calls(&self) -> impl Iterator<Item = &Call> {
        self.0.iter().filter(|it| it.succeeded)
    }

    /// The calls that failed.
    pub(super) fn failures(&self) -> impl Iterator<Item = &Call> {
        self.0.iter().filter(|it| !it.succeeded)
    }

    /// Whether a power loss at line `deadline` would preserve a write or a new directory entry.
    ///
    /// Only the first fsync after the change counts: once that has failed, a later success proves nothing.
    pub(super) fn is_durable(&self, change: &Call, deadline: usize) -> bool {
        let target = match change.kind {
            Kind::Write => &change.path,
            _ => change.path.parent().expect("an absolute path"),
        };
        let mut later = self.0.iter().filter(|it| it.entered > change.returned);
        later
            .find(|it| it.kind == Kind::Syncfs || (it.kind == Kind::Fsync && it.path == target))
            .is_some_and(|sync| sync.succeeded && sync.returned < deadline)
    }
}

impl Call {
    fn parse(line: &str, entered: usize, returned: usize) -> Option<Self> {
        let (name, rest) = line.split_once('(')?;
        let (arguments, result) = rest.rsplit_once(" = ")?;
        let descriptor = arguments.split(['<', '>']).nth(1);
        let is_socket = descriptor.is_some_and(|it| it.starts_with("socket:"));
        let mut strings = arguments.split('"').skip(1).step_by(2);
        let (kind, path) = match name {
            "recvfrom" => (Kind::Receive, descriptor?),
            "sendto" | "sendmsg" | "write" | "writev" if is_socket => (Kind::Send, descriptor?),
            "write" | "writev" | "pwrite64" | "pwritev" => (Kind::Write, descriptor?),
            "fsync" | "fdatasync" => (Kind::Fsync, descriptor?),
            "syncfs" => (Kind::Syncfs, descriptor?),
            "openat" if arguments.contains("O_CREAT") => (Kind::Create, strings.next()?),
            "mkdir" | "mkdirat" => (Kind::Create, strings.next()?),
            "rename" | "renameat" | "renameat2" => {
                let from = strings.next()?.into();
                (Kind::Rename { from }, strings.next()?)
            }
            "unlink" | "unlinkat" => (Kind::Unlink, strings.next()?),
            _ => return None,
        };
        Some(Self {
            kind,
            path: path.into(),
            arguments: arguments.to_owned(),
            succeeded: result.starts_with(|it: char| it.is_ascii_digit()),
            entered,
            returned,
        })
    }

    /// Whether the call adds a directory entry.
    pub(super) fn links(&self) -> bool {
        matches!(self.kind, Kind::Create | Kind::Rename { .. })
    }

    /// Whether the call publishes a checkpoint.
    pub(super) fn is_checkpoint(&self) -> bool {
        self.links() && self.path.ends_with("checkpoint")
    }

    /// The directory entry that the call removes.
    pub(super) fn unlinked(&self) -> Option<&Path> {
        match &self.kind {
            Kind::Rename { from } => Some(from),
            Kind::Unlink => Some(&self.path),
            _ => None,
        }
    }
}

#[test]
fn an_fsync_covers_only_writes_that_returned_before_it_was_entered() {
    let trace = Trace::parse(
        "1 pwrite64(3</d/f>, \"a\", 1, 0) = 1\n\
         2 fdatasync(3</d/f> <unfinished ...>\n\
         1 pwrite64(3</d/f>, \"b\", 1, 1) = 1\n\
         2 <... fdatasync resumed>) = 0\n\
         2 fdatasync(3</d/f>) = -1 EIO (Input/output error)\n\
         2 fdatasync(3</d/f>) = 0\n",
    );
    assert!(!trace.is_durable(&trace.0[0], 2));
    assert!(trace.is_durable(&trace.0[0], 4));
    assert!(!trace.is_durable(&trace.0[1], usize::MAX));
}
