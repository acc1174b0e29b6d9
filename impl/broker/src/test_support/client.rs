//! Typed requests to anything that can exchange frames.

use bytes::Bytes;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::Request;
use uuid::Uuid;

use super::error_codes::{ErrorCodes, first_error};
use super::requests::create_topic;
use crate::protocol::client::{Encoder, decode};

pub const CLIENT_ID: &str = "fencepost";

/// A request without its length prefix.
pub fn frame<R: Request>(version: i16, request: &R) -> Bytes {
    let encoded = Encoder(CLIENT_ID).encode(version, request);
    encoded.expect("a valid request")
}

pub trait Client {
    /// Returns the response without its length prefix, or `None` if there is none yet or the connection is closed.
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes>;

    #[track_caller]
    fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let Some(response) = self.exchange(frame(version, request)) else {
            panic!("no response to version {version} of API {}", R::KEY);
        };
        decode::<R>(version, response).expect("a valid response")
    }

    /// Asserts the response's first error.
    #[track_caller]
    fn expect<R: Request<Response: ErrorCodes>>(
        &mut self,
        version: i16,
        request: &R,
        error: Option<ResponseError>,
    ) -> R::Response {
        let response = self.call(version, request);
        assert_eq!(first_error(&response), error, "v{version} {response:?}");
        response
    }

    #[track_caller]
    fn succeed<R: Request<Response: ErrorCodes>>(
        &mut self,
        version: i16,
        request: &R,
    ) -> R::Response {
        self.expect(version, request, None)
    }

    #[track_caller]
    fn create_topic(&mut self, topic: &str, partitions: i32) -> Uuid {
        self.succeed(7, &create_topic(topic, partitions)).topics[0].topic_id
    }
}
