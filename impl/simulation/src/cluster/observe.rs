//! Reports elections, proposals and commits to the checks, and to the faults that wait for them.

use fencepost_broker::cluster::Input;
use fencepost_cluster::{self as engine, Status};
use fencepost_storage::{Entry, Metadata};

use super::nodes::Nodes;
use super::plan::Trigger;
use super::process::Turn;
use crate::history::{Kind, What};
use crate::topology::CONTROLLER;

impl Nodes {
    /// Watches what the member and the engine send each other.
    pub(super) fn observe(&mut self, node: i32, turn: &Turn) {
        let trigger = match turn {
            Turn::Engine(engine::Input::Propose { group, .. }) => {
                if let Some(group) = group {
                    self.triggers.extend(
                        group
                            .entries()
                            .iter()
                            .find_map(entry_trigger)
                            .map(|it| (it, node)),
                    );
                }
                group.is_some().then_some(Trigger::Proposal)
            }
            Turn::Member(Input::Engine(event)) => self.observe_engine(node, event),
            _ => None,
        };
        self.triggers.extend(trigger.map(|it| (it, node)));
        if let Some(process) = &mut self.machines[node as usize - 1].process {
            process.report(turn, &mut self.shared.borrow_mut());
        }
    }

    fn observe_engine(&mut self, node: i32, event: &engine::Event) -> Option<Trigger> {
        let shard = self.shard_of(node);
        match event {
            engine::Event::Elected(term, state) => {
                self.record(node, &format!("leads term {term}"));
                // A paused leader may finish loading after its successor. A history has one sequence of leader epochs.
                if shard == CONTROLLER && *term > self.leaders().newest(shard).0 {
                    let leader_epoch = state.recovered.leader_epoch.get();
                    self.shared
                        .borrow_mut()
                        .record(None, Kind::Info, What::Start { leader_epoch });
                }
                self.machine(node).durable_term = self.machine(node).durable_term.max(*term);
                self.outcome.replication.elections += 1;
                Some(Trigger::Elected)
            }
            engine::Event::Committed => self
                .machine(node)
                .process
                .as_ref()?
                .proposed
                .map(|_| Trigger::Commit),
            engine::Event::Installed(_) => {
                self.record(node, "installs a snapshot");
                self.outcome.replication.snapshots_installed += 1;
                Some(Trigger::SnapshotInstalled)
            }
            engine::Event::Completed(number, result) => {
                let change = self.operators[shard].completed(*number, result)?;
                self.record(node, &change);
                self.outcome.replication.membership_changes += 1;
                None
            }
            engine::Event::Deposed => Some(Trigger::Deposed),
            engine::Event::Status(status) => self.observe_status(node, status),
            engine::Event::Applied(_)
            | engine::Event::Received(..)
            | engine::Event::FromShard(..) => None,
        }
    }

    fn observe_status(&mut self, node: i32, status: &Status) -> Option<Trigger> {
        let machine = self.machine(node);
        machine.reported_term = status.term;
        let (durable, before) = (
            machine.durable_term,
            std::mem::replace(&mut machine.status, status.clone()),
        );
        if status.term < durable {
            self.leaders().violate(
                "vote-lost",
                format!(
                    "node {node} is in term {} after fsyncing its vote in term {durable}",
                    status.term
                ),
            );
        }
        let members =
            |status: &Status| Vec::from_iter(status.replicas.iter().map(|it| (it.id, it.is_voter)));
        if status.term > before.term {
            Some(Trigger::NewTerm)
        } else {
            // One change takes up to three entries, on each node.
            (members(status) != members(&before) && self.random.chance(30))
                .then_some(Trigger::MembershipChange)
        }
    }
}

fn entry_trigger(entry: &Entry) -> Option<Trigger> {
    match entry {
        Entry::Batch { batch, .. } => batch.header().is_control.then_some(Trigger::MarkerProposal),
        Entry::Metadata(Metadata::TopicCreated { .. } | Metadata::TopicDeleted { .. }) => {
            Some(Trigger::TopicProposal)
        }
        Entry::Metadata(_) => None,
    }
}
