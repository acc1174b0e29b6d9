//! The production client in the role of a model producer: its state machine, a driver that carries its requests, and the
//! application that calls it.
//!
//! The application runs the model's script as API calls. The driver keeps only what a connection would know: which request or
//! copy of a batch a response belongs to. All protocol decisions are left to the state machine.

mod abstraction;
mod application;
mod driver;
mod gap;
mod idempotent;
mod machine;
mod outgoing;
mod probes;
mod resend;
mod responses;
mod two_phase;

pub use gap::Gap;

use super::{Difference, StepFrame};
use crate::map::Topics;
use driver::Sent;
use fencepost::client::{Input, TransactionManager};
use fencepost_spec::actors::manager::Manager;
use fencepost_spec::actors::producer::{Item, Outcome, Phase, Producer, Workload};
use fencepost_spec::message::Message;
use fencepost_spec::scenario::{Granularity, Seed};
use fencepost_spec::system::Fault;
use fencepost_spec::types::*;
use machine::Machine;

/// A producer instance.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Client {
    /// It has not started.
    Unstarted,
    /// It is running.
    Running(Box<Running>),
    /// Its application has closed it, or it has crashed.
    Closed(Closed),
    /// It is excluded from further comparison.
    LeftOut(Gap),
}

/// The remaining state of a closed client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Closed {
    phase: Phase,
    identity: Option<Identity>,
    txn: u8,
    outcome: [Outcome; 3],
    takeover: Outcome,
}

/// A running client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Running {
    core: Machine,
    /// While it ends a TV1 transaction: the same client, had it learnt of an upgrade just before. Production selects the next
    /// version before EndTxn and the model after it, so an upgrade in between continues with this one.
    upgraded: Option<Box<Machine>>,
    /// The application's position in its script: the transaction and the next item.
    txn: u8,
    item: u8,
    /// Its consumer's position and group generation.
    position: Payload,
    generation: Option<Generation>,
    /// Whether it has requested a commit or abort.
    ending: bool,
    /// The outcome of each transaction, as the application knows it.
    outcome: [Outcome; 3],
    /// The outcome of the transaction that it has resumed (KIP-939).
    takeover: Outcome,
    /// Whether the offset that it has fetched is at the end of the input.
    is_consumed: bool,
    /// Whether its consumer is waiting for an OffsetFetch response.
    fetching: bool,
    /// The in-flight request's number, its attempt, and whether it has been retried.
    number: u8,
    attempt: u8,
    resent: bool,
    /// The batches in flight, in the order of the script.
    sent: Vec<Sent>,
}

/// What a client reads during a step, and what it has produced so far.
#[derive(Debug)]
struct StepContext<'a> {
    index: ProducerIndex,
    workload: &'a Workload,
    topics: Topics,
    /// The cluster's finalized transaction version.
    version: TransactionVersion,
    /// Whether requests carry their attempt number.
    tagged: bool,
    may_upgrade: bool,
    /// Whether the producer has its producer ID before it starts.
    is_initialized: bool,
    /// What the external transaction manager has stored and decided.
    manager: Manager,
    /// The producer ID and epoch with which this producer has already written up to a sequence of p0.
    seeded: Option<(Identity, Sequence)>,
    output: ClientOutput,
}

impl<'a> StepContext<'a> {
    fn new(frame: &StepFrame<'a>, index: ProducerIndex) -> Self {
        Self {
            index,
            workload: &frame.scenario.workloads[usize::from(index.0)],
            topics: frame.topics(),
            version: frame.before.version,
            tagged: frame.scenario.granularity == Granularity::E2,
            may_upgrade: frame.before.budgets.left(Fault::Upgrade) > 0,
            is_initialized: frame.before.producers[usize::from(index.0)]
                .first_identity
                .is_some(),
            manager: frame.before.manager,
            seeded: match frame.scenario.seed {
                Seed::SequenceAt(last) if index.0 == 0 => {
                    Some((Identity::new(ProducerId(1), ProducerEpoch::FIRST), last))
                }
                _ => None,
            },
            output: ClientOutput::default(),
        }
    }

    fn send(&mut self, message: Message) {
        self.output.messages.push(message);
    }
}

/// The output of a client's step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientOutput {
    /// The messages sent, without ghost variables.
    pub messages: Vec<Message>,
    /// The gaps encountered, one entry per occurrence.
    pub gaps: Vec<Gap>,
}

