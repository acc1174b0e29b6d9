//! The one [`Actor`](actor::Actor) type that stateright allows a model. It turns a step's output into stateright's commands.

use super::node_state::NodeState;
use super::packet::{Packet, Timer};
use super::topology::Topology;
use crate::actors::{Address, Input, Out, Step};
use crate::system::Action;
use stateright::actor::{self, Id, model_timeout};
use std::borrow::Cow;
use std::sync::Arc;

/// One actor of a scenario.
#[derive(Clone, Debug)]
pub struct Node {
    pub(super) topology: Arc<Topology>,
    pub(super) address: Address,
}

impl Node {
    /// Runs a handler on a copy of the state, and keeps its effects only if it is enabled.
    fn step(
        &self,
        state: &mut Cow<'_, NodeState>,
        input: &Input,
        o: &mut actor::Out<Self>,
    ) -> Step {
        let system = &self.topology.model;
        let (mut next, mut out) = (NodeState::clone(state), Out::default());
        if next.step(system, input, &mut out) == Step::NotEnabled {
            return Step::NotEnabled;
        }
        self.broadcast(input, &next, o);
        for timer in state.timers(system) {
            o.cancel_timer(Timer(timer));
        }
        // An owned state, even an equal one, tells stateright that the message is consumed.
        *state = Cow::Owned(self.enter(next, out, o));
        Step::Handled
    }

    /// Announces the manager's records to the producers, and the finalized version to them and the brokers.
    fn broadcast(&self, input: &Input, state: &NodeState, o: &mut actor::Out<Self>) {
        let signal = match input {
            Input::Prepared(..) | Input::Action(Action::ManagerDecides(..)) => {
                Input::Decisions(Box::new(state.manager))
            }
            Input::Action(Action::Upgrade) => Input::FinalizedVersion(state.version),
            _ => return,
        };
        for address in &self.topology.addresses {
            let is_concerned = match address {
                Address::Producer(_) => true,
                Address::Coordinator(_) | Address::Partition(_) => {
                    matches!(signal, Input::FinalizedVersion(_))
                }
                _ => false,
            };
            if is_concerned {
                o.send(self.topology.id(*address), Packet(signal.clone()));
            }
        }
    }

    /// Sends the step's messages and arms the timers of the new state.
    fn enter(&self, mut state: NodeState, out: Out, o: &mut actor::Out<Self>) -> NodeState {
        let topology = &self.topology;
        let deliveries = out
            .messages
            .into_iter()
            .flat_map(|it| topology.deliveries(it));
        for (to, content) in deliveries.chain(out.signal) {
            o.send(topology.id(to), Packet(content));
        }
        for timer in state.timers(&topology.model) {
            o.set_timer(Timer(timer), model_timeout());
        }
        state.seal();
        state
    }
}

impl actor::Actor for Node {
    type Msg = Packet;
    type Timer = Timer;
    type State = NodeState;
    type Storage = ();
    type Random = ();

    fn name(&self) -> String {
        self.topology.name(self.address)
    }

    fn on_start(&self, _: Id, _: &Option<()>, o: &mut actor::Out<Self>) -> NodeState {
        let state = NodeState::initial(&self.topology.model, self.address);
        self.enter(state, Out::default(), o)
    }

    fn on_msg(
        &self,
        _: Id,
        state: &mut Cow<'_, NodeState>,
        _: Id,
        packet: Packet,
        o: &mut actor::Out<Self>,
    ) {
        self.step(state, &packet.0, o);
    }

    fn on_timeout(
        &self,
        _: Id,
        state: &mut Cow<'_, NodeState>,
        timer: &Timer,
        o: &mut actor::Out<Self>,
    ) {
        if self.step(state, &Input::Action(timer.0), o) == Step::NotEnabled {
            // stateright ignores a timeout only if it does nothing but renew its timer.
            o.set_timer(*timer, model_timeout());
        }
    }
}
