//! The production client as the model's producer.

use super::{Client, Running, StepContext};
use crate::actors::{Difference, StepFrame};
use crate::map::{self, Unmapped};
use fencepost::client::{Request, State};
use fencepost_spec::actors::producer::{InFlight, Phase, Producer};
use fencepost_spec::types::*;

impl Client {
    /// Abstracts this client to the model's producer. Fields that only the model has (ghost variables, the known coordinator,
    /// the initial producer ID and epoch) are copied from `model`.
    ///
    /// # Errors
    /// [`Difference`] for a client state that the model cannot represent.
    pub(crate) fn abstracted(
        &self,
        frame: &StepFrame<'_>,
        version: TransactionVersion,
        model: &Producer,
    ) -> Result<Producer, Difference> {
        let context = StepContext::new(frame, model.index);
        match self {
            Self::LeftOut(_) => Ok(model.clone()),
            Self::Unstarted => Ok(Producer {
                phase: Phase::Unstarted,
                identity: context.seeded_identity(),
                ..model.clone()
            }),
            Self::Closed(closed) => Ok(Producer {
                phase: closed.phase,
                identity: closed.identity.or(context.seeded_identity()),
                txn: closed.txn,
                outcome: closed.outcome,
                takeover: closed.takeover,
                ..model.clone()
            }),
            Self::Running(client) => client.abstracted(&StepContext { version, ..context }, model),
        }
    }
}

impl StepContext<'_> {
    /// The model's seeded producer has its producer ID and epoch before it starts.
    fn seeded_identity(&self) -> Option<Identity> {
        self.seeded.map(|(identity, _)| identity)
    }
}

impl Running {
    pub(super) fn identity(&self) -> Result<Option<Identity>, Difference> {
        let producer = self.core.producer();
        Ok(producer.map(map::spec_identity).transpose()?)
    }

    pub(super) fn version(&self) -> TransactionVersion {
        map::spec_version(self.core.version())
    }

    fn phase(&self) -> Result<Phase, Difference> {
        Ok(match self.core.state() {
            State::Uninitialized => Phase::Unstarted,
            State::Initializing => match self.core.in_flight() {
                Some(Request::InitProducerId { expected: Some(_) }) => Phase::Bumping,
                Some(_) | None => Phase::Initializing,
            },
            State::Ready if self.core.is_idempotent() => Phase::InTransaction,
            State::InTransaction if self.core.is_prepared() => Phase::Prepared,
            State::InTransaction => Phase::InTransaction,
            State::AbortableError => Phase::AbortableError,
            State::CommittingTransaction => Phase::Ending(TransactionResult::Commit),
            State::AbortingTransaction => Phase::Ending(TransactionResult::Abort),
            // These states are transient: the application continues or closes immediately.
            State::Ready | State::FatalError => {
                return Err(Unmapped::new("client state", self.core.state()).into());
            }
        })
    }

    fn abstracted(
        &self,
        context: &StepContext<'_>,
        model: &Producer,
    ) -> Result<Producer, Difference> {
        let phase = self.phase()?;
        let request = self.request();
        let waits = request.is_some();
        let in_flight = self.in_flight().map(|sent| {
            let (identity, sequence) = self.numbered(context, sent)?;
            Ok(InFlight {
                partition: sent.partition,
                sequence,
                identity,
                payload: sent.payload,
                attempt: sent.attempt,
                copies: sent.copies,
                answered: sent.answered,
                transactional: !self.core.is_idempotent(),
            })
        });
        // A failed AddPartitionsToTxn drops the batch that production has counted. Only an abort can follow, which resets the item.
        let item = match phase {
            Phase::AbortableError => model.item,
            _ => self.model_item(),
        };
        Ok(Producer {
            phase,
            identity: self.identity()?.or(context.seeded_identity()),
            txn: self.txn,
            version: self.version(),
            item,
            registered: self.registered(context, phase, model)?,
            request,
            number: self.number,
            // These fields are only read while a request is in flight.
            attempt: if waits { self.attempt } else { model.attempt },
            resent: if waits { self.resent } else { model.resent },
            in_flight: in_flight.collect::<Result<_, Difference>>()?,
            next_sequence: self.next_sequence(context, model),
            needs_bump: self.needs_bump(context, phase, model),
            position: self.position,
            generation: self.generation,
            outcome: self.outcome,
            takeover: self.takeover,
            ..model.clone()
        })
    }

    /// The partitions added to the transaction under TV1. For the group, the client only records that the transaction has
    /// begun.
    fn registered(
        &self,
        context: &StepContext<'_>,
        phase: Phase,
        model: &Producer,
    ) -> Result<PartitionSet, Difference> {
        let between = matches!(phase, Phase::Initializing | Phase::Bumping);
        if between || self.version() == TransactionVersion::Tv2 {
            // The model keeps the last transaction's partitions until the next one begins.
            return Ok(if between {
                model.registered
            } else {
                PartitionSet::EMPTY
            });
        }
        let mut registered = PartitionSet::EMPTY;
        let Some(manager) = self.core.manager() else {
            return Ok(registered);
        };
        for partition in manager.partitions_in_transaction() {
            registered = registered.with(context.topics.spec_partition(partition)?);
        }
        let offsets = PartitionIndex(context.topics.data);
        let by_group = registered.is_empty() || model.registered.contains(offsets);
        if manager.transaction_started() && by_group {
            registered = registered.with(offsets);
        }
        Ok(registered)
    }

    fn next_sequence(&self, context: &StepContext<'_>, model: &Producer) -> [Sequence; 3] {
        let mut next = model.next_sequence;
        if context.seeded.is_some() && self.core.producer().is_none() {
            return next;
        }
        for (at, next) in (0..context.topics.data).zip(&mut next) {
            let partition = context.topics.partition(PartitionIndex(at));
            let batches = self.core.batches().get(&partition);
            *next = batches.map_or(Sequence::FIRST, |batches| {
                map::spec_sequence(batches.next_sequence())
            });
        }
        next
    }

    /// The model schedules the epoch bump for an upgrade later than production does, so its flag is used meanwhile.
    fn needs_bump(&self, context: &StepContext<'_>, phase: Phase, model: &Producer) -> bool {
        let ends = matches!(phase, Phase::Ending(_));
        let upgrades = self.version() == TransactionVersion::Tv1
            && context.version == TransactionVersion::Tv2
            && ends;
        if upgrades && self.core.epoch_bump_required() {
            model.needs_bump
        } else {
            self.core.epoch_bump_required()
        }
    }
}
