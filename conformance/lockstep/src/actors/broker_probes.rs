//! Stale responses, late callbacks, rare errors, timer deadlines and other forms of inputs at the transaction coordinator.

use super::broker::{LOG_PARTITION, continuation, stage};
use super::broker_timeline::Timeline;
use super::request_shapes::Shapes;
use super::{Broker, Difference, expect_ignored};
use crate::map::{self, Clock};
use fencepost::coordinator::{
    AppendOutcome, AppendTicket, Effect, Input, Leadership, MarkerOutcome, MarkerTicket, Request,
    Response, Stage, Then,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{
    CoordinatorEpoch, ProducerEpoch, Timestamp, TopicPartition, TransactionResult,
};
use fencepost_spec::actors::coordinator::{Coordinator, Role};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::{PartitionIndex, TransactionalId};

/// One error for each arm of Kafka's tables that does not retry, except those that fence.
const RARE_ERRORS: [ErrorCode; 3] = [
    ErrorCode::KafkaStorageError,
    ErrorCode::MessageTooLarge,
    ErrorCode::UnknownServerError,
];

impl Broker {
    /// `late-callback`: a load or an expiry of the previous coordinator epoch ends now.
    pub(super) fn probe_late_callbacks(&self) -> Result<(), Difference> {
        let Some(coordinator_epoch) = CoordinatorEpoch::from_wire(self.impl_epoch().get() - 1)
        else {
            return Ok(());
        };
        let partition = LOG_PARTITION;
        let expiry = AppendTicket::Tombstones {
            partition,
            coordinator_epoch,
            transactional_ids: vec![map::transactional_id(TransactionalId(0))],
        };
        self.ignores_append_result(&expiry)?;
        let load = Input::Leadership(Leadership::Loaded {
            partition,
            coordinator_epoch,
        });
        expect_ignored("a stale load", &self.core, |core| {
            core.step(load, self.now())
        })
    }

    /// `unexpected-error`: a marker or a completion that this step has begun is retried after a rare error, as after a timeout.
    pub(super) fn probe_rare_errors(&self, before: &Self) -> Result<(), Difference> {
        let is_retried = |input: &dyn Fn(ErrorCode) -> Input| {
            let after = |error| {
                let mut core = self.core.clone();
                (core.step(input(error), self.now()), core)
            };
            let expected = after(ErrorCode::RequestTimedOut);
            match RARE_ERRORS
                .into_iter()
                .find(|error| after(*error) != expected)
            {
                Some(error) => Err(Difference::effect(
                    "a rare error",
                    format_args!("no retry after {error:?}"),
                )),
                None => Ok(()),
            }
        };
        for (id, sending) in &self.sending {
            if !before.sending.contains_key(id) {
                let partitions = self.topics.partitions(sending.queued);
                is_retried(&|error| {
                    let outcomes = partitions
                        .iter()
                        .map(|partition| (partition.clone(), MarkerOutcome::Answered(error)));
                    Input::MarkersAnswered(sending.ticket.clone(), outcomes.collect())
                })?;
            }
        }
        for (id, ticket) in &self.appending {
            if matches!(continuation(ticket), Some(Then::Complete))
                && before.appending.get(id) != Some(ticket)
            {
                is_retried(&|error| {
                    Input::AppendFinished(ticket.clone(), AppendOutcome::Failed(error))
                })?;
            }
        }
        Ok(())
    }

    /// Delivers the responses that this step has made stale. Older ones are represented by the hardest to recognize: those
    /// that differ from an awaited response in one field.
    pub(super) fn probe_stale_responses(&self, before: &Self) -> Result<(), Difference> {
        let ended = before
            .sending
            .iter()
            .filter(|(id, _)| !self.sending.contains_key(id));
        for (id, sending) in ended {
            // An abandoned completion still accepts its responses.
            if stage(&self.core, *id) != Some(&Stage::Abandoned) {
                self.ignores_marker_response(sending.ticket.clone())?;
            }
        }
        for sending in self.sending.values() {
            earlier_markers(&sending.ticket)
                .try_for_each(|ticket| self.ignores_marker_response(ticket))?;
        }
        let deposed = before
            .appending
            .values()
            .filter(|_| before.epoch != self.epoch);
        let earlier = self.appending.values().filter_map(earlier_append);
        deposed
            .cloned()
            .chain(earlier)
            .try_for_each(|ticket| self.ignores_append_result(&ticket))
    }

    /// Sends the request in its other forms.
    pub(super) fn probe_request_shapes(&self, request: &Request) -> Result<(), Difference> {
        let core = &self.core;
        let now = self.now();
        let shapes = Shapes { core, now };
        let all = Vec::from_iter(self.all_partitions());
        shapes.versions(request)?;
        if let Request::AddPartitionsToTxn(request) = request {
            shapes.partitions(request, &all)?;
        }
        Ok(())
    }

    /// Delivers together the responses to the markers that this step has issued.
    pub(super) fn probe_marker_shapes(&self, before: &Self) -> Result<(), Difference> {
        let core = &self.core;
        let now = self.now();
        for (id, sending) in &self.sending {
            if self.timeline.is_some() && !before.sending.contains_key(id) {
                let partitions = self.topics.partitions(sending.queued);
                Shapes { core, now }.marker_responses(&sending.ticket, &partitions)?;
            }
        }
        Ok(())
    }

    fn all_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        (0..=self.topics.data).map(|index| self.topics.partition(PartitionIndex(index)))
    }

    fn ignores_marker_response(&self, ticket: MarkerTicket) -> Result<(), Difference> {
        let partitions = self.all_partitions();
        let written =
            partitions.map(|partition| (partition, MarkerOutcome::Answered(ErrorCode::None)));
        let input = Input::MarkersAnswered(ticket, written.collect());
        expect_ignored("a stale marker response", &self.core, |core| {
            core.step(input, self.now())
        })
    }

    /// The request that waited for the append may get an error; nothing else may happen.
    fn ignores_append_result(&self, ticket: &AppendTicket) -> Result<(), Difference> {
        for outcome in [
            AppendOutcome::Written,
            AppendOutcome::Failed(ErrorCode::RequestTimedOut),
        ] {
            expect_ignored("a stale append result", &self.core, |core| {
                let mut effects =
                    core.step(Input::AppendFinished(ticket.clone(), outcome), self.now());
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
        rules: &ProtocolRules,
    ) -> Result<(), Difference> {
        if model.role != Role::Leader {
            return Ok(());
        }
        let slots = || (0..).map(TransactionalId).zip(&model.slots);
        let open = slots().filter(|(id, _)| model.can_time_out(rules, *id).is_some());
        let idle = slots().filter(|(_, slot)| {
            let expires = slot.metadata.map_or(slot.created.is_some(), |metadata| {
                metadata.state.may_expire()
            });
            expires && slot.pending.is_none()
        });
        let open = open.map(|open| open.0);
        let idle = idle.map(|idle| idle.0);
        if let Some(timeline) = &self.timeline {
            let due = |id, deadline: fn(&Timeline, _) -> _| (id, deadline(timeline, id));
            let open = open.map(|id| due(id, Timeline::timeout));
            self.fires_at_deadlines(Input::AbortTimedOutTransactions, open.collect())?;
            let idle = idle.map(|id| due(id, Timeline::expiry));
            return self.fires_at_deadlines(Input::RemoveExpiredTransactionalIds, idle.collect());
        }
        // Kafka compares strictly for a transaction timeout, and inclusively for ID expiration.
        let timeout = |clock: Clock| {
            clock
                .early()
                .plus_millis(i64::from(Clock::TRANSACTION_TIMEOUT_MS) + 1)
        };
        let expiry = |clock: Clock| clock.late().plus_millis(Clock::ID_EXPIRATION_MS);
        let fires_when_due = |timer, due: fn(Clock) -> Timestamp, ids| {
            self.fires(&timer, due(self.clock).plus_millis(-1), Vec::new())?;
            self.fires(&timer, due(Clock::default()), ids)
        };
        fires_when_due(Input::AbortTimedOutTransactions, timeout, open.collect())?;
        fires_when_due(Input::RemoveExpiredTransactionalIds, expiry, idle.collect())
    }

    /// The timer fires for exactly the IDs that are due: on either side of each deadline, and long after all.
    fn fires_at_deadlines(
        &self,
        timer: Input,
        deadlines: Vec<(TransactionalId, Option<Timestamp>)>,
    ) -> Result<(), Difference> {
        let known = deadlines.iter().filter_map(|(_, it)| *it);
        let much_later = self.now().plus_millis(2 * Clock::ID_EXPIRATION_MS);
        for time in known
            .flat_map(|deadline| [deadline.plus_millis(-1), deadline])
            .chain([much_later])
        {
            let due = deadlines.iter().filter(|(_, it)| *it <= Some(time));
            self.fires(&timer, time, due.map(|due| due.0).collect())?;
        }
        Ok(())
    }

    fn fires(
        &self,
        timer: &Input,
        time: Timestamp,
        expected: Vec<TransactionalId>,
    ) -> Result<(), Difference> {
        let effects = self.core.clone().step(timer.clone(), time);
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
        if fired == expected && effects.is_empty() == expected.is_empty() {
            return Ok(());
        }
        Err(Difference::effect(
            "a timer",
            format_args!("{timer:?} at {time:?} fired for {fired:?}, and was due for {expected:?}"),
        ))
    }
}

/// Stale variants of a marker: from the previous coordinator epoch, for the previous producer epoch, and with the other result.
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

/// The ticket that this append would have had in the previous coordinator epoch.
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
        Effect::Reply(_, Response::AddPartitionsToTxn(Ok(results))) => {
            results.iter().all(|(_, error)| *error != ErrorCode::None)
        }
        Effect::Reply(
            _,
            Response::InitProducerId(Err(_))
            | Response::AddOffsetsToTxn(Err(_))
            | Response::EndTxn(Err(_)),
        ) => true,
        _ => false,
    }
}
