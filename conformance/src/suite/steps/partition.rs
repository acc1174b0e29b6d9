//! Requests to a partition's leader: Produce and WriteTxnMarkers.

use std::sync::LazyLock;
use std::time::SystemTime;

use bytes::Bytes;
use fencepost_client::{Batch, ErrorCode, IsolationLevel, Marker, TopicPartition, timed_out};
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::message::{self, Message};
use fencepost_spec::types::*;
use kafka_protocol::messages::ApiKey;

use super::controller;
use super::coordinator::on_wire;
use crate::oracle::OUR_ROUND;
use crate::suite::context::format::pair;
use crate::suite::context::{Observed, Outcome, Stop, TestContext, is_retriable};

/// Clients have up to five requests in flight, and a broker must recognize a retry of each.
pub(crate) const MAX_IN_FLIGHT: i32 = 5;
/// A coordinator epoch that no real coordinator reaches, and its name.
const FAR: (i32, u8) = (1_000_000, FAR_EPOCH);
/// The name in the model of a coordinator epoch that no real coordinator reaches.
pub(crate) const FAR_EPOCH: u8 = 200;

/// Why a case that plays the coordinator cannot run on a broker that protects transactions from operators' markers.
const NO_CLIENT_MARKERS: &str = "the broker does not let a client's marker act as a coordinator's";

/// How a marker is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MarkerForm {
    /// v1.
    V1,
    /// v2 (KIP-1228) that names transaction version 2.
    V2,
}

/// Produce of one transactional record.
pub(crate) fn produce(s: &mut TestContext, version: i16, who: Identity, sequence: i32) -> Outcome {
    produce_batch(s, version, who, sequence, true)
}

/// Produce of one record without the transactional flag.
pub(crate) fn produce_plain(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    sequence: i32,
) -> Outcome {
    produce_batch(s, version, who, sequence, false)
}

/// Sends as many batches as a client has in flight, from this sequence number on, before it reads their responses.
pub(crate) fn produce_pipelined(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    first: i32,
    transactional: bool,
) -> Outcome {
    let version = produce_version(s, version)?;
    let sequences = first..first + MAX_IN_FLIGHT;
    let writes = Vec::from_iter(
        sequences.map(|sequence| Write::new(s, version, who, sequence, transactional)),
    );
    let records = Vec::from_iter(writes.iter().map(|write| write.records(s)));
    let (id, partition) = (writes[0].transactional_id(s), s.topics.partition());
    s.note(format!("the next {MAX_IN_FLIGHT} requests are pipelined"));
    let responses = s.reconnecting(|router| {
        let leader = router.leader(&partition)?;
        for records in &records {
            leader.send_produce(version, id.as_deref(), &partition, records.clone())?;
        }
        let responses = records.iter().map(|_| leader.receive_produce(version));
        responses.collect::<Result<Vec<_>, _>>()
    })?;
    // A retriable error is resolved by a retry, so the later responses no longer apply. Those batches are sent again too.
    let mut is_current = true;
    for (write, response) in writes.iter().zip(responses) {
        let observed = Observed {
            offset: response.base_offset,
            ..Observed::error(response.error)
        };
        write.check(s, if is_current { Some(observed) } else { None })?;
        is_current &= !is_retriable(response.error);
    }
    Ok(())
}

fn produce_batch(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    sequence: i32,
    transactional: bool,
) -> Outcome {
    let version = produce_version(s, version)?;
    Write::new(s, version, who, sequence, transactional).check(s, None)
}

/// The version to send. The case is skipped if the cluster has none with the same rules.
fn produce_version(s: &TestContext, version: i16) -> Result<i16, Stop> {
    let version = s.features.require(ApiKey::Produce, version)?;
    if version >= 12 && !s.features.accepts_tv2() {
        return Err(Stop::Skip(
            "Produce v12 cannot add its partition at transaction.version 0".to_owned(),
        ));
    }
    Ok(version)
}

/// A batch of one record, for the broker and for the model.
pub(crate) struct Write {
    pub batch: Batch,
    version: i16,
    partition: TopicPartition,
    message: Message,
    description: String,
}

impl Write {
    /// For the active ID and partition.
    pub(crate) fn new(
        s: &mut TestContext,
        version: i16,
        who: Identity,
        sequence: i32,
        transactional: bool,
    ) -> Self {
        let payload = s.producers.next_payload();
        let message = Message::Produce(message::Produce {
            correlation: s.oracle.correlation(),
            transactional_id: transactional.then_some(s.producers.model_id()),
            identity: who,
            partition: PartitionIndex(s.topics.index()),
            sequence: Sequence(sequence),
            transactional,
            version: if version >= 12 {
                TransactionVersion::Tv2
            } else {
                TransactionVersion::Tv1
            },
            payload: Payload(payload),
            ghost: Ghost::NONE,
        });
        let batch = Batch {
            transactional,
            ..Batch::transactional(s.wire(who), sequence, &payload.to_string())
        };

        let plain = if transactional {
            ""
        } else {
            " not transactional"
        };
        let description = format!(
            "Produce v{version} {} sequence {sequence}{plain} partition {}",
            pair(who),
            s.topics.index()
        );
        Self {
            batch,
            version,
            partition: s.topics.partition(),
            message,
            description,
        }
    }

    fn transactional_id(&self, s: &TestContext) -> Option<String> {
        self.batch.transactional.then(|| s.producers.id())
    }

