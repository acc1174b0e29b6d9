//! The cases whose resources still exist on a broker, so that an interrupted run can name them.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The name of each such case's topic. It is global because a signal is.
static TOPICS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn topics() -> MutexGuard<'static, BTreeSet<String>> {
    TOPICS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Records a case before it creates its topic.
pub(super) fn add(topic: &str) {
    topics().insert(topic.to_owned());
}

/// Records that a case has deleted everything that it created.
pub(super) fn remove(topic: &str) {
    topics().remove(topic);
}

/// Describes the resources of every case that has not cleaned up. The caller must exit, because no case can start afterwards.
#[must_use]
pub fn leftovers_at_exit() -> Vec<String> {
    let topics = topics();
    let describe = |topic| {
        format!(
            "topic {topic}, and any topics, groups and open transactions whose names begin with it"
        )
    };
    let descriptions = topics.iter().map(describe).collect();
    // A case that started between now and the exit would create a topic that is not in the list.
    std::mem::forget(topics);
    descriptions
}
