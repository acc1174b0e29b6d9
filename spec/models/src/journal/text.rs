//! Actions and states as text: trace lines, prose descriptions and state fields.

use super::{Action, Journal, Membership, Record, State};
use fencepost_spec::system;
use fencepost_spec::trace::{self, Fact, Line};
use std::fmt;

/// As a line of a trace.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Step(step) => Line::from(step).fmt(f),
            Self::Fetch(consumer) => write!(f, "reader/{consumer} fetch"),
            Self::ReserveProducerIds => f.write_str("node reserve_producer_ids"),
            Self::Write(records) => write!(f, "node write records={records}"),
            Self::Flush(records) => write!(f, "node flush records={records}"),
            Self::CutPower => f.write_str("node cut_power"),
            Self::Kill(written) => write!(f, "node kill written={written}"),
        }
    }
}

impl Action {
    /// What happens, as a sentence whose subject is the actor.
    pub fn sentence(&self) -> String {
        match self {
            Self::Step(step) => Line::from(step).sentence(),
            Self::Fetch(consumer) => format!("reader/{consumer}: {}", self.description()),
            _ => format!("node: {}", self.description()),
        }
    }

    /// The sentence without its subject.
    #[doc(hidden)]
    pub fn description(&self) -> String {
        match self {
            Self::Step(step) => step.verb().description.to_owned(),
            Self::Fetch(_) => "the broker handles its Fetch".to_owned(),
            Self::ReserveProducerIds => "records the next block of producer ids".to_owned(),
            Self::Write(records) => format!("writes {records} journal record(s) to the page cache"),
            Self::Flush(records) => format!("fsyncs {records} journal record(s)"),
            Self::CutPower => {
                "loses power and restarts without the records that were not fsynced".to_owned()
            }
            Self::Kill(written) => format!(
                "is killed and restarts; {written} unsynced record(s) had reached the page cache"
            ),
        }
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partition(partition) => write!(f, "a record of p{}", partition.0),
            Self::Transaction(id, None) => write!(f, "a tombstone of id {}", id.0),
            Self::Transaction(id, Some(m)) => {
                write!(f, "{:?} of id {} at {}", m.state, id.0, m.identity())
            }
            Self::Membership(Membership { generation, .. }) => {
                write!(f, "generation {} of the group", generation.0)
            }
            Self::ProducerIds => f.write_str("a block of producer ids"),
        }
    }
}

/// The fields of `state`: the actors', then the journal's.
pub fn facts(state: &State) -> Vec<Fact> {
    let journal = &state.journal;
    let fact = |field: String, value: String| Fact {
        actor: "journal".to_owned(),
        field,
        value,
    };
    let mut facts = trace::fact_list(&state.world).facts;
    if !journal.unflushed.is_empty() {
        let records: Vec<_> = journal.unflushed.iter().map(Record::to_string).collect();
        facts.push(fact("not on disk".to_owned(), records.join(", ")));
    }
    facts.extend(held(journal).map(|(field, value)| fact(field, value)));
    facts
}

/// The responses that the commit gate holds, as fields and values.
pub(crate) fn held(journal: &Journal) -> impl Iterator<Item = (String, String)> {
    let responses = journal.waiting.iter().map(|waiting| {
        let response = Line::from(&system::Action::Deliver {
            message: waiting.answer,
            broker: None,
        });
        (format!("holds back `{response}`"), waiting.after)
    });
    let fetches = journal.fetches.iter().enumerate();
    let fetches = fetches
        .filter_map(|(consumer, it)| Some((format!("holds back reader/{consumer}"), (*it)?.1)));
    let until = |(field, after)| (field, format!("until {after} record(s) are durable"));
    responses.chain(fetches).map(until)
}
