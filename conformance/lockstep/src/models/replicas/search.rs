//! Breadth-first search of the product of the replicas model and production.

use super::data::Followers;
use super::outruns_followers;
use super::txn_log::TxnLogs;
use crate::actors::Production;
use crate::map::{Topics, with_ghosts};
use crate::report::run::{Properties, crash_rows, rows};
use crate::step::Comparison;
use crate::step::compare::{compare, rejected};
use crate::{After, Counters, Divergence, Edge, Mismatch, Options, PropertyVerdicts, Run};
use fencepost_search::Fingerprint;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system;
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::{BrokerId, PartitionIndex};
use fencepost_spec_models::replicas::{Action, Entry, Event, Replicas, State, Topic};
use stateright::Model;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Instant;

/// The production side of a state.
#[derive(Clone)]
struct Cluster {
    leaders: Production,
    followers: Followers,
    /// Present while the model has followers of the transaction log, and until the last elected replica is loaded.
    txn_logs: Option<TxnLogs>,
}

struct Pair {
    index: usize,
    state: State,
    cluster: Cluster,
    /// The fingerprints of the leaders' state machines.
    fingerprints: Vec<u128>,
}

struct Search {
    model: Replicas,
    lockstep: Comparison,
    topics: Topics,
    /// The production states seen with each model state.
    seen: HashMap<u128, HashSet<u128>>,
    /// The parent of each pair, and the action from there.
    links: Vec<Option<(usize, Action)>>,
    queue: VecDeque<Pair>,
    refused: u64,
    counters: Counters,
    verdicts: PropertyVerdicts,
}

/// The last step of a diverging path, and the difference.
type Found = Box<(Option<(usize, Action)>, Mismatch)>;

pub(super) fn run(model: Replicas, entry: &Entry, rules: RuleSet, options: Options) -> Run {
    let began = Instant::now();
    let mut search = Search::new(model);
    let divergence = search.explore(options.max_pairs).err();
    let complete = divergence.is_none() && search.queue.is_empty();
    let known = entry.runs.iter().find(|(it, _)| *it == rules);
    let known = known.map_or(&[][..], |(_, known)| known);
    let has_all = complete && !outruns_followers(entry, rules);
    let productions: HashSet<_> = search.seen.values().flatten().collect();
    Run {
        scenario: entry.name.to_owned(),
        rules: rules.name().to_owned(),
        model_states: search.seen.len() as u64,
        edges: search.verdicts.steps,
        refused_actions: search.refused,
        impl_states: productions.len() as u64,
        hidden_states: search
            .seen
            .values()
            .filter(|variants| variants.len() > 1)
            .count() as u64,
        hidden_reasons: Vec::new(),
        complete,
        properties: Properties::new(&search.verdicts, known, has_all),
        invariants: Vec::new(),
        crash_points: crash_rows(&search.counters.crash_points),
        exclusions: rows(&search.counters.exclusions),
        seconds: began.elapsed().as_secs_f64(),
        divergence: divergence.map(|found| search.divergence(*found)),
    }
}

/// Compares the steps of one path.
pub(super) fn follow(model: Replicas, path: &[Action]) -> Option<Divergence> {
    let mut search = Search::new(model);
    let found = search.follow(path).err()?;
    Some(search.divergence(*found))
}

impl Search {
    fn new(model: Replicas) -> Self {
        Self {
            lockstep: Comparison::new(model.system.clone()),
            topics: Topics {
                data: model.system.scenario.partitions,
            },
            model,
            seen: HashMap::new(),
            links: Vec::new(),
            queue: VecDeque::new(),
            refused: 0,
            counters: Counters::default(),
            verdicts: PropertyVerdicts::default(),
        }
    }

    fn follow(&mut self, path: &[Action]) -> Result<(), Found> {
        self.start()
            .map_err(|mismatch| Box::new((None, mismatch)))?;
        for action in path {
            // A path may return to a state.
            self.seen.clear();
            let pair = self.queue.pop_front().expect("the previous step's pair");
            let next = self.model.next_state(&pair.state, *action);
            self.follow_edge(&pair, *action, next.expect("an enabled action"))?;
        }
        Ok(())
    }

