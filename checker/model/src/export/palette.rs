//! The label and colour of each transaction, which the chart and the drawing share.

use fencepost_spec::properties::commit_requested;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::{ProducerIndex, TransactionResult};
use fencepost_spec::view::{Kind, Object};
use maud::{Html, html};
use std::fmt;

/// The number of transaction colours in `page.css`.
const COLOURS: usize = 6;

/// A transaction's position among all those of the scenario. It is displayed as its short name, such as `T1`.
#[derive(Clone, Copy)]
pub(super) struct Label(pub usize);

impl Label {
    /// The label of a transaction, on a cell or a row that may decide it.
    ///
    /// A decision names the transaction that the coordinator had open. If that one's application has requested no commit, the
    /// commit is another transaction's, and the state does not say whose.
    pub(super) fn of(
        world: &System,
        state: &Actors,
        (producer, number): (ProducerIndex, u8),
        decision: Option<TransactionResult>,
    ) -> Option<Self> {
        if decision == Some(TransactionResult::Commit)
            && !commit_requested(world, state, producer, number)
        {
            return None;
        }
        let all = world.scenario.named(Kind::Transaction)?;
        let own = Object::Transaction(producer, number);
        all.iter().position(|it| *it == own).map(Self)
    }

    /// The value of `data-colour`.
    pub(super) fn colour(self) -> usize {
        self.0 % COLOURS
    }

    /// The short name on its colour.
    pub(super) fn badge(self, title: &str) -> Html {
        html! { b.badge data-colour=(self.colour()) title=(title) { (self) } }
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "T{}", self.0 + 1)
    }
}
