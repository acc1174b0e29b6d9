//! The context of a running case: the broker, the oracle and the exchanges so far.
//!
//! A case uses the model's producer IDs, epochs and partitions. Each request goes to both the broker and the oracle, and the case
//! stops at the first response that is not allowed.

mod classic;
mod clear;
mod consumer;
mod consumer_groups;
mod coordinator;
mod judge;
mod lost;
mod offsets;
mod ours;
mod partition;
mod party;
mod reads;
mod setup;
mod undone;
mod unread;
mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fencepost_spec::coverage::Cell;
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::message::Message;
use fencepost_spec::rules::Rules;
use fencepost_spec::types::*;
use fencepost_wire::{
    ErrorCode, GroupMember, Producer, Router, TopicPartition, VersionRange, WireError, timed_out,
};
use serde::Serialize;

use super::judge::Judge;
use super::versions::negotiate;
use crate::oracle::{Allowed, ModelAnswer, Oracle};

pub use consumer::{Beat, Consumer, HAS, JOIN, KEEP, LEAVE, Owned, PAUSE};
pub use coordinator::lacks_two_phase;
pub use fencepost_spec::types::TransactionResult::{Abort, Commit};
pub use judge::Restarted;
pub use ours::{Damage, Refused};
pub use partition::{FAR_EPOCH, MarkerForm};
pub use party::Seat;
pub use setup::Setting;
pub use unread::Unread;
use words::exchange;

/// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER: a correct broker may return
/// these at any time, and the client retries.
pub(super) const TRANSIENT: [i16; 4] = [14, 15, 16, 6];
const AGAIN: Duration = Duration::from_millis(5);
/// The time allowed for a blocked request to reach the broker.
const UNANSWERED: Duration = Duration::from_millis(250);

/// How a case ends before its last step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stop {
    /// A response that the oracle does not allow.
    Wrong(String),
    /// The broker lacks what the case needs.
    Skip(String),
    /// Inconclusive: a timeout, or the model has no response.
    Unclear(String),
    /// The response is missing or malformed.
    Unread(Unread),
}

/// The result of a step.
pub type Outcome = Result<(), Stop>;

/// A request, its response, and what was allowed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Exchange {
    /// The request, decoded.
    pub request: String,
    /// The broker's response, decoded.
    pub answer: String,
    /// Every response that was allowed.
    pub allowed: Vec<String>,
    /// The decision-table cells of the model behind them, or the observation.
    pub rule: String,
}

/// A response, with the wire's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Real {
    error: ErrorCode,
    producer: Producer,
    offset: i64,
}

impl Real {
    const fn error(error: ErrorCode) -> Self {
        Self {
            error,
            producer: Producer::NONE,
            offset: -1,
        }
    }
}

/// The context of one case.
#[derive(Debug)]
pub struct Stage {
    route: Router,
    oracle: Oracle,
    apis: BTreeMap<i16, VersionRange>,
    transaction_version: i16,
    ids: [String; 2],
    identities: [Option<Identity>; 2],
    active: usize,
    /// The data partition that requests name, 0 or 1.
    pub partition: u8,
    topic: String,
    /// Topics that the case has created beside it.
    more_topics: Vec<String>,
    /// Topics that the groups' coordinator may not know yet.
    unseen_topics: Vec<String>,
    group: String,
    member: Option<GroupMember>,
    /// The names of members, by their IDs.
    party: BTreeMap<String, &'static str>,
    /// A second joining member.
    second: Option<GroupMember>,
    /// Name and instance ID of members of the consumer group, by their IDs.
    consumers: BTreeMap<String, (&'static str, Option<&'static str>)>,
    /// The names of topics, by their IDs.
    topic_names: BTreeMap<uuid::Uuid, String>,
    payload: u8,
    held: bool,
    /// A marker of a later coordinator or of the last epoch was sent: the real coordinator's may be rejected from there on.
    outbid: bool,
    exchanges: Vec<Exchange>,
    /// The exchange whose response was missing or malformed.
    unread: Option<Exchange>,
    cells: BTreeSet<Cell>,
    manner: Manner,
    judge: Option<Judge>,
    /// The second broker is paused.
    halted: bool,
    /// The only broker's coordinator is unloaded.
    is_away: bool,
    /// Connections whose last request is blocked.
    unanswered: Vec<Router>,
    /// Other connections to keep open.
    aside: Vec<Router>,
}

/// How requests are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manner {
    /// To the right broker, retrying retriable errors while another response is possible.
    Insisting,
    /// Once, accepting any allowed response.
    Once,
    /// To a broker that does not coordinate the ID, or no longer.
    Elsewhere,
    /// On a separate connection, without awaiting the blocked response.
    Unanswered,
}

