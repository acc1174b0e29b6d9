//! The first stage of a public TLA+ model of Kafka transactions: clients ask transaction coordinators for producer IDs.
//!
//! Reimplemented from Jack Vanlightly's kafka-tlaplus, transactions/diary/01_InitPidRequest, for two brokers and one initial state
//! (of all assignments: each transactional ID on a log partition of its own, if there are enough, and each partition led by
//! another broker), to have counts that TLC agrees on. Distinct / generated / levels, with `c` clients, `t` transactional IDs and
//! `p` log partitions: c2 t1 p1 484 / 861 / 18; c3 t1 p1 24,362 / 63,721 / 28; c2 t2 p2 1,473 / 2,657 / 18; c3 t2 p2 139,599 /
//! 353,869 / 28; c4 t1 p1 1,333,096 / 4,569,481 / 38.
//!
//! Two mistakes of the original are kept, for equal counts: a step that starts a transition takes all *other*
//! transitions from the metadata map, and the producer ID counter is reset to the ID of existing metadata.

use std::hash::{Hash, Hasher};

use stateright::{Model, Property};

const BROKERS: u8 = 2;
const MAX_CLIENTS: usize = 4;
const MAX_TIDS: usize = 2;
const MAX_PARTITIONS: usize = 2;

/// The model's bounds.
#[derive(Clone, Debug)]
pub struct InitPid {
    clients: u8,
    tids: u8,
    partitions: u8,
}

impl InitPid {
    /// A model with 1 to 4 clients, 1 or 2 transactional IDs and 1 or 2 log partitions. Other values are clamped.
    pub fn new(clients: usize, tids: usize, partitions: usize) -> Self {
        Self {
            clients: clients.clamp(1, MAX_CLIENTS) as u8,
            tids: tids.clamp(1, MAX_TIDS) as u8,
            partitions: partitions.clamp(1, MAX_PARTITIONS) as u8,
        }
    }
}

/// A coordinator's error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Refusal {
    /// Another broker coordinates this transactional ID.
    NotCoordinator,
    /// A transition of this transactional ID is not yet committed.
    ConcurrentTransactions,
}

/// A producer ID, from 1, with its epoch; epoch -1 is metadata that no transition has touched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Grant {
    pid: u8,
    epoch: i8,
}

/// A grant in a byte, and no grant as 0: IDs and epochs are at most the number of clients.
impl Grant {
    fn pack(self) -> u8 {
        self.pid << 4 | (self.epoch + 1).cast_unsigned()
    }

    fn unpack(byte: u8) -> Option<Self> {
        let (pid, epoch) = (byte >> 4, (byte & 0xF).cast_signed() - 1);
        (pid > 0).then_some(Self { pid, epoch })
    }
}

/// The position of a broker's view of a transactional ID.
fn view(broker: u8, tid: u8) -> usize {
    usize::from(broker) * MAX_TIDS + usize::from(tid)
}

/// Each broker's view of each transactional ID, as packed grants.
type Views = [u8; BROKERS as usize * MAX_TIDS];

/// The global state. Sets of messages and of clients are bitmasks. A client has at most one request or response in flight, and
/// received messages are kept in a separate set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitPidState {
    requests: u16,
    requests_received: u16,
    refusals: u16,
    refusals_received: u16,
    /// Clients that wait for a response.
    waiting: u8,
    /// Clients that have their producer ID.
    done: u8,
    /// The clients, by their last error.
    last_refused: [u8; 2],
    /// Each log: packed grants, in order.
    log: [u8; MAX_CLIENTS * MAX_PARTITIONS],
    /// The client of each log entry.
    log_client: [u8; MAX_CLIENTS * MAX_PARTITIONS],
    /// The transactional ID of each client, from 1, 0 for none yet.
    tid: [u8; MAX_CLIENTS],
    metadata: Views,
    transition: Views,
    high_watermark: [u8; MAX_PARTITIONS],
    /// Each client's successful response, as a packed grant. A client gets at most one, and has received it once it has a
    /// producer ID.
    answers: [u8; MAX_CLIENTS],
    pid_source: u8,
}

/// All fields, as six words: any hasher takes a word faster than its bytes one by one.
impl Hash for InitPidState {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let [a, b, c, d] = [
            self.requests,
            self.requests_received,
            self.refusals,
            self.refusals_received,
        ]
        .map(u64::from);
        hasher.write_u64(a | b << 16 | c << 32 | d << 48);
        hasher.write_u64(u64::from_le_bytes(self.log));
        hasher.write_u64(u64::from_le_bytes(self.log_client));
        hasher.write_u64(halves(self.metadata, self.transition));
        hasher.write_u64(halves(self.tid, self.answers));
        let [rejected, also_rejected] = self.last_refused;
        let [committed, also_committed] = self.high_watermark;
        hasher.write_u64(u64::from_le_bytes([
            self.waiting,
            self.done,
            rejected,
            also_rejected,
            committed,
            also_committed,
            self.pid_source,
            0,
        ]));
    }
}