/// An input or action of the model's client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientInput {
    /// It starts.
    Start,
    /// Its application ends the transaction.
    End(TransactionResult),
    /// It prepares, or receives the external decision (KIP-939).
    TwoPhase,
    /// Its request is resent.
    ResendRequest,
    /// The in-flight batch at this index is resent.
    ResendBatch(u8),
    /// The in-flight batch at this index is abandoned. The index after the last batch denotes TxnOffsetCommit.
    GiveUp(u8),
    /// It crashes.
    Crash,
    /// It receives a response.
    Answer(Message),
}

impl Client {
    /// The state machine of a running transactional producer.
    pub(super) fn transaction_manager(&self) -> Option<&TransactionManager> {
        let Self::Running(running) = self else {
            return None;
        };
        running.core.manager()
    }

    /// Creates the client for a model producer in the scenario's initial state.
    pub fn new(producer: &Producer) -> Self {
        if producer.is_started() {
            Self::Closed(Closed {
                phase: producer.phase,
                identity: producer.identity,
                txn: producer.txn,
                outcome: producer.outcome,
                takeover: producer.takeover,
            })
        } else {
            Self::Unstarted
        }
    }

    /// Takes a step.
    ///
    /// # Errors
    /// [`Difference`] if the production client does something that the model cannot represent.
    pub(crate) fn step(
        &mut self,
        frame: &StepFrame<'_>,
        index: ProducerIndex,
        input: &ClientInput,
    ) -> Result<ClientOutput, Difference> {
        let mut context = StepContext::new(frame, index);
        let ended = match (&mut *self, input) {
            (Self::LeftOut(gap), _) => Some(Ended::LeftOut(*gap)),
            (Self::Unstarted, ClientInput::Start) => {
                let mut client = Running::new(&context);
                let ended = client.start(&mut context)?;
                *self = Self::Running(Box::new(client));
                ended
            }
            (Self::Running(client), input) => client.take(&mut context, input)?,
            // No client is running to receive it.
            (Self::Closed(_) | Self::Unstarted, ClientInput::Answer(_)) => None,
            (Self::Closed(_) | Self::Unstarted, _) => {
                return Err(Difference::Missing(format!("producer {}", index.0)));
            }
        };
        if let Some(ended) = ended {
            self.end(ended, &mut context.output);
        }
        Ok(context.output)
    }

    /// Notifies the client of a newly finalized transaction version. All clients learn of it immediately.
    ///
    /// # Errors
    /// [`Difference`] if the client does more than record it.
    pub fn upgraded(
        &mut self,
        workload: &Workload,
        to: TransactionVersion,
    ) -> Result<(), Difference> {
        let Self::Running(client) = self else {
            return Ok(());
        };
        let is_empty = workload.transactional_id.is_some()
            && workload.items.iter().all(|it| *it == Item::FetchOffset);
        let may_take_over = workload.takes_over.is_some() && client.core.producer().is_none();
        if let Some(upgraded) = client.upgraded.take().filter(|_| !may_take_over) {
            client.core = *upgraded;
        } else if is_empty || may_take_over || client.has_chosen_next_version(workload) {
            *self = Self::LeftOut(Gap::LateUpgrade);
            return Ok(());
        }
        let features = Input::Features(crate::map::cluster_version(to));
        let effects = client.core.step(features);
        if effects.is_empty() {
            Ok(())
        } else {
            Err(Difference::effect("client", effects))
        }
    }

    fn end(&mut self, ended: Ended, output: &mut ClientOutput) {
        *self = match (&*self, ended) {
            (Self::Running(client), Ended::Closed(phase)) => Self::Closed(Closed {
                phase,
                identity: client.identity().ok().flatten(),
                txn: client.txn,
                outcome: client.outcome,
                takeover: client.takeover,
            }),
            (_, Ended::LeftOut(gap)) => {
                output.messages.clear();
                output.gaps.push(gap);
                Self::LeftOut(gap)
            }
            (Self::Unstarted | Self::Closed(_) | Self::LeftOut(_), Ended::Closed(_)) => return,
        };
    }
}

/// How a client stops running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ended {
    Closed(Phase),
    LeftOut(Gap),
}

impl Running {
    fn new(context: &StepContext<'_>) -> Self {
        Self {
            core: Machine::new(context),
            upgraded: None,
            txn: 0,
            item: 0,
            position: Payload(0),
            generation: None,
            ending: false,
            outcome: [Outcome::Open; 3],
            takeover: Outcome::Open,
            is_consumed: false,
            fetching: false,
            number: 0,
            attempt: 0,
            resent: false,
            sent: Vec::new(),
        }
    }
}
