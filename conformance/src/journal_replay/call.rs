//! Encoded requests, and what the replay needs from any broker.

use std::ops::RangeInclusive;

use bytes::Bytes;
use fencepost_broker::protocol::client::{Encoder, decode};
use fencepost_storage::Random;
use kafka_protocol::protocol::Request;

/// Decodes a response frame.
pub(super) type Decoder<T> = Box<dyn FnOnce(Bytes) -> Result<T, String>>;

/// A request, and how to read its response.
pub(super) struct Call<T> {
    pub frame: Bytes,
    pub decode: Decoder<T>,
}

impl<T: 'static> Call<T> {
    /// Encodes a request at any of these versions.
    pub(super) fn new<R: Request + 'static>(
        random: &mut Random,
        versions: RangeInclusive<i16>,
        request: &R,
        read: fn(R::Response) -> T,
    ) -> Result<Self, String> {
        Self::at(any_version(random, versions), Encoder(""), request, read)
    }

    pub(super) fn at<R: Request + 'static>(
        version: i16,
        encoder: Encoder,
        request: &R,
        read: fn(R::Response) -> T,
    ) -> Result<Self, String> {
        let decode = move |frame: Bytes| {
            let response = decode::<R>(version, frame.slice(size_of::<i32>()..));
            response.map(read).map_err(|it| it.to_string())
        };
        Ok(Self {
            frame: encoder
                .encode(version, request)
                .map_err(|it| it.to_string())?,
            decode: Box::new(decode),
        })
    }
}

pub(super) fn any_version(random: &mut Random, versions: RangeInclusive<i16>) -> i16 {
    versions.start() + random.below(versions.len() as u64) as i16
}

pub(super) fn any_of<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

/// A broker that responds without waiting for another.
pub(super) trait Server {
    /// Chooses among equivalent request versions.
    fn random(&mut self) -> &mut Random;

    /// Handles a client's request, and returns the response.
    fn respond(&mut self, frame: Bytes) -> Result<Bytes, String>;

    /// Responds to a request that only reads. It sees uncommitted state, and does not involve the commit gate.
    fn respond_ungated(&mut self, frame: Bytes) -> Result<Bytes, String>;

    fn call<R: Request + 'static>(
        &mut self,
        versions: RangeInclusive<i16>,
        request: &R,
    ) -> Result<R::Response, String> {
        let call = Call::new(self.random(), versions, request, |it| it)?;
        (call.decode)(self.respond(call.frame)?)
    }

    fn observe<R: Request + 'static>(
        &mut self,
        versions: RangeInclusive<i16>,
        request: &R,
    ) -> Result<R::Response, String> {
        let call = Call::new(self.random(), versions, request, |it| it)?;
        (call.decode)(self.respond_ungated(call.frame)?)
    }
}
