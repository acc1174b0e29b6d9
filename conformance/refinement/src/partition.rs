//! A partition leader gets each batch, commit marker and abort marker, and while a batch awaits verification, each further one.
//! After every step, a `read_committed` consumer fetches from each offset.
//!
//! It starts from every log of up to two records, with every high watermark. Its checks read only a producer's last record, and
//! each abstract guard reads only one record.

use crate::domain::{PARTITION_EPOCHS, PRODUCER_IDS, of_pair};
use crate::{equal, failure};
use fencepost::batch::{BatchProducer, ControlRecord, NewBatch, NewRecord, RecordBatch, no_codecs};
use fencepost::error_code::ErrorCode;
use fencepost::partition::*;
use fencepost::types::*;
use fencepost_proof::refinement::{Execution, Mismatch, Production, StepFailure};
use fencepost_proof::{Protocol, Value};
use std::collections::BTreeSet;

const NOW: Timestamp = Timestamp::from_millis(0);

/// Producer IDs are positions in [`PRODUCER_IDS`]. Markers are for the first.
#[derive(Clone, Copy, Debug)]
enum Operation {
    Produce {
        id: usize,
        epoch: i16,
    },
    Marker {
        epoch: i16,
        result: TransactionResult,
    },
    /// The coordinator responds to the oldest batch that awaits verification.
    Verification(Result<(), ErrorCode>),
    ReplicateOne,
}

pub(crate) fn check(protocol: &Protocol, result: &mut Production) -> Result<(), Box<StepFailure>> {
    let mut writes = Vec::new();
    for result in [TransactionResult::Commit, TransactionResult::Abort] {
        writes.extend(PARTITION_EPOCHS.map(|epoch| Operation::Marker { epoch, result }));
    }
    // By S14, no producer holds the last epoch.
    for epoch in PARTITION_EPOCHS.into_iter().filter(|it| *it < i16::MAX) {
        writes.extend([0, 2].map(|id| Operation::Produce { id, epoch }));
    }
    let mut starts = Vec::new();
    for verification in [true, false] {
        starts.extend([false, true].map(|is_ordered| Run::new(protocol, verification, is_ordered)));
    }
    while let Some(start) = starts.pop() {
        result.states += 1;
        if start.replicated < start.log.len() {
            starts.push(start.after(Operation::ReplicateOne, result)?);
        }
        for write in &writes {
            let mut run = start.after(*write, result)?;
            if !run.verifications.is_empty() {
                for overtaking in &writes {
                    run.after(*overtaking, result)?
                        .after(Operation::Verification(Ok(())), result)?;
                }
                run.after(
                    Operation::Verification(Err(ErrorCode::ProducerFenced)),
                    result,
                )?;
                run = run.after(Operation::Verification(Ok(())), result)?;
            }
            // Only replication shows the write to consumers.
            let mut replicated = run.clone();
            while run.log.len() > start.log.len() && replicated.replicated < run.log.len() {
                replicated = replicated.after(Operation::ReplicateOne, result)?;
            }
            let is_first_producers = !matches!(write, Operation::Produce { id: 1.., .. });
            if (start.log.len() + 1..=2).contains(&run.log.len())
                && start.replicated == 0
                && is_first_producers
            {
                starts.push(run);
            }
        }
    }
    Ok(())
}

/// The production partition, its log, and the abstract protocol that follows them on p0.
#[derive(Clone)]
struct Run<'a> {
    partition: Partition,
    /// Whether it verifies TV1 transactions, and whether it has the fixes.
    settings: (bool, bool),
    operations: Vec<Operation>,
    /// Each batch with the request during which it was appended.
    log: Vec<(RequestId, RecordBatch)>,
    replicated: usize,
    /// The requests that await verification, with the producer ID and epoch that the coordinator was sent.
    verifications: Vec<(RequestId, Value)>,
    execution: Execution<'a>,
}

/// A batch's producer ID and epoch, and the abstract transaction and record that stand for it.
fn values(batch: &RecordBatch) -> [Value; 3] {
    let producer = batch.producer().expect("every batch has a producer");
    let epoch = PARTITION_EPOCHS
        .iter()
        .take_while(|it| **it != producer.producer_epoch.get());
    let txn = if producer.producer_id == PRODUCER_IDS[0] {
        16
    } else {
        32
    } + epoch.count() as Value;
    let held = of_pair(producer.producer_id, producer.producer_epoch);
    [held, txn, txn * 256 + batch.base_offset().get() as Value]
}

