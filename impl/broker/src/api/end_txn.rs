//! EndTxn (KIP-98, KIP-890). The rules are in the coordinator's `end_txn.rs`.

use fencepost::coordinator::{EndTxn, Request, Response};
use fencepost::types::TransactionalId;
use kafka_protocol::messages::{EndTxnRequest, EndTxnResponse};

use super::context::{Handled, RequestContext};
use super::convert::{claim, transaction_result};
use crate::protocol::producer::on_wire;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let (request, version): (EndTxnRequest, _) = (cx.decode()?, cx.version());
    let verdict = cx
        .access
        .require(Resource::TransactionalId(&request.transactional_id));
    cx.submit_to_coordinator(Request::EndTxn(EndTxn {
        version,
        transactional_id: TransactionalId::new(&request.transactional_id),
        claim: claim(request.producer_id.0, request.producer_epoch),
        result: transaction_result(request.committed),
        authorization: cx.authorization(verdict),
    }));
    cx.respond_to_one(move |outcome| {
        let mut response = EndTxnResponse::default().with_error_code(outcome.code());
        if version >= 5
            && let Outcome::Coordinator(Response::EndTxn(Ok(next))) = outcome
        {
            (response.producer_id, response.producer_epoch) = on_wire(next);
        }
        response
    })
}
