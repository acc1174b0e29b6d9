//! Seeded random request sequences, checked against the model. They use epochs near the stored one, and often race with the
//! broker's internal steps. Each request has a random version, and a seed may add batched requests, a consumer, an administrator
//! and transaction timeouts.

mod administrator;
mod batched;
mod client;
mod consumer;
mod deadlines;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use fencepost_spec::types::TransactionVersion::{Tv1, Tv2};
use fencepost_spec::types::*;
use fencepost_storage::Random;
use kafka_protocol::messages::ApiKey;

use super::case::{Body, Case, Level, Need, Requirement, api};
use super::context::{Abort, Commit, Outcome, SendMode, Stop, TestContext};
use super::steps::{broker, compare, coordinator, group, partition, setup, topic_name};
use administrator::Administrator;
use client::Client;
use consumer::Consumer;
use deadlines::{Deadlines, TIMEOUTS_MS};

/// Requests of a walk, reads not counted: as many as the model's small offsets hold.
const LENGTH: usize = 60;
/// Requests between full state comparisons.
const LOOK_EVERY: usize = 12;
/// A partition that the topic never has.
const MISSING: i32 = 999;

/// The options of random walks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Walks {
    /// Exchanges with the broker, at least; 0 for no walk.
    pub steps: usize,
    /// The first walk's seed; the next ones follow it.
    pub seed: u64,
    /// Walks at the same time.
    pub parallel: usize,
}

impl Default for Walks {
    fn default() -> Self {
        Self {
            steps: 0,
            seed: 1,
            parallel: 2,
        }
    }
}

const NEEDS: &[Need] = &[
    api!(Produce, 11),
    api!(InitProducerId, 4),
    api!(AddPartitionsToTxn, 4),
    api!(AddOffsetsToTxn, 3),
    api!(EndTxn, 4),
    api!(TxnOffsetCommit, 4),
];

/// The walk of a seed.
pub(super) fn case(seed: u64) -> Case {
    Case {
        // Leaks one short string per walk.
        id: Box::leak(format!("walk/{seed}").into_boxed_str()),
        name: "random-walk",
        requirement: Requirement::Should,
        level: Level::Full,
        needs: NEEDS,
        source: "the model",
        title: "Every response to a random request sequence is one that the model allows.",
        body: Body::Seeded(execute, seed),
    }
}

/// The walk that an ID names.
pub(super) fn named(id: &str) -> Option<Case> {
    let seed = id.strip_prefix("walk/")?.parse().ok()?;
    Some(case(seed))
}

/// What a seed enables, each independently (swarm testing).
struct Walk {
    random: Random,
    client: Client,
    /// A client sends Produce of one transaction version; the model keeps separate verification state per version, and Kafka does
    /// not (docs/results/kafka-violations.md).
    produces: TransactionVersion,
    batches: bool,
    consumer: Option<Consumer>,
    administrator: Option<Administrator>,
    deadlines: Deadlines,
    /// What TxnOffsetCommit sends.
    offset: u8,
}

fn execute(s: &mut TestContext, seed: u64) -> Outcome {
    let mut walk = Walk::new(s, seed)?;
    walk.init(s, None)?;
    for step in 1..=LENGTH {
        walk.interrupt(s)?;
        if walk.random.below(3) > 0 {
            setup::settle_if_busy(s)?;
        }
        s.set_mode(SendMode::Once);
        walk.send(s)?;
        s.set_mode(SendMode::Retrying);
        walk.deadlines.update(s);
        if step % LOOK_EVERY == 0 {
            walk.compare(s)?;
        }
    }
    walk.pipeline(s)?;
    setup::settle_if_busy(s)?;
    compare::all(s)?;
    walk.consumer.map_or(Ok(()), |it| it.close(s))
}

impl Walk {
    fn new(s: &mut TestContext, seed: u64) -> Result<Self, Stop> {
        let (mut random, mut client) = (Random::new(seed), Client::new(seed));
        let [is_tv2, batches, consumes, administers, is_timed] =
            [75, 70, 80, 60, 70].map(|it| random.chance(it));
        // One request cannot reach two leaders.
        let topic = s.topics.name().to_owned();
        let (_, leaders) = s.retry(|router| router.any()?.leaders(&topic))?;
        let has_one_leader = leaders.iter().all(|it| it.leader == leaders[0].leader);
        let consumer = Consumer::new(s, &mut client, &mut random)?;
        Ok(Self {
            produces: if is_tv2 && s.features.is_tv2() {
                Tv2
            } else {
                Tv1
            },
            batches: batches && has_one_leader,
            consumer: consumer.filter(|_| consumes && has_one_leader),
            administrator: (administers && has_one_leader).then(Administrator::new),
            deadlines: Deadlines::new(s, is_timed && broker::restarts_at_once(s))?,
            offset: 1,
            random,
            client,
        })
    }

