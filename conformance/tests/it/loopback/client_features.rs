//! Bugs that only an ordinary feature of real clients reveals. Most imitate a published bug of another broker.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use fencepost::types::TransactionVersion::V2;
use fencepost_conformance::suite::Guarantee::{self, *};
use fencepost_conformance::suite::{Assessment, Options, Status, Verdict, assess};
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use super::broker;
use super::passing_errors::{hold_back, rejection};
use super::proxy::{self, Hop, Layer};
use super::variants::{assessed, fetched, recode};

/// What a bug must cause.
#[derive(Clone, Copy, Debug)]
enum Effect {
    /// The case's reason contains this text, and no guarantee is broken.
    Differs(&'static str),
    Breaks(Guarantee),
}
use Effect::{Breaks, Differs};

/// Each with the case that must find it.
const BUGS: [(&str, Effect, Layer); 21] = [
    ("fetch/01", Differs("the aborted transactions"), |hop| {
        // Redpanda 18852: read_uncommitted gets the list of aborted transactions.
        hop.on::<FetchRequest>(|request, send| {
            let mut response = send(&request);
            let mut committed = send(&request.with_isolation_level(1));
            for (data, other) in fetched(&mut response).zip(fetched(&mut committed)) {
                data.aborted_transactions = other.aborted_transactions.take();
            }
            response
        });
    }),
    (
        "fetch/01",
        Differs("OFFSET_OUT_OF_RANGE, not NONE"),
        |hop| {
            // The log ends at the last stable offset, for read_committed.
            hop.after::<FetchRequest>(|request, response| {
                let from = request.topics[0].partitions[0].fetch_offset;
                for data in fetched(response) {
                    if request.isolation_level == 1 && from > data.last_stable_offset {
                        data.error_code = OffsetOutOfRange.code();
                    }
                }
            });
        },
    ),
    ("fetch/02", Differs("ReadCommitted of timestamp 0"), |hop| {
        hop.before::<ListOffsetsRequest>(|request| {
            if request.topics[0].partitions[0].timestamp >= 0 {
                request.isolation_level = 0;
            }
        });
    }),
    ("fetch/03", Differs("no response 5 s after"), |hop| {
        // kfake 6a85da74: a commit does not wake a waiting Fetch.
        hop.before::<FetchRequest>(|request| {
            sleep(Duration::from_millis(request.max_wait_ms as u64))
        });
    }),
    ("fetch/05", Differs("without waiting"), |hop| {
        hop.before::<FetchRequest>(|request| request.max_wait_ms = 0);
    }),
    ("member/01", Breaks(Offsets), |hop| {
        // A static member is not validated.
        hop.before::<TxnOffsetCommitRequest>(|request| {
            if request.group_instance_id.take().is_some() {
                make_anonymous(request);
            }
        });
    }),
    ("member/03", Differs("owner: UNKNOWN_MEMBER_ID"), |hop| {
        // kfake 5337d51d: TxnOffsetCommit does not find KIP-848 members.
        hop.before::<TxnOffsetCommitRequest>(|request| request.member_id = "unknown".into());
    }),
    ("member/04", Breaks(Offsets), |hop| {
        hop.before::<TxnOffsetCommitRequest>(make_anonymous);
    }),
    (
        "member/05",
        Differs("OffsetFetch v9 requireStable"),
        |hop| {
            hop.before::<OffsetFetchRequest>(|request| {
                request.require_stable &=
                    request.groups.iter().all(|group| group.member_id.is_none());
            });
        },
    ),
    (
        "offsets/19",
        Differs("requireStable of all topics"),
        |hop| {
            hop.before::<OffsetFetchRequest>(|request| {
                request.require_stable &= request.topics.is_some()
            });
        },
    ),
    (
        "topic/01",
        Breaks(NoHangingTransaction),
        deleted_topic_stalls_markers,
    ),
    ("topic/03", Differs("OUT_OF_ORDER_SEQUENCE_NUMBER"), |hop| {
        // kfake 3825bbc1: sequence numbers survive the deletion of a topic.
        hop.before::<DeleteTopicsRequest>(|_| *hop.state() = true);
        hop.on::<ProduceRequest>(|request, send| match *hop.state() {
            true => rejection(&request, OutOfOrderSequenceNumber),
            false => send(&request),
        });
    }),
    ("topic/06", Differs("aborted [] delivered"), |hop| {
        // DeleteRecords removes the aborted transactions that begin below the new log start offset.
        hop.after::<FetchRequest>(|_, response| {
            for data in fetched(response) {
                let aborted = data.aborted_transactions.get_or_insert_default();
                aborted.retain(|txn| txn.first_offset >= data.log_start_offset);
            }
        });
    }),
    ("topic/07", Differs("OFFSET_OUT_OF_RANGE"), |hop| {
        // Redpanda 3159: an emptied partition cannot be fetched.
        hop.after::<FetchRequest>(|_, response| {
            for data in fetched(response) {
                if data.log_start_offset > 0 && data.log_start_offset == data.high_watermark {
                    data.error_code = OffsetOutOfRange.code();
                }
            }
        });
    }),
    ("visible/12", Breaks(NoAbortedRead), |hop| {
        if hop.version() == 1 {
            hop.before::<EndTxnRequest>(|request| request.committed = true);
        }
    }),
    (
        "workload",
        Differs("with leader epoch and metadata"),
        |hop| {
            hop.before::<TxnOffsetCommitRequest>(|request| {
                request.topics[0].partitions[0].committed_metadata = None
            });
        },
    ),
    ("workload", Breaks(Offsets), |hop| {
        // A connection's requests are handled concurrently, and a Produce request overwrites the transaction's new offsets.
        hop.on::<TxnOffsetCommitRequest>(|request, send| match hop.is_pipelined() {
            true => TxnOffsetCommitResponse::default(),
            false => send(&request),
        });
    }),
    ("fetch/01", Differs("OffsetForLeaderEpoch"), |hop| {
        // The end of a leader epoch leaves out the last batch.
        hop.after::<OffsetForLeaderEpochRequest>(|_, response| {
            response.topics[0].partitions[0].end_offset -= 1;
        });
    }),
    (
        "workload",
        Differs("fails with INVALID_PRODUCER_EPOCH"),
        timeout_counts_from_init,
    ),
    (
        "workload",
        Breaks(NoHangingTransaction),
        empty_transactions_never_expire,
    ),
    (
        "workload",
        Breaks(NoHangingTransaction),
        offsets_without_records_never_expire,
    ),
];

fn make_anonymous(request: &mut TxnOffsetCommitRequest) {
    request.generation_id_or_member_epoch = -1;
    request.member_id = "".into();
    request.group_instance_id = None;
}

/// KoP 1388: a transaction is never completed once one of its topics has been deleted.
fn deleted_topic_stalls_markers(hop: &Hop<'_>) {
    hop.before::<DeleteTopicsRequest>(|_| *hop.state() = true);
    hop.on::<EndTxnRequest>(|request, send| match *hop.state() {
        true => EndTxnResponse::default(),
        false => send(&request),
    });
}

/// A producer is fenced one transaction timeout after its InitProducerId, whenever its transaction began.
fn timeout_counts_from_init(hop: &Hop<'_>) {
    let deadlines = || hop.state::<BTreeMap<TransactionalId, Instant>>();
    hop.after::<InitProducerIdRequest>(|request, _| {
        let deadline =
            Instant::now() + Duration::from_millis(request.transaction_timeout_ms as u64);
        let id = request.transactional_id.clone();
        deadlines().extend(id.map(|id| (id, deadline)));
    });
    hop.on::<ProduceRequest>(|request, send| {
        let id = request.transactional_id.clone().unwrap_or_default();
        let deadline = deadlines().get(&id).copied();
        match deadline {
            Some(deadline) if deadline < Instant::now() => {
                rejection(&request, InvalidProducerEpoch)
            }
            Some(_) | None => send(&request),
        }
    });
}

/// Redpanda 18324: a transaction blocks its partitions once it has added them, and only its first batch starts its timeout.
fn empty_transactions_never_expire(hop: &Hop<'_>) {
    let empty = || hop.state::<BTreeSet<TransactionalId>>();
    hop.before::<AddPartitionsToTxnRequest>(|request| {
        let id = request.v3_and_below_transactional_id.clone();
        empty().insert(id);
    });
    hop.before::<ProduceRequest>(|request| {
        let id = request.transactional_id.clone().unwrap_or_default();
        empty().remove(&id);
    });
    hop.before::<EndTxnRequest>(|request| {
        empty().remove(&request.transactional_id);
    });
    hop.after::<FetchRequest>(|request, response| {
        if !empty().is_empty() {
            fetched(response).for_each(|data| hold_back(request, data, 0));
        }
    });
}

/// Only a batch starts a transaction's timeout, so the offsets of a producer that has never written one stay pending.
fn offsets_without_records_never_expire(hop: &Hop<'_>) {
    #[derive(Default)]
    struct Seen {
        writers: BTreeSet<TransactionalId>,
        is_stuck: bool,
    }
    let seen = || hop.state::<Seen>();
    hop.before::<ProduceRequest>(|request| seen().writers.extend(request.transactional_id.clone()));
    hop.before::<TxnOffsetCommitRequest>(|request| {
        let mut seen = seen();
        seen.is_stuck |= !seen.writers.contains(&request.transactional_id);
    });
    hop.after::<OffsetFetchRequest>(|_, response| {
        if !seen().is_stuck {
            return;
        }
        for topic in &mut response.topics {
            topic.partitions[0].error_code = UnstableOffsetCommit.code();
        }
        for topic in response
            .groups
            .iter_mut()
            .flat_map(|group| &mut group.topics)
        {
            topic.partitions[0].error_code = UnstableOffsetCommit.code();
        }
    });
}

fn assert_found(found: &Assessment, effect: Effect) {
    let case = &found.report.cases[0];
    let broken = Vec::from_iter(found.with(Status::Broken).map(|row| row.id));
    let is_found = match effect {
        Differs(reason) => case.reason.contains(reason) && broken.is_empty(),
        Breaks(guarantee) => broken.contains(&guarantee),
    };
    let text = found.text(true);
    assert!(
        case.verdict == Verdict::Fail && is_found,
        "{} {effect:?}\n{text}",
        case.id
    );
}

/// The bugs run concurrently, because most of their time is waiting.
#[test]
fn each_bug_fails_its_case() {
    scope(|scope| {
        for (case, effect, layer) in BUGS {
            // A hang takes three times this limit, and the other bugs none of it.
            let seconds = if matches!(effect, Breaks(NoHangingTransaction)) {
                10
            } else {
                30
            };
            scope.spawn(move || assert_found(&assessed(V2, vec![layer], &[case], seconds), effect));
        }
    });
}

/// KoP 1174: pipelined batches are swapped. If the early one is then called a duplicate, clients count it as written.
#[test]
fn swapped_batches_are_fatal_and_lose_commits_if_a_gap_is_called_a_duplicate() {
    let calls_gap_duplicate: Layer = |hop| {
        hop.after::<ProduceRequest>(|_, response| {
            for topic in &mut response.responses {
                for result in &mut topic.partition_responses {
                    recode(
                        &mut result.error_code,
                        OutOfOrderSequenceNumber.code(),
                        DuplicateSequenceNumber.code(),
                    );
                }
            }
        });
    };
    let runs = [
        (
            "seq/23",
            Differs("OUT_OF_ORDER_SEQUENCE_NUMBER"),
            Vec::new(),
        ),
        ("workload", Differs("a valid pipelined Produce"), Vec::new()),
        ("workload", Breaks(NoLostCommit), vec![calls_gap_duplicate]),
    ];
    scope(|scope| {
        for (case, effect, layers) in runs {
            scope.spawn(move || {
                let broker = broker(V2);
                let address = proxy::swapping(proxy::layered(broker.address(), layers));
                let options = Options {
                    globs: vec![case.to_owned()],
                    ..Options::default()
                };
                assert_found(
                    &assess(&address.into(), &options, 1, |_| {}).expect("a broker"),
                    effect,
                );
            });
        }
    });
}
