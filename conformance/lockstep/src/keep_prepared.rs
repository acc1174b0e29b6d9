//! The model under Fencepost's rule that keepPreparedTxn needs TV2.
//!
//! KIP-939 does not say what TV1 does with it. The model accepts it. Fencepost rejects such an InitProducerId with
//! UNSUPPORTED_VERSION, as Kafka 4.4.0 does, and a TV1 EndTxn of a kept transaction with INVALID_TXN_STATE.

use crate::actors::Excluded;
use crate::{Exclusion, protocol_fixes};
use fencepost_spec::coordinator::TransactionState;
use fencepost_spec::message::{InitProducerId, Message};
use fencepost_spec::rules::Rules;
use fencepost_spec::types::{
    Identity, ProducerEpoch, ProducerId, TransactionResult, TransactionVersion,
};
use fencepost_spec::world::{Action, State, World};

/// How a report names the steps to which the rule applied.
pub(crate) const ADAPTED: Excluded = Excluded {
    what: "keepPreparedTxn with TV1",
    reason: "KIP-939 does not specify it; production deliberately rejects the request, so the model was made to",
};

/// A request that Fencepost rejects and the model may accept.
#[derive(Clone, Copy)]
pub(crate) enum Rejection {
    InitProducerId(InitProducerId),
    EndTxn(TransactionResult),
}

impl Rejection {
    pub(crate) fn of(world: &World, state: &State, action: &Action) -> Option<Self> {
        let (Action::Deliver { message, broker } | Action::Stranger { message, broker }) = *action
        else {
            return None;
        };
        match message {
            Message::InitProducerId(m) if state.version == TransactionVersion::Tv1 => {
                let is_allowed = m.authorized && (world.rules.two_phase || !m.enable_2pc);
                let is_valid = is_allowed && m.expected.is_none();
                (m.keep_prepared_txn && is_valid).then_some(Self::InitProducerId(m))
            }
            Message::EndTxn(m) if m.version == TransactionVersion::Tv1 => {
                let slots = &state.coordinators[usize::from(broker?.0)].slots;
                let metadata = slots[usize::from(m.transactional_id.0)].metadata?;
                let is_kept =
                    metadata.state == TransactionState::Ongoing && metadata.next.is_some();
                is_kept.then_some(Self::EndTxn(m.result))
            }
            _ => None,
        }
    }

    /// What ends a path on which the model has accepted the request.
    pub(crate) fn exclusion(self) -> Exclusion {
        match self {
            Self::InitProducerId(_) => Exclusion::Action(ADAPTED),
            Self::EndTxn(_) => Exclusion::KeptTv1,
        }
    }
}

/// Like [`World::take`], under Fencepost's rule.
pub(crate) fn take(world: &World, state: &State, action: &Action) -> Option<State> {
    match Rejection::of(world, state, action) {
        None => world.take(state, action),
        // The model has no UNSUPPORTED_VERSION. INVALID_REQUEST is as fatal, and also precedes every check of the state.
        Some(Rejection::InitProducerId(request)) => {
            let invalid = Message::InitProducerId(InitProducerId {
                expected: Some(Identity::new(ProducerId(0), ProducerEpoch::FIRST)),
                ..request
            });
            let (mut state, mut action) = (state.clone(), *action);
            if let Action::Deliver { message, .. } = action {
                *state.network.iter_mut().find(|it| **it == message)? = invalid;
                state.network.sort_unstable();
            }
            if let Action::Deliver { message, .. } | Action::Stranger { message, .. } = &mut action
            {
                *message = invalid;
            }
            world.take(&state, &action)
        }
        Some(Rejection::EndTxn(result)) => {
            let rules = rejecting_end_txn(&world.rules, result);
            World::new(world.scenario.clone(), rules).take(state, action)
        }
    }
}

/// A setting adds to `end_txn.cell`. Assigning the field would discard the repairs, whose key it holds.
fn rejecting_end_txn(rules: &Rules, result: TransactionResult) -> Rules {
    let cell = match result {
        TransactionResult::Abort => "end_txn.cell=tv1:ongoing:abort:current:INVALID_TXN_STATE",
        TransactionResult::Commit => "end_txn.cell=tv1:ongoing:commit:current:INVALID_TXN_STATE",
    };
    let mut rules = rules.clone();
    protocol_fixes::setting(cell).apply(&mut rules);
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejecting_an_end_txn_keeps_the_repairs_and_the_other_overrides() {
        let mut rules = Rules::kafka(TransactionVersion::Tv1);
        protocol_fixes::enable_protocol_fixes(&mut rules);
        let rejecting = rejecting_end_txn(&rules, TransactionResult::Commit);
        assert_ne!(rejecting, rules);
        assert_eq!(protocol_fixes::of(&rejecting), protocol_fixes::of(&rules));
    }
}
