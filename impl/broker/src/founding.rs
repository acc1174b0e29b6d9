//! Decides whether a broker starts alone or as a cluster member, and initialises an empty directory from Kafka's quorum settings.

use std::io;
use std::path::Path;
use std::sync::Arc;

use fencepost_storage::replica::{self, MEMBER};
use fencepost_storage::{Disk, RealDisk};
use tracing::{info, warn};

use crate::settings::Settings;

pub(crate) fn is_member(directory: &Path) -> bool {
    directory.join(MEMBER).exists()
}

/// Whether the broker is a member, or becomes one when it starts. This changes no file.
pub(crate) fn will_be_member(settings: &Settings) -> bool {
    let directory = settings.data_dir.as_deref();
    directory.is_some_and(is_member)
        || (settings.quorum.lists_several_nodes().is_some()
            && !directory.is_some_and(replica::holds_single_node))
}

/// Returns whether the broker is a member.
pub(crate) fn prepare(settings: &Settings) -> io::Result<bool> {
    let directory = settings.data_dir.as_deref();
    if directory.is_some_and(is_member) {
        return Ok(true);
    }
    match settings.quorum.lists_several_nodes() {
        Some(key) if will_be_member(settings) => {
            let directory = directory.ok_or_else(|| {
                io::Error::other(format!(
                    "{key} lists several nodes, and a cluster member cannot run in memory"
                ))
            })?;
            return found(settings, directory).map(|()| true);
        }
        _ if settings.cluster.needs_member() => {
            return Err(io::Error::other(
                "the data directory belongs to no cluster; run `fencepost cluster init`",
            ));
        }
        Some(key) => warn!(
            "THIS BROKER IS NOT PART OF A CLUSTER, although {key} lists several nodes: its data directory is a single broker's, and \
             nothing is replicated. To keep its data, run `fencepost cluster init` on it with itself as the only voter, then add the \
             other nodes with `fencepost cluster add`. Otherwise start all nodes on empty directories"
        ),
        None if settings.quorum.has_separate_controller() => warn!(
            "THIS BROKER IS NOT PART OF A CLUSTER: controller.quorum.voters names a separate controller, which is not used. If there \
             are other brokers, list the brokers themselves as voters, and start them on empty directories"
        ),
        None => {}
    }
    Ok(false)
}

fn found(settings: &Settings, directory: &Path) -> io::Result<()> {
    let founder = settings.quorum.founder().map_err(io::Error::other)?;
    let disk = RealDisk::new(directory).map_err(|error| {
        io::Error::new(error.kind(), format!("{}: {error}", directory.display()))
    })?;
    let disk: Arc<dyn Disk> = Arc::new(disk);
    fencepost_cluster::init(
        &disk,
        &founder.cluster,
        founder.node,
        &founder.voters,
        false,
    )?;
    info!(
        cluster = founder.cluster,
        node = founder.node,
        "initialised the data directory from controller.quorum.voters; the cluster forms once all voters run"
    );
    Ok(())
}
