//! A connection that sends any version of any request. Its codec follows Kafka's own schemas, and shares nothing with ours.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpStream};
use std::rc::Rc;
use std::time::Duration;

use bytes::BufMut;
use fencepost_harness::relay;
use fencepost_harness::wait::poll_until;
use serde_json::{Value, json};

use crate::differential::schema::Schemas;

/// Only a failing run waits this long.
const TIMEOUT: Duration = Duration::from_secs(30);
const CLIENT_ID: &str = "differential";

/// Stands for the response where the broker closed the connection.
pub(super) const CLOSED: &str = "connection closed";

#[derive(Clone)]
pub(super) struct Request {
    pub api: &'static str,
    pub version: i16,
    pub body: Value,
}

pub(super) fn request(api: &'static str, version: i16, body: Value) -> Request {
    Request { api, version, body }
}

pub(super) struct Client {
    pub address: SocketAddr,
    schemas: Rc<Schemas>,
    stream: Option<TcpStream>,
    is_user: bool,
}

impl Client {
    /// Connects on first use, and again after the broker has closed the connection.
    pub(super) fn new(address: SocketAddr, schemas: &Rc<Schemas>) -> Self {
        Self {
            address,
            schemas: Rc::clone(schemas),
            stream: None,
            is_user: false,
        }
    }

    /// A client that authenticates as the unprivileged user of `secured.properties`.
    pub(super) fn user(address: SocketAddr, schemas: &Rc<Schemas>) -> Self {
        Self {
            is_user: true,
            ..Self::new(address, schemas)
        }
    }

    fn log_in(&mut self) {
        self.call(&request("SaslHandshake", 1, json!({"Mechanism": "PLAIN"})));
        let response = self.call(&request(
            "SaslAuthenticate",
            2,
            json!({"AuthBytes": "\0alice\0secret"}),
        ));
        assert_eq!(response["ErrorCode"], 0, "{response}");
    }

    pub(super) fn call(&mut self, request: &Request) -> Value {
        self.send(request);
        self.receive(request)
    }

    /// Repeats a request until its response satisfies `done`; false after the timeout.
    #[must_use]
    pub(super) fn poll(&mut self, request: &Request, done: impl Fn(&Value) -> bool) -> bool {
        poll_until(TIMEOUT, || done(&self.call(request)))
    }

    pub(super) fn send(&mut self, request: &Request) {
        if self.is_user && self.stream.is_none() && !request.api.starts_with("Sasl") {
            self.log_in();
        }
        let codec = self.schemas.request(request.api, request.version);
        let mut frame = Vec::new();
        frame.put_i16(codec.api_key());
        frame.put_i16(request.version);
        frame.put_i32(0);
        frame.put_i16(CLIENT_ID.len() as i16);
        frame.extend(CLIENT_ID.bytes().chain(codec.is_flexible().then_some(0)));
        codec.encode(&request.body, &mut frame);
        let stream = self.stream.get_or_insert_with(|| {
            let stream = TcpStream::connect(self.address).expect("a running broker");
            stream
                .set_nodelay(true)
                .and(stream.set_read_timeout(Some(TIMEOUT)))
                .expect("socket options");
            stream
        });
        // `receive` reports a closed connection.
        let _ = relay::write_frame(stream, &frame);
    }

    /// The response, or a string that says why there is none.
    pub(super) fn receive(&mut self, sent: &Request) -> Value {
        if sent.body["Acks"] == 0 {
            // Only the next request shows that this one was processed, and whether the connection is still open.
            let next = self.call(&request("ApiVersions", 0, json!({})));
            return if next.is_object() {
                json!("no response")
            } else {
                next
            };
        }
        match self.read_frame() {
            Ok(frame) => {
                let codec = self.schemas.response(sent.api, sent.version);
                let has_tags = codec.is_flexible() && sent.api != "ApiVersions";
                codec.decode(&frame[4 + usize::from(has_tags)..])
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => json!("timed out"),
            Err(_) => json!(CLOSED),
        }
    }

    fn read_frame(&mut self) -> io::Result<Vec<u8>> {
        let stream = self.stream.take().expect("a request in flight");
        let frame = relay::read_frame(&stream)?;
        self.stream = Some(stream);
        Ok(frame)
    }
}
