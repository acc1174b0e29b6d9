//! The operator, who repeats each command until it succeeds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencepost_cluster::{Command, CommandError};

use super::machine::Machine;
use super::peers::address;

#[derive(Default)]
pub(super) struct Operator {
    /// The nodes whose current directory is not known to be a voter.
    missing: BTreeSet<i32>,
    pub removing: Option<i32>,
    pub preferred_leader: Option<i32>,
    sent: BTreeMap<u64, Command>,
}

impl Operator {
    pub(super) fn add(&mut self, node: i32) {
        self.missing.insert(node);
        // Earlier results say nothing about a new directory.
        self.sent.clear();
    }

    /// Whether every node is a voter, so that the cluster can afford to lose one.
    pub(super) fn has_all_voters(&self) -> bool {
        self.missing.is_empty() && self.removing.is_none()
    }

    /// The next command for the leader, to be sent under this number.
    pub(super) fn command(
        &mut self,
        number: u64,
        leader: i32,
        machines: &[Machine],
    ) -> Option<Command> {
        self.preferred_leader.take_if(|it| *it == leader);
        let mut running = machines
            .iter()
            .filter_map(|it| Some(it.process.as_ref()?.id));
        let command = match (
            self.removing,
            running.find(|it| self.missing.contains(&it.node)),
        ) {
            (Some(node), _) => Command::Remove {
                node,
                directory: None,
            },
            (None, Some(id)) => Command::Add {
                node: id.node,
                directory: Some(id.directory),
                address: address(id.node),
                timeout: Duration::from_secs(1),
                needs_shards: false,
            },
            (None, None) => Command::TransferLeadership(Some(self.preferred_leader?)),
        };
        self.sent.insert(number, command.clone());
        Some(command)
    }

    /// Returns the membership change that a result completes.
    pub(super) fn completed(
        &mut self,
        number: u64,
        result: &Result<(), CommandError>,
    ) -> Option<String> {
        match (self.sent.remove(&number)?, result) {
            (Command::Add { node, .. }, Ok(())) => self
                .missing
                .remove(&node)
                .then(|| format!("adds node {node}")),
            (Command::Remove { node, .. }, Ok(()) | Err(CommandError::NotFound(_))) => {
                self.removing = None;
                self.add(node);
                Some(format!("removes node {node}"))
            }
            (_, _) => None,
        }
    }
}
