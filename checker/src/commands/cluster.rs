//! `fencepost cluster`: founds a replicated cluster, and shows or changes its members.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use fencepost_storage::{Disk, RealDisk};
use serde_json::json;

use crate::args::{Cluster, ClusterAccess, ClusterInit, ClusterRecover};
use crate::{bootstrap, failure};
use fencepost_admin::cluster::{Admin, Status};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_json, print_text};

pub(super) fn run(args: &Cluster, json: bool) -> Result<Exit, Failure> {
    let status = match args {
        Cluster::Init(args) => return report_init(args, json),
        Cluster::Recover(args) => return recover(args, json),
        Cluster::Status {
            wait: Some(timeout),
            access,
        } => return await_voters(access, *timeout, json),
        Cluster::Status { wait: None, access } => admin(access)?.status(),
        Cluster::Add {
            member: (node, address),
            shard,
            access,
        } => admin(access)?.add(*node, address, *shard, || {
            eprintln!("node {node} is catching up")
        }),
        Cluster::Remove { node, access } => admin(access)?.remove(*node),
        Cluster::TransferLeader {
            node,
            shard,
            access,
        } => admin(access)?.transfer_leader(*node, *shard),
        Cluster::Balance { access } => {
            admin(access)?.balance(|shard, node| eprintln!("node {node} now leads shard {shard}"))
        }
    };
    let status = status.map_err(failure::of)?;
    // A change to one shard has succeeded even if another is down.
    let covers_all_shards = matches!(args, Cluster::Status { .. } | Cluster::Balance { .. });
    report(!covers_all_shards || status.has_leaders(), &status, json)
}

fn report(is_ok: bool, status: &Status, json: bool) -> Result<Exit, Failure> {
    match json {
        true => print_json(is_ok, status)?,
        false => print_text(&status.to_string())?,
    }
    Ok(Exit::of_report(is_ok))
}

fn await_voters(access: &ClusterAccess, timeout: Duration, json: bool) -> Result<Exit, Failure> {
    match admin(access)?.await_voters(timeout) {
        Ok((is_done, status)) => {
            if !is_done {
                eprintln!("not every voter has responded and caught up within {timeout:?}");
            }
            report(is_done, &status, json)
        }
        Err(fencepost_admin::Error::Unreachable(reason)) => {
            eprintln!("no member has responded within {timeout:?}: {reason}");
            if json {
                print_json(
                    false,
                    &json!({ "leader": null, "members": [], "shards": [] }),
                )?;
            }
            Ok(Exit::of_report(false))
        }
        Err(error) => Err(failure::of(error)),
    }
}

fn admin(access: &ClusterAccess) -> Result<Admin, Failure> {
    let endpoints = bootstrap::endpoints(&access.bootstrap, &access.client)?;
    Ok(Admin::new(endpoints, access.timeout))
}

fn open(directory: &Path) -> Result<Arc<dyn Disk>, Failure> {
    let disk = RealDisk::new(directory)
        .map_err(|error| Failure::Usage(format!("{}: {error}", directory.display())))?;
    Ok(Arc::new(disk))
}

pub(super) fn init(args: &ClusterInit) -> Result<fencepost_cluster::Identity, Failure> {
    fencepost_cluster::init_shard(
        &open(&args.data_dir)?,
        &args.cluster_id,
        args.node_id,
        &args.voters,
        args.join,
        fencepost_cluster::Sharding {
            shard: args.shard,
            shards: args.shards,
            controllers: args.controllers.clone().unwrap_or_default(),
        },
    )
    .map_err(|error| Failure::Usage(error.to_string()))
}

fn report_init(args: &ClusterInit, json: bool) -> Result<Exit, Failure> {
    let identity = init(args)?;
    let (node, address) = (identity.id.node, &identity.address);
    let shard = match args.shard {
        0 => String::new(),
        shard => format!(" --shard {shard}"),
    };
    let next = match args.join {
        true => format!(
            "Start it with `fencepost serve`, then run `fencepost cluster add {node}@{address}{shard}`."
        ),
        false => {
            "The cluster forms once every voter has been started with `fencepost serve`.".to_owned()
        }
    };
    report_identity(&args.data_dir, &identity, &next, json.then(|| json!({})))
}

fn recover(args: &ClusterRecover, json: bool) -> Result<Exit, Failure> {
    // Opening the directory would create it.
    if !args.data_dir.is_dir() {
        return Err(Failure::Usage(format!(
            "{} is not a directory",
            args.data_dir.display()
        )));
    }
    let usage = |error: std::io::Error| Failure::Usage(error.to_string());
    let (identity, last) = fencepost_cluster::inspect(&open(&args.data_dir)?).map_err(usage)?;
    let (term, index) = (last.term, last.index);
    let (identity, next) = match args.voters.as_ref().filter(|_| !args.dry_run) {
        Some(voters) => (
            fencepost_cluster::recover(&open(&args.data_dir)?, voters, SystemTime::now())
                .map_err(usage)?,
            "It is now the only voter, and fences all transactional producers. Start it with `fencepost serve`, add the other nodes on empty directories, and restart all clients.",
        ),
        None => (
            identity,
            "Recover the directory with the highest term, and among those the highest index.",
        ),
    };
    let text = format!("Its last entry has term {term} and index {index}. {next}");
    let fields = json!({ "last_term": term, "last_index": index });
    report_identity(&args.data_dir, &identity, &text, json.then_some(fields))
}

/// `json` has further fields of a JSON report.
fn report_identity(
    directory: &Path,
    identity: &fencepost_cluster::Identity,
    next: &str,
    json: Option<serde_json::Value>,
) -> Result<Exit, Failure> {
    let (cluster, node, address) = (&identity.cluster, identity.id.node, &identity.address);
    match json {
        Some(mut fields) => {
            fields["cluster_id"] = json!(cluster);
            fields["node_id"] = json!(node);
            fields["shard"] = json!(identity.sharding.shard);
            fields["directory_id"] = json!(identity.id.directory.to_string());
            fields["peer_address"] = json!(address);
            print_json(true, &fields)?;
        }
        None => print_text(&format!(
            "{} is node {node} of cluster {cluster}, in shard {}. {next}\n",
            directory.display(),
            identity.sharding.shard
        ))?,
    }
    Ok(Exit::AsExpected)
}