/// Whether the batch is a commit marker.
fn commits(batch: &RecordBatch) -> bool {
    matches!(batch.control_record(), Ok(Some(ControlRecord::EndTxn(marker))) if marker.result == TransactionResult::Commit)
}

/// Each fetched record, and whether Kafka's consumer delivers it. The consumer drops a producer's records from the first offset
/// of a listed transaction until that producer's next abort marker (`CompletedFetch`).
fn deliveries(fetched: &Fetched) -> Vec<(Value, bool)> {
    let mut listed = fetched.aborted_transactions.clone().unwrap_or_default();
    let (mut aborting, mut deliveries) = (BTreeSet::new(), Vec::new());
    for batch in &fetched.data.batches {
        let begun = listed.extract_if(.., |txn| txn.first_offset < batch.next_offset());
        aborting.extend(begun.map(|txn| txn.producer_id));
        let id = batch
            .producer()
            .expect("every batch has a producer")
            .producer_id;
        if !batch.header().is_control {
            deliveries.push((values(batch)[2], !aborting.contains(&id)));
        } else if !commits(batch) {
            aborting.remove(&id);
        }
    }
    deliveries
}

impl<'a> Run<'a> {
    fn new(protocol: &'a Protocol, verification: bool, is_ordered: bool) -> Self {
        let mut partition = Partition::new(PartitionConfig {
            verification,
            ..PartitionConfig::default()
        });
        partition.set_ordered_verifications(is_ordered);
        partition.handle(
            Event::BecomeLeader {
                leader_epoch: LeaderEpoch::new(0),
            },
            NOW,
        );
        let mut execution = Execution::new(protocol);
        execution.set("offsets", &[], 1);
        Self {
            partition,
            settings: (verification, is_ordered),
            operations: Vec::new(),
            log: Vec::new(),
            replicated: 0,
            verifications: Vec::new(),
            execution,
        }
    }

    fn after(
        &self,
        operation: Operation,
        result: &mut Production,
    ) -> Result<Self, Box<StepFailure>> {
        let mut run = self.clone();
        run.operations.push(operation);
        let followed = run.apply(operation);
        followed.map_err(|mismatch| {
            failure(&(self.settings, &self.operations), &operation, mismatch)
        })?;
        result.steps += 1;
        result.add(&run.execution);
        Ok(run)
    }

    fn apply(&mut self, operation: Operation) -> Result<(), Mismatch> {
        let request = RequestId(self.operations.len() as u64);
        let mut verified = 0;
        let input = match operation {
            Operation::Produce { id, epoch } => {
                self.produce(request, PRODUCER_IDS[id], ProducerEpoch::new(epoch))
            }
            Operation::Marker { epoch, result } => {
                let (producer_id, producer_epoch) = (PRODUCER_IDS[0], ProducerEpoch::new(epoch));
                self.execution.set(
                    "marker",
                    &[
                        0,
                        of_pair(producer_id, producer_epoch),
                        0,
                        (result == TransactionResult::Commit).into(),
                    ],
                    1,
                );
                Event::WriteTxnMarker(WriteTxnMarker {
                    request,
                    producer_id,
                    producer_epoch,
                    result,
                    coordinator_epoch: CoordinatorEpoch::new(0),
                    transaction_version: TransactionVersion::V2,
                })
            }
            Operation::Verification(answer) => {
                let request;
                (request, verified) = self.verifications.remove(0);
                self.execution
                    .set("verified", &[0, verified], answer.is_ok().into());
                Event::CoordinatorAnswered { request, answer }
            }
            Operation::ReplicateOne => {
                self.replicate_one()?;
                Event::Replicated {
                    up_to: Offset::new(self.replicated as i64),
                }
            }
        };
        for effect in self.partition.handle(input, NOW) {
            self.follow(request, effect)?;
        }
        self.execution.set("verified", &[0, verified], 0);
        self.check_fetches()?;
        self.check_producer_state()
    }

