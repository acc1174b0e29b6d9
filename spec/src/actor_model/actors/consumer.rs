//! A consumer, which always has one Fetch outstanding.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::actors::consumer::Reader;
use crate::system::Action;
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct Consumer {
    pub index: u8,
    /// Its position. The partition leader holds the progress of the outstanding fetch.
    pub reader: Reader,
}

impl Consumer {
    pub(in crate::actor_model) fn fetch(&self, outbox: &mut Outbox) -> Step {
        let request = Content::Fetch {
            consumer: self.index,
            offset: self.reader.position,
            isolation: self.reader.isolation,
        };
        outbox.send(Address::Partition(self.reader.partition), request)
    }
}

impl Behaviour for Consumer {
    fn timers(&self, _: &Topology, _: &mut Vec<Action>) {}

    fn on_timer(&mut self, _: &Topology, _: Action, _: &mut Outbox) -> Step {
        Step::NotEnabled
    }

    fn on_message(&mut self, _: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let Content::FetchResponse { to, .. } = *message else {
            return Step::NotEnabled;
        };
        self.reader.position = to;
        self.fetch(outbox)
    }

    fn describe(&self, facts: &mut FactList) {
        facts.add(
            format!("reader/{}", self.index),
            "position",
            self.reader.position.0,
        );
    }
}
