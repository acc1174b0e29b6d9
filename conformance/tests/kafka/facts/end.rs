//! EndTxn with every state, result and epoch.

use fencepost_wire::{ErrorCode, Producer, TransactionResult};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

const VERBS: [TransactionResult; 2] = [Commit, Abort];

/// EndTxn v0 to v4, whose response has no producer ID and epoch.
pub(super) fn classic(facts: &mut Facts) {
    let seq = facts.sequence("end v4").named("no mapping");
    refused(
        seq,
        4,
        Producer { id: 7, epoch: 0 },
        Commit,
        "INVALID_PRODUCER_ID_MAPPING",
    );
    for verb in VERBS {
        let seq = facts.sequence("end v4").empty_at(1);
        let current = seq.producer;
        refused(seq, 4, current, verb, "INVALID_TXN_STATE");

        let mut seq = facts.sequence("end v4").ongoing_at(1);
        let current = seq.producer;
        seq.end(
            4,
            Producer {
                id: current.id + 5000,
                epoch: 1,
            },
            verb,
            "INVALID_PRODUCER_ID_MAPPING",
        );
        seq.end(4, current.at(0), verb, "PRODUCER_FENCED");
        seq.end(1, current.at(0), verb, "INVALID_PRODUCER_EPOCH");
        seq.end(4, current.at(2), verb, "PRODUCER_FENCED");
        seq.end(4, current, verb, "NONE");

        for done in VERBS {
            let mut seq = facts.sequence("end v4").complete_from(1, done, 4);
            let current = seq.producer;
            let repeated = if done == verb {
                "NONE"
            } else {
                "INVALID_TXN_STATE"
            };
            seq.end(4, current, verb, repeated);
            seq.end(4, current.at(0), verb, "PRODUCER_FENCED");
            seq.end(4, current.at(2), verb, "PRODUCER_FENCED");

            let mut seq = facts.sequence("end v4").stuck_from(1, done, 4);
            let current = seq.producer;
            seq.end(4, current, verb, "CONCURRENT_TRANSACTIONS");
            seq.end(
                4,
                Producer {
                    id: current.id + 5000,
                    epoch: 1,
                },
                verb,
                "INVALID_PRODUCER_ID_MAPPING",
            );
            seq.end(4, current.at(0), verb, "PRODUCER_FENCED");
        }
    }
}

fn refused(
    mut seq: RequestSequence<'_>,
    version: i16,
    producer: Producer,
    verb: TransactionResult,
    promised: &str,
) {
    seq.end(version, producer, verb, promised);
}

/// EndTxn v5 on a cluster at TV2.
pub(super) fn bumping(facts: &mut Facts) {
    let seq = facts.sequence("end v5").named("no mapping");
    refused(
        seq,
        5,
        Producer { id: 7, epoch: 0 },
        Abort,
        "INVALID_PRODUCER_ID_MAPPING",
    );
    empty_and_ongoing(facts);
    complete(facts);
    prepare(facts);
}

fn empty_and_ongoing(facts: &mut Facts) {
    for verb in VERBS {
        let mut seq = facts.sequence("end v5").empty_at(2);
        let current = seq.producer;
        let other = Producer {
            id: current.id + 5000,
            epoch: 2,
        };
        seq.end(5, other, verb, "INVALID_PRODUCER_ID_MAPPING");
        seq.end(5, current.at(1), verb, "PRODUCER_FENCED");
        seq.end(5, current.at(0), verb, "PRODUCER_FENCED");
        seq.end(5, current.at(3), verb, "PRODUCER_FENCED");
        let promised = match verb {
            Commit => "INVALID_TXN_STATE",
            Abort => "NONE (P,3)",
        };
        seq.end(5, current, verb, promised);
        if verb == Abort {
            let stored = seq.stored();
            seq.row_after("read __transaction_state", "?", &stored, "");
            seq.end(5, current, Abort, "NONE (P,3)");
            seq.end(5, current, Commit, "PRODUCER_FENCED (KAFKA-20785)");
        }

        let mut seq = facts.sequence("end v5").ongoing_at(2);
        let current = seq.producer;
        let other = Producer {
            id: current.id + 5000,
            epoch: 2,
        };
        seq.end(5, other, verb, "INVALID_PRODUCER_ID_MAPPING");
        seq.end(5, current.at(1), verb, "PRODUCER_FENCED");
        seq.end(5, current.at(0), verb, "PRODUCER_FENCED");
        seq.end(5, current.at(3), verb, "PRODUCER_FENCED");
        seq.end(5, current, verb, "NONE (P,3)");
        let log = seq.log();
        seq.row_after("read log", "?", &log, "");
        let stored = seq.stored();
        seq.row_after("read __transaction_state", "?", &stored, "");
    }
}