    /// A batch with the producer's next sequence, so that only its epoch and verification decide.
    fn produce(
        &self,
        request: RequestId,
        producer_id: ProducerId,
        producer_epoch: ProducerEpoch,
    ) -> Event {
        let earlier = self
            .records()
            .filter(|it| values(it)[0] == of_pair(producer_id, producer_epoch));
        let base_sequence = Some(Sequence::new(earlier.count() as i32));
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: Some(BatchProducer {
                producer_id,
                producer_epoch,
                base_sequence,
            }),
            is_transactional: true,
            is_control: false,
            records: vec![NewRecord::new(NOW, None, None)],
        };
        let bytes = batch.write().expect("a small batch").bytes().clone();
        let records = CheckedRecords::check(bytes, 12, &RecordRules::default(), &no_codecs, NOW);
        Event::Produce(ProduceBatch::new(
            request,
            Some(TransactionalId::new("t")),
            TransactionSupport::Add,
            Acks::All,
            records.expect("a valid batch"),
        ))
    }

    fn records(&self) -> impl DoubleEndedIterator<Item = &RecordBatch> {
        self.log
            .iter()
            .map(|(_, batch)| batch)
            .filter(|it| !it.header().is_control)
    }

    fn replicate_one(&mut self) -> Result<(), Mismatch> {
        let batch = &self.log[self.replicated].1;
        let [x, _, r] = values(batch);
        self.replicated += 1;
        if !batch.header().is_control {
            return self.execution.step("replicate_record", &[r]);
        }
        let previous = self
            .records()
            .rfind(|it| it.base_offset() < batch.base_offset());
        let ended = previous.map_or(0, |it| values(it)[2]);
        self.execution
            .step("replicate_marker", &[0, x, 0, commits(batch).into(), ended])
    }

    fn follow(&mut self, request: RequestId, effect: Effect) -> Result<(), Mismatch> {
        match effect {
            Effect::Append(batch) => {
                let [x, txn, r] = values(&batch);
                if batch.header().is_control {
                    self.execution
                        .step("write_marker", &[0, x, 0, commits(&batch).into()])?;
                } else {
                    self.execution.set("held", &[txn], x);
                    self.execution.set("sent", &[r], 1);
                    self.execution.set("txn_of", &[r], txn);
                    let open = self
                        .records()
                        .map(values)
                        .rfind(|it| it[0] == x)
                        .map_or(r, |it| it[2]);
                    self.execution.step("append", &[r, open, 0, 0])?;
                }
                self.log.push((request, batch));
            }
            Effect::AskCoordinator {
                request,
                producer_id,
                producer_epoch,
                ..
            } => {
                self.verifications
                    .push((request, of_pair(producer_id, producer_epoch)));
            }
            Effect::Reply {
                answer: Answer::Produce(Ok(produced)),
                ..
            } => {
                let [.., r] = values(&self.log[produced.base_offset.get() as usize].1);
                self.execution.expect("durable", &[r], 1)?;
            }
            Effect::Reply {
                request,
                answer: Answer::WriteTxnMarker(Ok(())),
            } => {
                let is_replicated = self.log[..self.replicated]
                    .iter()
                    .any(|(by, _)| *by == request);
                equal(
                    "the replication of an acknowledged marker",
                    is_replicated,
                    true,
                )?;
            }
            Effect::Reply { .. } | Effect::Truncate { .. } => {}
        }
        Ok(())
    }

    /// A fetch of one batch ends before the marker, so only the list of aborted transactions can hide its record.
    fn check_fetches(&mut self) -> Result<(), Mismatch> {
        let stable = self.partition.last_stable_offset().get() as usize;
        let mut consumed = BTreeSet::new();
        for from in 0..self.log.len() {
            for (max_bytes, max_batches) in [(1, 1), (usize::MAX, usize::MAX)] {
                let fetched = self.partition.fetch(
                    Offset::new(from as i64),
                    IsolationLevel::ReadCommitted,
                    max_bytes,
                );
                let expected = self.log.iter().take(stable).skip(from).take(max_batches);
                equal(
                    "the batches of a read_committed fetch",
                    fetched.as_ref().map(|it| Vec::from_iter(&it.data.batches)),
                    Ok(expected.map(|(_, batch)| batch).collect()),
                )?;
                consumed.extend(fetched.iter().flat_map(deliveries));
            }
        }
        consumed.into_iter().try_for_each(|(record, is_delivered)| {
            self.execution
                .step("consume", &[record, is_delivered.into()])
        })
    }

    /// The producer state is that of the last record, as the starts presume.
    fn check_producer_state(&self) -> Result<(), Mismatch> {
        let last = self.log.iter().rev().find_map(|(_, batch)| {
            let producer = batch
                .producer()
                .filter(|it| it.producer_id == PRODUCER_IDS[0])?;
            Some((producer.producer_epoch, !batch.header().is_control))
        });
        let state = self.partition.producers().get(PRODUCER_IDS[0]);
        let state = state.map(|it| (it.epoch, it.current_txn_first_offset.is_some()));
        equal("the producer's epoch and open transaction", state, last)
    }
}
