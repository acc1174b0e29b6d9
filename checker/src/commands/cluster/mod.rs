//! `fencepost cluster`: founds a replicated cluster, and shows or changes its members.

mod caveats;
pub(super) mod corruption;

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use fencepost_cluster::Identity;
use fencepost_storage::backup::DryRun;
use fencepost_storage::replica::{self, Contents};
use fencepost_storage::{Disk, PartitionId, RealDisk};
use itertools::Itertools;
use serde_json::{Value, json};

use crate::args::{Cluster, ClusterAccess, ClusterInit, ClusterRecover};
use crate::{bootstrap, failure};
use fencepost_admin::cluster::{Admin, Status, StoredTopic, preview};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{print_json, print_report, print_result};
use fencepost_model::progress;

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
        } => admin(access)?.add(*node, address, *shard, |notices| match notices {
            [] => progress::note(&format!("node {node} is catching up")),
            _ => progress::note(&notices.join("; ")),
        }),
        Cluster::Remove { node, access } => admin(access)?.remove(*node),
        Cluster::TransferLeader {
            node,
            shard,
            access,
        } => admin(access)?.transfer_leader(*node, *shard),
        Cluster::Balance { access } => admin(access)?
            .balance(|shard, node| progress::note(&format!("node {node} now leads shard {shard}"))),
    };
    let status = status.map_err(failure::of)?;
    // A change to one shard has succeeded even if another is down.
    let is_ok = match args {
        Cluster::Status { .. } => status.is_healthy(),
        Cluster::Balance { .. } => status.has_leaders(),
        _ => true,
    };
    print_report(json, is_ok, &status, Status::to_string)
}

