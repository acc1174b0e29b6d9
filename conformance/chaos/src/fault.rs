//! The catalogue of faults, and the protocol steps at which each can occur on Apache Kafka.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use itertools::Itertools;

/// A request at which a fault can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Produce,
    EndTxn,
    OffsetCommit,
    TxnOffsetCommit,
    AddOffsetsToTxn,
    AddPartitionsToTxn,
    InitProducerId,
}

impl Step {
    const ALL: [Self; 7] = [
        Self::Produce,
        Self::EndTxn,
        Self::OffsetCommit,
        Self::TxnOffsetCommit,
        Self::AddOffsetsToTxn,
        Self::AddPartitionsToTxn,
        Self::InitProducerId,
    ];

    pub(crate) fn retriable_error(self) -> Option<(Api, ErrorCode)> {
        Some(match self {
            Self::Produce => (Api::Produce, ErrorCode::NotEnoughReplicas),
            Self::EndTxn => (Api::EndTxn, ErrorCode::CoordinatorLoadInProgress),
            Self::TxnOffsetCommit => (Api::TxnOffsetCommit, ErrorCode::NotCoordinator),
            Self::AddOffsetsToTxn => (Api::AddOffsetsToTxn, ErrorCode::CoordinatorLoadInProgress),
            Self::AddPartitionsToTxn => {
                (Api::AddPartitionsToTxn, ErrorCode::ConcurrentTransactions)
            }
            Self::InitProducerId => (Api::InitProducerId, ErrorCode::CoordinatorLoadInProgress),
            Self::OffsetCommit => return None,
        })
    }

    /// Kafka returns these while an ACL is being replaced. Unlike TRANSACTION_ABORTABLE, they exist in every request version.
    pub(crate) fn abortable_error(self) -> Option<(Api, ErrorCode)> {
        Some(match self {
            Self::Produce => (Api::Produce, ErrorCode::TopicAuthorizationFailed),
            Self::AddPartitionsToTxn => {
                (Api::AddPartitionsToTxn, ErrorCode::TopicAuthorizationFailed)
            }
            Self::TxnOffsetCommit => (Api::TxnOffsetCommit, ErrorCode::GroupAuthorizationFailed),
            Self::AddOffsetsToTxn => (Api::AddOffsetsToTxn, ErrorCode::GroupAuthorizationFailed),
            Self::EndTxn | Self::InitProducerId | Self::OffsetCommit => return None,
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    AbortedInput,
    Kill,
    AbortableError,
    TransactionTimeout,
    LostResponse,
    DelayedKill,
    Takeover,
    SessionTimeout,
    HeldResponse,
    RetriableError,
    CoordinatorMove,
    Rebalance,
    BrokerRestart,
}

/// In the order of injection: quick faults that reach application code come before those that clients usually absorb.
#[rustfmt::skip]
const KINDS: [(Kind, &str, &str); 13] = [
    (Kind::AbortedInput, "aborted-input", "the upstream producer aborts a transaction and sends its records again"),
    (Kind::Kill, "kill", "the request is applied, and the application is killed before the response"),
    (Kind::AbortableError, "abortable-error", "the request fails with an error that requires an abort"),
    (Kind::TransactionTimeout, "transaction-timeout", "the transaction times out at the request"),
    (Kind::LostResponse, "lost-response", "the request is applied, and the connection closes before the response"),
    (Kind::DelayedKill, "delayed-kill", "the request is lost, and the application is killed while it waits"),
    (Kind::Takeover, "takeover", "the application pauses before the request until a second instance has taken over"),
    (Kind::SessionTimeout, "session-timeout", "the consumer is removed from its group before the request"),
    (Kind::HeldResponse, "held-response", "the request is applied, and the response is delayed past the client's timeout"),
    (Kind::RetriableError, "retriable-error", "the request fails with a retriable error"),
    (Kind::CoordinatorMove, "coordinator-move", "the transaction coordinator moves before the request"),
    (Kind::Rebalance, "rebalance", "a second instance joins the group before the request"),
    (Kind::BrokerRestart, "broker-restart", "the request is applied, and the broker restarts before the response"),
];

impl Kind {
    fn applies_at(self, step: Step) -> bool {
        match self {
            Self::AbortedInput => false,
            Self::AbortableError => step.abortable_error().is_some(),
            Self::RetriableError => step.retriable_error().is_some(),
            Self::DelayedKill => step == Step::EndTxn,
            Self::TransactionTimeout => !matches!(step, Step::InitProducerId | Step::OffsetCommit),
            Self::CoordinatorMove => step != Step::OffsetCommit,
            Self::Takeover | Self::SessionTimeout | Self::Rebalance => step != Step::InitProducerId,
            Self::Kill | Self::LostResponse | Self::HeldResponse | Self::BrokerRestart => true,
        }
    }
}

/// One run's fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fault {
    pub(crate) kind: Kind,
    /// `None` for a fault that is not tied to a request.
    pub(crate) step: Option<Step>,
    /// Whether it occurs in the first transaction, when the group has no offset to rewind to.
    pub(crate) is_first: bool,
    name: &'static str,
    pub(crate) description: &'static str,
}

impl fmt::Display for Fault {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = self.step.map(|it| format!("@{it:?}")).unwrap_or_default();
        let first = if self.is_first { ":first" } else { "" };
        write!(out, "{}{step}{first}", self.name)
    }
}

/// Every fault that applies to an application that sends these requests.
pub(crate) fn plan(steps: &BTreeSet<Step>) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (kind, name, description) in KINDS {
        let mut add = |step, is_first| {
            faults.push(Fault {
                kind,
                step,
                is_first,
                name,
                description,
            })
        };
        if kind == Kind::AbortedInput {
            add(None, false);
        }
        for &step in steps.iter().filter(|it| kind.applies_at(**it)) {
            add(Some(step), false);
            if step == Step::Produce && matches!(kind, Kind::AbortableError | Kind::Kill) {
                add(Some(step), true);
            }
        }
    }
    faults
}

/// Selects faults by kind (`kill`), by request (`EndTxn`) or by full name (`kill@EndTxn`).
#[derive(Clone, Debug)]
pub struct Selector(String);

impl Selector {
    pub(crate) fn matches(&self, fault: &Fault) -> bool {
        let name = fault.to_string();
        name == self.0 || name.split(['@', ':']).contains(self.0.as_str())
    }
}

impl FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let selector = Self(text.to_owned());
        let all = plan(&Step::ALL.into());
        if all.iter().any(|it| selector.matches(it)) {
            return Ok(selector);
        }
        let similar = all.iter().filter(|it| text.starts_with(it.name)).join(", ");
        if !similar.is_empty() {
            return Err(format!("expected one of {similar}"));
        }
        let (kinds, steps) = (
            KINDS.map(|it| it.1).join(", "),
            Step::ALL.iter().format(", "),
        );
        Err(format!(
            "expected KIND, REQUEST or KIND@REQUEST; the kinds are {kinds}; the requests are {steps:?}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_name_selects_exactly_its_fault() {
        let all = plan(&Step::ALL.into());
        for name in all.iter().map(Fault::to_string) {
            let selector: Selector = name.parse().unwrap();
            assert_eq!(all.iter().filter(|it| selector.matches(it)).join(" "), name);
            assert!(name[1..].parse::<Selector>().is_err());
        }
        assert!("abortable-error@EndTxn".parse::<Selector>().is_err());
    }
}
