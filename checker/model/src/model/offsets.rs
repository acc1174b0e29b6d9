//! The offsets model: one consumer group under plain commits and topic deletion.

use super::catalogue::{Kind, Mutant, MutantPlan, Source};
use super::interface::{Model, split_line};
use super::target::Target;
use crate::bounds::Bounds;
use fencepost_spec::offsets::catalogue::{CATALOGUE, Entry};
use fencepost_spec::offsets::mutants::{self, MUTANTS};
use fencepost_spec::offsets::{Action, Group, State, violated};
use fencepost_spec::trace::{Fact, Line};

impl Model for Group {
    type Entry = Entry;

    fn scenarios() -> Vec<Source> {
        CATALOGUE.iter().map(Source::Offsets).collect()
    }

    fn mutants() -> Vec<Mutant> {
        let describe = |it: &mutants::Mutant| {
            let plans = MutantPlan::killing(it.scenario, [it.rules], it.breaks);
            Mutant::new(Kind::Offsets, it.id, it.says, plans)
        };
        MUTANTS.iter().map(describe).collect()
    }

    fn build(entry: &Entry, target: Target) -> Self {
        entry.group(target.rules, target.mutant_id().and_then(mutants::find))
    }

    fn assumptions(&self) -> Vec<&'static str> {
        vec![
            "A transaction ends in one step, and only properties of the group's offsets are checked. The scenario `offsets` lifts this.",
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

    fn sentence(action: &Action, _: bool) -> String {
        action.sentence()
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
