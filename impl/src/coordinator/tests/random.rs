//! Long random runs: nothing panics, the derived indexes match the transactional IDs, and the log matches the in-memory
//! state.

use super::*;
use proptest::prelude::*;

#[derive(Clone, Copy, Debug)]
enum Move {
    Init {
        name: u8,
        expected: Option<(i64, i16)>,
        keep: bool,
    },
    Add {
        name: u8,
        form: u8,
        back: i16,
        partition: i32,
    },
    End {
        name: u8,
        version: i16,
        back: i16,
        commit: bool,
    },
    Append {
        at: usize,
        error: Option<ErrorCode>,
    },
    Marker {
        at: usize,
        outcome: MarkerOutcome,
        again: bool,
    },
    Abort,
    Expire,
    Retry,
    Wait {
        millis: i64,
    },
    Elect,
    Resign,
    Version(TransactionVersion),
}

fn moves() -> impl Strategy<Value = Move> {
    let error = prop_oneof![
        Just(ErrorCode::RequestTimedOut),
        Just(ErrorCode::NotLeaderOrFollower),
        Just(ErrorCode::MessageTooLarge),
    ];
    let outcome = prop_oneof![
        6 => Just(MarkerOutcome::Answered(ErrorCode::None)),
        1 => Just(MarkerOutcome::Answered(ErrorCode::NotLeaderOrFollower)),
        1 => Just(MarkerOutcome::Answered(ErrorCode::InvalidProducerEpoch)),
        1 => Just(MarkerOutcome::Disconnected),
        1 => Just(MarkerOutcome::NoSuchPartition),
    ];
    prop_oneof![
        4 => (0..3_u8, prop::option::of((P..P + 4, 0..4_i16)), any::<bool>())
            .prop_map(|(name, expected, keep)| Move::Init { name, expected, keep: keep && expected.is_none() }),
        6 => (0..3_u8, 0..3_u8, 0..2_i16, 0..3_i32)
            .prop_map(|(name, form, back, partition)| Move::Add { name, form, back, partition }),
        6 => (0..3_u8, 4..6_i16, 0..2_i16, any::<bool>())
            .prop_map(|(name, version, back, commit)| Move::End { name, version, back, commit }),
        12 => (any::<usize>(), prop::option::weighted(0.2, error)).prop_map(|(at, error)| Move::Append { at, error }),
        12 => (any::<usize>(), outcome, any::<bool>())
            .prop_map(|(at, outcome, again)| Move::Marker { at, outcome, again }),
        1 => Just(Move::Abort),
        1 => Just(Move::Expire),
        2 => Just(Move::Retry),
        1 => (-1_000..90_000_i64).prop_map(|millis| Move::Wait { millis }),
        1 => Just(Move::Wait { millis: 604_800_000 }),
        1 => Just(Move::Elect),
        1 => Just(Move::Resign),
        1 => prop_oneof![Just(TV1), Just(TV2)].prop_map(Move::Version),
    ]
}

fn name(number: u8) -> TransactionalId {
    TransactionalId::new(&format!("txn-{number}"))
}

/// The producer ID and epoch that the client of this transactional ID had `back` epochs ago.
fn named(fixture: &Fixture, id: &TransactionalId, back: i16) -> Claim {
    let known = fixture
        .coordinator
        .owner(id)
        .ok()
        .and_then(|led| led.get(id));
    known.map_or(claim(P, 0), |slot| {
        let stored = slot.current();
        let epoch = ProducerEpoch::to_wire(stored.client_producer_epoch());
        claim(
            stored.client_producer_id().get(),
            epoch.saturating_sub(back),
        )
    })
}

impl Fixture {
    /// Leadership ends: its pending appends never reach the log.
    fn lose_what_is_unwritten(&mut self) {
        self.unwritten.iter_mut().for_each(Vec::clear);
    }

    /// Whether the last record of a transactional ID matches the in-memory state. Exempt are pending transitions and
    /// unlogged state: an epoch whose append failed, or written markers whose completion append failed.
    fn is_fully_logged(&self, id: &TransactionalId, slot: &Slot) -> bool {
        let known = slot.current();
        let prepared = matches!(
            known.state,
            TransactionState::PrepareCommit | TransactionState::PrepareAbort
        );
        if slot.pending().is_some()
            || prepared
            || known.producer_epoch.is_none()
            || known.has_failed_epoch_fence
        {
            return true;
        }
        let key = crate::coordinator::txn_log::tombstone(id).key;
        let last = self.log.iter().rev().find(|record| record.key == key);
        let logged = last
            .and_then(|record| record.value.as_deref())
            .and_then(|value| crate::coordinator::txn_log::metadata(value).ok());
        logged.as_ref() == Some(known.as_ref())
    }
}

struct Run {
    fixture: Fixture,
    leader_epoch: i32,
}