fn complete(facts: &mut Facts) {
    for done in VERBS {
        for verb in VERBS {
            // Ended from (P,2), so stored at (P,3): a retry carries epoch 2.
            let mut seq = facts.sequence("end v5").complete_from(2, done, 5);
            let current = seq.producer;
            let other = Producer {
                id: current.id + 5000,
                epoch: 3,
            };
            seq.end(5, other, verb, "INVALID_PRODUCER_ID_MAPPING");
            seq.end(5, current.at(1), verb, "PRODUCER_FENCED");
            seq.end(5, current.at(4), verb, "PRODUCER_FENCED");
            let retry = match (done, verb) {
                (Commit, Commit) | (Abort, Abort) => "NONE (P,3)",
                (Commit, Abort) => "INVALID_TXN_STATE",
                (Abort, Commit) => "PRODUCER_FENCED (KAFKA-20785)",
            };
            seq.end(5, current.at(2), verb, retry);
            let fresh = match verb {
                Commit => "INVALID_TXN_STATE",
                Abort => "NONE (P,4)",
            };
            seq.end(5, current, verb, fresh);
        }
    }
}

fn prepare(facts: &mut Facts) {
    for done in VERBS {
        for verb in VERBS {
            let mut seq = facts.sequence("end v5").stuck_from(2, done, 5);
            let current = seq.producer;
            seq.end(5, current.at(2), verb, "CONCURRENT_TRANSACTIONS");
            seq.end(5, current.at(3), verb, "CONCURRENT_TRANSACTIONS");
            seq.end(5, current.at(1), verb, "CONCURRENT_TRANSACTIONS");
            let other = Producer {
                id: current.id + 5000,
                epoch: 2,
            };
            seq.end(5, other, verb, "CONCURRENT_TRANSACTIONS");
        }
    }
}

/// TV0's log format cannot store what EndTxn v5 needs: the request is rejected midway, and the transition stays pending.
fn left_pending(error: ErrorCode) -> bool {
    error == ErrorCode::UNSUPPORTED_VERSION
}

/// The table follows the request's version, not the cluster's: EndTxn v4 on TV2, v5 on TV1.
pub(super) fn version_against_level(facts: &mut Facts) {
    let version = if facts.transaction_version == 2 { 4 } else { 5 };
    for verb in VERBS {
        let mut seq = facts.sequence("end mixed").ongoing_at(1);
        let current = seq.producer;
        let promised = if version == 4 { "NONE" } else { "NONE (P,2)" };
        let answer = seq.end(version, current, verb, promised);
        if left_pending(answer.error) {
            seq.end(4, current, verb, "NONE");
            seq.init(Producer::NONE, "CONCURRENT_TRANSACTIONS");
        }
        let log = seq.log();
        seq.row_after("read log", "?", &log, "");
        let stored = seq.stored();
        seq.row_after("read __transaction_state", "?", &stored, "");
        let mut seq = facts.sequence("end mixed").empty_at(1);
        let current = seq.producer;
        let promised = match (version, verb) {
            (5, Abort) => "NONE (P,2)",
            (_, _) => "INVALID_TXN_STATE",
        };
        seq.end(version, current, verb, promised);
    }
}
