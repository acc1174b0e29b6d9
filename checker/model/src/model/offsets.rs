//! The offsets model: one consumer group under plain commits and topic deletion.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{Harm, History};
use crate::notation::{Actor, Event, Meaning, Row, added};
use fencepost_spec::properties::Id;
use fencepost_spec::trace::{Fact, FactList, Line};
use fencepost_spec::types::{Offset, PartitionIndex, ProducerIndex};
use fencepost_spec::view::Object;
use fencepost_spec_models::offsets::catalogue::Entry;
use fencepost_spec_models::offsets::mutants::{self, MUTANTS};
use fencepost_spec_models::offsets::{Action, Group, Phase, State, violated};

const MEMBER: Actor = Actor::Producer(ProducerIndex(0));

impl Catalogued for Group {
    type Entry = Entry;

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &mutants::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [it.rules], it.breaks);
            Mutant::new(Kind::Offsets, it.id, it.description, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: &Target) -> Self {
        entry.group(target.rules, target.mutant_id().and_then(mutants::find))
    }
}

impl Model for Group {
    fn setting(&self) -> Option<String> {
        Some(
            "P consumes topics of one partition each, as a member of a group. Each transaction \
             processes the next record of each topic, if there is one, and commits the offsets \
             after them."
                .to_owned(),
        )
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "A transaction ends in one step, and only properties of the group's offsets are \
             checked. The scenario `offsets` lifts this.",
            "`group committed offset` is that of the first topic, or 0 if it has none.",
        ]
    }

    /// A commit that the topic's ID would have rejected.
    fn is_known_cause(&self, from: &State, action: &Action, to: &State) -> bool {
        let mut with_ids = *self;
        with_ids.rules.topics_have_ids = true;
        with_ids.differs(from, action, to)
    }

    fn bounds(&self) -> Bounds {
        Bounds::of_group(&self.scenario)
    }

    fn violations(&self, state: &State) -> u32 {
        violated(self, state)
    }

    fn line(action: &Action) -> Line {
        split_line(&action.to_string())
    }

    fn sentence(action: &Action) -> String {
        action.sentence()
    }

    fn headline(&self, action: &Action) -> Row {
        let request = |from, text: &str| Row::message(from, Actor::Group, text, Meaning::Landmark);
        let cluster = |text: String| Actor::named("cluster").landmark(text);
        match *action {
            Action::Read => request(MEMBER, "OffsetFetch"),
            Action::Stage => request(MEMBER, "TxnOffsetCommit"),
            Action::StageWithout(topic) => request(
                MEMBER,
                &format!("TxnOffsetCommit, which is rejected for topic {topic}"),
            ),
            Action::End(result) => MEMBER.landmark(format!("calls {result}Transaction()")),
            Action::CommitPlainly(topic, offset) => request(
                Actor::named("other client"),
                &format!("OffsetCommit {offset} for topic {topic}, without a transaction"),
            ),
            Action::Delete(topic) => cluster(format!("deletes topic {topic}")),
            Action::Create(topic) => cluster(format!("creates topic {topic} again")),
        }
    }

    fn event(&self, action: &Action, [before, after]: [&State; 2]) -> Event {
        let mut stored = Vec::new();
        for pending in added(&before.offsets.staged, &after.offsets.staged) {
            let (topic, commit) = (pending.topic, pending.commit);
            let mut text = format!("pending offset {} for topic {topic}", commit.offset);
            if commit.ghost_id != after.topics[usize::from(topic)].id {
                text += ", which P reached in the deleted topic";
            }
            stored.push(text);
        }
        for (topic, new) in after.offsets.committed.iter().enumerate() {
            stored.push(match new {
                _ if before.offsets.committed[topic] == *new => continue,
                Some(commit) => format!("committed offset {} for topic {topic}", commit.offset),
                None => format!("no committed offset for topic {topic}"),
            });
        }
        let mut effects = Vec::from_iter(stored.iter().map(|text| Actor::Group.landmark(text)));
        let mut headline = self.headline(action);
        let mut at_member = |text: String| effects.push(MEMBER.landmark(text));
        match action {
            Action::Read => {
                for (topic, position) in (0..self.scenario.topics).zip(after.member.position) {
                    at_member(format!("will read topic {topic} from offset {position}"));
                }
            }
            Action::Stage if after.member.processed.is_empty() => {
                headline = MEMBER.landmark("finds no input, so its transaction sends nothing")
            }
            Action::Stage | Action::StageWithout(_) => {
                for input in &after.member.processed {
                    at_member(format!(
                        "has written the output for record {} of topic {}",
                        input.number, input.topic
                    ));
                }
                if after.member.phase == Phase::Failed {
                    at_member("sees the error, and must abort".to_owned());
                }
            }
            Action::End(_) if after.ghost_refused => {
                at_member("sends EndTxn, and gets INVALID_TXN_STATE".to_owned())
            }
            Action::End(_) | Action::CommitPlainly(..) | Action::Delete(_) | Action::Create(_) => {}
        }
        Event { headline, effects }
    }

    fn harm(&self, property: Id, run: &History<'_, State>) -> Option<Harm> {
        let [before, after] = run.violating_step();
        Some(match property {
            Id::S1 => Harm::new(
                "OffsetFetch now returns another offset than the one that was committed \
                       last. A member that starts from it repeats or skips input.",
            )
            .mark(Object::Group, "≠ the last offset that its log commits"),
            Id::S6 if after.ghost_twice => {
                let inputs = before.member.processed.iter();
                let mut inputs = inputs.map(|input| (input.topic, input.id, input.number));
                let (topic, _, number) = inputs.find(|it| before.ghost_processed.contains(it))?;
                let record = Object::Record(PartitionIndex(topic), Offset(number));
                Harm::new(format!(
                    "Two committed transactions have processed record {number} of topic {topic}. A \
                     read_committed consumer receives its output twice."
                ))
                .mark(record, format!("record {number} is processed twice"))
            }
            Id::S6 => skipped_input(after)?,
            _ => Harm::new(
                "P's EndTxn is rejected, only because its transaction is empty. The application \
                  sees an error for a valid call.",
            )
            .mark(ProducerIndex(0), "✗ EndTxn failed with INVALID_TXN_STATE"),
        })
    }

    fn facts(state: &State) -> Vec<Fact> {
        let (member, mut list) = (&state.member, FactList::default());
        list.add("P", "phase", format!("{:?}", member.phase));
        list.add("P", "transactions ended", member.transaction);
        for (topic, (position, id)) in member.position.iter().zip(member.reads).enumerate() {
            let value = format!("{position} (topic ID {id})");
            list.add("P", format!("position in topic {topic}"), value);
        }
        for (topic, commit) in state.offsets.committed.iter().enumerate() {
            let value = commit.map_or("none".to_owned(), |it| it.offset.to_string());
            list.add("group", format!("committed offset of topic {topic}"), value);
        }
        for pending in &state.offsets.staged {
            let (topic, commit) = (pending.topic, pending.commit);
            let value = format!("{}, read from topic ID {}", commit.offset, commit.ghost_id);
            list.add("group", format!("pending offset of topic {topic}"), value);
        }
        for (index, topic) in state.topics.iter().enumerate() {
            let value = match topic.exists {
                true => format!("topic ID {}", topic.id),
                false => "deleted".to_owned(),
            };
            list.add("cluster", format!("topic {index} state"), value);
        }
        list.facts
    }

    fn faults_left(state: &State) -> u32 {
        u32::from(state.plain_commits + state.deletions + state.refusals)
    }
}

fn skipped_input(state: &State) -> Option<Harm> {
    (0..)
        .zip(&state.topics)
        .find_map(|(index, topic): (u8, _)| {
            let committed = state.offsets.committed[usize::from(index)]?.offset;
            let input = (0..committed).find(|input| {
                topic.exists && !state.ghost_processed.contains(&(index, topic.id, *input))
            })?;
            let record = Object::Record(PartitionIndex(index), Offset(input));
            Some(Harm::new(format!(
                "The group's committed offset for topic {index} is {committed}, but no committed \
                 transaction has processed record {input} of that topic. Every member will skip \
                 it."
            )).mark(record, format!("record {input} is skipped")))
        })
}