    /// Sometimes changes the transactional ID, restarts the broker, advances its clock or administers it.
    fn interrupt(&mut self, s: &mut TestContext) -> Outcome {
        let random = &mut self.random;
        let [switches, restarts, waits, administers] = [8, 8, 15, 10].map(|it| random.chance(it));
        if switches {
            s.producers.switch();
        }
        if restarts && broker::restarts_at_once(s) {
            match random.below(3) {
                0 => broker::restart(s, false)?,
                1 => broker::restart(s, true)?,
                _ => broker::fail_over(s)?,
            }
        }
        if waits && self.deadlines.controls_clock() {
            self.deadlines.advance(s, random)?;
        }
        if let Some(administrator) = self.administrator.as_mut().filter(|_| administers) {
            setup::settle_if_busy(s)?;
            if s.oracle.is_settled() {
                administrator.act(s, &mut self.client, random)?;
            }
        }
        Ok(())
    }

    /// A comparison takes several requests, so the state must not change between them.
    fn compare(&mut self, s: &mut TestContext) -> Outcome {
        setup::settle_if_busy(s)?;
        compare::transaction(s)?;
        self.deadlines.check(s)?;
        let (random, is_settled) = (&mut self.random, s.oracle.is_settled());
        match self.consumer.as_mut().filter(|_| is_settled) {
            Some(consumer) => consumer.read(s, &mut self.client, random)?,
            None => compare::log(s)?,
        }
        match random.below(3) {
            _ if !(self.batches && is_settled) => Ok(()),
            0 => batched::describe_transactions(s, random),
            1 => batched::describe_producers(s, random),
            _ => batched::verify(
                s,
                self.client.any(s, ApiKey::AddPartitionsToTxn, 4..=5),
                random,
            ),
        }
    }

    /// Sends one random request.
    fn send(&mut self, s: &mut TestContext) -> Outcome {
        let (random, client) = (&mut self.random, &mut self.client);
        let who = identity(s, random);
        let is_batched = random.chance(30) && self.batches && s.oracle.is_settled();
        let ends_tv2 = random.chance(50) && s.features.accepts_tv2();
        let result = pick(random, &[Commit, Abort]);
        s.topics.select(pick(random, &[0, 1]));
        match random.below(100) {
            0..6 => self.init(s, None),
            6..10 => self.init(s, Some(who)),
            10..24 if is_batched => batched::add(
                s,
                client.any(s, ApiKey::AddPartitionsToTxn, 0..=3),
                who,
                random,
            ),
            10..24 => coordinator::add(s, client.any(s, ApiKey::AddPartitionsToTxn, 0..=3), who),
            24..28 => {
                coordinator::add_offsets(s, client.any(s, ApiKey::AddOffsetsToTxn, 0..=4), who)
            }
            28..34 => coordinator::verify(s, client.any(s, ApiKey::AddPartitionsToTxn, 4..=5), who),
            34..40 if s.features.accepts_tv2() => {
                coordinator::add_by_broker(s, client.any(s, ApiKey::AddPartitionsToTxn, 4..=5), who)
            }
            34..58 if ends_tv2 => coordinator::end(s, 5, who, result),
            34..58 => coordinator::end(s, client.any(s, ApiKey::EndTxn, 0..=4), who, result),
            // The records have timestamp 0, so the state of a producer without a marker expires at the broker's next check.
            58..60 if self.produces == Tv1 && !self.deadlines.controls_clock() => {
                // A plain batch of a later epoch would fence its own coordinator's markers permanently.
                let who = s.stored();
                let sequence = sequence(s, who, s.topics.index(), random);
                partition::produce_plain(s, client.produce(s), who, sequence)
            }
            58..88 => self.verified(s, |walk, s| walk.produce(s, who, is_batched)),
            88..96 => self.verified(s, |walk, s| walk.commit_offset(s, who)),
            _ => {
                // The model's group has one partition's offset.
                s.topics.select(0);
                group::fetch_offset(s, random.chance(70))
            }
        }
    }