    fn follow_edge(&mut self, pair: &Pair, action: Action, next: State) -> Result<(), Found> {
        self.verdicts.steps += 1;
        self.take(pair, action, &next)
            .and_then(|(cluster, found)| self.visit(next, cluster, found, Some((pair, action))))
            .map_err(|mismatch| Box::new((Some((pair.index, action)), mismatch)))
    }

    fn explore(&mut self, max_pairs: Option<usize>) -> Result<(), Found> {
        self.start()
            .map_err(|mismatch| Box::new((None, mismatch)))?;
        while max_pairs.is_none_or(|most| self.links.len() <= most)
            && let Some(pair) = self.queue.pop_front()
        {
            for (action, next) in self.model.next_steps(&pair.state) {
                self.follow_edge(&pair, action, next)?;
            }
        }
        Ok(())
    }

    fn start(&mut self) -> Result<(), Mismatch> {
        let state = self.model.init_states().remove(0);
        let (
            _,
            After {
                mut production,
                found,
            },
        ) = self.lockstep.start(&mut self.counters)?;
        let leader = production.replica(PartitionIndex(0)).map_err(rejected)?;
        leader.use_one_key();
        let cluster = Cluster {
            followers: Followers::new(leader, &state),
            txn_logs: (self.model.scenario.topic == Topic::TransactionState)
                .then(|| TxnLogs::new(&state)),
            leaders: production,
        };
        self.visit(state, cluster, found, None)
    }

    /// Takes one step and compares the results. Also returns the leaders' state in the model's terms.
    fn take(
        &mut self,
        pair: &Pair,
        action: Action,
        after: &State,
    ) -> Result<(Cluster, Actors), Mismatch> {
        let mut cluster = pair.cluster.clone();
        let states = (&pair.state, after);
        let found = match action {
            Action::Step(step) => self.leader_step(&mut cluster, step, states)?,
            Action::Replica(topic, number, event) => {
                self.replica_step(&mut cluster, topic, (number, event), states)?;
                let frame = self.lockstep.frame(&after.world);
                compare(
                    &frame,
                    &after.world,
                    &cluster.leaders,
                    None,
                    &mut self.counters,
                )?
            }
            _ => return Err(Mismatch::Refused(format!("no counterpart of {action}"))),
        };
        if pair.state.data_followers() != after.data_followers() {
            cluster.followers.compare(after)?;
        }
        if let Some(logs) = &cluster.txn_logs
            && pair.state.txn_logs() != after.txn_logs()
        {
            logs.compare(self.topics, after)?;
        }
        Ok((cluster, found))
    }

    fn leader_step(
        &mut self,
        cluster: &mut Cluster,
        step: system::Action,
        (before, after): (&State, &State),
    ) -> Result<Actors, Mismatch> {
        if let Some(logs) = &mut cluster.txn_logs {
            if step == system::Action::CommitRecord {
                logs.commit(self.topics, before).map_err(rejected)?;
                logs.fetch((before, after));
            } else if let system::Action::Load(broker) = step {
                let records = logs.records().map_err(rejected)?;
                let broker = cluster.leaders.broker(broker).map_err(rejected)?;
                broker.load_next(records);
                cluster.txn_logs.take_if(|_| after.txn_logs().1.is_empty());
            }
        }
        let found = self.step(&mut cluster.leaders, &before.world, step, &after.world)?;
        let leader = &cluster.leaders.replicas()[0];
        let fetched = cluster.followers.fetch(leader, (before, after));
        fetched.map(|()| found).map_err(rejected)
    }

