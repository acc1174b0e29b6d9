//! Reconnection after a broker restart, which drops its connections and everything in flight on them.

use super::{Producer, ProducerContext};
use crate::actors::Out;

impl Producer {
    /// Resends every outstanding request over new connections, with batches in their original order.
    pub fn on_disconnect(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        if !self.is_started() || self.is_finished() {
            return;
        }
        if self.request.is_some() {
            self.resent = true;
            self.emit_request(ctx, out);
        }
        for at in 0..self.in_flight.len() {
            self.in_flight[at].copies = 1;
            self.in_flight[at].answered = false;
            self.emit_batch(ctx, at, out);
        }
    }
}
