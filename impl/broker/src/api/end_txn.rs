//! EndTxn (KIP-98, KIP-890). The rules are in the coordinator's `end_txn.rs`.

use fencepost::connection_fence::RequestKind;
use fencepost::coordinator::{EndTxn, Request, Response};
use fencepost::types::{TransactionResult, TransactionalId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{EndTxnRequest, EndTxnResponse};

use super::context::{Handled, RequestContext};
use super::convert::{claim, transaction_result};
use crate::protocol::producer::on_wire;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;

/// The first version that bumps the epoch.
const TV2_VERSION: i16 = 5;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let (request, version): (EndTxnRequest, _) = (cx.decode()?, cx.version());
    let verdict = cx
        .access
        .require(Resource::TransactionalId(&request.transactional_id));
    let transactional_id = TransactionalId::new(&request.transactional_id);
    let claim = claim(request.producer_id.0, request.producer_epoch);
    let result = transaction_result(request.committed);
    if version < TV2_VERSION && verdict.is_ok() {
        cx.admit_tv1(
            &transactional_id,
            claim,
            RequestKind::EndTxn(result),
            request.committed,
        )?;
    }
    // The fence would reject the producer's next write to each partition once, and librdkafka's abort blocks if such a rejection
    // arrives during it. In a new epoch, the fence has retired nothing.
    let requests_bump = version < TV2_VERSION
        && result == TransactionResult::Abort
        && cx.fence.is_some()
        && cx.lookup.software.bumps_epoch_on_request();
    cx.submit_to_coordinator(Request::EndTxn(EndTxn {
        version,
        transactional_id,
        claim,
        result,
        authorization: cx.authorization(verdict),
    }));
    cx.respond_to_one(move |outcome| {
        let mut response = EndTxnResponse::default().with_error_code(outcome.code());
        if requests_bump && response.error_code == 0 {
            response.error_code = ResponseError::UnknownProducerId.code();
        }
        if version >= TV2_VERSION
            && let Outcome::Coordinator(Response::EndTxn(Ok(next))) = outcome
        {
            (response.producer_id, response.producer_epoch) = on_wire(next);
        }
        response
    })
}