    fn replica_step(
        &mut self,
        cluster: &mut Cluster,
        topic: Topic,
        step @ (_, event): (u8, Event),
        states @ (before, _): (&State, &State),
    ) -> Result<(), Mismatch> {
        let mut leader = (*cluster.leaders.replicas()[0]).clone();
        if matches!(event, Event::Elect | Event::ElectUnclean) {
            self.stop_leader(&mut cluster.leaders, topic, &before.world)?;
        }
        let taken = match &mut cluster.txn_logs {
            Some(logs) => logs.take(step, states),
            None => cluster
                .followers
                .take(&mut leader, step, states)
                .and_then(|()| {
                    *cluster.leaders.replica(PartitionIndex(0))? = leader;
                    Ok(())
                }),
        };
        taken.map_err(rejected)
    }

    /// The model's election begins with the protocol's own fault, which fails the requests that wait at the old leader.
    fn stop_leader(
        &mut self,
        leaders: &mut Production,
        topic: Topic,
        before: &system::State,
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
        let stopped = self.model.system.take(&before, &stop);
        let stopped =
            stopped.ok_or_else(|| Mismatch::Refused("the leader cannot stop".to_owned()))?;
        self.step(leaders, &before, stop, &stopped).map(drop)
    }

    fn step(
        &mut self,
        leaders: &mut Production,
        before: &system::State,
        action: system::Action,
        after: &system::State,
    ) -> Result<Actors, Mismatch> {
        match self
            .lockstep
            .step((before, &action, after), leaders, &mut self.counters)?
        {
            Edge::Taken(next) => {
                self.lockstep
                    .count_excluded_fields(after, &mut self.counters);
                *leaders = next.production;
                Ok(next.found)
            }
            Edge::Excluded => Err(Mismatch::Refused("the step is excluded".to_owned())),
        }
    }

    /// Queues a new pair, and checks its waiting requests and its properties.
    fn visit(
        &mut self,
        state: State,
        cluster: Cluster,
        found: Actors,
        parent: Option<(&Pair, Action)>,
    ) -> Result<(), Mismatch> {
        let leaders = &cluster.leaders;
        let fingerprints = match parent {
            Some((it, _)) => leaders.fingerprints(&it.cluster.leaders, &it.fingerprints),
            None => leaders.fingerprints(leaders, &[]),
        };
        let fingerprint = Fingerprint::of(&(&fingerprints, &cluster.followers, &cluster.txn_logs));
        let seen = self.seen.entry(Fingerprint::of(&state).bits()).or_default();
        if !seen.insert(fingerprint.bits()) {
            return Ok(());
        }
        let rejected = self
            .lockstep
            .compare_rejections(&state.world, leaders, &mut self.counters);
        self.refused += rejected.map_err(|(_, mismatch)| mismatch)?;
        self.check_properties(&state, found)?;
        self.queue.push_back(Pair {
            index: self.links.len(),
            state,
            cluster,
            fingerprints,
        });
        self.links
            .push(parent.map(|(it, action)| (it.index, action)));
        Ok(())
    }

    fn check_properties(&mut self, state: &State, found: Actors) -> Result<(), Mismatch> {
        let mut production = state.clone();
        *production.world = with_ghosts(&state.world, found);
        let mut actions = Vec::new();
        self.model.actions(state, &mut actions);
        let is_terminal = actions
            .into_iter()
            .all(|action| self.model.next_state(state, action).is_none());
        let [model, production] = [state, &production].map(|side| match is_terminal {
            true => self.model.violated(side) | self.model.violated_terminally(side),
            false => self.model.violated(side),
        });
        self.verdicts.states += 1;
        self.verdicts.terminal_states += u64::from(is_terminal);
        Ok(self.verdicts.agree(model, production)?)
    }

    fn divergence(&self, (last, mismatch): (Option<(usize, Action)>, Mismatch)) -> Divergence {
        let links = Vec::from_iter(std::iter::successors(last, |(parent, _)| {
            self.links[*parent]
        }));
        let steps = Vec::from_iter(links.iter().rev().map(|(_, action)| action));
        Divergence::after(&steps, &mismatch)
    }
}
