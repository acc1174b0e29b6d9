//! From the wire's frames to events.

mod request;
mod response;

pub(super) use request::{expects_no_response, request};
pub(super) use response::{response, stored};

use fencepost_client::BatchView;

use super::event::Pair;

fn pair(batch: &BatchView) -> Pair {
    (batch.producer.id, batch.producer.epoch)
}
