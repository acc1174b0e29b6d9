//! Generates the shortest path to each cell by breadth-first search of the model. Paths that leave state behind or pause a broker
//! count as longer.

mod moves;
mod node;
mod request;

use std::collections::{BTreeMap, HashSet};

use fencepost_spec::coverage::Cell;
use fencepost_spec::rules::ProtocolRules;

use super::cell_id::cell_id;
use super::command::Command;
use node::Node;

/// Requests before the one that meets the cell.
const MAX_PREFIX: usize = 6;
/// The limit on search nodes.
const MAX_NODES: usize = 3_000;

/// How a cell is reached, the cell's own request last.
pub(super) type Paths = BTreeMap<String, Vec<Command>>;

/// The shortest path to each cell under `rules`.
pub(super) fn generate(rules: &ProtocolRules) -> Paths {
    let mut paths = Paths::new();
    let mut seen = HashSet::new();
    let mut level = vec![Node::start(rules)];
    let mut nodes = 0;
    for _ in 0..=MAX_PREFIX {
        let mut next = Vec::new();
        for node in level {
            nodes += 1;
            if nodes > MAX_NODES {
                return paths;
            }
            for probe in node.probes() {
                if let Some((_, cell)) = node.take(&probe) {
                    keep(&mut paths, &cell, &node.path, &probe);
                }
            }
            for step in node.steps() {
                let Some((after, _)) = node.take(&step) else {
                    continue;
                };
                if seen.insert(after.fingerprint()) {
                    next.push(after);
                }
            }
        }
        level = next;
    }
    paths
}

fn keep(paths: &mut Paths, cell: &Cell, path: &[Command], probe: &[Command]) {
    let full_path = [path, probe].concat();
    let cost = |full_path: &[Command]| (super::trouble(full_path), full_path.len());
    let known = paths
        .entry(cell_id(cell))
        .or_insert_with(|| full_path.clone());
    if cost(&full_path) < cost(known) {
        *known = full_path;
    }
}

/// The cell that a path's last request reaches; `None` if the model rejects the path.
pub(super) fn met(rules: &ProtocolRules, full_path: &[Command]) -> Option<String> {
    let mut node = Node::start(rules);
    let mut batched = Vec::new();
    let mut cell = None;
    for command in full_path {
        batched.push(*command);
        let alone = !matches!(
            command,
            Command::HoldLog | Command::Unanswered | Command::Elsewhere
        );
        if alone {
            let (after, met) = node.take(&batched)?;
            node = after;
            cell = Some(met);
            batched.clear();
        }
    }
    cell.map(|cell| cell_id(&cell))
}
