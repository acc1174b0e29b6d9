//! The offsets model: one consumer group under plain commits and topic deletion.

use super::catalogue::{Kind, Mutant, MutantPlan};
use super::interface::{Catalogued, Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use crate::harm::{Harm, History};
use crate::notation::{Actor, Event, Meaning, Row};
use fencepost_spec::properties::Id;
use fencepost_spec::trace::{Fact, Line};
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
        let cluster = |text: String| Row::at(Actor::named("cluster"), text, Meaning::Landmark);
        match *action {
            Action::Read => request(MEMBER, "OffsetFetch"),
            Action::Stage => request(MEMBER, "TxnOffsetCommit"),
            Action::StageWithout(topic) => request(
                MEMBER,
                &format!("TxnOffsetCommit, which is rejected for topic {topic}"),
            ),
            Action::End(result) => Row::at(
                MEMBER,
                format!("calls {result}Transaction()"),
                Meaning::Landmark,
            ),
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
        for pending in after
            .offsets
            .staged
            .iter()
            .filter(|pending| !before.offsets.staged.contains(pending))
        {
            let is_stale = pending.commit.ghost_id != after.topics[usize::from(pending.topic)].id;
            let origin = if is_stale {
                ", which P reached in the deleted topic"
            } else {
                ""
            };
            stored.push(format!(
                "pending offset {} for topic {}{origin}",
                pending.commit.offset, pending.topic
            ));
        }
        for (topic, (old, new)) in before
            .offsets
            .committed
            .iter()
            .zip(&after.offsets.committed)
            .enumerate()
        {
            match new {
                _ if old == new => {}
                Some(commit) => stored.push(format!(
                    "committed offset {} for topic {topic}",
                    commit.offset
                )),
                None => stored.push(format!("no committed offset for topic {topic}")),
            }
        }
        let mut effects = Vec::from_iter(
            stored
                .into_iter()
                .map(|text| Row::at(Actor::Group, text, Meaning::Landmark)),
        );
        let mut headline = self.headline(action);
        let mut at_member = |text: String| effects.push(Row::at(MEMBER, text, Meaning::Landmark));
        match action {
            Action::Read => {
                for (topic, position) in after
                    .member
                    .position
                    .iter()
                    .enumerate()
                    .take(self.scenario.topics.into())
                {
                    at_member(format!("will read topic {topic} from offset {position}"));
                }
            }
            Action::Stage if after.member.processed.is_empty() => {
                headline = Row::at(
                    MEMBER,
                    "finds no input, so its transaction sends nothing",
                    Meaning::Landmark,
                )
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
                let mut inputs = before.member.processed.iter();
                let input = inputs.find(|input| {
                    before
                        .ghost_processed
                        .contains(&(input.topic, input.id, input.number))
                })?;
                let record = Object::Record(PartitionIndex(input.topic), Offset(input.number));
                Harm::new(format!(
                    "Two committed transactions have processed record {} of topic {}. A \
                     read_committed consumer receives its output twice.",
                    input.number, input.topic
                ))
                .mark(
                    record,
                    format!("record {} is processed twice", input.number),
                )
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
        let mut facts = Vec::new();
        let mut add = |actor: &str, field: &str, value: String| {
            let (actor, field) = (actor.to_owned(), field.to_owned());
            facts.push(Fact {
                actor,
                field,
                value,
            });
        };
        let member = &state.member;
        add("P", "phase", format!("{:?}", member.phase));
        add("P", "transactions ended", member.transaction.to_string());
        for (topic, (position, id)) in member.position.iter().zip(member.reads).enumerate() {
            add(
                "P",
                &format!("position in topic {topic}"),
                format!("{position} (topic ID {id})"),
            );
        }
        for (topic, commit) in state.offsets.committed.iter().enumerate() {
            let offset = commit.map_or("none".to_owned(), |it| it.offset.to_string());
            add(
                "group",
                &format!("committed offset of topic {topic}"),
                offset,
            );
        }
        for it in &state.offsets.staged {
            let value = format!(
                "{}, read from topic ID {}",
                it.commit.offset, it.commit.ghost_id
            );
            add(
                "group",
                &format!("pending offset of topic {}", it.topic),
                value,
            );
        }
        for (index, topic) in state.topics.iter().enumerate() {
            let id = topic.exists.then(|| format!("topic ID {}", topic.id));
            add(
                "cluster",
                &format!("topic {index} state"),
                id.unwrap_or("deleted".to_owned()),
            );
        }
        facts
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