    fn records(&self, s: &TestContext) -> Bytes {
        // A record that retention has deleted would look like a lost commit. A retry must have its original's timestamp.
        static CREATE_TIME: LazyLock<SystemTime> = LazyLock::new(SystemTime::now);
        match s.history.is_judged() {
            true => self.batch.encode_at(*CREATE_TIME),
            false => self.batch.encode(),
        }
    }

    /// Sends the batch, unless a batched request has already returned its result. A retry is sent alone.
    pub(crate) fn check(&self, s: &mut TestContext, mut received: Option<Observed>) -> Outcome {
        let id = self.transactional_id(s);
        // Version 13 differs only in its topic IDs.
        let version = self.version.min(12);
        let records = self.records(s);
        s.check(
            &self.description,
            &self.message,
            abortable_since(version, 11),
            |router| {
                if let Some(observed) = received.take() {
                    return Ok(observed);
                }
                let leader = router.leader(&self.partition)?;
                let response = leader.produce_bytes(
                    version,
                    id.as_deref(),
                    &self.partition,
                    records.clone(),
                )?;
                Ok(Observed {
                    offset: response.base_offset,
                    ..Observed::error(response.error)
                })
            },
        )?;
        Ok(())
    }
}

/// WriteTxnMarkers, as a coordinator of `coordinator_epoch` (below 200) sends it.
pub(crate) fn marker(
    s: &mut TestContext,
    form: MarkerForm,
    who: Identity,
    result: TransactionResult,
    coordinator_epoch: u8,
) -> Outcome {
    let on_the_wire = if coordinator_epoch == FAR.1 {
        FAR.0
    } else {
        i32::from(coordinator_epoch)
    };
    let version = match form {
        MarkerForm::V1 => 1,
        MarkerForm::V2 => 2,
    };
    s.features.require(ApiKey::WriteTxnMarkers, version)?;
    if coordinator_epoch > 0 || who.producer_epoch.0 == i16::MAX {
        s.faults.set_coordinator_fenced();
    }
    let message = Message::WriteTxnMarkers(message::WriteTxnMarkers {
        broker: BrokerId(0),
        coordinator_epoch: CoordinatorEpoch(coordinator_epoch),
        transactional_id: s.producers.model_id(),
        round: OUR_ROUND,
        partition: PartitionIndex(s.topics.index()),
        identity: who,
        result,
        version: match form {
            MarkerForm::V1 => TransactionVersion::Tv1,
            MarkerForm::V2 => TransactionVersion::Tv2,
        },
        ghost: Ghost::NONE,
    });
    let marker = Marker {
        producer: s.wire(who),
        result: on_wire(result),
        coordinator_epoch: on_the_wire,
        transaction_version: 2,
        partition: s.topics.partition(),
    };
    let request = format!(
        "WriteTxnMarkers v{version} {result} {} coordinator epoch {on_the_wire}",
        pair(who)
    );
    let is_from_real_coordinator = !s.faults.is_coordinator_fenced();
    let mut is_declined = false;
    let checked = s.check(
        &request,
        &message,
        |error| error,
        |router| {
            let leader = router.leader(&marker.partition)?;
            let mut marker = marker.clone();
            let mut error = leader.write_txn_markers(version, &marker)?;
            // The model's epoch 0 stands for the real coordinator's, which is higher after a restart or an election.
            if is_from_real_coordinator && error == ErrorCode::TRANSACTION_COORDINATOR_FENCED {
                let (_, producers) = leader.describe_producers(&marker.partition)?;
                let epochs = producers.iter().map(|producer| producer.coordinator_epoch);
                marker.coordinator_epoch = epochs.fold(0, i32::max);
                error = leader.write_txn_markers(version, &marker)?;
            }
            // Kafka never returns it for a marker.
            is_declined = error == ErrorCode::INVALID_TXN_STATE;
            Ok(Observed::error(error))
        },
    );
    if is_declined {
        return Err(s.skip_instead(NO_CLIENT_MARKERS));
    }
    checked.map(drop)
}

/// Fences every real coordinator at the active partition: from here on a decided transaction
/// of the client stays in Prepare*.
pub(crate) fn hold_markers(s: &mut TestContext) -> Outcome {
    marker(s, MarkerForm::V1, s.me(), TransactionResult::Abort, FAR.1)?;
    s.faults.set_markers_blocked(true);
    Ok(())
}

/// Deletes the case's topic and waits until no broker knows it any more.
pub(crate) fn delete_topic(s: &mut TestContext) -> Outcome {
    let partition = s.topics.partition();
    s.history.waive();
    // Later requests about the deleted topic go to its last leader.
    s.reconnecting(|router| router.leader(&partition).map(drop))?;
    s.router.pin_leader(&partition);
    let error = controller::delete_topic(s, &partition.topic)?;
    s.expect(
        "DeleteTopics",
        &error.to_string(),
        &["NONE"],
        "Kafka's admin protocol",
    )?;
    loop {
        let (found, _) = s.reconnecting(|router| {
            let leader = router.leader(&partition)?;
            leader.latest_offset(&partition, IsolationLevel::ReadUncommitted)
        })?;
        if found == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
            break;
        }
        if !s.router.pause(std::time::Duration::from_millis(5)) {
            return Err(timed_out(&format!("topic deletion: {found}")).into());
        }
    }
    s.oracle.delete_topic();
    s.suspicion.delete_topic();
    Ok(())
}

/// Versions below `first` know no TRANSACTION_ABORTABLE and get INVALID_TXN_STATE.
pub(super) fn abortable_since(version: i16, first: i16) -> impl Fn(ModelError) -> ModelError {
    move |error| match error {
        ModelError::TransactionAbortable if version < first => ModelError::InvalidTxnState,
        error => error,
    }
}