impl Run {
    fn make(&mut self, step: Move) {
        let fixture = &mut self.fixture;
        match step {
            Move::Init {
                name: number,
                expected,
                keep,
            } => {
                let request = InitProducerId {
                    transactional_id: Some(name(number)),
                    keep_prepared_txn: keep,
                    ..init(expected)
                };
                fixture.submit(Request::InitProducerId(request));
            }
            Move::Add {
                name: number,
                form,
                back,
                partition,
            } => {
                let forms = [
                    AddPartitionsToTxnForm::Client { version: 3 },
                    AddPartitionsToTxnForm::Broker,
                    AddPartitionsToTxnForm::VerifyOnly,
                ];
                let claimed = named(fixture, &name(number), back);
                let partitions = [TopicPartition::new("t", partition)];
                let request = AddPartitionsToTxn {
                    transactional_id: name(number),
                    ..add(forms[usize::from(form)], claimed, &partitions)
                };
                fixture.submit(Request::AddPartitionsToTxn(request));
            }
            Move::End {
                name: number,
                version,
                back,
                commit,
            } => {
                let claimed = named(fixture, &name(number), back);
                let result = if commit { COMMIT } else { ABORT };
                fixture.submit(Request::EndTxn(EndTxn {
                    transactional_id: name(number),
                    ..end(version, claimed, result)
                }));
            }
            Move::Append { at, error } => {
                if !fixture.appends.is_empty() {
                    let at = at % fixture.appends.len();
                    fixture.appends.swap(0, at);
                    fixture.unwritten.swap(0, at);
                    fixture.append(error.map_or(AppendOutcome::Written, AppendOutcome::Failed));
                }
            }
            Move::Marker { at, outcome, again } => {
                if !fixture.markers.is_empty() {
                    let at = at % fixture.markers.len();
                    fixture.markers.swap(0, at);
                    let copy = fixture.markers[0].clone();
                    fixture.marker(outcome);
                    if again {
                        fixture.markers.push(copy);
                    }
                }
            }
            Move::Abort => fixture.step(Input::AbortTimedOutTransactions),
            Move::Expire => fixture.step(Input::RemoveExpiredTransactionalIds),
            Move::Retry => fixture.step(Input::RetryCompletions),
            Move::Wait { millis } => fixture.now = fixture.now.plus_millis(millis),
            Move::Elect => {
                self.leader_epoch += 1;
                fixture.lose_what_is_unwritten();
                let log = fixture.log.clone();
                fixture.load(self.leader_epoch, &log);
            }
            Move::Resign => {
                self.leader_epoch += 1;
                fixture.lose_what_is_unwritten();
                let coordinator_epoch = epoch(self.leader_epoch);
                fixture.step(Input::Leadership(Leadership::Resigned {
                    partition: 0,
                    coordinator_epoch,
                }));
            }
            Move::Version(level) => fixture.step(Input::TransactionVersionChanged(level)),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]
    #[test]
    fn random_runs_keep_the_indexes_and_the_log_consistent(steps in prop::collection::vec(moves(), 0..300)) {
        let mut run = Run { fixture: Fixture::new(TV2), leader_epoch: 3 };
        for step in steps {
            run.make(step);
            let answered = run.fixture.responses.iter().all(|call| match call {
                Response::InitProducerId(Ok(call)) => call.producer.producer_epoch < ProducerEpoch::MAX,
                Response::EndTxn(Ok(Some(producer))) => producer.producer_epoch < ProducerEpoch::MAX,
                Response::InitProducerId(Err(_))
                | Response::EndTxn(_)
                | Response::AddPartitionsToTxn(_)
                | Response::AddOffsetsToTxn(_)
                | Response::DescribeTransactions(_)
                | Response::ListTransactions(_) => true,
            });
            prop_assert!(answered, "no client is handed epoch 32767");
            if let Ok(led) = run.fixture.coordinator.owner(&id()) {
                prop_assert!(led.orders_follow_the_ids());
                for (id, slot) in led.transactions() {
                    prop_assert!(run.fixture.is_fully_logged(id, slot), "{id} {slot:?}");
                }
            }
        }
    }

    #[test]
    fn hostile_records_never_panic(
        key in prop::collection::vec(any::<u8>(), 0..20),
        value in prop::option::of(prop::collection::vec(any::<u8>(), 0..120)),
        cut in 0..80_usize,
        at in 0..80_usize,
        byte in any::<u8>(),
    ) {
        let mut fixture = Fixture::idle(TV2);
        let mut damaged = crate::coordinator::txn_log::record(&id(), &stored(TransactionState::PrepareCommit, 7, 2), TV2);
        let mut bytes = damaged.value.expect("a value").to_vec();
        bytes.truncate(cut);
        if let Some(place) = bytes.get_mut(at) {
            *place = byte;
        }
        damaged.value = Some(bytes.into());
        fixture.load(3, &[damaged, LogRecord { key: key.into(), value: value.map(Into::into) }]);
        fixture.settle();
    }
}
