//! Expired transactional IDs that the coordinator retains.

use super::*;
use crate::coordinator::txn_log;

const WEEK: i64 = 604_800_000;
/// The estimated memory of an ID with a name of five bytes.
const ID_BYTES: usize = 522;

fn retaining(bytes: usize, level: TransactionVersion, log: Vec<LogRecord>) -> Fixture {
    let config = Config {
        transaction_log_partitions: 1,
        expired_id_bytes: bytes,
        ..Config::default()
    };
    let mut fixture = Fixture {
        coordinator: Coordinator::new(config, level),
        ..Fixture::idle(level)
    };
    fixture.step(Input::ProducerIdBlockArrived(Some(ProducerIdBlock {
        first: ProducerId::new(P),
        len: 1000,
    })));
    fixture.load(3, &log);
    fixture.log = log;
    fixture
}

fn sweep(fixture: &mut Fixture) {
    fixture.step(Input::RemoveExpiredTransactionalIds);
    fixture.settle();
}

fn listed(fixture: &Fixture) -> usize {
    let led = fixture.coordinator.owner(&id()).expect("led");
    led.transactions().len()
}

/// The requests of the current producer, of fenced ones, and of a new instance.
fn requests() -> Vec<Request> {
    let mut requests = vec![Request::InitProducerId(init(None))];
    for (producer_id, epoch) in [(7, 3), (7, 2), (7, 1), (7, 4), (6, 3)] {
        let claim = claim(producer_id, epoch);
        requests.push(Request::InitProducerId(init(Some((producer_id, epoch)))));
        requests.push(Request::AddOffsetsToTxn(add_offsets(claim)));
        for version in [3, 5] {
            requests.extend([COMMIT, ABORT].map(|it| Request::EndTxn(end(version, claim, it))));
        }
    }
    requests
}

/// The oracle is a coordinator that has not checked for expired IDs.
#[test]
fn every_producer_gets_the_responses_that_it_would_get_without_the_expiry() {
    use TransactionState::{CompleteAbort, CompleteCommit, Empty};
    for (level, state) in [TV1, TV2]
        .into_iter()
        .flat_map(|level| [Empty, CompleteCommit, CompleteAbort].map(|state| (level, state)))
    {
        let record = txn_log::record(&id(), &stored(state, 7, 3), level);
        let mut unexpired = retaining(ID_BYTES, level, vec![record]);
        unexpired.now = unexpired.now.plus_millis(WEEK);
        let mut swept = unexpired.clone();
        sweep(&mut swept);
        let mut reloaded = swept.clone();
        reloaded.load(4, &swept.log);
        for expired in [swept, reloaded] {
            assert_eq!(listed(&expired), 0);
            for request in requests() {
                let [expected, actual] = [&unexpired, &expired].map(|fixture| {
                    let mut fixture = fixture.clone();
                    fixture.submit(request.clone());
                    fixture.settle();
                    fixture
                });
                assert_eq!(actual.responses, expected.responses, "{request:?}");
                assert_eq!(actual.log, expected.log, "{request:?}");
                let has_resumed = actual.log != expired.log;
                assert_eq!(listed(&actual), usize::from(has_resumed), "{request:?}");
            }
        }
    }
}

#[test]
fn only_the_most_recent_expired_ids_that_fit_are_retained() {
    let name = |number| TransactionalId::new(&format!("txn-{number}"));
    // The order of their last updates is not that of their names.
    let oldest_first = [3, 0, 4, 1, 2];
    let log = (0..).zip(oldest_first).map(|(age, number)| {
        let metadata = TransactionMetadata {
            last_update_timestamp: Timestamp::from_millis(age),
            ..stored(TransactionState::Empty, number, 1)
        };
        txn_log::record(&name(number), &metadata, TV2)
    });
    let log = Vec::from_iter(log);
    let retained = |fixture: &Fixture| {
        let led = fixture.coordinator.owner(&id()).expect("led");
        Vec::from_iter(
            oldest_first
                .into_iter()
                .filter(|it| led.get(&name(*it)).is_some()),
        )
    };
    for count in 0..=oldest_first.len() {
        let mut fixture = retaining((count + 1) * ID_BYTES - 1, TV2, log.clone());
        fixture.now = fixture.now.plus_millis(WEEK);
        let newest = &oldest_first[oldest_first.len() - count..];
        for coordinator_epoch in [4, 5] {
            sweep(&mut fixture);
            assert_eq!((listed(&fixture), &*retained(&fixture)), (0, newest));
            fixture.load(coordinator_epoch, &fixture.log.clone());
            assert_eq!((listed(&fixture), &*retained(&fixture)), (0, newest));
        }

        // After a loss of data, no record is known to be current.
        let effects = fixture
            .coordinator
            .remove_all_transactional_ids(fixture.now);
        let tombstones = effects.iter().map(|effect| match effect {
            Effect::Append { records, .. } => records.len(),
            other => panic!("{other:?}"),
        });
        assert_eq!(tombstones.sum::<usize>(), count);
    }
}
