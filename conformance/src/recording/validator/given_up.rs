//! Ids that may be in so many states that nobody can tell any more what is right.

use super::{GivenUp, Validator};
use crate::recording::track::{Because, Misfit};

impl Validator {
    /// The same, in less time: an id is given up where it may be in more states than this.
    #[must_use]
    pub fn with_most_states(mut self, most_states: usize) -> Self {
        self.options.max_states = most_states;
        self
    }

    /// Whether to accept that idle transactional IDs and committed offsets expire, and that compaction removes batches. A
    /// recording has no timestamps or keys, so this also accepts a broker that loses them.
    #[must_use]
    pub fn with_expiry(mut self, expiry: bool) -> Self {
        self.options.expiry = expiry;
        self
    }

    /// What follows from a misfit: the id is given up, or the run is refused for what happened.
    pub(super) fn misfit(
        &mut self,
        id: &str,
        taken: Result<(), Misfit>,
        what: impl FnOnce() -> String,
    ) -> Result<(), String> {
        match taken {
            Ok(()) => Ok(()),
            Err(Misfit::GivenUp(why)) => {
                self.give_up(id, why);
                Ok(())
            }
            Err(Misfit::Refused(why)) => Err(format!("{}: {why}", what())),
        }
    }

    pub(super) fn give_up(&mut self, id: &str, why: Because) {
        self.summary.given_up += 1;
        self.given_up.push(GivenUp {
            id: id.to_owned(),
            event: self.summary.events,
            why: why.to_string(),
        });
        self.ids.remove(id);
        self.groups.lose(id);
        self.lost.insert(id.to_owned());
    }
}
