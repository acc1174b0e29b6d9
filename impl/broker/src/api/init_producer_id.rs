//! InitProducerId (KIP-98, KIP-360, KIP-939).

use bytes::{BufMut, Bytes, BytesMut};
use fencepost::coordinator::{Coordinator, InitProducerId, InitializedProducer, Request, Response};
use fencepost::types::{ProducerEpoch, ProducerId, TransactionalId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse};
use kafka_protocol::protocol::StrBytes;

use super::context::{Handled, RequestContext, encode};
use crate::protocol::producer::on_wire;
use crate::security::authorization::access::{Access, Verdict};
use crate::security::authorization::acl::{Operation, Resource};
use crate::state::pending::Outcome;
use fencepost_codec::{Reader, WireError, malformed};

/// The version that adds two-phase commit. The codec crate does not support it.
const TWO_PHASE_VERSION: i16 = 6;

pub(super) fn handle(mut cx: RequestContext<'_>, coordinator: &Coordinator) -> Handled {
    let version = cx.version();
    let mut request = match version {
        TWO_PHASE_VERSION => decode_two_phase(Reader::new(cx.body.clone()))?,
        _ => cx.decode()?,
    };
    if is_placeholder(&request, coordinator) {
        (request.producer_id, request.producer_epoch) = on_wire(None);
    }
    if let Err(error) = authorize(&cx.access, &request) {
        cx.reject(error);
    } else if request.producer_id.0 < -1 || request.producer_epoch < -1 {
        // Only -1 means none. Reading another negative value as none would fence the current producer.
        cx.reject(ResponseError::InvalidRequest);
    } else {
        let transactional_id = request.transactional_id.map(|id| TransactionalId::new(&id));
        if let Some(id) = &transactional_id {
            cx.admit_init(id, (request.producer_id.0, request.producer_epoch))?;
        }
        cx.submit_to_coordinator(Request::InitProducerId(InitProducerId {
            version,
            transactional_id,
            transaction_timeout_ms: request.transaction_timeout_ms,
            expected_producer_id: ProducerId::from_wire(request.producer_id.0),
            expected_producer_epoch: ProducerEpoch::from_wire(request.producer_epoch),
            enable_2pc: request.enable_2_pc,
            keep_prepared_txn: request.keep_prepared_txn,
            authorization: cx.rights().all,
            two_phase_commit_authorization: cx.rights().two_phase,
        }));
    }
    cx.respond_encoded(move |outcomes| {
        let code = outcomes[0].code();
        let initialized = match outcomes[0] {
            Outcome::Coordinator(Response::InitProducerId(result)) => result.ok(),
            _ => None,
        };
        if version == TWO_PHASE_VERSION {
            return Ok(Some(encode_two_phase(code, initialized)));
        }
        let mut response = InitProducerIdResponse::default().with_error_code(code);
        (response.producer_id, response.producer_epoch) =
            on_wire(initialized.map(|it| it.producer));
        encode(version, &response).map(Some)
    })
}

/// Whether the request claims producer ID 0 and epoch 0 for an unknown or expired transactional ID, as a new producer of
/// @platformatic/kafka does.
///
/// The coordinator would take it for a fenced instance. Only earlier releases have issued producer ID 0.
fn is_placeholder(request: &InitProducerIdRequest, coordinator: &Coordinator) -> bool {
    let (Some(id), 0, 0) = (
        &request.transactional_id,
        request.producer_id.0,
        request.producer_epoch,
    ) else {
        return false;
    };
    let id = TransactionalId::new(id);
    let Ok(partition) = coordinator.owner(&id) else {
        return false;
    };
    let Some(slot) = partition.get(&id) else {
        return true;
    };
    let stored = slot.current();
    if !partition.transactions().contains_key(&id) && stored.producer_id.get() != 0 {
        return true;
    }
    // A creation that has failed leaves a slot without an epoch.
    slot.pending().is_none() && stored.producer_epoch.is_none()
}

fn authorize(access: &Access, request: &InitProducerIdRequest) -> Verdict {
    let Some(id) = &request.transactional_id else {
        return if access.allows_some_topic() {
            Ok(())
        } else {
            access.require(Resource::Cluster)
        };
    };
    access.require(Resource::TransactionalId(id))?;
    if request.enable_2_pc {
        access.require_to(Operation::TwoPhaseCommit, Resource::TransactionalId(id))?;
    }
    Ok(())
}

fn decode_two_phase(mut reader: Reader) -> Result<InitProducerIdRequest, WireError> {
    let mut request = InitProducerIdRequest::default().with_transactional_id(None);
    if let Some(length) = reader.unsigned_varint()?.checked_sub(1) {
        let id = StrBytes::from_utf8(reader.take(length as usize)?)
            .map_err(|_| malformed("the transactional ID is not valid UTF-8"))?;
        request.transactional_id = Some(id.into());
    }
    Ok(request
        .with_transaction_timeout_ms(reader.i32()?)
        .with_producer_id(reader.i64()?.into())
        .with_producer_epoch(reader.i16()?)
        .with_enable_2_pc(reader.i8()? != 0)
        .with_keep_prepared_txn(reader.i8()? != 0))
}

fn encode_two_phase(code: i16, initialized: Option<InitializedProducer>) -> Bytes {
    let (throttle_time_ms, tagged_fields) = (0, 0);
    let mut out = BytesMut::new();
    out.put_i32(throttle_time_ms);
    out.put_i16(code);
    for producer in [
        initialized.map(|it| it.producer),
        initialized.and_then(|it| it.ongoing),
    ] {
        let (id, epoch) = on_wire(producer);
        out.put_i64(id.0);
        out.put_i16(epoch);
    }
    out.put_u8(tagged_fields);
    out.freeze()
}