impl Stage {
    /// A context with unique names. Nothing is created yet.
    pub fn new(setting: &Setting, case: &str) -> Self {
        let name = setting.name(case);
        let deadline = Instant::now() + setting.case_limit;
        Self {
            route: Router::new(setting.bootstrap.clone(), setting.timeout, deadline),
            oracle: Oracle::new(setting.rules.clone()),
            apis: setting.apis.clone(),
            transaction_version: setting.transaction_version,
            ids: [format!("{name}-p"), format!("{name}-q")],
            identities: [None; 2],
            active: 0,
            partition: 0,
            topic: name.clone(),
            more_topics: Vec::new(),
            unseen_topics: vec![name.clone()],
            group: format!("{name}-group"),
            member: None,
            party: BTreeMap::new(),
            second: None,
            consumers: BTreeMap::new(),
            topic_names: BTreeMap::new(),
            payload: 0,
            held: false,
            outbid: false,
            exchanges: Vec::new(),
            unread: None,
            cells: BTreeSet::new(),
            manner: Manner::Insisting,
            judge: setting.judge.clone(),
            halted: false,
            is_away: false,
            unanswered: Vec::new(),
            aside: Vec::new(),
        }
    }

    /// Sets how later requests are sent.
    pub fn put(&mut self, manner: Manner) {
        self.manner = manner;
        self.route
            .avoid_coordinator(manner == Manner::Elsewhere && !self.is_away);
    }

    /// The cells that the last request of the model may have taken.
    #[must_use]
    pub const fn cells(&self) -> &BTreeSet<Cell> {
        &self.cells
    }

    /// The oracle, for cases that choose requests from its state.
    #[must_use]
    pub const fn oracle(&self) -> &Oracle {
        &self.oracle
    }

    /// The exchanges so far.
    pub fn into_exchanges(self) -> Vec<Exchange> {
        self.exchanges
    }

    /// True on a cluster whose finalized `transaction.version` is 2.
    #[must_use]
    pub const fn is_tv2(&self) -> bool {
        self.transaction_version >= 2
    }

    /// The EndTxn version that a client of this cluster sends.
    #[must_use]
    pub const fn end_version(&self) -> i16 {
        if self.is_tv2() { 5 } else { 4 }
    }

    /// The producer ID and epoch that the active ID's client holds.
    #[must_use]
    pub fn me(&self) -> Identity {
        self.identities[self.active].unwrap_or(Identity::new(STRANGER, ProducerEpoch::FIRST))
    }

    /// The producer ID and epoch that the active ID's coordinator holds, as far as the model knows.
    #[must_use]
    pub fn stored(&self) -> Identity {
        let stored = self
            .oracle
            .any_state()
            .and_then(|state| state.coordinators[0].slots[self.active].metadata);
        stored.map_or_else(|| self.me(), |metadata| metadata.identity())
    }

    /// Whether the cluster supports TV2 requests.
    #[must_use]
    pub const fn takes_tv2(&self) -> bool {
        self.transaction_version >= 1
    }

    /// The client's producer ID at another epoch.
    #[must_use]
    pub fn at(&self, epoch: i16) -> Identity {
        Identity::new(self.me().producer_id, ProducerEpoch(epoch))
    }

    /// An unassigned producer ID, at the client's epoch.
    #[must_use]
    pub fn stranger(&self) -> Identity {
        Identity::new(STRANGER, self.me().producer_epoch)
    }

    /// Switches to the other transactional ID.
    pub fn switch(&mut self) {
        self.active = 1 - self.active;
    }

    fn id(&self) -> String {
        self.ids[self.active].clone()
    }

    fn model_id(&self) -> TransactionalId {
        TransactionalId(self.active as u8)
    }

    fn topic_partition(&self) -> TopicPartition {
        TopicPartition::new(&self.topic, i32::from(self.partition))
    }

    /// The version to send; stops the case where the broker speaks none with the same rules.
    fn require(&self, key: i16, name: &str, version: i16) -> Result<i16, Stop> {
        let Some(range) = self.apis.get(&key) else {
            return Err(Stop::Skip(format!("the broker does not support {name}")));
        };
        negotiate(key, version, *range).ok_or_else(|| {
            Stop::Skip(format!(
                "{name} v{version} is required, but the broker supports {} to {}",
                range.min, range.max
            ))
        })
    }

    /// The wire values of a model producer ID and epoch.
    fn wire(&self, identity: Identity) -> Producer {
        Producer {
            id: self
                .oracle
                .real(identity.producer_id)
                .unwrap_or(STRANGER_ON_THE_WIRE),
            epoch: identity.producer_epoch.0,
        }
    }

