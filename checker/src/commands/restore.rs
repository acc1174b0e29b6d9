//! `fencepost restore`.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use fencepost::types::Timestamp;
use fencepost_broker::backup::{self, Point, Verified, format_bytes};
use fencepost_broker::node::timestamp;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_report;
use fencepost_model::{numbers, progress, wrap};
use fencepost_storage::backup::{Target, is_ignorable};
use fencepost_storage::{Disk, METADATA_TOPIC_ID, PartitionId, RealDisk};
use itertools::Itertools;
use serde::Serialize;
use serde_json::json;

use super::backup::private_directory;
use super::cluster::corruption;
use crate::args::Restore;

/// Away from the usual ports, so that a drill can run beside the original.
const FIRST_CLIENT_PORT: u16 = 19092;
const FIRST_PEER_PORT: u16 = 19191;
/// Holds the data directories until all are complete.
const UNFINISHED: &str = "unfinished-restore";

/// A restored data directory.
#[derive(Serialize)]
struct Node {
    shard: u16,
    data_dir: String,
    /// `ID@HOST:PORT`, unless it is a single broker.
    member: Option<String>,
    command: String,
}

pub(super) fn run(args: &Restore, json: bool) -> Result<Exit, Failure> {
    if let Ok(false) = args.from.try_exists() {
        let from = args.from.display();
        return Err(Failure::Usage(format!("{from} does not exist")));
    }
    let from: Arc<dyn Disk> = Arc::new(RealDisk::read_only(&args.from));
    if args.list {
        return list(&from, json);
    }
    let mut backup = match verify(&from, args) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            let advice = "Replace these files from another copy of the backup. If there is none and the cluster still runs, move them away and take another backup. Otherwise choose an older generation with --list and --generation, or give up the unreadable records with --drop-corrupt-records.";
            let text = format!("This generation cannot be restored:\n{error}\n");
            let fields = json!({ "corruption": error.to_string() });
            return print_report(json, false, &fields, |_| text + &wrap::after("", advice));
        }
        verified => verified.map_err(Failure::usage)?,
    };
    let dropped = corruption::named(std::mem::take(&mut backup.dropped));
    let (now, topics) = (timestamp(SystemTime::now()), end_offsets(&backup));
    let mut text = String::from_iter(dropped.iter().map(corruption::Segment::describe_loss));
    let generation = backup.manifest.generation;
    text += &if dropped.is_empty() {
        format!("Generation {generation} is intact.\n")
    } else {
        format!("The rest of generation {generation} is intact.\n")
    };
    text += &describe(&backup.manifest.shards, &topics, now);
    let mut fields = json!({ "generation": generation, "shards": backup.manifest.shards, "end_offsets": topics, "dropped_segments": dropped });
    if let Some(to) = args.to.as_ref().filter(|_| !args.dry_run) {
        let is_single_broker = backup.manifest.is_single_broker();
        let (cluster, nodes) = restore(backup, to, &args.peers, now)?;
        text += "\nAdd your listener, security and other settings, and start:\n";
        text.extend(nodes.iter().map(|node| format!("  {}\n", node.command)));
        if !is_single_broker {
            let members = nodes.iter().flat_map(|node| &node.member).join(", ");
            text += &format!(
                "The new cluster ID is {cluster}.\nEach shard has one voter ({members}).\nAdd the others with `fencepost cluster add`.\n"
            );
            fields["cluster_id"] = json!(cluster);
        }
        fields["nodes"] = json!(nodes);
    }
    let is_finding = args.dry_run && !dropped.is_empty();
    print_report(json, !is_finding, &fields, |_| text)
}

/// Waits while a backup writes to the directory.
fn verify(from: &Arc<dyn Disk>, args: &Restore) -> io::Result<Verified> {
    let mut has_waited = false;
    loop {
        match backup::verify(from, args.generation, args.drop_corrupt_records) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            result => return result,
        }
        if !has_waited {
            progress::note(&format!("warning: {}", backup::lock_notice(from.as_ref())));
            has_waited = true;
        }
        std::thread::sleep(backup::LOCK_POLL);
    }
}

fn list(from: &Arc<dyn Disk>, json: bool) -> Result<Exit, Failure> {
    let catalog = backup::list(from).map_err(Failure::usage)?;
    let corrupt = Vec::from_iter(catalog.corrupt.values().map(ToString::to_string));
    let mut text = format!("generation  {:19}  {:>14}\n", "time (UTC)", "size");
    for generation in &catalog.generations {
        let size = format_bytes(generation.total_bytes);
        let time = utc(generation.unix_ms);
        text += &format!("{:>10}  {time:19}  {size:>14}\n", generation.number);
    }
    text.extend(corrupt.iter().map(|error| format!("{error}\n")));
    let fields = json!({ "generations": catalog.generations, "corrupt_manifests": corrupt });
    print_report(json, corrupt.is_empty(), &fields, |_| text)
}

fn utc(unix_ms: i64) -> String {
    numbers::utc(unix_ms).map_or(format!("{unix_ms} ms"), |it| it.replace(" UTC", ""))
}

