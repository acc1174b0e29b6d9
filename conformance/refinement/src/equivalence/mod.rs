//! Compares each of the broker's actors alone with the model's, under the rules that describe our broker.
//!
//! Scenarios are deep and narrow: they have whole protocols, but few producers and one partition per request. An actor alone needs no
//! peers, so it can get any input. `coordinator` is an induction. `partition` and `group` have a log that grows, so `search` compares
//! them exhaustively to a depth, and on random sequences beyond it.

mod coordinator;
mod errors;
mod forms;
mod group;
mod mismatch;
mod partition;
mod producers;
mod search;
mod setting;
mod summary;

pub use summary::{Actor, Difference, Summary};

use fencepost_spec::rules::Setting as RuleSetting;
use search::Plan;
use setting::Setting;

/// A share of the check that does not depend on the others.
#[derive(Clone, Debug)]
pub struct Part {
    setting: Setting,
    method: Method,
}

#[derive(Clone, Copy, Debug)]
enum Method {
    Coordinator(coordinator::Method),
    Partition(Plan<partition::Pair>),
    Group(Plan<group::Pair>),
}

/// The whole check, in the order of [`Actor::ALL`].
pub fn parts() -> Vec<Part> {
    let mut parts = Vec::new();
    for method in coordinator::Method::ALL.map(Method::Coordinator) {
        parts.extend(Setting::of_coordinator().map(|setting| Part { setting, method }));
    }
    let partition = partition::PLANS.into_iter().map(Method::Partition);
    for method in partition.chain(group::PLANS.map(Method::Group)) {
        let setting = Setting::default_broker();
        parts.push(Part { setting, method });
    }
    parts
}

/// What the parts of this actor cover, in a sentence or two for reports.
pub fn bounds(actor: Actor) -> String {
    match actor {
        Actor::Coordinator => coordinator::bounds(),
        Actor::Partition => partition::bounds(),
        Actor::Group => group::bounds(),
    }
}

impl Part {
    /// The actor that it compares.
    pub fn actor(&self) -> Actor {
        match self.method {
            Method::Coordinator(_) => Actor::Coordinator,
            Method::Partition(_) => Actor::Partition,
            Method::Group(_) => Actor::Group,
        }
    }

    /// Whether it covers executions only up to some length, unlike the coordinator's induction and its sweep of the epochs.
    pub fn is_bounded(&self) -> bool {
        use coordinator::Method::{Induction, Sweep};
        !matches!(self.method, Method::Coordinator(Induction | Sweep))
    }

    /// Changes a rule of the model alone, to show that the check notices.
    #[must_use]
    pub fn with_model_rule(mut self, rule: &RuleSetting) -> Self {
        self.setting.change_model(rule);
        self
    }

    /// Lowers the depth or the number of random sequences, for a quick test. An induction has neither.
    #[must_use]
    pub fn reduced(mut self) -> Self {
        match &mut self.method {
            Method::Coordinator(_) => {}
            Method::Partition(plan) => plan.reduce(),
            Method::Group(plan) => plan.reduce(),
        }
        self
    }

    /// Compares the two sides on the calling thread, up to the first difference.
    pub fn check(&self) -> Summary {
        match self.method {
            Method::Coordinator(method) => coordinator::check(&self.setting, method),
            Method::Partition(plan) => plan.check(&self.setting),
            Method::Group(plan) => plan.check(&self.setting),
        }
    }
}