    /// Sends `message` to the oracle and, through `send`, to the broker, retrying retriable errors. `seen` maps the model's errors
    /// to this version's codes.
    fn ask(
        &mut self,
        request: &str,
        message: &Message,
        seen: impl Fn(ModelError) -> ModelError,
        mut send: impl FnMut(&mut Router) -> Result<Real, WireError>,
    ) -> Result<Real, Stop> {
        if self.manner == Manner::Unanswered {
            return self.leave_unanswered(request, message, send);
        }
        loop {
            let allowed = match self.manner {
                Manner::Elsewhere => self.oracle.ask_elsewhere(message),
                Manner::Insisting | Manner::Once | Manner::Unanswered => self.oracle.ask(message),
            };
            if allowed.is_empty() {
                return Err(Stop::Unclear(format!(
                    "the model has no response to {request}"
                )));
            }
            let real = match send(&mut self.route) {
                Ok(real) => real,
                Err(error) => return Err(self.unread(request, error, &allowed, &seen)),
            };
            let matching: Vec<&Allowed> = allowed
                .iter()
                .filter(|it| self.fits(&it.answer, &seen, &real))
                .collect();
            let other = allowed
                .iter()
                .any(|it| seen(it.answer.error).number() != real.error.0);
            let again = if matching.is_empty() {
                TRANSIENT.contains(&real.error.0)
            } else {
                let insists = self.manner == Manner::Insisting;
                insists && other && matching.iter().any(|it| it.answer.error.is_retriable())
            };
            let first = matching.first().map(|it| it.answer);
            let cells = matching.iter().filter_map(|it| it.cell);
            self.cells = cells.collect();
            if let Some(identity) = first.and_then(|answer| answer.identity) {
                self.oracle.name(identity.producer_id, real.producer.id);
            }
            if first.is_some() {
                self.oracle.observe(matching.into_iter());
            }
            if again {
                if TRANSIENT.contains(&real.error.0) {
                    self.route.reset();
                }
                if !self.route.pause(AGAIN) {
                    if TRANSIENT.contains(&real.error.0) {
                        let error = timed_out(&format!("a response other than {}", real.error));
                        return Err(self.unread(request, error, &allowed, &seen));
                    }
                    let answer = self.shown(&real);
                    let why = format!("{request}: {answer} until the case timed out");
                    self.exchanges
                        .push(exchange(request, answer, &allowed, &seen));
                    return Err(Stop::Unclear(why));
                }
                continue;
            }
            let exchange = exchange(request, self.shown(&real), &allowed, &seen);
            self.exchanges.push(exchange);
            return match first {
                Some(_) => Ok(real),
                None => Err(Stop::Wrong(format!("{request}: {}", self.shown(&real)))),
            };
        }
    }

    /// Sends a request that will block, on a separate connection.
    fn leave_unanswered(
        &mut self,
        request: &str,
        message: &Message,
        mut send: impl FnMut(&mut Router) -> Result<Real, WireError>,
    ) -> Result<Real, Stop> {
        use std::io::ErrorKind::{TimedOut, WouldBlock};
        let mut aside = self.route.fork(UNANSWERED);
        match send(&mut aside) {
            Err(WireError::Io(error)) if matches!(error.kind(), TimedOut | WouldBlock) => {}
            Err(error) => return Err(self.unread(request, error, &[], &|it| it)),
            Ok(real) => {
                let answer = self.shown(&real);
                return Err(Stop::Unclear(format!("{request} returned {answer}")));
            }
        }
        self.unanswered.push(aside);
        self.oracle.leave_unanswered(message);
        self.exchanges.push(Exchange {
            request: request.to_owned(),
            answer: "none yet".to_owned(),
            allowed: vec!["none yet".to_owned()],
            rule: "replication of the log is paused".to_owned(),
        });
        Ok(Real::error(ErrorCode::NONE))
    }

    fn fits(
        &self,
        answer: &ModelAnswer,
        seen: &impl Fn(ModelError) -> ModelError,
        real: &Real,
    ) -> bool {
        let identity = match answer.identity {
            Some(identity) => {
                identity.producer_epoch.0 == real.producer.epoch
                    && self.oracle.agrees(identity.producer_id, real.producer.id)
            }
            // Clients ignore the other fields of an error response.
            None => real.error != ErrorCode::NONE || real.producer == Producer::NONE,
        };
        let offset = answer
            .offset
            .is_none_or(|offset| i64::from(offset) == real.offset);
        seen(answer.error).number() == real.error.0 && identity && offset
    }

    /// A step that the model has no cell for: the response is one of those written in the case.
    pub fn expect(
        &mut self,
        request: &str,
        answer: &str,
        allowed: &[&str],
        source: &'static str,
    ) -> Outcome {
        self.exchanges.push(Exchange {
            request: request.to_owned(),
            answer: answer.to_owned(),
            allowed: allowed.iter().map(|it| (*it).to_owned()).collect(),
            rule: source.to_owned(),
        });
        if allowed.contains(&answer) {
            Ok(())
        } else {
            Err(Stop::Wrong(format!("{request}: {answer}")))
        }
    }
}

/// A producer ID of the model that no coordinator gives.
const STRANGER: ProducerId = ProducerId(200);
/// Its wire value, far above any block of producer IDs.
const STRANGER_ON_THE_WIRE: i64 = i64::MAX / 2;

/// What the runner fixes for every case.
pub(super) fn rules_of(transaction_version: i16) -> Rules {
    Rules::kafka(if transaction_version >= 2 {
        TransactionVersion::Tv2
    } else {
        TransactionVersion::Tv1
    })
}