#[inline]
fn halves(low: [u8; 4], high: [u8; 4]) -> u64 {
    u64::from(u32::from_le_bytes(low)) | u64::from(u32::from_le_bytes(high)) << 32
}

/// A step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum InitPidAction {
    /// A client sends a request to a broker, any of them.
    SendRequest {
        /// The client.
        client: u8,
        /// The broker.
        broker: u8,
        /// The transactional ID that it requests.
        tid: u8,
    },
    /// A broker receives a request.
    ReceiveRequest {
        /// The client.
        client: u8,
        /// The broker.
        broker: u8,
        /// The requested transactional ID.
        tid: u8,
    },
    /// A client receives an error.
    ReceiveRefusal {
        /// The client.
        client: u8,
        /// The broker.
        broker: u8,
        /// Why.
        refusal: Refusal,
    },
    /// A client receives its producer ID.
    ReceiveGrant {
        /// The client.
        client: u8,
    },
    /// A leader commits the next entry of a log partition and responds to the client.
    Complete {
        /// The log partition.
        partition: u8,
    },
}

/// The broker that leads a log partition.
fn leader(partition: u8) -> u8 {
    partition % BROKERS
}

fn request_bit(client: u8, broker: u8, tid: u8) -> u16 {
    1 << ((client * BROKERS + broker) * MAX_TIDS as u8 + tid)
}

fn rejection_bit(client: u8, broker: u8, rejection: Refusal) -> u16 {
    1 << ((client * BROKERS + broker) * 2 + rejection as u8)
}

impl Model for InitPid {
    type State = InitPidState;
    type Action = InitPidAction;

    fn init_states(&self) -> Vec<Self::State> {
        vec![empty()]
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>) {
        actions.extend(
            bits(self.requests_to_send(state)).map(|(client, broker, tid)| {
                InitPidAction::SendRequest {
                    client,
                    broker,
                    tid,
                }
            }),
        );
        actions.extend(bits(state.requests).map(|(client, broker, tid)| {
            InitPidAction::ReceiveRequest {
                client,
                broker,
                tid,
            }
        }));
        let rejections = state.refusals & of_clients(state.waiting);
        actions.extend(bits(rejections).map(|(client, broker, rejection)| {
            InitPidAction::ReceiveRefusal {
                client,
                broker,
                refusal: [Refusal::NotCoordinator, Refusal::ConcurrentTransactions]
                    [usize::from(rejection)],
            }
        }));
        for client in 0..self.clients {
            if state.waiting >> client & 1 == 1 && state.answers[usize::from(client)] != 0 {
                actions.push(InitPidAction::ReceiveGrant { client });
            }
        }
        for partition in 0..self.partitions {
            if state.next_entry(partition).is_some() {
                actions.push(InitPidAction::Complete { partition });
            }
        }
    }

    fn next_state(&self, state: &Self::State, action: Self::Action) -> Option<Self::State> {
        let mut next = state.clone();
        self.step(action, &mut next).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(
                "a finished client has a response",
                |_, state: &InitPidState| {
                    let answered = (0..MAX_CLIENTS)
                        .map(|client| u8::from(state.answers[client] != 0) << client)
                        .sum::<u8>();
                    state.done & !answered == 0
                },
            ),
            Property::always(
                "no two clients are given the same id and epoch",
                |_, state: &InitPidState| {
                    let answers = &state.answers;
                    (1..MAX_CLIENTS).all(|client| {
                        let answer = answers[client];
                        answer == 0
                            || !(0..client).any(|other| {
                                answers[other] == answer && state.tid[other] == state.tid[client]
                            })
                    })
                },
            ),
            Property::sometimes(
                "all clients have a producer id",
                |model: &InitPid, state: &InitPidState| state.all_have_pid(model),
            ),
        ]
    }
}

impl InitPid {
    /// Overwrites `next` with the state after `action`; false if there is none.
    #[inline]
    pub fn step_into(
        &self,
        state: &InitPidState,
        action: InitPidAction,
        next: &mut InitPidState,
    ) -> bool {
        next.clone_from(state);
        self.step(action, next)
    }

    /// Takes `next` one step further; false when the action is not enabled.
    #[inline]
    fn step(&self, action: InitPidAction, next: &mut InitPidState) -> bool {
        match action {
            InitPidAction::SendRequest {
                client,
                broker,
                tid,
            } => {
                next.requests |= request_bit(client, broker, tid);
                next.tid[usize::from(client)] = tid + 1;
                next.waiting |= 1 << client;
            }
            InitPidAction::ReceiveRequest {
                client,
                broker,
                tid,
            } => {
                let bit = request_bit(client, broker, tid);
                next.requests &= !bit;
                next.requests_received |= bit;
                next.receive_request(client, broker, tid, tid % self.partitions);
            }
            InitPidAction::ReceiveRefusal {
                client,
                broker,
                refusal,
            } => {
                let bit = rejection_bit(client, broker, refusal);
                next.refusals &= !bit;
                next.refusals_received |= bit;
                next.waiting &= !(1 << client);
                next.last_refused = next.last_refused.map(|clients| clients & !(1 << client));
                next.last_refused[refusal as usize] |= 1 << client;
            }
            InitPidAction::ReceiveGrant { client } => {
                next.waiting &= !(1 << client);
                next.done |= 1 << client;
            }
            InitPidAction::Complete { partition } => return next.complete(partition).is_some(),
        }
        true
    }

