//! No response lets a client bypass the proxy.

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::thread;
use std::time::Duration;

use fencepost_conformance::recording::Proxy;
use fencepost_conformance::suite::wire::{Connection, Frame};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request};

/// Passes a mock broker's response through a proxy. `body` gets the broker's port. Returns the response and the proxy's port.
fn proxied<R: Request + Default>(
    version: i16,
    body: impl FnOnce(i32) -> Vec<u8>,
) -> Option<(R::Response, i32)> {
    let broker = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = broker.local_addr().expect("an address");
    let frame = Frame {
        api_key: R::KEY,
        api_version: version,
        request_header: R::header_version(version),
        response_header: R::Response::header_version(version),
    };
    let header = ResponseHeader::default().with_correlation_id(1);
    let response = [
        encoded(&header, frame.response_header),
        body(address.port().into()),
    ]
    .concat();
    thread::spawn(move || {
        let (mut stream, _) = broker.accept()?;
        stream.read_exact(&mut [0; 4])?;
        stream.write_all(&(response.len() as u32).to_be_bytes())?;
        stream.write_all(&response)?;
        io::copy(&mut stream, &mut io::sink())
    });
    let proxy = Proxy::start((address.ip(), 0).into(), address, Box::new(io::sink()));
    let proxy = proxy.expect("a free port");
    let mut client = Connection::open(proxy.address(), Duration::from_secs(60)).expect("a proxy");
    // A Produce request with the default acks=0 would get no response.
    let request = match R::KEY {
        ProduceRequest::KEY => encoded(&ProduceRequest::default().with_acks(-1), version),
        _ => encoded(&R::default(), version),
    };
    let mut bytes = client.call_raw(frame, &request).ok()?;
    let response = R::Response::decode(&mut bytes, version).expect("a valid response");
    Some((response, proxy.address().port().into()))
}

fn encoded(message: &impl Encodable, version: i16) -> Vec<u8> {
    let mut bytes = Vec::new();
    message
        .encode(&mut bytes, version)
        .expect("a valid message");
    bytes
}

macro_rules! assert_redirected {
    ($request:ty, $versions:expr, $field:ident) => {
        for version in $versions {
            let body = |port| {
                let mut response = <$request as Request>::Response::default();
                response.$field.push(Default::default());
                response.$field[0].host = "localhost".into();
                response.$field[0].port = port;
                encoded(&response, version)
            };
            let (response, proxy) = proxied::<$request>(version, body).expect("a response");
            let endpoint = &response.$field[0];
            let endpoint = (endpoint.host.as_str(), endpoint.port);
            assert_eq!(endpoint, ("127.0.0.1", proxy), "v{version}");
        }
    };
}

#[test]
fn every_broker_address_becomes_the_proxys() {
    assert_redirected!(ProduceRequest, 10..=13, node_endpoints);
    assert_redirected!(FetchRequest, 16..=18, node_endpoints);
    assert_redirected!(MetadataRequest, 0..=13, brokers);
    assert_redirected!(FindCoordinatorRequest, 4..=6, coordinators);
    assert_redirected!(DescribeClusterRequest, 0..=2, brokers);
    assert_redirected!(ShareFetchRequest, 1..=1, node_endpoints);
    assert_redirected!(ShareAcknowledgeRequest, 1..=1, node_endpoints);
}

#[test]
fn a_response_that_cannot_be_rewritten_is_not_forwarded() {
    assert!(proxied::<MetadataRequest>(12, |_| vec![0; 2]).is_none());
}
