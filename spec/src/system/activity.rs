//! Which of a scenario's faults and actors took part in a search. A verdict says nothing about the others.

use super::{Actors, System};
use crate::actors::producer::{Item, Outcome, Phase};
use crate::protocol::action::Action;
use crate::protocol::fault::Fault;
use crate::protocol::fetch::ConsumerStep;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::scenario::seed::Seed;

/// A set of events, as bits that threads can combine.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity(pub u64);

#[derive(Clone, Copy)]
enum Event {
    Injected(Fault),
    Started(ProducerIndex),
    Wrote(ProducerIndex),
    TookOver(ProducerIndex),
    Fetched(u8),
}

impl Event {
    fn bit(self) -> u64 {
        1 << match self {
            Self::Injected(fault) => fault as u8,
            Self::Started(producer) => 48 + producer.0,
            Self::Wrote(producer) => 52 + producer.0,
            Self::TookOver(producer) => 56 + producer.0,
            Self::Fetched(consumer) => 60 + consumer,
        }
    }
}

/// A fault or actor of the scenario that never acted.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Idle {
    /// `fault`, `producer`, `consumer`, `coordinator` or `partition`.
    pub kind: &'static str,
    /// Its name in scenarios and traces.
    pub name: String,
    /// What it never did, and what it would need.
    pub description: String,
}

impl Activity {
    /// The events of a step that leads to `next`.
    #[inline]
    pub fn of(action: &Action, next: &Actors) -> Self {
        let event = match *action {
            Action::Start(producer) => Some(Event::Started(producer)),
            Action::Consume(consumer, ConsumerStep::Respond(_)) => Some(Event::Fetched(consumer)),
            Action::Deliver { message, .. } => match message {
                Message::Produce(it) => Some(Event::Wrote(it.correlation.producer)),
                Message::TxnOffsetCommit(it) => Some(Event::Wrote(it.correlation.producer)),
                Message::EndTxn(it) => {
                    let sender = &next.producers[usize::from(it.correlation.producer.0)];
                    (sender.takeover != Outcome::Open).then_some(Event::TookOver(sender.index))
                }
                _ => None,
            },
            _ => {
                let faults = action.faults().into_iter().flatten();
                return Self(faults.map(|fault| Event::Injected(fault).bit()).sum());
            }
        };
        Self(event.map_or(0, Event::bit))
    }

    fn contains(self, event: Event) -> bool {
        self.0 & event.bit() != 0
    }

    /// The faults and actors of `world` that took no part.
    #[inline]
    pub fn idle(self, world: &System) -> Vec<Idle> {
        let scenario = &world.scenario;
        let mut idle = Vec::new();
        let mut note = |kind, name: String, what: String| {
            let description = format!("{kind} {name} {what}");
            idle.push(Idle {
                kind,
                name,
                description,
            });
        };
        for (fault, _) in scenario.budgets.faults() {
            if fault == Fault::Upgrade && world.rules.transaction_version == TransactionVersion::Tv2
            {
                note(
                    "fault",
                    fault.name().to_owned(),
                    "has no effect under TV2".to_owned(),
                );
            } else if !self.contains(Event::Injected(fault)) {
                let what = format!("was never injected: it needs {}", fault.precondition());
                note("fault", fault.name().to_owned(), what);
            }
        }
        for producer in (0..scenario.workloads.len() as u8).map(ProducerIndex) {
            if let Some(what) = self.idle_producer(world, producer) {
                note("producer", producer.to_string(), what);
            }
        }
        for consumer in
            (0..scenario.consumers.len() as u8).filter(|it| !self.contains(Event::Fetched(*it)))
        {
            note(
                "consumer",
                format!("reader/{consumer}"),
                "never had a record to read".to_owned(),
            );
        }
        // A follower still responds NOT_COORDINATOR, but it never coordinates.
        for broker in (1..scenario.brokers).filter(|_| scenario.budgets.left(Fault::Election) == 0)
        {
            note(
                "coordinator",
                broker.to_string(),
                "was never elected: it needs the fault election".to_owned(),
            );
        }
        let is_seeded = matches!(scenario.seed, Seed::SequenceAt(_) | Seed::TakenOver { .. });
        for partition in (u8::from(is_seeded)..scenario.partitions).map(PartitionIndex) {
            let is_used = scenario
                .workloads
                .iter()
                .any(|it| it.sends_to(partition) > 0);
            // Every scenario has one partition, even if it only commits offsets.
            if !is_used
                && scenario.partitions > 1
                && scenario.budgets.left(Fault::ArbitraryClient) == 0
            {
                note(
                    "partition",
                    format!("p{}", partition.0),
                    "was never written: no script sends to it".to_owned(),
                );
            }
        }
        idle
    }

    #[inline]
    fn idle_producer(self, world: &System, producer: ProducerIndex) -> Option<String> {
        // Under symmetry reduction, one of several interchangeable producers stands for all.
        let symmetries = world.symmetries();
        let has = |event: fn(ProducerIndex) -> Event| {
            let images = symmetries.iter().map(|it| it.producer(producer));
            images.chain([producer]).any(|it| self.contains(event(it)))
        };
        let workload = world.workload(producer);
        if world.initial().producers[usize::from(producer.0)].phase == Phase::Crashed {
            let is_alone = world.scenario.workloads.len() == 1;
            return is_alone
                .then(|| "never started: in this initial state it has crashed".to_owned());
        }
        if !has(Event::Started) {
            let why = workload
                .starts_after_crash_of
                .map(|it| format!(": it waits for {it} to crash"));
            return Some(format!("never started{}", why.unwrap_or_default()));
        }
        if workload.takes_over.is_some() && !has(Event::TookOver) {
            return Some("never took over a transaction".to_owned());
        }
        let why = match (workload.items.contains(&Item::FetchOffset), workload.inputs) {
            _ if has(Event::Wrote)
                || workload.takes_over.is_some() && workload.transactions == 0 =>
            {
                return None;
            }
            _ if !workload.writes() || workload.transactions == 0 => ": its script sends nothing",
            _ if workload.polled_partition().is_some() => {
                ": it needs a committed record to poll, and P owns the input without `faults: rebalance`"
            }
            (true, 0) => ": it fetches the offset, but has no `1 input`",
            (true, _) => ": P owns the input until a rebalance",
            (false, _) => "",
        };
        Some(format!("never wrote{why}"))
    }
}
