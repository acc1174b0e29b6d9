//! The catalogue of faults, and the protocol steps at which each can occur on Apache Kafka.

use std::fmt;

use fencepost::error_code::ErrorCode;

use crate::failure::{Effect, Failure};
pub(crate) use crate::step::Step;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    AbortedInput,
    Kill,
    AbortableError,
    Rebalance,
    SessionTimeout,
    Error,
    Sigterm,
    TransactionTimeout,
    LostResponse,
    Takeover,
    PendingOffsets,
    DelayedMarker,
    DelayedKill,
    RetriableError,
    CoordinatorMove,
    BrokerRestart,
    HeldResponse,
}

/// In the order of injection: quick faults that reach application code come before those that clients usually absorb.
#[rustfmt::skip]
pub(crate) const KINDS: [(Kind, &str, &str); 17] = [
    (Kind::AbortedInput, "aborted-input", "the upstream producer aborts a transaction and sends its records again"),
    (Kind::Kill, "kill", "the request is applied, and the application is killed before the response"),
    (Kind::AbortableError, "abortable-error", "the request fails with an error that requires an abort"),
    (Kind::Rebalance, "rebalance", "a second instance joins the group before the request, while input keeps arriving"),
    (Kind::SessionTimeout, "session-timeout", "the consumer is removed from its group before the request"),
    (Kind::Error, "error", "the request fails with one of the errors that Kafka can return to it"),
    (Kind::Sigterm, "sigterm", "the application receives SIGTERM before the request reaches the broker"),
    (Kind::TransactionTimeout, "transaction-timeout", "the transaction times out at the request"),
    (Kind::LostResponse, "lost-response", "the request is applied, and the connection closes before the response"),
    (Kind::Takeover, "takeover", "the application pauses before the request until a second instance has taken over"),
    (Kind::PendingOffsets, "pending-offsets", "the commit is delayed until a second instance has fetched the group's offsets"),
    (Kind::DelayedMarker, "delayed-marker", "the commit succeeds, but the partition that the request writes to gets its marker late"),
    (Kind::DelayedKill, "delayed-kill", "the request is lost, and the application is killed while it waits"),
    (Kind::RetriableError, "retriable-error", "the request fails with a retriable error"),
    (Kind::CoordinatorMove, "coordinator-move", "the transaction coordinator moves before the request"),
    (Kind::BrokerRestart, "broker-restart", "the request is applied, and the broker restarts before the response"),
    (Kind::HeldResponse, "held-response", "the request is applied, and the response is delayed past the client's timeout"),
];

impl Kind {
    pub(crate) fn applies_at(self, step: Step) -> bool {
        use Step::*;
        match self {
            // An error has its own table of requests.
            Self::AbortedInput | Self::Error => false,
            Self::Kill | Self::Takeover => true,
            Self::AbortableError => step.abortable_error().is_some(),
            Self::RetriableError => step.retriable_error().is_some(),
            Self::Sigterm => !matches!(step, InitProducerId | AddPartitionsToTxn | AddOffsetsToTxn),
            Self::PendingOffsets => step == EndTxn,
            Self::DelayedMarker => matches!(step, Produce | TxnOffsetCommit),
            Self::DelayedKill => matches!(step, EndTxn | OffsetCommit | Produce),
            Self::TransactionTimeout => !matches!(step, InitProducerId | OffsetCommit | Fetch),
            Self::CoordinatorMove => !matches!(step, OffsetCommit | Fetch),
            Self::SessionTimeout | Self::Rebalance => step != InitProducerId,
            Self::LostResponse | Self::HeldResponse | Self::BrokerRestart => step != Fetch,
        }
    }

    pub(crate) fn starts_instance(self) -> bool {
        matches!(
            self,
            Self::Takeover | Self::PendingOffsets | Self::Rebalance
        )
    }

    /// Whether the application cannot know if its request was applied.
    pub(crate) fn hides_response(self) -> bool {
        matches!(
            self,
            Self::LostResponse | Self::HeldResponse | Self::BrokerRestart
        )
    }

    /// Whether the plan has it at several positions.
    fn is_repeated(self) -> bool {
        matches!(self, Self::Kill | Self::AbortableError | Self::DelayedKill)
    }

    fn row(self) -> (Self, &'static str, &'static str) {
        KINDS[self as usize]
    }
}

/// The name of [`Position::Usual`] in a selector.
pub(crate) const USUAL: &str = "default";

/// Which of the requests of one type gets the fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Position {
    /// The first after a quarter of the input.
    Usual,
    /// The very first, when the group has no offset to rewind to.
    First,
    /// The first write to this topic, or the first outside a transaction if there is one.
    Topic(String),
    /// The first after this input record, counted from 1. Without input, output records are counted.
    Record(usize),
    /// The EndTxn with which the application aborts after a rejected write.
    Abort,
}

/// One run's fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) kind: Kind,
    /// `None` for a fault that is not tied to a request.
    pub(crate) step: Option<Step>,
    pub(crate) position: Position,
    /// Restricts the fault to a Produce, or in a schedule to a Fetch, for this topic.
    /// Clients write their topics in any order, so a replay names one.
    pub(crate) topic: Option<String>,
    /// The error of [`Kind::Error`].
    pub(crate) failure: Option<Failure>,
    /// Restricts the fault to one of several transactional producers, counted from 1.
    pub(crate) producer: Option<usize>,
}

