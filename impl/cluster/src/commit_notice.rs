//! openraft follows each commit with an empty append that only carries the commit index. Under load the next append carries it
//! just as well, so dropping the notice halves the messages of a quorum round, and that append need not wait for its response.
//!
//! No response is made up for a dropped notice: openraft would count it as a confirmation of this leader.

use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;

use crate::runtime::timeout;
use crate::types::Types;

/// How long a notice waits for another append. Followers of an idle cluster apply an entry this much later.
pub(crate) const HOLD: Duration = Duration::from_millis(2);

type Request = AppendEntriesRequest<Types>;

/// Omits each empty append that another one follows within [`HOLD`].
pub(crate) fn merged(
    requests: impl Stream<Item = Request> + Unpin + 'static,
) -> impl Stream<Item = Request> + Unpin + 'static {
    Box::pin(stream::unfold(requests.fuse(), |mut requests| async move {
        let mut request = requests.next().await?;
        if request.entries.is_empty()
            && let Ok(Some(next)) = timeout(HOLD, requests.next()).await
        {
            request = next;
        }
        Some((request, requests))
    }))
}
