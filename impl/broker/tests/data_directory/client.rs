//! Sends requests to a broker that runs in the test's thread.

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::RequestHeader;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request};

pub(crate) trait Client {
    /// Returns the frame of the response, if there is one.
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes>;

    fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version);
        let mut frame = BytesMut::new();
        header
            .encode(&mut frame, R::header_version(version))
            .unwrap();
        request.encode(&mut frame, version).unwrap();
        let Some(mut response) = self.exchange(frame.freeze()) else {
            panic!("no response to API {} in version {version}", R::KEY);
        };
        // Length, correlation id, and the tagged fields of a flexible header, which are empty.
        let head = 8 + usize::from(R::Response::header_version(version) > 0);
        R::Response::decode(&mut response.split_off(head), version).unwrap()
    }
}