fn restore(
    backup: Verified,
    to: &Path,
    peers: &[String],
    now: Timestamp,
) -> Result<(String, Vec<Node>), Failure> {
    let shards = backup.manifest.shards.clone();
    let peers = match peers {
        [] => shards
            .iter()
            .map(|point| format!("127.0.0.1:{}", FIRST_PEER_PORT + point.shard))
            .collect(),
        _ if backup.manifest.is_single_broker() => {
            return Err(Failure::Usage("a single broker has no --peers".to_owned()));
        }
        _ if peers.len() == shards.len() && peers.iter().all_unique() => peers.to_vec(),
        _ => {
            return Err(Failure::Usage(format!(
                "--peers needs a different address for each shard, and the backup has {}",
                shards.len()
            )));
        }
    };
    let failed =
        |error: io::Error| Failure::Usage(format!("restoring into {}: {error}", to.display()));
    let root = Target::new(&private_directory(to, RealDisk::new)?);
    let mut names = root.list("").map_err(failed)?.into_iter();
    if let Some(name) = names.find(|name| !is_ignorable(name) && name != UNFINISHED) {
        let to = to.display();
        return Err(Failure::Usage(format!(
            "{to} is not empty: it has {name:?}"
        )));
    }
    root.remove_dir(UNFINISHED).map_err(failed)?;
    let name = |point: &Point| format!("shard-{}", point.shard);
    let staged = |point| to.join(UNFINISHED).join(name(point));
    let targets = shards.iter().zip(&peers).map(|(point, peer)| {
        private_directory(&staged(point), RealDisk::new).map(|disk| (disk, peer.clone()))
    });
    let cluster =
        backup::restore(backup, &targets.collect::<Result<Vec<_>, _>>()?, now).map_err(failed)?;
    for point in &shards {
        let from = staged(point);
        std::fs::rename(&from, to.join(name(point))).map_err(|error| {
            Failure::Usage(format!("cannot rename {}: {error}", from.display()))
        })?;
    }
    root.remove_dir(UNFINISHED)
        .and_then(|()| root.sync_dir(""))
        .map_err(failed)?;
    let nodes = shards
        .iter()
        .zip(&peers)
        .map(|(point, peer)| node(point, &to.join(name(point)), peer));
    Ok((cluster, nodes.collect()))
}

fn node(point: &Point, directory: &Path, peer: &str) -> Node {
    let member = point.voters.first().map(|id| format!("{id}@{peer}"));
    let data_dir = directory.display().to_string();
    let listen = format!("127.0.0.1:{}", FIRST_CLIENT_PORT + point.shard);
    let own = member.as_ref().map(|_| format!("cluster.listen={peer}"));
    let mut options = vec![("--data-dir", &data_dir), ("--listen", &listen)];
    options.extend(own.iter().chain(&point.settings).map(|it| ("--set", it)));
    let mut command = "fencepost serve".to_owned();
    for (option, value) in options {
        command += &format!(" {option} {}", shlex::try_quote(value).unwrap_or_default());
    }
    Node {
        shard: point.shard,
        data_dir,
        member,
        command,
    }
}

/// Of each topic's partitions. The controller's metadata is the newest.
fn end_offsets(backup: &Verified) -> BTreeMap<&str, Vec<i64>> {
    let mut topics = BTreeMap::new();
    for (&id, topic) in &backup.contents[0].metadata.topics {
        let end = |partition| {
            let at = PartitionId {
                topic: id,
                partition,
            };
            let ends = backup.contents.iter().filter_map(|it| it.ends.get(&at));
            ends.max().map_or(0, |end| end.get())
        };
        if id != METADATA_TOPIC_ID {
            topics.insert(&*topic.name, (0..topic.partitions).map(end).collect());
        }
    }
    topics
}

fn describe(shards: &[Point], topics: &BTreeMap<&str, Vec<i64>>, now: Timestamp) -> String {
    let minutes = now.millis_since(Timestamp::from_millis(shards[0].unix_ms)) / 60_000;
    let when = if minutes < 0 {
        "ahead of this machine's clock"
    } else {
        "ago"
    };
    let minutes = minutes.abs();
    let mut text = format!(
        "It was taken from cluster {}, {} h {} min {when}.\nRecords and group offsets have not aged since then.\n",
        shards[0].cluster_id.escape_debug(),
        minutes / 60,
        minutes % 60
    );
    let width = topics.keys().map(|name| name.len()).max().unwrap_or(0);
    text += &format!("\n{:width$}  partitions  sum of end offsets\n", "topic");
    for (name, ends) in topics {
        let sum: i64 = ends.iter().sum();
        text += &format!("{name:width$}  {:>10}  {sum:>18}\n", ends.len());
    }
    let two_phase = Vec::from_iter(shards.iter().flat_map(|point| &point.two_phase));
    if !two_phase.is_empty() {
        text += "\nThese two-phase transactions stay open. Commit one only if it was prepared before\nthe backup, because it may otherwise lack records:\n";
        text.extend(two_phase.iter().map(|id| format!("  {id:?}\n")));
    }
    text
}
