//! Parses a trace line. Every word is validated before the trace is replayed.

use super::vocabulary::{ActorKind, Key, VERBS, Verb, find_verb};
use super::{Line, Unreadable};
use crate::protocol::types::{PartitionIndex, ProducerIndex};
use crate::scenario::Scenario;

impl Line {
    /// Reads a line for a scenario. `number` counts lines of the file from 1.
    ///
    /// # Errors
    /// [`Unreadable`] for an actor that the scenario does not have, a verb that the actor does not
    /// have, a key or a value that the verb does not have.
    pub fn read(text: &str, number: usize, scenario: &Scenario) -> Result<Self, Unreadable> {
        let wrong = |what: String, expected: String| Unreadable {
            line: number,
            what,
            expected,
        };
        let mut words = text.split_whitespace();
        let actor = words.next().unwrap_or_default();
        // No two actors differ in the case of their letters alone: producers are `P`, partitions `p0`.
        let is_it = |(name, _): &(String, ActorKind)| name.eq_ignore_ascii_case(actor);
        let Some((actor, kind)) = actors(scenario).into_iter().find(is_it) else {
            let names: Vec<_> = actors(scenario).into_iter().map(|(name, _)| name).collect();
            return Err(wrong(
                format!("no actor `{actor}` in scenario {}", scenario.name),
                format!("one of {}", names.join(", ")),
            ));
        };
        let word = words.next().unwrap_or_default();
        let Some(verb) = find_verb(kind, &word.to_ascii_lowercase()) else {
            let known = VERBS.iter().filter(|v| v.actor == kind).map(|v| v.word);
            return Err(wrong(
                format!("{actor} has no action `{word}`"),
                format!("one of {}", known.collect::<Vec<_>>().join(", ")),
            ));
        };
        let mut fields = Vec::new();
        for word in words {
            fields.push(field(word, verb).map_err(|(what, expected)| wrong(what, expected))?);
        }
        let line = Self {
            actor,
            verb: verb.word.to_owned(),
            fields,
        };
        match verb
            .keys
            .iter()
            .find(|k| !k.optional && line.field(k.name).is_none())
        {
            None => Ok(line),
            Some(key) => Err(wrong(
                format!("`{}` needs `{}`", verb.word, key.name),
                format!("{}={}", key.name, key.kind.expected()),
            )),
        }
    }
}

impl Line {
    /// What happens, as a sentence whose subject is the actor, with the values.
    pub fn sentence(&self) -> String {
        self.describe_with(|_| true)
    }

    /// The same with only the values that identify the sender, the transaction and the outcome.
    pub fn summary(&self) -> String {
        const TELLING: [&str; 6] = ["from", "identity", "result", "error", "state", "txn"];
        self.describe_with(|key| TELLING.contains(&key))
    }

    /// The message that this step would deliver.
    pub fn as_message(&self) -> String {
        let name = self.verb.replace('_', " ");
        format!("→ {}", self.with_values(&name, |_| true))
    }

    fn describe_with(&self, includes: impl Fn(&str) -> bool) -> String {
        let verb = ActorKind::of(&self.actor).and_then(|kind| find_verb(kind, &self.verb));
        self.with_values(
            verb.map_or(self.verb.as_str(), |verb| verb.description),
            includes,
        )
    }

    fn with_values(&self, text: &str, includes: impl Fn(&str) -> bool) -> String {
        let values: Vec<_> = self
            .fields
            .iter()
            .filter(|(key, _)| includes(key))
            .map(|(key, value)| match key.as_str() {
                "identity" => format!("ID/epoch {value}"),
                "stranger" => "external client".to_owned(),
                _ => format!("{key} {value}"),
            })
            .collect();
        if values.is_empty() {
            format!("{}: {text}", self.actor)
        } else {
            format!("{}: {text} ({})", self.actor, values.join(", "))
        }
    }
}

fn field(word: &str, verb: &Verb) -> Result<(String, String), (String, String)> {
    let keys = || {
        verb.keys
            .iter()
            .map(|k| k.name)
            .collect::<Vec<_>>()
            .join(", ")
    };
    let known = || match verb.keys {
        [] => format!("`{}` takes no values", verb.word),
        _ => format!("KEY=VALUE with one of the keys {}", keys()),
    };
    let Some((name, value)) = word.split_once('=') else {
        return Err((format!("`{word}` is not KEY=VALUE"), known()));
    };
    let is_it = |key: &&Key| key.name.eq_ignore_ascii_case(name);
    let Some(key) = verb.keys.iter().find(is_it) else {
        return Err((format!("`{}` has no key `{name}`", verb.word), known()));
    };
    match key.kind.meant(value) {
        Some(value) => Ok((key.name.to_owned(), value)),
        None => Err((
            format!("`{value}` is not a value for `{name}`"),
            key.kind.expected(),
        )),
    }
}

/// The actors of a scenario, by name.
pub fn actors(scenario: &Scenario) -> Vec<(String, ActorKind)> {
    let mut actors = Vec::new();
    for i in 0..scenario.workloads.len() as u8 {
        actors.push((ProducerIndex(i).to_string(), ActorKind::Producer));
    }
    for broker in 0..scenario.brokers {
        actors.push((format!("coordinator/{broker}"), ActorKind::Coordinator));
    }
    actors.push(("log".to_owned(), ActorKind::Log));
    for p in 0..scenario.partitions + u8::from(scenario.offsets) {
        actors.push((format!("p{}", PartitionIndex(p).0), ActorKind::Partition));
    }
    if scenario.offsets {
        actors.push(("group".to_owned(), ActorKind::Group));
    }
    for i in 0..scenario.consumers.len() {
        actors.push((format!("reader/{i}"), ActorKind::Consumer));
    }
    if scenario.workloads.iter().any(|w| w.two_phase) {
        actors.push(("manager".to_owned(), ActorKind::Manager));
    }
    actors.push(("cluster".to_owned(), ActorKind::Cluster));
    actors.push(("network".to_owned(), ActorKind::Network));
    actors
}