impl Fault {
    pub(crate) fn new(kind: Kind, step: Option<Step>) -> Self {
        Self {
            kind,
            step,
            position: Position::Usual,
            topic: None,
            failure: None,
            producer: None,
        }
    }

    pub(crate) fn errors() -> impl Iterator<Item = Self> {
        let errors = || {
            Failure::all().map(|(step, failure)| Self {
                failure: Some(failure),
                ..Self::new(Kind::Error, Some(step))
            })
        };
        let at_abort = errors().map(|it| it.at(Position::Abort));
        errors().chain(at_abort.filter(Self::is_valid))
    }

    pub(crate) fn by(&self, producer: Option<usize>) -> Self {
        Self {
            producer,
            ..self.clone()
        }
    }

    /// Every kind at every request where it can occur, with an example of each position that a plan can give it.
    pub(crate) fn catalogue() -> Vec<Self> {
        let mut faults = Vec::from_iter(Self::errors());
        for (kind, ..) in KINDS {
            let steps = Step::ALL.into_iter().filter(|it| kind.applies_at(*it));
            let no_step = (kind == Kind::AbortedInput).then_some(None);
            for step in steps.map(Some).chain(no_step) {
                let fault = Self::new(kind, step);
                let positions = [
                    Position::Usual,
                    Position::First,
                    Position::Topic("TOPIC".to_owned()),
                    Position::Record(1),
                ];
                let is_planned = |it: &Position| match it {
                    Position::Usual => true,
                    Position::Abort => false,
                    Position::First => {
                        step == Some(Step::Produce)
                            && matches!(kind, Kind::Kill | Kind::AbortableError)
                    }
                    Position::Topic(_) | Position::Record(_) => kind.is_repeated(),
                };
                let placed = positions.into_iter().filter(is_planned);
                faults.extend(placed.map(|it| fault.at(it)).filter(Self::is_valid));
            }
        }
        faults
    }

    /// Whether its request can have its position and topic.
    pub(crate) fn is_valid(&self) -> bool {
        let is_produce = self.step == Some(Step::Produce);
        match self.position {
            Position::Topic(_) => is_produce && self.topic.is_none(),
            // TRANSACTION_ABORTABLE asks for an abort, so Kafka does not return it to one.
            Position::Abort => {
                self.step == Some(Step::EndTxn)
                    && self.topic.is_none()
                    && self
                        .failure
                        .is_some_and(|it| it.code != ErrorCode::TransactionAbortable)
            }
            Position::Record(_) if matches!(self.step, None | Some(Step::InitProducerId)) => false,
            Position::Usual | Position::First | Position::Record(_) => {
                is_produce || self.topic.is_none()
            }
        }
    }

    pub(crate) fn at(&self, position: Position) -> Self {
        Self {
            position,
            ..self.clone()
        }
    }

    pub(crate) fn on(&self, topic: Option<String>) -> Self {
        Self {
            topic,
            ..self.clone()
        }
    }

    /// The topic that the request must write to.
    pub(crate) fn target(&self) -> Option<&String> {
        match &self.position {
            Position::Topic(topic) => Some(topic),
            Position::Usual | Position::First | Position::Record(_) | Position::Abort => {
                self.topic.as_ref()
            }
        }
    }

    /// The name that selects no other fault. The plain name of the usual position also selects the other positions.
    pub(crate) fn selector(&self) -> String {
        let is_repeated = self.kind.is_repeated() || self.at(Position::Abort).is_valid();
        if self.position != Position::Usual || !is_repeated {
            return self.to_string();
        }
        let topic = self.topic.iter().map(|it| format!(":on={it}"));
        format!("{}:{USUAL}{}", self.on(None), String::from_iter(topic))
    }

    pub(crate) fn description(&self) -> &'static str {
        match (self.kind, self.step) {
            (Kind::Kill, Some(Step::Fetch)) => {
                "the application is killed repeatedly while it processes fetched records"
            }
            (Kind::Sigterm, Some(Step::Fetch)) => {
                "the application receives SIGTERM while it processes fetched records"
            }
            (Kind::Takeover, Some(Step::Fetch)) => {
                "the application pauses with fetched records until a second instance has taken over"
            }
            _ if self.position == Position::Abort => {
                "a write is rejected, and any abort that follows gets this error"
            }
            _ if self.failure.is_some_and(|it| it.effect == Effect::Applied) => {
                "the request is applied, and this error replaces its response"
            }
            (kind, _) => kind.row().2,
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.kind.row().1)?;
        self.step.map_or(Ok(()), |it| write!(out, "@{it:?}"))?;
        self.failure
            .map_or(Ok(()), |it| write!(out, ":{}", it.name()))?;
        self.producer
            .map_or(Ok(()), |it| write!(out, ":producer={it}"))?;
        match &self.position {
            Position::Usual => Ok(()),
            Position::First => out.write_str(":first"),
            Position::Abort => out.write_str(":abort"),
            Position::Topic(topic) => write!(out, ":to={topic}"),
            Position::Record(number) => write!(out, ":record={number}"),
        }?;
        self.topic.iter().try_for_each(|it| write!(out, ":on={it}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_finds_its_row() {
        assert!(KINDS.iter().all(|it| it.0.row() == *it));
    }
}
