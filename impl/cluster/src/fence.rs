//! The record that another shard has stopped this member. A supervisor would otherwise restart it until it is admitted.
//!
//! Its first line is the member's lineage and the rest is the reason, so a recovery ends it without removing it.

use std::io;

use fencepost_storage::replica::Directory;
use uuid::Uuid;

use crate::host::Host;

/// Records the reason, and then stops the node.
pub(crate) async fn stop(host: &Host, lineage: Option<Uuid>, reason: String) {
    let text = format!("{}\n{reason}", lineage.unwrap_or_default());
    if let Err(error) = host.with_store(move |store| store.fence(&text)).await {
        host.warn(format!("cannot record that this member is fenced: {error}"));
    }
    host.fail(error(&reason));
}

/// Fails if the directory was fenced in this lineage.
pub(crate) fn check(directory: &Directory, lineage: Option<Uuid>) -> io::Result<()> {
    let text = directory.fence()?.unwrap_or_default();
    match text.split_once('\n') {
        Some((fenced, reason)) if fenced.parse().ok() == lineage => Err(error(reason)),
        Some(_) | None => Ok(()),
    }
}

fn error(reason: &str) -> io::Error {
    let reason = reason.replace(char::is_control, " ");
    io::Error::other(format!(
        "another shard has fenced this member, because {reason}"
    ))
}
