//! The next-state relation.

use super::Replicas;
use super::action::{Action, Event, Topic};
use super::state::State;
use super::txn_log::TxnLog;
use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use fencepost_spec::system;
use fencepost_spec::types::{BrokerId, PartitionIndex, TransactionalId};

impl Replicas {
    /// The actions that may be enabled, in a fixed order.
    pub(super) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let steps = self.system.candidates_of_actors(&state.world.world);
        actions.extend(steps.into_iter().map(Action::Step));
        let topic = self.scenario.topic;
        let add = |number, event| {
            if state.faults.after(event).is_some() {
                actions.push(Action::Replica(topic, number, event));
            }
        };
        match topic {
            Topic::Data => state
                .data
                .events(&state.world.partitions[0], &self.rules, add),
            Topic::TransactionState => state.txn.events(&state.txn_leader, &self.rules, add),
        }
    }

    /// Overwrites `next` with the successor by one of the state's actions, and sets `cell` to the decision-table cell that
    /// the step took. Returns whether the action was enabled.
    pub fn take_into(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        let is_enabled = match *action {
            Action::Step(step) => {
                let is_enabled =
                    self.system
                        .take_noting(&state.world, &step, &mut next.world, cell);
                if is_enabled {
                    next.copy_replicas(state);
                    self.replicate(state, step, next);
                }
                is_enabled
            }
            Action::Replica(topic, number, event) => {
                next.clone_from(state);
                self.replica_step(state, topic, (number, event), next)
                    .is_some()
            }
        };
        if is_enabled {
            self.retain_exemptions(state, next);
        }
        is_enabled
    }

    /// Copies what a protocol step has committed to the members of the ISR.
    fn replicate(&self, state: &State, step: system::Action, next: &mut State) {
        let leader: &Partition = &next.world.partitions[0];
        if leader.high_watermark != state.world.partitions[0].high_watermark {
            next.data.replicate(leader, &self.rules);
        }
        if step == system::Action::CommitRecord && !state.txn.followers.is_empty() {
            let record = state.world.log.appended[0];
            next.txn_leader
                .append(record.transactional_id, record.value);
            next.txn.replicate(&next.txn_leader, &self.rules);
        }
    }

    fn replica_step(
        &self,
        state: &State,
        topic: Topic,
        step @ (_, event): (u8, Event),
        next: &mut State,
    ) -> Option<()> {
        next.faults = state.faults.after(event)?;
        let is_election = matches!(event, Event::Elect | Event::ElectUnclean);
        match topic {
            Topic::Data => {
                let mut leader = Partition::clone(&state.world.partitions[0]);
                next.data.apply(&mut leader, step, &self.rules)?;
                if is_election {
                    self.stop_leader(&mut next.world, system::Action::Restart(PartitionIndex(0)))?;
                }
                *next.world.partitions[0] = leader;
            }
            Topic::TransactionState => {
                next.txn.apply(&mut next.txn_leader, step, &self.rules)?;
                if is_election {
                    self.stop_leader(
                        &mut next.world,
                        system::Action::CrashCoordinator(BrokerId(0)),
                    )?;
                    let world = &mut *next.world;
                    for (id, committed) in (0..).zip(&mut world.log.committed) {
                        let loaded = next.txn_leader.latest(TransactionalId(id));
                        if reopens_transaction(*committed, loaded) {
                            world.ghost_violated |= Id::S12.bit();
                        }
                        *committed = loaded;
                    }
                }
            }
        }
        // S5's monitors would take the new leader's records for new appends.
        let monitored = Id::S10.bit() | Id::S12.bit();
        next.world.ghost_violated |= self
            .system
            .violated_between(&state.world.world, &next.world.world)
            & monitored;
        next.world.seal();
        // Only an election can expose what a follower has.
        if next.faults.elections == 0 && next.faults.unclean_elections == 0 {
            next.data.followers.clear();
            next.txn.followers.clear();
            next.txn_leader = TxnLog::EMPTY;
        }
        Some(())
    }

    /// Fails the requests that wait at the old leader, with the protocol model's own fault, outside its budget.
    fn stop_leader(&self, world: &mut system::State, stop: system::Action) -> Option<()> {
        let fault = stop.fault()?;
        *world.budgets = world.budgets.with(fault, world.budgets.left(fault) + 1);
        *world = self.system.take(world, &stop)?;
        Some(())
    }
}

/// S12: an election restores the Ongoing record of a transaction that has ended. As an append, that would be a valid transition.
fn reopens_transaction(
    before: Option<TransactionMetadata>,
    loaded: Option<TransactionMetadata>,
) -> bool {
    let open =
        |it: TransactionMetadata| (it.state == TransactionState::Ongoing).then_some(it.ghost);
    let restored = loaded.and_then(open);
    restored.is_some() && restored != before.and_then(open)
}
