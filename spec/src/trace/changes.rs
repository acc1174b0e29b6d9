//! What a step changed.

use super::facts::{FAULTS_LEFT, Fact};
use std::fmt;

/// A fact that is new, gone or different.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The actor, as in [`Fact::actor`].
    pub actor: String,
    /// The field.
    pub field: String,
    /// The old value; `None` if the field is new.
    pub before: Option<String>,
    /// The new value; `None` if the field was removed.
    pub after: Option<String>,
}

/// The differences between two states: removed and changed fields in their original order, then new fields.
pub fn changes(before: &[Fact], after: &[Fact]) -> Vec<Change> {
    let mut changes = Vec::new();
    for old in before {
        let new = find(after, old);
        if new.is_none_or(|new| new.value != old.value) {
            changes.push(Change {
                actor: old.actor.clone(),
                field: old.field.clone(),
                before: Some(old.value.clone()),
                after: new.map(|new| new.value.clone()),
            });
        }
    }
    let new = after.iter().filter(|new| find(before, new).is_none());
    changes.extend(new.map(|new| Change {
        actor: new.actor.clone(),
        field: new.field.clone(),
        before: None,
        after: Some(new.value.clone()),
    }));
    changes
}

fn find<'a>(facts: &'a [Fact], wanted: &Fact) -> Option<&'a Fact> {
    facts
        .iter()
        .find(|f| f.actor == wanted.actor && f.field == wanted.field)
}

impl Change {
    /// Whether it is a message that was sent or consumed.
    pub fn is_message(&self) -> bool {
        self.actor == "network"
    }

    /// Whether it is a fault's remaining budget.
    #[doc(hidden)]
    pub fn is_fault_budget(&self) -> bool {
        self.field.starts_with(FAULTS_LEFT)
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            actor,
            field,
            before,
            after,
        } = self;
        match (before, after) {
            (None, Some(_)) if self.is_message() => write!(f, "in flight: {field}"),
            (Some(_), None) if self.is_message() => write!(f, "no longer in flight: {field}"),
            (Some(before), Some(after)) => write!(f, "{actor} {field}: {before} -> {after}"),
            (None, Some(after)) => write!(f, "{actor} {field}: {after}"),
            (Some(before), None) => write!(f, "{actor} {field}: removed (was {before})"),
            (None, None) => Ok(()),
        }
    }
}
