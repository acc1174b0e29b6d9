//! Tells identical requests apart, which the model does not.

use super::Difference;
use super::limits::MAX_COPIES;
use crate::map::PartitionToken;
use fencepost::types::RequestId;
use fencepost_spec::actors::partition::Parked;
use fencepost_spec::types::{Identity, Sequence};
use std::cmp::Reverse;

/// The ID of the first copy of a request that is not outstanding.
pub(super) fn free_copy(
    request: RequestId,
    outstanding: impl Iterator<Item = RequestId>,
) -> Result<RequestId, Difference> {
    let outstanding = Vec::from_iter(outstanding);
    for copy in 0..MAX_COPIES {
        let request = PartitionToken::unpack(request).copied(copy).pack()?;
        if !outstanding.contains(&request) {
            return Ok(request);
        }
    }
    Err(Difference::TooManyCopies)
}

/// The request that a verification result is for. Among identical requests it is the last copy, so that the first remains.
pub(super) fn parked_copy(
    parked: impl Iterator<Item = Result<(Parked, RequestId), Difference>>,
    verified: (Identity, Sequence),
) -> Result<Option<RequestId>, Difference> {
    let mut parked = parked.collect::<Result<Vec<_>, _>>()?;
    parked.retain(|(it, _)| (it.request.identity(), it.request.sequence()) == verified);
    parked.sort_by_key(|(it, request)| (*it, Reverse(*request)));
    Ok(parked.first().map(|(_, request)| *request))
}
