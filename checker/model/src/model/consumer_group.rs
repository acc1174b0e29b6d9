//! The consumer group model: KIP-848 member epochs and transactional offset commits.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{Harm, History};
use crate::notation::{self, Actor, Meaning, Row, partition_list};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::trace::{Fact, Line};
use fencepost_spec::types::{Offset, PartitionIndex, ProducerIndex};
use fencepost_spec::view::Object;
use fencepost_spec_models::consumer_group::{
    self, Action, ConsumerGroup, Entry, Event, GroupError, MUTANTS, State,
};

impl Catalogued for ConsumerGroup {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &consumer_group::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [RuleSet::Tv2], it.violates);
            Mutant::new(Kind::ConsumerGroup, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        let mutant = MUTANTS.iter().find(|it| Some(it.id) == target.mutant_id());
        Self::new(entry, target.rules, mutant)
    }
}

impl Model for ConsumerGroup {
    fn setting(&self) -> Option<String> {
        Some("P, Q and R are members of one consumer group, and p0 and p1 are its input. A heartbeat returns a member's partitions and its member epoch, by which the group recognizes outdated offset commits (KIP-848).".to_owned())
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "A transaction ends in one step, and only exactly once and in order (S6) and accurate responses (S7) are checked. The scenario `rebalance` lifts this for a classic group.",
            "`group committed offset` is the sum over both partitions.",
        ]
    }

    /// A commit that fix F8 would have rejected.
    fn is_known_cause(&self, from: &State, action: &Action, to: &State) -> bool {
        self.fixed().differs(from, action, to)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_consumer_group(&self.scenario, self.initial().faults().collect())
    }

    fn violations(&self, state: &State) -> u32 {
        state.violated()
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        let name = member(action.member);
        let request = |text| Row::message(name.clone(), Actor::Group, text, Meaning::Landmark);
        let text = match action.event {
            Event::Heartbeat => return request("ConsumerGroupHeartbeat"),
            Event::LoseHeartbeat => {
                return request("ConsumerGroupHeartbeat, whose response is lost");
            }
            Event::CommitOffset => return request("TxnOffsetCommit"),
            Event::Expire => {
                return Actor::Group.landmark(format!("expires the session of {name}"));
            }
            Event::Revoke => "gives up the partitions outside its assignment".to_owned(),
            Event::Process(partition) => format!("polls p{partition}"),
            Event::End(result) => format!("{result}s its transaction"),
            _ => unreachable!("{action:?} has no headline"),
        };
        name.landmark(text)
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> notation::Event {
        let (mut headline, mut effects) = (self.headline(action), Vec::new());
        let client = after.clients[action.member];
        let mut respond = |result: Result<String, GroupError>| {
            let is_error = result.is_err();
            let text = result.unwrap_or_else(|error| error.name().to_owned());
            let (to, meaning) = (member(action.member), Meaning::OtherResponse { is_error });
            effects.push(Row::message(Actor::Group, to, text, meaning));
        };
        match (action.event, client.transaction) {
            (Event::Heartbeat, _) => {
                let mut scratch = *before;
                respond(self.heartbeat(&mut scratch, action.member).map(|it| {
                    let partitions = partition_list(it.partitions);
                    format!("OK, member epoch {}, assignment {partitions}", it.epoch)
                }));
            }
            (Event::CommitOffset, Some(open)) => {
                headline.text += &format!(" for p{}, member epoch {}", open.partition, open.epoch);
                if let Some(result) = open.response {
                    respond(result.map(|()| "OK".to_owned()));
                }
            }
            (Event::Process(_), Some(open)) => {
                let record = open.offset - 1;
                headline.text += &format!(", and processes record {record} in a transaction")
            }
            (Event::Revoke, _) => {
                headline.text += &format!(", and keeps {}", partition_list(client.owned))
            }
            _ => {}
        }
        for (partition, (old, new)) in before.committed.iter().zip(&after.committed).enumerate() {
            if old != new {
                effects.push(
                    Actor::Group.landmark(format!("committed offset {new} for p{partition}")),
                );
            }
        }
        notation::Event { headline, effects }
    }

    fn harm(&self, property: Id, run: &History<'_, State>) -> Option<Harm> {
        let [before, after] = run.violating_step();
        let index = (0..before.clients.len())
            .find(|index| before.clients[*index] != after.clients[*index])?;
        let (name, open) = (member(index), before.clients[index].transaction?);
        let (partition, record) = (open.partition, open.offset - 1);
        let input = |offset| Object::Record(PartitionIndex(partition as u8), Offset(offset));
        Some(match property {
            Id::S6 if record > before.committed[partition] => Harm::new(format!(
                "{name} commits past a record of p{partition} that no transaction has processed. No consumer will receive its output."
            )).mark(input(record - 1), format!("{name} has skipped record {}", record - 1)),
            Id::S6 => Harm::new(format!(
                "{name} commits the output for record {record} of p{partition}, which an earlier transaction has already committed. A read_committed consumer receives it twice."
            )).mark(input(record), format!("{name} has committed a second output for record {record}")),
            _ => {
                let error = after.clients[index].transaction?.response?.err()?.name();
                Harm::new(format!(
                    "{name}'s TxnOffsetCommit fails with {error}, although it has owned p{partition} throughout. The application must abort a valid transaction."
                )).mark(ProducerIndex(index as u8), format!("✗ TxnOffsetCommit failed with {error}"))
            }
        })
    }

    fn facts(state: &State) -> Vec<Fact> {
        state.facts()
    }

    fn faults_left(state: &State) -> u32 {
        state.faults().map(|(_, budget)| u32::from(budget)).sum()
    }
}

/// A member is named after its producer.
fn member(index: usize) -> Actor {
    Actor::Producer(ProducerIndex(index as u8))
}
