//! Replays the journal, cluster, shards and connections models against the broker's handlers, commit gate and storage, on a
//! simulated disk.
//!
//! A node cannot be copied, so the model is searched first, and a new node replays each of a set of paths that together take
//! every transition. The paths are the same in every run.

mod admission;
mod broker;
mod call;
mod client;
mod cluster;
mod compare;
mod connections;
mod graph;
mod log;
mod path;
mod replica;
mod request;
mod sample;
mod settings;
mod shard;
mod shards;
mod single_node;
mod software;

use std::collections::HashSet;
use std::fmt::Display;
use std::hash::Hash;
use std::time::Instant;

use fencepost_lockstep::{Deviation, enable_default_fixes};
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::cluster::{Cluster, Entry as ClusterEntry};
use fencepost_spec_models::connections::{Connections, Entry as ConnectionsEntry};
use fencepost_spec_models::journal::Node;
use fencepost_spec_models::journal::catalogue::Entry;
use fencepost_spec_models::shards::{Action as ShardsAction, Entry as ShardsEntry, Shards};
use serde::Serialize;
use stateright::Model;

pub use admission::{Admission, check_admission};
use cluster::ClusterPath;
use connections::ConnectionsPath;
use graph::{Graph, StepKind};
pub use path::Exclusion;
use path::{Replayer, Step};
use shards::ShardsPath;
use single_node::SingleNodePath;

/// The paths of each connections scenario in the default profile. They take every kind of step.
pub const CONNECTIONS_PATHS: u64 = 250;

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
    /// The distinct model states on them.
    pub model_states: usize,
    /// The model's reachable states.
    pub reachable_states: usize,
    /// The distinct model transitions on the paths.
    pub transitions: usize,
    /// The transitions between reachable states.
    pub reachable_transitions: usize,
    /// The distinct kinds of steps on the paths, for a model whose sample seeks them. Otherwise 0.
    #[serde(skip_serializing_if = "is_zero")]
    pub step_kinds: usize,
    /// The kinds of all transitions.
    #[serde(skip_serializing_if = "is_zero")]
    pub reachable_step_kinds: usize,
    /// The kills, power losses and elections on the paths.
    pub crashes: u64,
    /// The rules under which the model ran instead of the scenario's.
    pub deviations: Vec<Deviation>,
    /// What was not compared on some transitions.
    pub exclusions: Vec<Exclusion>,
    /// Wall time.
    pub seconds: f64,
    /// The steps up to the first difference, and the difference.
    pub divergence: Option<String>,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

impl Replay {
    /// Whether the broker agreed on every transition, and so in every state.
    pub fn is_complete(&self) -> bool {
        self.divergence.is_none() && self.transitions == self.reachable_transitions
    }

    fn count(&mut self, exclusion: Exclusion) {
        match self
            .exclusions
            .iter_mut()
            .find(|it| it.name == exclusion.name)
        {
            Some(known) => known.transitions += 1,
            None => self.exclusions.push(exclusion),
        }
    }
}

/// Replays every transition, or a sample if that takes more than `paths` paths. Stops at the first difference.
pub fn replay(entry: &Entry, rules: RuleSet, paths: u64) -> Replay {
    let mut model = entry.model(rules, None);
    let is_stepwise = std::mem::take(&mut model.scenario.stepwise);
    enable_default_fixes(&mut model.system.rules);
    let responding = responding(&model);
    let mut replay = run(&model, paths, |seed| SingleNodePath::new(&responding, seed));
    if is_stepwise {
        replay.deviations.insert(0, Deviation::RUN_TO_COMPLETION);
    }
    Replay {
        scenario: entry.name,
        rules: rules.name(),
        ..replay
    }
}

/// Replays paths through a scenario of the cluster model on the production code.
pub fn replay_cluster(entry: &ClusterEntry, rules: RuleSet, paths: u64) -> Replay {
    let mut model = Cluster::new(entry, rules, None);
    enable_default_fixes(&mut model.leader.system.rules);
    let responding = responding(&model.leader);
    Replay {
        scenario: entry.name,
        rules: rules.name(),
        ..run(&model, paths, |seed| ClusterPath::new(&responding, seed))
    }
}

/// Replays paths through a scenario of the shards model on the production code.
#[doc(hidden)]
pub fn replay_shards(entry: &ShardsEntry, rules: RuleSet, paths: u64) -> Replay {
    let mut model = Shards::new(entry, rules, None);
    enable_default_fixes(&mut model.system.rules);
    Replay {
        scenario: entry.name,
        rules: rules.name(),
        ..run(&model, paths, |seed| ShardsPath::new(&model, seed))
    }
}

