//! A broker, and a client that can send anything in any order.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost_tls::SslConfig;
use kafka_protocol::messages::{ListPartitionReassignmentsRequest, SaslAuthenticateResponse};
use kafka_protocol::protocol::Request;
use rustls::{ClientConnection, StreamOwned};

use super::support::{STORES, authenticate, frame, handshake, response, settings};
use crate::Broker;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Only alice is authorized, which reveals a connection's principal. No deadline passes unless a test sets one.
const COMMON: &str = "
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:alice
    metrics.listener=0
    connection.authentication.timeout.ms=600000
    connection.failed.authentication.delay.ms=0
";

pub(super) fn start(file: &str) -> Broker {
    Broker::start(&settings(&format!("{COMMON}{file}"))).unwrap()
}

#[track_caller]
pub(super) fn assert_start_fails(file: &str, cause: &str) {
    let error = Broker::start(&settings(file)).expect_err(cause).to_string();
    assert!(
        error.contains(cause) && !error.contains("hunter2"),
        "{error}"
    );
}

#[track_caller]
pub(super) fn wait_until(mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Waits for a value of listener A's authentication counter.
#[track_caller]
pub(super) fn await_count(broker: &Broker, result: &str, count: usize) {
    let line = format!(
        "kafka_network_authentications_total{{listener=\"A\",result=\"{result}\"}} {count}\n"
    );
    wait_until(|| {
        let address = broker.metrics().unwrap();
        let mut stream = TcpStream::connect(address).unwrap();
        write!(
            stream,
            "GET /metrics HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n"
        )
        .unwrap();
        io::read_to_string(stream).unwrap().contains(&line)
    });
}

/// Settings from the names of checked-in stores.
pub(super) fn ssl(truststore: &str, keystore: Option<&str>) -> SslConfig {
    let mut ssl = SslConfig::default();
    ssl.set("ssl.truststore.location", &format!("{STORES}/{truststore}"))
        .unwrap();
    if let Some(keystore) = keystore {
        ssl.set("ssl.keystore.location", &format!("{STORES}/{keystore}"))
            .unwrap();
        ssl.set("ssl.keystore.password", "changeit").unwrap();
    }
    ssl
}

trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

/// Methods return `None` if the connection fails or is closed.
pub(super) struct Client(Box<dyn Stream>);

impl Client {
    pub(super) fn connect(broker: &Broker, listener: &str) -> Self {
        let stream = TcpStream::connect(broker.listener(listener).unwrap()).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Self(Box::new(stream))
    }

    pub(super) fn tls(self, ssl: &SslConfig) -> Self {
        let connection = ClientConnection::new(
            ssl.client_config().unwrap(),
            "localhost".try_into().unwrap(),
        );
        Self(Box::new(StreamOwned::new(connection.unwrap(), self.0)))
    }

    /// A failure shows at the next read.
    pub(super) fn write(&mut self, bytes: &[u8]) {
        let _ = self.0.write_all(bytes).and_then(|()| self.0.flush());
    }

    pub(super) fn send(&mut self, frame: &[u8]) {
        self.write(&[&(frame.len() as u32).to_be_bytes(), frame].concat());
    }

    pub(super) fn receive(&mut self) -> Option<Bytes> {
        let length = u32::from_be_bytes(self.read(4)?.try_into().unwrap());
        self.read(length as usize).map(Bytes::from)
    }

    fn read(&mut self, length: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; length];
        match self.0.read_exact(&mut bytes).map_err(|it| it.kind()) {
            Err(io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => {
                panic!("neither a response nor a disconnect")
            }
            result => result.ok().map(|()| bytes),
        }
    }

    pub(super) fn call<R: Request>(&mut self, version: i16, request: &R) -> Option<R::Response> {
        self.send(&frame(version, request));
        Some(response::<R>(version, self.receive()?))
    }

    pub(super) fn login(
        &mut self,
        mechanism: &'static str,
        message: &str,
    ) -> Option<SaslAuthenticateResponse> {
        assert_eq!(self.call(1, &handshake(mechanism))?.error_code, 0);
        self.call(2, &authenticate(message))
    }

    pub(super) fn is_super_user(&mut self) -> Option<bool> {
        Some(
            self.call(0, &ListPartitionReassignmentsRequest::default())?
                .error_code
                == 0,
        )
    }
}
