//! The names of a tree: as a process sees them, and as a power cut may leave them.

use std::collections::BTreeMap;

use crate::random::Random;

/// The target of a directory entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Node {
    Dir,
    File(usize),
}

/// Names that change together: each gets a node or loses it.
type Change = Vec<(String, Option<Node>)>;

#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    issued: BTreeMap<String, Node>,
    durable: BTreeMap<String, Node>,
    /// Each directory's changes since its last fsync, in order.
    pending: BTreeMap<String, Vec<Change>>,
}

pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

impl Names {
    pub(super) fn get(&self, path: &str) -> Option<Node> {
        self.issued.get(path).copied()
    }

    pub(super) fn has_dir(&self, path: &str) -> bool {
        path.is_empty() || self.get(path) == Some(Node::Dir)
    }

    pub(super) fn list(&self, dir: &str) -> Vec<String> {
        let name = |path: &String| path.rsplit('/').next().unwrap_or_default().to_string();
        let inside = self.descendants(dir).filter(|path| parent(path) == dir);
        inside.map(name).collect()
    }

    pub(super) fn below(&self, dir: &str) -> Vec<String> {
        self.descendants(dir).cloned().collect()
    }

    fn descendants(&self, dir: &str) -> impl Iterator<Item = &String> {
        let prefix = if dir.is_empty() {
            String::new()
        } else {
            format!("{dir}/")
        };
        let paths = self.issued.range(prefix.clone()..).map(|(path, _)| path);
        paths.take_while(move |path| path.starts_with(&prefix))
    }

    pub(super) fn files(&self) -> impl Iterator<Item = (&String, usize)> {
        self.issued.iter().filter_map(|(path, node)| match node {
            Node::File(file) => Some((path, *file)),
            Node::Dir => None,
        })
    }

    pub(super) fn change(&mut self, change: Change) {
        apply(&mut self.issued, &change);
        if let Some((path, _)) = change.first() {
            let dir = parent(path).to_string();
            self.pending.entry(dir).or_default().push(change);
        }
    }

    pub(super) fn sync(&mut self, dir: &str) {
        for change in self.pending.remove(dir).unwrap_or_default() {
            apply(&mut self.durable, &change);
        }
    }

    /// Simulates power loss: a prefix of each directory's pending changes survives. File systems preserve order within a
    /// directory, but not across directories.
    pub(super) fn lose_power(&mut self, random: &mut Random) {
        for changes in std::mem::take(&mut self.pending).into_values() {
            let kept = random.below(changes.len() as u64 + 1) as usize;
            for change in &changes[..kept] {
                apply(&mut self.durable, change);
            }
        }
        let all = self.durable.clone();
        self.durable.retain(|path, _| {
            let mut dir = parent(path);
            while !dir.is_empty() {
                if !all.contains_key(dir) {
                    return false;
                }
                dir = parent(dir);
            }
            true
        });
        self.issued.clone_from(&self.durable);
    }
}

fn apply(names: &mut BTreeMap<String, Node>, change: &Change) {
    for (path, node) in change {
        match node {
            Some(node) => names.insert(path.clone(), *node),
            None => names.remove(path),
        };
    }
}
