//! `fencepost cluster`: founds a replicated cluster, and shows or changes its members.

use std::sync::Arc;

use fencepost_storage::{Disk, RealDisk};
use serde_json::json;

use crate::args::{Cluster, ClusterAccess, ClusterInit};
use crate::{bootstrap, failure};
use fencepost_admin::cluster::Admin;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_json, print_text};

pub(super) fn run(args: &Cluster, json: bool) -> Result<Exit, Failure> {
    let status = match args {
        Cluster::Init(args) => return report_init(args, json),
        Cluster::Status(access) => admin(access)?.status(),
        Cluster::Add {
            member: (node, address),
            access,
        } => admin(access)?.add(*node, address, || eprintln!("node {node} is catching up")),
        Cluster::Remove { node, access } => admin(access)?.remove(*node),
        Cluster::TransferLeader { node, access } => admin(access)?.transfer_leader(*node),
    };
    let status = status.map_err(failure::of)?;
    let has_leader = status.leader.is_some();
    match json {
        true => print_json(has_leader, &status)?,
        false => print_text(&status.to_string())?,
    }
    Ok(Exit::of_report(has_leader))
}

fn admin(access: &ClusterAccess) -> Result<Admin, Failure> {
    let endpoints = bootstrap::endpoints(&access.bootstrap, &access.client)?;
    Ok(Admin::new(endpoints, access.timeout))
}

pub(super) fn init(args: &ClusterInit) -> Result<fencepost_cluster::Identity, Failure> {
    let disk = RealDisk::new(&args.data_dir)
        .map_err(|error| Failure::Usage(format!("{}: {error}", args.data_dir.display())))?;
    let disk: Arc<dyn Disk> = Arc::new(disk);
    fencepost_cluster::init(
        &disk,
        &args.cluster_id,
        args.node_id,
        &args.voters,
        args.join,
    )
    .map_err(|error| Failure::Usage(error.to_string()))
}

fn report_init(args: &ClusterInit, json: bool) -> Result<Exit, Failure> {
    let identity = init(args)?;
    let (cluster, node, address) = (&identity.cluster, identity.id.node, &identity.address);
    let next = match args.join {
        true => format!(
            "Start it with `fencepost serve`, then run `fencepost cluster add {node}@{address}`."
        ),
        false => {
            "The cluster forms once every voter has been started with `fencepost serve`.".to_owned()
        }
    };
    match json {
        true => print_json(
            true,
            &json!({ "cluster_id": cluster, "node_id": node, "directory_id": identity.id.directory.to_string(), "peer_address": address }),
        )?,
        false => print_text(&format!(
            "{} is node {node} of cluster {cluster}. {next}\n",
            args.data_dir.display()
        ))?,
    }
    Ok(Exit::AsExpected)
}