/// Replays a scenario of the connections model through the handlers of a broker with default settings. If every transition
/// takes more than `max_paths` paths, the sample first covers each kind of step.
pub fn replay_connections(entry: &ConnectionsEntry, max_paths: u64) -> Replay {
    Replay {
        scenario: entry.name,
        ..replay_connections_model(&Connections::new(entry, None), max_paths)
    }
}

/// Replays the connections model, or one of its mutants.
#[doc(hidden)]
pub fn replay_connections_model(model: &Connections, max_paths: u64) -> Replay {
    let kind = |state: &_, action| connections::kind(model, state, action);
    Replay {
        rules: RuleSet::Tv1.name(),
        ..run_by_kind(model, kind, max_paths, |seed| {
            ConnectionsPath::new(model, seed)
        })
    }
}

/// Replays one path of the shards model or of a mutant. The error has the number of steps that agreed, and the difference.
#[doc(hidden)]
pub fn replay_shards_trace(
    model: &Shards,
    actions: &[ShardsAction],
) -> Result<(), (usize, String)> {
    let model = &mut model.clone();
    enable_default_fixes(&mut model.system.rules);
    let mut brokers = ShardsPath::new(model, 0).map_err(|it| (0, it))?;
    let mut state = model.initial();
    for (agreed, action) in actions.iter().enumerate() {
        let next = model.next_state(&state, *action);
        let next = next.ok_or_else(|| (agreed, format!("{action} is not enabled")))?;
        brokers
            .take(*action, Step::new(&state, &next, true))
            .map_err(|it| (agreed, it))?;
        state = next;
    }
    Ok(())
}

/// A copy of the node that responds even if the error is retriable or the client no longer waits, as the broker does.
fn responding(model: &Node) -> Node {
    let mut scenario = model.scenario.clone();
    scenario.actors.prune = false;
    scenario.actors.blocking = false;
    let mut responding = Node::new(scenario, model.rules.clone());
    responding.system.rules = model.system.rules.clone();
    responding
}

/// Replays a model that has the protocol's actors, with the broker's fixes.
fn run<M, R>(model: &M, max_paths: u64, start: impl Fn(u64) -> Result<R, String>) -> Replay
where
    M: Model<State: Hash, Action: Copy + Display>,
    R: Replayer<State = M::State, Action = M::Action>,
{
    Replay {
        deviations: Deviation::default_fixes().collect(),
        ..run_by_kind(model, |_, _| None, max_paths, start)
    }
}

fn run_by_kind<M, R>(
    model: &M,
    kind: impl Fn(&M::State, M::Action) -> StepKind,
    max_paths: u64,
    start: impl Fn(u64) -> Result<R, String>,
) -> Replay
where
    M: Model<State: Hash, Action: Copy + Display>,
    R: Replayer<State = M::State, Action = M::Action>,
{
    let began = Instant::now();
    let graph = Graph::of(model, kind);
    let mut is_compared = vec![false; graph.transitions.len()];
    let mut replay = Replay {
        reachable_states: graph.states(),
        reachable_transitions: graph.transitions.len(),
        reachable_step_kinds: HashSet::<_>::from_iter(graph.kinds.iter().flatten()).len(),
        ..Replay::default()
    };
    for path in sample::select(&graph, max_paths) {
        let mut actions = Vec::new();
        let result = start(replay.paths).and_then(|mut broker| {
            let mut state = model.init_states().remove(0);
            for transition in path {
                let action = graph.transitions[transition].0;
                let next = model.next_state(&state, action);
                let next = next.expect("the search has taken this action");
                actions.push(action);
                let is_new = !is_compared[transition];
                broker.take(action, Step::new(&state, &next, is_new))?;
                if let Some(exclusion) = broker.take_exclusion().filter(|_| is_new) {
                    replay.count(exclusion);
                }
                (state, is_compared[transition]) = (next, true);
            }
            Ok(())
        });
        replay.paths += 1;
        replay.crashes += actions.iter().filter(|it| R::is_crash(it)).count() as u64;
        if let Err(difference) = result {
            let lines = actions.iter().map(|action| format!("  {action}\n"));
            replay.divergence = Some(lines.chain([difference]).collect());
            break;
        }
    }
    let kinds = graph.kinds.iter().zip(&is_compared);
    let kinds = kinds.filter_map(|(kind, is_compared)| kind.filter(|_| *is_compared));
    replay.step_kinds = HashSet::<_>::from_iter(kinds).len();
    let mut is_reached = vec![false; graph.states()];
    is_reached[0] = replay.paths > 0;
    for ((_, target), is_compared) in graph.transitions.iter().zip(is_compared) {
        is_reached[*target] |= is_compared;
        replay.transitions += usize::from(is_compared);
    }
    replay.model_states = is_reached.into_iter().filter(|it| *it).count();
    replay.seconds = began.elapsed().as_secs_f64();
    replay
}
