//! The shards model: transactions across two Raft groups.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{self, Evidence, Harm, History};
use crate::notation::{self, Actor, Event, Names, Row};
use fencepost_spec::condition::Condition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::Id;
use fencepost_spec::system::{self, Actors, System};
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec::types::PartitionIndex;
use fencepost_spec::view::Object;
use fencepost_spec_models::shards::{self, Action, Entry, MUTANTS, Shards, State};
use itertools::Itertools;

impl Catalogued for Shards {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &shards::Mutant| {
            let plans = MutantPlan::killing(it.scenario, it.rules.iter().copied(), it.violates);
            Mutant::new(Kind::Shards, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        let mut model = Self::new(entry, target.rules, mutant);
        target.apply_our_rules(&mut model.system.rules);
        model
    }
}

impl Model for Shards {
    fn setting(&self) -> Option<String> {
        let shards = self.assignment(&self.initial()).into_iter().enumerate();
        let mut placement = shards.map(|(index, shard)| format!("p{index} on shard {shard}"));
        Some(format!(
            "A shard is a group of replicas with its own leader and partitions. At first, the coordinator is on shard 0, {}. Messages from one shard to the other should arrive in order. A controller creates and deletes topics, and each shard learns of that later.",
            placement.join(", ")
        ))
    }

    fn assumptions(&self) -> Vec<&'static str> {
        let mut assumptions = vec![
            "A request waits instead of getting a retriable error, and no request of a client outlives its retry. The scenarios `answers` and `retry` lift this in the protocol model, and `simulate --shards 2` on shards.",
            "A leader handles an input and its local consequences in one step, whose records commit together. The scenario `cluster-elections` lifts this within a shard.",
            "A former leader stops at once, and conditions on a log refer to its leader, whose state may be uncommitted. The scenario `cluster-stale-leader` lifts this within a shard.",
            "Properties and conditions do not see the log of a deleted topic, because no client can read it (KIP-516).",
        ];
        if self.waived().is_some() {
            assumptions.extend([
                "A recovery may lose what its backup lacks, so durability, atomicity, fencing and what depends on them (S1, S3 to S7, S10, S12, S13, L4) are not checked afterwards, except that no group skips a record (S6). Nor is no aborted read (S2) under TV1, whose markers do not identify their transaction (KIP-890).",
                "The controller is not recovered, the other shard learns of a recovery at once, and the consumer fetches only after it has ended. `simulate --shards 2` lifts this.",
            ]);
        }
        assumptions
    }

    fn omitted_properties(&self) -> Option<(u32, &'static str)> {
        let omitted = "no lost commit (S1), atomicity (S3), a marker ends its own transaction (S4), fencing (S5), \
            exactly once and in order (S6, except that no group skips a record), accurate responses (S7), \
            monotonic last stable offset (S10), a decision is durable (S12), two-phase transactions are not timed out (S13), \
            a live producer makes progress (L4) and under TV1 no aborted read (S2) after a recovery, which may lose and split transactions";
        Some((self.waived()?, omitted))
    }

    fn blind_spot(&self, condition: &Condition) -> Option<&'static str> {
        if self
            .waived()
            .is_some_and(|mask| condition.names_property(mask))
        {
            return Some("that property is not checked after a recovery");
        }
        if condition.names_prepare_state() {
            return Some("a transaction on one shard is prepared and completed in one step");
        }
        let in_flight = condition.may_need_response_in_flight();
        let merged =
            in_flight.then_some("a producer receives a response in the step that commits it");
        self.system.blind_spot(condition).or(merged)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_shards(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        self.violated(state)
    }

    fn terminal_violations(&self, state: &State) -> u32 {
        self.violated_terminally(state)
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence(|step| Line::from(step).sentence())
    }