    /// The requests that clients may send. A client that is neither waiting nor done may send to any broker. Its first request
    /// may use any transactional ID, and later ones reuse it.
    fn requests_to_send(&self, state: &InitPidState) -> u16 {
        let all = (1 << self.clients) - 1;
        let ready = of_clients(all & !(state.waiting | state.done));
        let tids = (0..).zip(state.tid).fold(0, |tids, (client, own)| {
            tids | [0b1111, 0b0101, 0b1010][usize::from(own)] << (4 * client)
        });
        let existing = [0x5555, 0xFFFF][usize::from(self.tids - 1)];
        ready & tids & existing
    }
}

/// The four bits of each of these clients, in sets of requests and of errors.
fn of_clients(clients: u8) -> u16 {
    (0..MAX_CLIENTS).fold(0, |bits, client| {
        let is_one = u16::from(clients) >> client & 1;
        bits | (is_one * 0xF) << (4 * client)
    })
}

/// The client, broker and transactional ID or error of each set bit. Iterating over set bits avoids unpredictable branches.
fn bits(mut set: u16) -> impl Iterator<Item = (u8, u8, u8)> {
    std::iter::from_fn(move || {
        let bit = (set != 0).then(|| set.trailing_zeros() as u8)?;
        set &= set - 1;
        Some((bit / 4, bit / 2 % 2, bit % 2))
    })
}

impl InitPidState {
    /// True when every client has its producer ID.
    pub fn all_have_pid(&self, model: &InitPid) -> bool {
        self.done.count_ones() == u32::from(model.clients)
    }

    fn receive_request(&mut self, client: u8, broker: u8, tid: u8, partition: u8) {
        let view = view(broker, tid);
        let fresh = Grant {
            pid: self.pid_source + 1,
            epoch: -1,
        };
        let known = Grant::unpack(self.metadata[view]);
        let Some(current) = known.or((leader(partition) == broker).then_some(fresh)) else {
            self.refusals |= rejection_bit(client, broker, Refusal::NotCoordinator);
            return;
        };
        let before = self.metadata;
        self.pid_source = current.pid;
        self.metadata[view] = current.pack();
        if self.transition[view] != 0 {
            self.refusals |= rejection_bit(client, broker, Refusal::ConcurrentTransactions);
            return;
        }
        let grant = Grant {
            epoch: current.epoch + 1,
            ..current
        };
        self.transition = before;
        self.transition[view] = grant.pack();
        let log = log_of(partition);
        if let Some(free) = log.into_iter().find(|entry| self.log[*entry] == 0) {
            // Each client appends at most one entry, so the log cannot overflow.
            self.log[free] = grant.pack();
            self.log_client[free] = client;
        }
    }

    /// The first entry of a log partition that is not committed.
    fn next_entry(&self, partition: u8) -> Option<usize> {
        let committed = usize::from(self.high_watermark[usize::from(partition)]);
        log_of(partition)
            .nth(committed)
            .filter(|entry| self.log[*entry] != 0)
    }

    fn complete(&mut self, partition: u8) -> Option<()> {
        let entry = self.next_entry(partition)?;
        let (client, grant) = (usize::from(self.log_client[entry]), self.log[entry]);
        let view = view(leader(partition), self.tid[client].checked_sub(1)?);
        self.high_watermark[usize::from(partition)] += 1;
        self.metadata[view] = grant;
        self.transition[view] = 0;
        self.answers[client] = grant;
        Some(())
    }
}

/// The positions of a partition's entries.
fn log_of(partition: u8) -> std::ops::Range<usize> {
    let first = usize::from(partition) * MAX_CLIENTS;
    first..first + MAX_CLIENTS
}

fn empty() -> InitPidState {
    InitPidState {
        requests: 0,
        requests_received: 0,
        refusals: 0,
        refusals_received: 0,
        log: [0; MAX_CLIENTS * MAX_PARTITIONS],
        log_client: [0; MAX_CLIENTS * MAX_PARTITIONS],
        tid: [0; MAX_CLIENTS],
        waiting: 0,
        done: 0,
        last_refused: [0; 2],
        metadata: Views::default(),
        transition: Views::default(),
        high_watermark: [0; MAX_PARTITIONS],
        answers: [0; MAX_CLIENTS],
        pid_source: 0,
    }
}
