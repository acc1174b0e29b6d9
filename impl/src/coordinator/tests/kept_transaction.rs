//! KIP-939: prepared transactions kept for a new producer instance, and their producer IDs and epochs.

use super::*;
use TransactionState::{
    CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit,
};

/// Producer id, epoch, previous id, next id, next epoch; -1 for none.
type Identities = (i64, i16, i64, i64, i16);

fn identities(metadata: &TransactionMetadata) -> Identities {
    (
        metadata.producer_id.get(),
        ProducerEpoch::to_wire(metadata.producer_epoch),
        ProducerId::to_wire(metadata.previous_producer_id),
        ProducerId::to_wire(metadata.next_producer_id),
        ProducerEpoch::to_wire(metadata.next_producer_epoch),
    )
}

/// The documents call the fresh producer ids 73 and 85; this coordinator hands out [`P`] and the next.
const FIRST: i64 = P;
const SECOND: i64 = P + 1;

fn kept(
    producer_id: i64,
    producer_epoch: i16,
    ongoing: (i64, i16),
) -> Result<InitializedProducer, ErrorCode> {
    let ongoing = Some(producer(ongoing.0, ongoing.1));
    Ok(InitializedProducer {
        producer: producer(producer_id, producer_epoch),
        ongoing,
    })
}

/// The KIP's example, tuple by tuple: a crash loop that uses up two producer ids.
#[test]
fn the_kip_939_example() {
    let mut fixture = Fixture::given(TV2, &stored(Empty, 42, EXH - 1));
    assert_eq!(
        fixture.init(InitProducerId {
            enable_2pc: true,
            ..init(None)
        }),
        Ok(producer(42, EXH))
    );
    assert_eq!(
        fixture.add(add(AddPartitionsToTxnForm::Broker, claim(42, EXH), &[p0()])),
        ErrorCode::None
    );
    assert_eq!(fixture.brief(), (Ongoing, 42, EXH));
    for next in 0..=EXH {
        assert_eq!(fixture.init_kept(init_kept()), kept(FIRST, next, (42, EXH)));
        assert_eq!(identities(fixture.now_holds()), (42, EXH, 42, FIRST, next));
    }
    assert_eq!(fixture.brief(), (Ongoing, 42, EXH));
    assert_eq!(
        fixture.end(end(5, claim(FIRST, EXH), COMMIT)),
        Ok(Some(producer(SECOND, 0)))
    );
    assert_eq!(fixture.brief(), (PrepareCommit, 42, MAX));
    assert_eq!(identities(fixture.now_holds()), (42, MAX, FIRST, SECOND, 0));
    assert_eq!(fixture.markers[0].0.producer, producer(42, MAX));
    for result in [COMMIT, ABORT] {
        assert_eq!(
            fixture.end(end(5, claim(FIRST, EXH), result)),
            Err(ErrorCode::ConcurrentTransactions)
        );
    }
    fixture.settle();
    assert_eq!(fixture.brief(), (CompleteCommit, SECOND, 0));
    assert_eq!(identities(fixture.now_holds()), (SECOND, 0, FIRST, -1, -1));
    assert_eq!(
        fixture.end(end(5, claim(FIRST, EXH), COMMIT)),
        Ok(Some(producer(SECOND, 0))),
        "a retry"
    );
    assert_eq!(
        fixture.end(end(5, claim(42, EXH), COMMIT)),
        Err(ErrorCode::InvalidProducerIdMapping)
    );
}

/// A test vector: the initial state, the responses to two instances, and the prepared and completed producer IDs and
/// epochs.
struct Vector {
    start: (i64, i16),
    sessions: [(i64, i16); 2],
    prepared: Identities,
    complete: Identities,
}

#[test]
fn keep_prepared_txn_matches_the_vectors_of_kafkas_tests() {
    let vectors = [
        Vector {
            start: (7, 1),
            sessions: [(7, 2), (7, 3)],
            prepared: (7, 2, 7, 7, 4),
            complete: (7, 4, 7, -1, -1),
        },
        // KIP-939 says that the previous id is the one that the client ended the transaction with; the server's own
        // draft has 100 here, which its retry rule never looks at in this row.
        Vector {
            start: (100, EXH - 1),
            sessions: [(100, EXH), (FIRST, 0)],
            prepared: (100, EXH, FIRST, FIRST, 1),
            complete: (FIRST, 1, FIRST, -1, -1),
        },
        Vector {
            start: (300, EXH - 2),
            sessions: [(300, EXH - 1), (300, EXH)],
            prepared: (300, EXH - 1, 300, FIRST, 0),
            complete: (FIRST, 0, 300, -1, -1),
        },
    ];
    for (result, prepared, complete) in [
        (COMMIT, PrepareCommit, CompleteCommit),
        (ABORT, PrepareAbort, CompleteAbort),
    ] {
        for vector in &vectors {
            let mut fixture = Fixture::given(TV2, &stored(Ongoing, vector.start.0, vector.start.1));
            for (producer_id, producer_epoch) in vector.sessions {
                assert_eq!(
                    fixture.init_kept(init_kept()),
                    kept(producer_id, producer_epoch, vector.start)
                );
            }
            let client = claim(vector.sessions[1].0, vector.sessions[1].1);
            let promised = Ok(Some(producer(vector.complete.0, vector.complete.1)));
            assert_eq!(fixture.end(end(5, client, result)), promised);
            assert_eq!(
                (fixture.now_holds().state, identities(fixture.now_holds())),
                (prepared, vector.prepared)
            );
            fixture.settle();
            assert_eq!(
                (fixture.now_holds().state, identities(fixture.now_holds())),
                (complete, vector.complete)
            );
            assert_eq!(fixture.end(end(5, client, result)), promised, "a retry");
        }
    }
}

#[test]
fn the_next_producer_epoch_survives_a_transaction_version_downgrade() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 7, 1));
    assert_eq!(fixture.init_kept(init_kept()), kept(7, 2, (7, 1)));
    fixture.step(Input::TransactionVersionChanged(TV1));
    assert_eq!(
        fixture.init(init(None)),
        Err(ErrorCode::ConcurrentTransactions)
    );
    fixture.settle();
    assert_eq!(
        fixture.init(init(None)),
        Ok(producer(7, 4)),
        "no epoch is issued twice"
    );
}

#[test]
fn a_kept_transaction_is_logged_with_the_next_producer_id_and_epoch() {
    let mut fixture = Fixture::given(TV2, &stored(Ongoing, 42, EXH));
    assert_eq!(fixture.init_kept(init_kept()), kept(FIRST, 0, (42, EXH)));
    let (start, timeout) = (
        fixture.now_holds().start_timestamp,
        fixture.now_holds().timeout,
    );
    assert_eq!(
        start,
        Some(Timestamp::from_millis(999_000)),
        "its clock runs on"
    );
    assert_eq!(timeout.to_record(), 60_000);
    let before = fixture.now_holds().clone();
    let log = fixture.log.clone();
    fixture.load(4, &log);
    assert_eq!(*fixture.now_holds(), before);
    assert_eq!(
        fixture.end(end(5, claim(FIRST, 0), COMMIT)),
        Ok(Some(producer(FIRST, 1)))
    );
}