    fn headline(&self, action: &Action) -> Row {
        use shards::Event::*;
        let delivery = |message| notation::delivery(&self.system, message);
        let (actor, text) = match *action {
            Action::Step(step) => return notation::headline(&self.system, &step),
            Action::ProduceToDeleted(message) => {
                return delivery(message).qualified("for the deleted topic");
            }
            Action::Receive(message, 0) => return delivery(message),
            Action::Receive(message, _) => return delivery(message).qualified("out of order"),
            Action::Shard(_, Consume) => (
                Actor::Consumer(None),
                "passes the next offset of p0, which it delivers only if that is a committed record",
            ),
            Action::Shard(number, event) => {
                let text = match event {
                    Commit => "replicates what it has written",
                    Elect => "elects a leader that has only what was replicated",
                    ElectUpToDate => "elects a leader that also has the unreplicated writes",
                    FenceProducers => "fences the producers from before the recovery",
                    _ => return shard(number).landmark(event.description()),
                };
                (shard(number), text)
            }
            Action::DeleteTopic => (Actor::named("controller"), "deletes the topic of p0"),
            Action::RecreateTopic => (Actor::named("controller"), "recreates the topic of p0"),
            _ => unreachable!("{action:?} has no headline"),
        };
        actor.landmark(text)
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let mut responses = Vec::new();
        self.take(before, action, &mut |_, step, _| {
            if let system::Action::Deliver { message, .. } = step
                && message.is_response_to_producer()
            {
                responses.push(*message);
            }
        });
        let (world, states) = (&self.system, [before, after]);
        let actors = states.map(|state| -> &Actors { &state.world });
        let mut event = notation::event(world, self.headline(action), None, actors, &responses);
        for number in 0..2 {
            event.effects.extend(traffic(world, number, action, states));
        }
        if before.consumer_offsets() != after.consumer_offsets() {
            let (committed, position) = after.consumer_offsets();
            let position = position.unwrap_or(committed);
            let text = format!("position {position}, committed offset {committed}");
            event.effects.push(Actor::Consumer(None).landmark(text));
        }
        event
    }

    fn harm(&self, property: Id, run: &History<'_, State>) -> Option<Harm> {
        let evidence = run.evidence(&self.system, Self::actors)?;
        let last = run.last();
        if property == Id::S6
            && let Some(record) = last.skipped_record()
        {
            return Some(Harm::new(format!(
                "The group's committed offset is {}, but it never consumed the committed record that is now at offset {} of p0. No member will receive that record.",
                last.consumer_offsets().0,
                record.offset.0
            )).mark(Object::Record(PartitionIndex(0), record.offset), "the group has skipped it"));
        }
        // This model has no stepwise consumer, so only a write to a deleted topic violates the property in a step.
        if property == Id::S1 && last.world.ghost_violated & property.bit() != 0 {
            return Some(Harm::new(
                "A shard appends a record to a deleted topic, although the shard has started or the name has been reused since. The write will be acknowledged, but no consumer can receive it.",
            ).mark(PartitionIndex(0), "a record is appended to the deleted topic"));
        }
        let harm = harm::of_protocol(property, &evidence);
        if harm.is_none() && last.is_restored() {
            return partly_restored(&self.system, &evidence);
        }
        harm
    }

    fn system(&self) -> Option<&System> {
        Some(&self.system)
    }

    fn actors(state: &State) -> Option<&Actors> {
        Some(&state.world)
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        let budgets = state.faults.iter().map(|(_, budget)| u32::from(budget));
        state.world.budgets.total() + budgets.sum::<u32>() + u32::from(state.procedures_left())
    }

    fn result(&self, state: &State, action: &Action) -> Option<ErrorCode> {
        let mut first = None;
        self.take(state, action, &mut |before, step, _| {
            first.get_or_insert_with(|| self.system.result(before, step));
        });
        first?.filter(|_| !matches!(action, Action::Shard(..)))
    }
}

fn shard(number: u8) -> Actor {
    Actor::named(format!("shard {number}"))
}

/// The messages to a shard that a step sends or loses.
fn traffic(world: &System, to: u8, action: &Action, states: [&State; 2]) -> Vec<Row> {
    let [mut lost, queued] =
        states.map(|state| Vec::from_iter(state.in_flight(to.into()).map(|(message, _)| message)));
    if let Action::Receive(received, _) = action
        && let Some(at) = lost.iter().position(|message| message == received)
    {
        lost.remove(at);
    }
    let label = |message| notation::delivery(world, message).text;
    let mut rows = Vec::new();
    for (position, message) in queued.iter().enumerate() {
        if let Some(at) = lost.iter().position(|old| old == message) {
            lost.remove(at);
            continue;
        }
        let mut text = format!("sends \"{}\" to shard {to}", label(*message));
        if position > 0 {
            text += &format!(", behind \"{}\"", label(queued[position - 1]));
        }
        rows.push(shard(1 - to).routine(text));
    }
    for message in lost {
        rows.push(shard(to).landmark(format!("never receives \"{}\"", label(message))));
    }
    rows
}

/// In the scenarios with a backup, each transaction writes to every partition.
fn partly_restored(world: &System, run: &Evidence<'_>) -> Option<Harm> {
    let committed = run.writes().filter(|write| write.is_committed());
    let parts = |ghost| run.writes_of(ghost).filter(|it| it.is_committed()).count();
    let write = committed.min_by_key(|write| parts(write.record.ghost))?;
    let ghost = write.record.ghost;
    let text = format!(
        "The restored cluster has only part of {}: a read_committed consumer receives its {}, but not what it wrote on the other shard.",
        world.transaction(ghost),
        write.name()
    );
    Some(Harm::to(&[ghost], text).mark(run.transaction(ghost), "only part of it is restored"))
}
