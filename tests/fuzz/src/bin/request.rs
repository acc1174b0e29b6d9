//! A request frame: header, schema walk, hand-written decoders and handler.

#![no_main]

use std::time::Duration;

use bytes::Bytes;
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_broker::node::{Clock, ConnectionId, Event, Node, NodeConfig, Unwatched};

libfuzzer_sys::fuzz_target!(|data: &[u8]| serve(data));

fn serve(data: &[u8]) {
    let [key, version, body @ ..] = data else {
        return;
    };
    // A valid header, so that most inputs reach a body.
    let frame = [&[0, key % 80, 0, version % 20, 0, 0, 0, 0, 0, 0], body].concat();
    let clock = Clock {
        now: Timestamp::from_millis(0),
        elapsed: Duration::ZERO,
    };
    let mut config = NodeConfig::new(("localhost".to_owned(), 9092), TransactionVersion::V2);
    config.coordinator.offsets_partitions = 1;
    config.coordinator.transaction_log_partitions = 1;
    let mut node = Node::new(config, clock, Box::new(Unwatched));
    for (connection, frame) in [(ConnectionId(1), &frame[..]), (ConnectionId(2), data)] {
        let request = Bytes::copy_from_slice(frame).into();
        node.step(
            Event::Request {
                connection,
                request,
            },
            clock,
        );
    }
    for job in node.take_jobs() {
        node.step(Event::Done(job.run()), clock);
    }
}
