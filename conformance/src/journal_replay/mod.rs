//! Replays paths of the journal and cluster models against the broker's node, commit gate and storage, on a simulated disk.
//!
//! A node cannot be copied, so this is a sample of complete paths rather than a search. The paths prefer transitions that
//! no earlier path took, and are the same in every run.

mod broker;
mod client;
mod cluster;
mod path;
mod replica;
mod walk;

use std::collections::HashMap;
use std::time::Instant;

use fencepost_spec::cluster::{Cluster, Entry as ClusterEntry};
use fencepost_spec::journal::Node;
use fencepost_spec::journal::catalogue::Entry;
use fencepost_spec::scenario::RuleSet;
use serde::Serialize;

use cluster::ClusterPath;
use path::Path;
use walk::{Walk, walk};

/// The result for one scenario under one rule set.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Replay {
    /// The scenario's name.
    pub scenario: &'static str,
    /// `tv1` or `tv2`.
    pub rules: &'static str,
    /// The paths replayed.
    pub paths: u64,
    /// The distinct model transitions on them.
    pub transitions: usize,
    /// The kills, power losses and elections on them.
    pub crashes: u64,
    /// Wall time.
    pub seconds: f64,
    /// The steps up to the first difference, and the difference.
    pub divergence: Option<String>,
}

/// Replays up to `paths` paths, stopping at the first difference.
pub fn replay(entry: &Entry, rules: RuleSet, paths: u64) -> Replay {
    let model = replayable(entry.node(rules, None));
    sample(entry.name, rules, paths, |seed| {
        Path::new(&model, seed, None)
    })
}

/// As [`replay`], for a scenario of the cluster model.
pub fn replay_cluster(entry: &ClusterEntry, rules: RuleSet, paths: u64) -> Replay {
    let mut model = Cluster::new(entry, rules, None);
    model.leader = replayable(model.leader);
    sample(entry.name, rules, paths, |seed| {
        ClusterPath::new(&model, seed)
    })
}

/// The node handles each request in one step, and responds even if the error is retriable or the client no longer waits.
fn replayable(mut model: Node) -> Node {
    model.scenario.stepwise = false;
    model.scenario.actors.prune = false;
    model.scenario.actors.blocking = false;
    Node::new(model.scenario, model.rules)
}

fn sample<W: Walk>(
    scenario: &'static str,
    rules: RuleSet,
    paths: u64,
    start: impl Fn(u64) -> Result<W, String>,
) -> Replay {
    let began = Instant::now();
    let mut replay = Replay {
        scenario,
        rules: rules.name(),
        ..Replay::default()
    };
    let mut visits = HashMap::new();
    while replay.paths < paths && replay.divergence.is_none() {
        let mut actions = Vec::new();
        replay.divergence = start(replay.paths)
            .and_then(|path| walk(path, replay.paths, &mut visits, &mut actions))
            .err()
            .map(|difference| {
                let lines = actions.iter().map(|action| format!("  {action}\n"));
                lines.chain([difference]).collect()
            });
        replay.paths += 1;
        replay.crashes += actions.iter().filter(|it| W::is_crash(it)).count() as u64;
    }
    replay.transitions = visits.len();
    replay.seconds = began.elapsed().as_secs_f64();
    replay
}