    fn init(&mut self, s: &mut TestContext, expected: Option<Identity>) -> Outcome {
        let first = if expected.is_some() { 3 } else { 0 };
        let version = self.client.any(s, ApiKey::InitProducerId, first..=5);
        let timeout_ms = pick(&mut self.random, &TIMEOUTS_MS);
        if coordinator::init_timed(s, version, expected, timeout_ms)?.is_some() {
            self.deadlines.initialized(s, timeout_ms);
        }
        Ok(())
    }

    /// Sends a request that the leader may verify with the coordinator. Kafka gives all verifications that it batches the error
    /// codes of the first one's client (conformance/findings.md), so an old client's request is sent alone.
    fn verified(
        &mut self,
        s: &mut TestContext,
        send: impl FnOnce(&mut Self, &mut TestContext) -> Outcome,
    ) -> Outcome {
        let lock = Arc::clone(&s.verifications);
        let is_old = self.client.is_old() && self.produces == Tv1;
        let _guards = (is_old.then(|| lock.write()), (!is_old).then(|| lock.read()));
        send(self, s)
    }

    fn produce(&mut self, s: &mut TestContext, who: Identity, is_batched: bool) -> Outcome {
        let sequences = [0, 1].map(|index| sequence(s, who, index, &mut self.random));
        let version = match self.produces {
            Tv1 => self.client.produce(s),
            Tv2 => self
                .client
                .any(s, ApiKey::Produce, 12..=if is_batched { 13 } else { 12 }),
        };
        let version = s.features.require(ApiKey::Produce, version)?;
        match is_batched {
            true => batched::produce(s, version, who, sequences, &mut self.random),
            false => partition::produce(s, version, who, sequences[usize::from(s.topics.index())]),
        }
    }

    /// Sends several batches without waiting for responses, in whatever state the walk has left the producer.
    fn pipeline(&mut self, s: &mut TestContext) -> Outcome {
        setup::settle_if_busy(s)?;
        self.verified(s, |walk, s| {
            let who = s.stored();
            let version = match walk.produces {
                Tv1 => walk.client.produce(s),
                Tv2 => 12,
            };
            // A partition that does not know the producer would accept the second batch if it rejected the first by chance.
            let index = s.topics.index();
            partition::produce(s, version, who, next_sequence(s, who, index))?;
            partition::produce_pipelined(s, version, who, next_sequence(s, who, index), true)
        })
    }

    fn commit_offset(&mut self, s: &mut TestContext, who: Identity) -> Outcome {
        let version = match self.produces {
            Tv1 => self.client.txn_offset_commit(s),
            Tv2 => 5,
        };
        // Of two pending offsets, Kafka keeps the one that was written last and the model the one that was committed last.
        let next = 1 + self.random.below(99) as u8;
        let group = s.oracle.any_state().and_then(|it| it.group.as_deref());
        if s.oracle.is_settled() && group.is_none_or(|it| it.staged.is_empty()) {
            self.offset = next;
        }
        s.topics.select(0);
        group::txn_offset_commit(s, version, who, self.offset)
    }
}

fn pick<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

fn shuffled<T>(random: &mut Random, mut items: Vec<T>) -> Vec<T> {
    items.sort_by_cached_key(|_| random.number());
    items
}

/// Usually the stored producer ID and epoch, otherwise a neighbouring epoch or an unassigned ID.
fn identity(s: &TestContext, random: &mut Random) -> Identity {
    let me = s.stored();
    let at = |by| {
        let epoch = me.producer_epoch.0.saturating_add(by).max(0);
        Identity::new(me.producer_id, ProducerEpoch(epoch))
    };
    match random.below(20) {
        0..14 => me,
        14 | 15 => s.me(),
        16 => at(-1),
        17 | 18 => at(1),
        _ => s.unassigned(),
    }
}

/// The next sequence most of the time, else a copy, a gap or the first one.
fn sequence(s: &TestContext, who: Identity, partition: u8, random: &mut Random) -> i32 {
    let next = next_sequence(s, who, partition);
    match random.below(10) {
        0..7 => next,
        7 => (next - 1).max(0),
        8 => next + 3,
        _ => 0,
    }
}

fn next_sequence(s: &TestContext, who: Identity, partition: u8) -> i32 {
    s.oracle
        .any_state()
        .and_then(|state| state.partitions[usize::from(partition)].producer(who.producer_id))
        .filter(|entry| entry.epoch == who.producer_epoch)
        .and_then(|entry| entry.batches.last())
        .map_or(0, |batch| batch.sequence.0 + 1)
}