fn await_voters(access: &ClusterAccess, timeout: Duration, json: bool) -> Result<Exit, Failure> {
    match admin(access)?.await_voters(timeout) {
        Ok((is_done, status)) => {
            if !is_done {
                progress::note(&format!(
                    "not every voter has responded and caught up within {timeout:?}, or a warning remains"
                ));
            }
            print_report(json, is_done, &status, Status::to_string)
        }
        Err(fencepost_admin::Error::Unreachable(reason)) => {
            progress::note(&format!(
                "no member has responded within {timeout:?}: {reason}"
            ));
            if json {
                let status = json!({ "leader": null, "members": [], "shards": [] });
                print_json(false, &status)?;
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
    let disk = RealDisk::new(directory).map_err(|error| Failure::in_file(directory, error))?;
    Ok(Arc::new(disk))
}

pub(super) fn init(args: &ClusterInit) -> Result<Identity, Failure> {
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
    .map_err(Failure::usage)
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
    let mut fields = json!({});
    let text = describe_identity(&args.data_dir, &identity, &mut fields);
    print_report(json, true, &fields, |_| format!("{text} {next}\n"))
}

fn recover(args: &ClusterRecover, json: bool) -> Result<Exit, Failure> {
    // Opening the directory would create it.
    if !args.data_dir.is_dir() {
        return Err(Failure::Usage(format!(
            "{} is not a directory",
            args.data_dir.display()
        )));
    }
    let unchanged: Arc<dyn Disk> =
        Arc::new(DryRun::new(Arc::new(RealDisk::read_only(&args.data_dir))));
    if replica::holds_single_node(&args.data_dir) {
        return salvage_single_broker(args, unchanged, json);
    }
    let (mut identity, last) = fencepost_cluster::inspect(&unchanged).map_err(Failure::usage)?;
    let (term, index) = (last.term, last.index);
    let mut text = format!("Its last entry has term {term} and index {index}. ");
    let mut fields = json!({ "last_term": term, "last_index": index });
    let mut exit = Exit::AsExpected;
    if !args.dry_run {
        check_owner(&args.data_dir)?;
    }
    if args.drop_corrupt_records {
        // A member that has dropped records must not be left without its recovery.
        let is_only_voter = |voters: &BTreeMap<_, _>| voters.keys().eq([&identity.id.node]);
        if !args.voters.as_ref().map_or(args.dry_run, is_only_voter) {
            return Err(Failure::Usage(format!(
                "--voters must name node {} alone",
                identity.id.node
            )));
        }
        let disk = if args.dry_run {
            unchanged.clone()
        } else {
            open(&args.data_dir)?
        };
        let dropped = fencepost_cluster::drop_corrupt_records(&disk)
            .map(corruption::named)
            .map_err(Failure::usage)?;
        text += "\n";
        text.extend(dropped.iter().map(corruption::Segment::describe_loss));
        fields["dropped_segments"] = json!(dropped);
        if args.dry_run && !dropped.is_empty() {
            exit = Exit::Finding;
        }
    }
    let contents = fencepost_cluster::contents(&unchanged).map_err(|error| {
        Failure::Usage(format!(
            "{error}. If there is none, --drop-corrupt-records gives up the unreadable records"
        ))
    })?;
    let caveats = caveats::of(identity.sharding.shard, &contents);
    corruption::check_internal_topics(&unchanged, &contents).map_err(Failure::usage)?;
    if let Some(voters) = args.voters.as_ref().filter(|_| !args.dry_run) {
        let disk = open(&args.data_dir)?;
        // An interruption must not leave a recovered copy with the original's ID.
        if let Some(cluster) = &args.cluster_id {
            fencepost_cluster::set_cluster_id(&disk, cluster).map_err(Failure::usage)?;
        }
        // The term and the producer IDs come from the clock's second, which no earlier recovery may share.
        std::thread::sleep(Duration::from_secs(1));
        identity =
            fencepost_cluster::recover(&disk, voters, SystemTime::now()).map_err(Failure::usage)?;
        text += "The node is now the only voter, and fences every producer that its transaction log has. Stop all clients before you start it with `fencepost serve`, and add the other nodes on empty directories.";
    } else {
        let corrupt = (args.verify && exit == Exit::AsExpected)
            .then(|| corruption::find(&unchanged, &contents, |_| true));
        let corrupt = corrupt.transpose().map_err(Failure::usage)?;
        let topics = stored_topics(contents);
        text += "Recover the directory with the highest term, and among those the highest index.\n";
        text += &describe_topics(&topics);
        fields["topics"] = json!(topics);
        if let Some(addresses) = &args.bootstrap {
            let endpoints = bootstrap::endpoints(addresses, &args.client)?;
            let preview =
                preview(endpoints, identity.sharding.shard, &topics).map_err(failure::of)?;
            text += &format!("\n{preview}");
            if identity.sharding.shard == fencepost_cluster::CONTROLLER {
                text += "ACLs, credentials, and broker and group configs would go back too. They were not compared.";
            }
            if !preview.is_conclusive() && exit == Exit::AsExpected {
                exit = Exit::Unreachable;
            }
            fields["preview"] = json!(preview);
        }
        if let Some(segments) = corrupt {
            text = format!("{}\n\n{}", text.trim_end(), corruption::describe(&segments));
            if !segments.is_empty() {
                exit = Exit::Finding;
            }
            fields["corrupt_segments"] = json!(segments);
        }
    }
    fields["caveats"] = json!(caveats);
    let text = format!(
        "{} {}\n\nWhat applies to a recovery of this directory:\n- {}\n",
        describe_identity(&args.data_dir, &identity, &mut fields),
        text.trim_end(),
        caveats.join("\n- ")
    );
    print_result(json, exit, &fields, |_| text)
}

/// A single broker has no quorum to recover, so it only gives up its unreadable records.
fn salvage_single_broker(
    args: &ClusterRecover,
    unchanged: Arc<dyn Disk>,
    json: bool,
) -> Result<Exit, Failure> {
    if !args.drop_corrupt_records {
        return Err(Failure::Usage(format!(
            "{} is not the data directory of a cluster member. A single broker needs no recovery, except with --drop-corrupt-records",
            args.data_dir.display()
        )));
    }
    let disk = match args.dry_run {
        true => unchanged,
        false => check_owner(&args.data_dir).and_then(|()| open(&args.data_dir))?,
    };
    let dropped = replica::drop_corrupt_records(disk.as_ref())
        .map(corruption::named)
        .map_err(Failure::usage)?;
    let is_ok = !args.dry_run || dropped.is_empty();
    let losses = dropped.iter().map(corruption::Segment::describe_loss);
    let mut text = String::from_iter(losses);
    if dropped.is_empty() {
        text += "No segment is missing or corrupt.\n";
    }
    print_report(json, is_ok, &json!({ "dropped_segments": dropped }), |_| {
        text
    })
}

/// The broker could not open the files that root creates.
fn check_owner(directory: &Path) -> Result<(), Failure> {
    let format = directory.join(replica::FORMAT);
    match format.metadata().map(|file| file.uid()) {
        Ok(owner @ 1..) if rustix::process::geteuid().is_root() => Err(Failure::Usage(format!(
            "{} belongs to user {owner}. Run this command as that user, for example with `sudo -u '#{owner}'`",
            directory.display()
        ))),
        Ok(_) | Err(_) => Ok(()),
    }
}

fn stored_topics(contents: Contents) -> Vec<StoredTopic> {
    let mut placements = fencepost_broker::cluster::placements(&contents.metadata_log);
    let topics = contents.metadata.topics.into_iter().map(|(id, topic)| {
        let mut stored = StoredTopic::default();
        for partition in 0..topic.partitions {
            let at = PartitionId {
                topic: id,
                partition,
            };
            if let Some(end) = contents.ends.get(&at) {
                stored.end_offsets.insert(partition, end.get());
                let epochs = contents.epochs.get(&at).into_iter().flatten();
                let epochs = epochs.map(|(epoch, start)| (epoch.get(), start.get()));
                stored.epochs.insert(partition, epochs.collect());
            }
        }
        stored.shards = placements.remove(&id).unwrap_or_default();
        (stored.name, stored.topic_id) = (topic.name, id.to_string());
        (stored.partitions, stored.config) = (topic.partitions, topic.config);
        stored
    });
    let mut topics = Vec::from_iter(topics);
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    topics
}

fn describe_topics(topics: &[StoredTopic]) -> String {
    let width = topics.iter().map(|it| it.name.len()).max().unwrap_or(0);
    let mut text = format!(
        "\n{:width$}  partitions  end offsets in this directory\n",
        "topic"
    );
    for topic in topics {
        let ends = topic.end_offsets.iter();
        let ends = ends.map(|(index, end)| format!("{index}:{end}")).join(" ");
        let line = format!("{:width$}  {:>10}  {ends}", topic.name, topic.partitions);
        text += &format!("{}\n", line.trim_end());
    }
    text
}

/// A sentence that says which member a directory is. It also adds that to the `fields` of a JSON report.
fn describe_identity(directory: &Path, identity: &Identity, fields: &mut Value) -> String {
    let (cluster, node, shard) = (&identity.cluster, identity.id.node, identity.sharding.shard);
    fields["cluster_id"] = json!(cluster);
    fields["node_id"] = json!(node);
    fields["shard"] = json!(shard);
    fields["directory_id"] = json!(identity.id.directory.to_string());
    fields["peer_address"] = json!(identity.address);
    let directory = directory.display();
    format!("{directory} is node {node} of cluster {cluster}, in shard {shard}.")
}
