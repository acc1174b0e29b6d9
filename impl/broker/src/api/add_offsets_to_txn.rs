//! AddOffsetsToTxn (KIP-98).

use fencepost::connection_fence::RequestKind;
use fencepost::coordinator::{AddOffsetsToTxn, Request};
use fencepost::types::{GroupId, TransactionalId};
use kafka_protocol::messages::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};

use super::context::{Handled, RequestContext};
use super::convert::claim;
use crate::security::authorization::acl::Resource;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let request: AddOffsetsToTxnRequest = cx.decode()?;
    let transaction = cx
        .access
        .require(Resource::TransactionalId(&request.transactional_id));
    let group = transaction.and_then(|()| cx.access.require(Resource::Group(&request.group_id)));
    let transactional_id = TransactionalId::new(&request.transactional_id);
    let claim = claim(request.producer_id.0, request.producer_epoch);
    if transaction.is_ok() {
        cx.admit_tv1(
            &transactional_id,
            claim,
            RequestKind::AddToTxn,
            &request.group_id,
        )?;
    }
    cx.submit_to_coordinator(Request::AddOffsetsToTxn(AddOffsetsToTxn {
        version: cx.version(),
        transactional_id,
        claim,
        group_id: GroupId::new(&request.group_id),
        authorization: cx.authorization(transaction),
        group_authorization: cx.authorization(group),
    }));
    cx.respond_to_one(|outcome| AddOffsetsToTxnResponse::default().with_error_code(outcome.code()))
}
