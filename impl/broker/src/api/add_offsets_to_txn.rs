//! AddOffsetsToTxn (KIP-98).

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
    cx.submit_to_coordinator(Request::AddOffsetsToTxn(AddOffsetsToTxn {
        version: cx.version(),
        transactional_id: TransactionalId::new(&request.transactional_id),
        claim: claim(request.producer_id.0, request.producer_epoch),
        group_id: GroupId::new(&request.group_id),
        authorization: cx.authorization(transaction),
        group_authorization: cx.authorization(group),
    }));
    cx.respond_to_one(|outcome| AddOffsetsToTxnResponse::default().with_error_code(outcome.code()))
}
