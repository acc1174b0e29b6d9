//! The production side of a state of the replicas model.

use super::data::Followers;
use super::txn_log::TxnLogs;
use crate::actors::Production;
use crate::map::{Topics, with_ghosts};
use crate::models::search::{self, Tally};
use crate::step::Comparison;
use crate::step::compare::compare;
use crate::{Counters, Edge, Mismatch};
use fencepost_search::Fingerprint;
use fencepost_spec::system;
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::{BrokerId, PartitionIndex};
use fencepost_spec_models::replicas::{Action, Event, Replicas, State, Topic};
use stateright::Model;
use std::rc::Rc;

#[derive(Clone)]
pub(super) struct Cluster {
    lockstep: Rc<Comparison>,
    leaders: Production,
    /// The fingerprints of the leaders' state machines.
    fingerprints: Vec<u128>,
    /// The leaders' state in the model's terms, from a step until its properties are checked.
    found: Option<Box<Actors>>,
    followers: Followers,
    /// Present while the model has followers of the transaction log, and until the last elected replica is loaded.
    txn_logs: Option<TxnLogs>,
}

impl search::Production<Replicas> for Cluster {
    fn new(model: &Replicas, state: &State, tally: &mut Tally) -> Result<Self, Mismatch> {
        let lockstep = Rc::new(Comparison::new(model.system.clone()));
        let (_, started) = lockstep.start(&mut tally.counters)?;
        let mut leaders = started.production;
        let leader = leaders.replica(PartitionIndex(0))?;
        leader.has_one_key = true;
        Ok(Self {
            lockstep,
            followers: Followers::new(leader, state),
            txn_logs: (model.scenario.topic == Topic::TransactionState)
                .then(|| TxnLogs::new(state)),
            fingerprints: leaders.fingerprints(&leaders, &[]),
            found: Some(Box::new(started.found)),
            leaders,
        })
    }

    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&(&self.fingerprints, &self.followers, &self.txn_logs))
    }

    fn take(
        &mut self,
        _: &Replicas,
        (before, action, after): (&State, Action, &State),
        tally: &mut Tally,
    ) -> Result<(), Mismatch> {
        let (previous, counters) = (self.leaders.clone(), &mut tally.counters);
        let found = match action {
            Action::Step(step) => self.leader_step(step, (before, after), counters)?,
            Action::Replica(topic, number, event) => {
                self.replica_step(topic, (number, event), (before, after), counters)?;
                let frame = self.lockstep.frame(&after.world);
                compare(&frame, &after.world, &self.leaders, None, counters)?
            }
            _ => return Err(Mismatch::Refused(format!("no counterpart of {action}"))),
        };
        self.found = Some(Box::new(found));
        self.fingerprints = self.leaders.fingerprints(&previous, &self.fingerprints);
        if before.data_followers() != after.data_followers() {
            self.followers.compare(after)?;
        }
        if let Some(logs) = &self.txn_logs
            && before.txn_logs() != after.txn_logs()
        {
            logs.compare(self.topics(), after)?;
        }
        Ok(())
    }

    fn violated(model: &Replicas, state: &State) -> u32 {
        let mut actions = Vec::new();
        model.actions(state, &mut actions);
        if actions
            .into_iter()
            .any(|it| model.next_state(state, it).is_some())
        {
            return model.violated(state);
        }
        model.violated(state) | model.violated_terminally(state)
    }

    /// Also compares the responses to the requests that wait.
    fn check(
        &mut self,
        model: &Replicas,
        state: &State,
        tally: &mut Tally,
    ) -> Result<[u32; 2], Mismatch> {
        let rejections =
            self.lockstep
                .compare_rejections(&state.world, &self.leaders, &mut tally.counters);
        tally.refused += rejections.map_err(|(_, mismatch)| mismatch)?;
        let found = self.found.take().expect("a pair is checked once");
        let mut production = state.clone();
        *production.world = with_ghosts(&state.world, *found);
        Ok([state, &production].map(|side| Self::violated(model, side)))
    }
}

impl Cluster {
    fn topics(&self) -> Topics {
        let data = self.lockstep.model.scenario.partitions;
        Topics { data }
    }

    fn leader_step(
        &mut self,
        step: system::Action,
        (before, after): (&State, &State),
        counters: &mut Counters,
    ) -> Result<Actors, Mismatch> {
        let topics = self.topics();
        if let Some(logs) = &mut self.txn_logs {
            if step == system::Action::CommitRecord {
                logs.commit(topics, before)?;
                logs.fetch((before, after));
            } else if let system::Action::Load(broker) = step {
                let records = logs.records()?;
                let broker = self.leaders.broker(broker)?;
                broker.load_next(records);
                self.txn_logs.take_if(|_| after.txn_logs().1.is_empty());
            }
        }
        let found = self.step(&before.world, step, &after.world, counters)?;
        let leader = &self.leaders.replicas[0];
        self.followers.fetch(leader, (before, after))?;
        Ok(found)
    }

    fn replica_step(
        &mut self,
        topic: Topic,
        step @ (_, event): (u8, Event),
        states @ (before, _): (&State, &State),
        counters: &mut Counters,
    ) -> Result<(), Mismatch> {
        let mut leader = (*self.leaders.replicas[0]).clone();
        if matches!(event, Event::Elect | Event::ElectUnclean) {
            self.stop_leader(topic, &before.world, counters)?;
        }
        if let Some(logs) = &mut self.txn_logs {
            return Ok(logs.take(step, states)?);
        }
        self.followers.take(&mut leader, step, states)?;
        *self.leaders.replica(PartitionIndex(0))? = leader;
        Ok(())
    }

    /// The model's election begins with the protocol's own fault, which fails the requests that wait at the old leader.
    fn stop_leader(
        &mut self,
        topic: Topic,
        before: &system::State,
        counters: &mut Counters,
    ) -> Result<(), Mismatch> {
        let (stop, fault) = match topic {
            Topic::Data => (system::Action::Restart(PartitionIndex(0)), Fault::Restart),
            _ => (
                system::Action::CrashCoordinator(BrokerId(0)),
                Fault::CoordinatorCrash,
            ),
        };
        let mut before = before.clone();
        before.budgets = before.budgets.with(fault, 1).into();
        let stopped = self.lockstep.model.take(&before, &stop);
        let stopped =
            stopped.ok_or_else(|| Mismatch::Refused("the leader cannot stop".to_owned()))?;
        self.step(&before, stop, &stopped, counters).map(drop)
    }

    fn step(
        &mut self,
        before: &system::State,
        action: system::Action,
        after: &system::State,
        counters: &mut Counters,
    ) -> Result<Actors, Mismatch> {
        match self
            .lockstep
            .step((before, &action, after), &self.leaders, counters)?
        {
            Edge::Taken(next) => {
                self.lockstep.count_excluded_fields(after, counters);
                self.leaders = next.production;
                Ok(next.found)
            }
            Edge::Excluded(_) => Err(Mismatch::Refused("the step is excluded".to_owned())),
        }
    }
}
