//! KIP-939: InitProducerId v6, where this Kafka has it.

use fencepost_wire::{InitProducerId, InitProducerIdResponse, Producer};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

pub(super) fn all(facts: &mut Facts) {
    flags(facts);
    keeping(facts);
}

fn ask(
    seq: &mut RequestSequence<'_>,
    (enable_2pc, keep_prepared): (bool, bool),
    expected: Producer,
    promised: &str,
) -> InitProducerIdResponse {
    let id = seq.id.clone();
    let request = InitProducerId {
        enable_2pc,
        keep_prepared,
        ..InitProducerId::plain(&id).expecting(expected)
    };
    let answer = seq
        .wire()
        .init_producer_id(6, request)
        .expect("InitProducerId v6");
    let shown = seq.init_text(&answer);
    let flags = match (enable_2pc, keep_prepared) {
        (false, false) => "",
        (true, false) => " enable2Pc",
        (false, true) => " keepPreparedTxn",
        (true, true) => " enable2Pc keepPreparedTxn",
    };
    let expecting = if expected == Producer::NONE {
        String::new()
    } else {
        format!(" expecting {}", seq.pair(expected))
    };
    seq.settle_unless_stuck();
    let described = seq.describe();
    let after = format!(
        "{}, timeout {}",
        seq.state_of(&described),
        described.timeout_ms
    );
    seq.row_after(
        &format!("InitProducerId v6{flags}{expecting}"),
        promised,
        &shown,
        &after,
    );
    answer
}

fn flags(facts: &mut Facts) {
    for flags in [(false, false), (true, false), (false, true), (true, true)] {
        let mut seq = facts.sequence("2pc").named("no mapping");
        ask(&mut seq, flags, Producer::NONE, kip(flags.1, "NONE (P,0)"));
        let mut seq = facts.sequence("2pc").empty_at(1);
        let current = seq.producer;
        let promised = if flags.1 {
            "KIP-939: INVALID_REQUEST"
        } else {
            "NONE (P,2)"
        };
        ask(&mut seq, flags, current, promised);
        let mut seq = facts.sequence("2pc").empty_at(1);
        ask(&mut seq, flags, Producer::NONE, kip(flags.1, "NONE (P,2)"));
    }
}

/// Marks the responses that only KIP-939 specifies, which do not bind a broker without keepPreparedTxn.
fn kip(keep_prepared: bool, promised: &'static str) -> &'static str {
    match (keep_prepared, promised) {
        (true, "NONE (P,0)") => "KIP-939: NONE (P,0)",
        (true, "NONE (P,2)") => "KIP-939: NONE (P,2)",
        (true, "NONE (P,3)") => "KIP-939: NONE (P,3)",
        (true, "CONCURRENT_TRANSACTIONS") => "KIP-939: CONCURRENT_TRANSACTIONS",
        (_, promised) => promised,
    }
}

fn keeping(facts: &mut Facts) {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let after_end = if end == 5 { "NONE (P,3)" } else { "NONE (P,2)" };
    for flags in [(false, true), (true, true), (true, false), (false, false)] {
        let mut seq = facts.sequence("2pc").ongoing_at(1);
        let current = seq.producer;
        let promised = if flags.1 {
            "KIP-939: NONE (P,2) ongoing (P,1)"
        } else {
            "CONCURRENT_TRANSACTIONS"
        };
        let answer = ask(&mut seq, flags, Producer::NONE, promised);
        let stored = seq.stored();
        seq.row_after("read __transaction_state", "?", &stored, "");
        if answer.ongoing != Producer::NONE {
            seq.add(3, current, "NONE");
            seq.add(3, current.at(2), "INVALID_TXN_STATE");
            seq.end(5, current, Abort, "PRODUCER_FENCED");
            seq.end(5, current.at(2), Commit, "NONE (P,3)");
        }
        let mut seq = facts.sequence("2pc").complete_from(1, Commit, end);
        ask(&mut seq, flags, Producer::NONE, kip(flags.1, after_end));
        let mut seq = facts.sequence("2pc").stuck_from(1, Commit, end);
        ask(
            &mut seq,
            flags,
            Producer::NONE,
            kip(flags.1, "CONCURRENT_TRANSACTIONS"),
        );
    }
}
