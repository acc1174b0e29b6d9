//! Actions as trace lines and as prose.

use super::state::State;
use super::{Action, TOPICS};
use fencepost_spec::types::TransactionResult;
use std::fmt::{self, Write};

/// As in a trace.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read => write!(f, "P offset_fetch"),
            Self::Stage => write!(f, "P txn_offset_commit"),
            Self::StageWithout(topic) => write!(f, "P txn_offset_commit refused={topic}"),
            Self::End(TransactionResult::Commit) => write!(f, "P end result=commit"),
            Self::End(TransactionResult::Abort) => write!(f, "P end result=abort"),
            Self::CommitPlainly(topic, offset) => {
                write!(f, "somebody offset_commit topic={topic} offset={offset}")
            }
            Self::Delete(topic) => write!(f, "cluster delete_topic topic={topic}"),
            Self::Create(topic) => write!(f, "cluster create_topic topic={topic}"),
        }
    }
}

impl Action {
    /// As a sentence.
    pub fn sentence(self) -> String {
        match self {
            Self::Read => "P: fetches its committed offsets".to_owned(),
            Self::Stage => "P: processes the next input and sends TxnOffsetCommit".to_owned(),
            Self::StageWithout(topic) => {
                format!("P: sends TxnOffsetCommit, which is rejected for topic {topic}")
            }
            Self::End(TransactionResult::Commit) => "P: commits its transaction".to_owned(),
            Self::End(TransactionResult::Abort) => "P: aborts its transaction".to_owned(),
            Self::CommitPlainly(topic, offset) => {
                format!(
                    "another client: commits offset {offset} of topic {topic} without a transaction"
                )
            }
            Self::Delete(topic) => format!("cluster: deletes topic {topic}"),
            Self::Create(topic) => format!("cluster: creates topic {topic} again"),
        }
    }
}

/// Describes a run, with a line for each step and its changes to the committed offsets. `states` has one more element
/// than `actions`.
pub fn told(actions: &[Action], states: &[State]) -> String {
    let mut text = String::new();
    for (number, (action, ends)) in (1..).zip(actions.iter().zip(states.windows(2))) {
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "  {number:>3}. {}", action.sentence());
        for topic in 0..TOPICS {
            let offset = |state: &State| state.offsets.committed[topic].map(|it| it.offset);
            let shown = |offset: Option<u8>| offset.map_or("none".to_owned(), |it| it.to_string());
            let (old, new) = (offset(&ends[0]), offset(&ends[1]));
            if old != new {
                let (old, new) = (shown(old), shown(new));
                let _ = writeln!(
                    text,
                    "         committed offset of topic {topic}: {old} -> {new}"
                );
            }
        }
    }
    text
}
