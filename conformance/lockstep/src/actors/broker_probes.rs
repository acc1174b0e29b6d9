//! Stale responses and timer deadlines at the transaction coordinator.

use super::{Broker, Difference, expect_ignored};
use crate::map::{self, Clock};
use fencepost::coordinator::{
    Answer, AppendOutcome, AppendTicket, Effect, Input, MarkerOutcome, MarkerTicket, Stage,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{CoordinatorEpoch, ProducerEpoch, Timestamp, TransactionResult};
use fencepost_spec::coordinator::{Coordinator, Role};
use fencepost_spec::rules::Rules;
use fencepost_spec::types::{PartitionIndex, TransactionalId};

impl Broker {
    /// Delivers the responses that this step has made stale. Older ones are represented by the hardest to recognize: those
    /// that differ from an awaited response in one field.
    pub(super) fn probe_stale_responses(&self, before: &Self) -> Result<(), Difference> {
        let ended = before
            .sending
            .iter()
            .filter(|(id, _)| !self.sending.contains_key(id));
        for (id, sending) in ended {
            // An abandoned completion still accepts its responses.
            let stage = self
                .slot(*id)
                .and_then(|it| it.pending())
                .map(|it| &it.stage);
            if stage != Some(&Stage::Abandoned) {
                self.ignores_marker_response(sending.ticket.clone())?;
            }
        }
        for sending in self.sending.values() {
            earlier_markers(&sending.ticket).try_for_each(|it| self.ignores_marker_response(it))?;
        }
        let deposed = before
            .appending
            .values()
            .filter(|_| before.epoch != self.epoch);
        let earlier = self.appending.values().filter_map(earlier_append);
        deposed
            .cloned()
            .chain(earlier)
            .try_for_each(|it| self.ignores_append_result(&it))
    }

    fn ignores_marker_response(&self, ticket: MarkerTicket) -> Result<(), Difference> {
        let partitions = (0..=self.topics.data).map(|it| self.topics.partition(PartitionIndex(it)));
        let written = partitions.map(|it| (it, MarkerOutcome::Answered(ErrorCode::None)));
        let input = Input::MarkersAnswered(ticket, written.collect());
        expect_ignored("a stale marker response", &self.core, |core| {
            core.step(input, self.clock.late())
        })
    }

    /// The request that waited for the append may get an error; nothing else may happen.
    fn ignores_append_result(&self, ticket: &AppendTicket) -> Result<(), Difference> {
        for outcome in [
            AppendOutcome::Written,
            AppendOutcome::Failed(ErrorCode::RequestTimedOut),
        ] {
            expect_ignored("a stale append result", &self.core, |core| {
                let mut effects = core.step(
                    Input::AppendFinished(ticket.clone(), outcome),
                    self.clock.late(),
                );
                effects.retain(|effect| !is_error_response(effect));
                effects
            })?;
        }
        Ok(())
    }

    /// Each timer fires for no ID one millisecond before it is due, and when due for exactly those that the model allows.
    /// After the clock has stepped back, a timestamp may come from either clock, which widens that millisecond.
    pub(super) fn probe_timers(
        &self,
        model: &Coordinator,
        rules: &Rules,
    ) -> Result<(), Difference> {
        if model.role != Role::Leader {
            return Ok(());
        }
        let slots = || (0..).map(TransactionalId).zip(&model.slots);
        let open = slots().filter(|(id, _)| model.may_time_out(rules, *id).is_some());
        let idle = slots().filter(|(_, slot)| {
            let expires = slot
                .metadata
                .map_or(slot.created.is_some(), |it| it.state.may_expire());
            expires && slot.pending.is_none()
        });
        // Kafka compares strictly for a transaction timeout, and inclusively for ID expiration.
        let timeout = |clock: Clock| {
            clock
                .early()
                .plus_millis(i64::from(Clock::TRANSACTION_TIMEOUT_MS) + 1)
        };
        let expiry = |clock: Clock| clock.late().plus_millis(Clock::ID_EXPIRATION_MS);
        self.fires(
            Input::AbortTimedOutTransactions,
            timeout,
            open.map(|it| it.0),
        )?;
        self.fires(
            Input::RemoveExpiredTransactionalIds,
            expiry,
            idle.map(|it| it.0),
        )
    }

    fn fires(
        &self,
        timer: Input,
        due: fn(Clock) -> Timestamp,
        expected: impl Iterator<Item = TransactionalId>,
    ) -> Result<(), Difference> {
        let mut core = self.core.clone();
        let early = core.step(timer.clone(), due(self.clock).plus_millis(-1));
        if !early.is_empty() {
            return Err(Difference::effect("a timer before its deadline", early));
        }
        let effects = core.step(timer.clone(), due(Clock::default()));
        let fired = effects.iter().flat_map(|effect| match effect {
            Effect::Append {
                ticket:
                    AppendTicket::Transition {
                        transactional_id, ..
                    },
                ..
            } => std::slice::from_ref(transactional_id),
            Effect::Append {
                ticket:
                    AppendTicket::Tombstones {
                        transactional_ids, ..
                    },
                ..
            } => transactional_ids,
            _ => &[],
        });
        let mut fired = fired
            .map(map::spec_transactional_id)
            .collect::<Result<Vec<_>, _>>()?;
        fired.sort_unstable();
        let expected: Vec<_> = expected.collect();
        if fired == expected {
            return Ok(());
        }
        Err(Difference::effect(
            "a timer at its deadline",
            format_args!("{timer:?} fired for {fired:?}, in the model for {expected:?}"),
        ))
    }
}

/// The same marker from the previous coordinator epoch, for the previous producer epoch, and with the other result.
fn earlier_markers(ticket: &MarkerTicket) -> impl Iterator<Item = MarkerTicket> {
    let deposed = CoordinatorEpoch::from_wire(ticket.coordinator_epoch.get() - 1);
    let deposed = deposed.map(|coordinator_epoch| MarkerTicket {
        coordinator_epoch,
        ..ticket.clone()
    });
    let bumped = ProducerEpoch::from_wire(ticket.producer.producer_epoch.get() - 1).map(|epoch| {
        let mut earlier = ticket.clone();
        earlier.producer.producer_epoch = epoch;
        earlier
    });
    let result = match ticket.result {
        TransactionResult::Commit => TransactionResult::Abort,
        TransactionResult::Abort => TransactionResult::Commit,
    };
    let opposite = MarkerTicket {
        result,
        ..ticket.clone()
    };
    [deposed, bumped, Some(opposite)].into_iter().flatten()
}

/// The same append in the previous coordinator epoch.
fn earlier_append(ticket: &AppendTicket) -> Option<AppendTicket> {
    let mut earlier = ticket.clone();
    let (AppendTicket::Transition {
        coordinator_epoch, ..
    }
    | AppendTicket::Tombstones {
        coordinator_epoch, ..
    }) = &mut earlier;
    *coordinator_epoch = CoordinatorEpoch::from_wire(coordinator_epoch.get() - 1)?;
    Some(earlier)
}

fn is_error_response(effect: &Effect) -> bool {
    match effect {
        Effect::Reply(_, Answer::AddPartitionsToTxn(Ok(results))) => {
            results.iter().all(|(_, error)| *error != ErrorCode::None)
        }
        Effect::Reply(
            _,
            Answer::InitProducerId(Err(_))
            | Answer::AddOffsetsToTxn(Err(_))
            | Answer::EndTxn(Err(_)),
        ) => true,
        _ => false,
    }
}
