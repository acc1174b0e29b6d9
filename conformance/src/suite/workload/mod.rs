//! A seeded workload with the traffic of real clients: concurrent producers, batched, compressed and pipelined requests, retries, waiting
//! consumers and abandoned transactions. The model plays no part. What the clients observe is judged as a [`history`].
//!
//! The seed determines what each producer sends. How the clients interleave depends on the broker.

mod additions;
mod batches;
mod client;
mod consumer;
mod history;
mod offsets;
mod producer;
mod writes;

use std::sync::OnceLock;
use std::thread::{self, ScopedJoinHandle};
use std::time::Instant;

use kafka_protocol::messages::ApiKey;

use super::case::{Body, Case, Level, Requirement};
use super::cases::ONE_TRANSACTION;
use super::context::{Outcome, Stop, TestContext};
use super::guarantees::Guarantee::*;
use client::{Client, Run};
use consumer::Consumer;
use producer::Producer;

/// The area of the workload's IDs. On its own, it names seed 1.
pub(super) const AREA: &str = "workload";

/// The numbers by which reports name the clients. Those before are the five concurrent producers.
const SENTINEL_PRODUCER: u32 = 6;
const FIRST_CONSUMER: u32 = 7;
const ADMIN_CLIENT: u32 = 11;
const PLAIN_PRODUCER: u32 = 12;
const FIRST_RECORDLESS_PRODUCER: u32 = 13;

/// The workload that an ID names, as in `workload/7`.
pub(super) fn named(id: &str) -> Option<Case> {
    let seed = match id.strip_prefix(AREA)? {
        "" | "/*" => 1,
        rest => rest.strip_prefix('/')?.parse().ok()?,
    };
    Some(Case {
        // Leaks one short string per call.
        id: Box::leak(format!("{AREA}/{seed}").into_boxed_str()),
        name: "concurrent-clients",
        requirement: Requirement::Must,
        level: Level::Core,
        needs: ONE_TRANSACTION,
        source: "KIP-98, KIP-447",
        title: "Under concurrent traffic, consumers receive exactly the committed records and offsets.",
        body: Body::Seeded(execute, seed),
    })
}

fn execute(s: &mut TestContext, seed: u64) -> Outcome {
    let run = Run::create(s, seed)?;
    let outcome = drive(s, &run);
    let wrong_offset = run.history.wrong_offset();
    let findings = run.history.violations(outcome.is_ok());
    for (guarantee, reason, lines) in &findings {
        s.history.add_violation(*guarantee, reason, lines);
    }
    if outcome.is_ok() {
        // Every producer has committed, four transactions were abandoned, and all of that has been read.
        let mut tested = vec![NoLostCommit, NoAbortedRead, Atomicity, NoHangingTransaction];
        if !run.groups.is_empty() {
            tested.push(Offsets);
        }
        s.history.add_tested(tested);
    }
    // A violated guarantee is the most telling reason, and a wrong offset in a Produce response the least.
    if let Some((_, reason, _)) = findings.first() {
        return Err(Stop::Wrong(reason.clone()));
    }
    if let Some(error) = run.difference.get() {
        return Err(Stop::Wrong(error.clone()));
    }
    outcome?;
    match wrong_offset {
        Some(reason) => Err(Stop::Wrong(reason)),
        None => Ok(()),
    }
}

/// Runs the clients. On success, every consumer has read every partition to its end.
fn drive(s: &mut TestContext, run: &Run) -> Outcome {
    let is_tv2 = s.features.is_tv2()
        && s.features.supports(ApiKey::Produce, 12)
        && s.features.supports(ApiKey::EndTxn, 5)
        && s.features.supports(ApiKey::TxnOffsetCommit, 5);
    let has_batched_lookups = s.features.supports(ApiKey::FindCoordinator, 4);
    let producer = |s: &TestContext, number| Producer::idempotent(Client::new(s, run, number));
    // Clients such as librdkafka use TV1 on any cluster. Two producers commit offsets, each for its own half of the partitions.
    let mut producers = [
        producer(s, 1).transactional(s, is_tv2, 0..3),
        producer(s, 2).transactional(s, false, 3..6),
        producer(s, 3).transactional(s, is_tv2, 0..0),
        producer(s, 4),
        producer(s, 5),
    ];
    let mut plain = producer(s, PLAIN_PRODUCER);
    let mut recordless = [
        producer(s, FIRST_RECORDLESS_PRODUCER).transactional(s, false, 0..0),
        producer(s, FIRST_RECORDLESS_PRODUCER + 1).transactional(s, is_tv2, 2..4),
    ];
    let mut can_commit = Vec::new();
    let mut is_idling = false;
    consume_during(s, run, 0, || {
        thread::scope(|scope| {
            let plain = scope.spawn(|| plain.produce_without_id());
            let others = producers
                .each_mut()
                .map(|producer| scope.spawn(|| producer.produce()));
            join(others).and(join([plain]))
        })?;
        // These come first, so that their timeouts have passed when consumers get past the next two transactions.
        is_idling = producers[2].commit_before_idling()?;
        for producer in &mut recordless {
            producer.abandon_without_records()?;
        }
        // The first two each leave a transaction open, with records and offsets.
        for producer in &mut producers[..2] {
            can_commit.push(producer.abandon()?);
        }
        Ok(())
    })?;
    // Consumers have passed the abandoned transactions, so the broker has ended those on its own. New consumers now start over.
    consume_during(s, run, 1, || {
        for (producer, can_commit) in producers.iter_mut().zip(can_commit) {
            // A commit must not excuse records that were delivered before it.
            if can_commit && !run.history.has_delivered(producer.client.txn) {
                producer.commit_late();
            }
        }
        if is_idling {
            producers[2].commit_after_idling()?;
        }
        Ok(())
    })?;
    let mut admin = Client::new(s, run, ADMIN_CLIENT);
    if has_batched_lookups && !run.groups.is_empty() {
        offsets::find_coordinators(&mut admin)?;
    }
    offsets::await_stable(&mut admin)
}

/// Runs two consumers during `traffic`, and then up to a sentinel record at the end of each partition.
fn consume_during(
    s: &TestContext,
    run: &Run,
    phase: usize,
    traffic: impl FnOnce() -> Outcome,
) -> Outcome {
    let deadline = &OnceLock::new();
    thread::scope(|scope| {
        let threads = [2 * phase, 2 * phase + 1].map(|variant| {
            let client = Client::new(s, run, FIRST_CONSUMER + variant as u32);
            scope.spawn(move || Consumer::new(variant).consume(client, phase, deadline))
        });
        let mut producer = Producer::idempotent(Client::new(s, run, SENTINEL_PRODUCER));
        let sent = traffic().and_then(|()| producer.write_sentinels(phase));
        // After a failure there are no sentinels to wait for, so the consumers stop at once.
        deadline.get_or_init(|| match sent {
            Ok(()) => Some(Instant::now() + run.hang_limit),
            Err(_) => None,
        });
        sent.and(join(threads))
    })
}

/// Waits for every thread, and returns the first failure.
fn join<const N: usize>(threads: [ScopedJoinHandle<'_, Outcome>; N]) -> Outcome {
    let mut outcome = Ok(());
    for thread in threads {
        let panicked = |_| Err(Stop::Unclear("internal error in a client".to_owned()));
        outcome = outcome.and(thread.join().unwrap_or_else(panicked));
    }
    outcome
}
