//! A proxy between the suite and a broker, which alters requests and responses.

use std::any::Any;
use std::cell::Cell;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use fencepost_harness::relay;
use kafka_protocol::messages::{ApiKey, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Request};

/// May alter the response to a request with this API key. Returns `false` to drop it.
pub(super) type Change = fn(i16, &mut Vec<u8>) -> bool;

/// Returns the proxy's address, which also replaces the broker's advertised one.
pub(super) fn start(broker: SocketAddr, change: Change) -> SocketAddr {
    let serve = move |client: TcpStream| {
        let own = client.local_addr().expect("an address");
        let on_response = |request: &[u8], response: &mut Vec<u8>| {
            relay::advertise(response, broker, own);
            Ok(change(
                i16::from_be_bytes([request[0], request[1]]),
                response,
            ))
        };
        let _ = relay::exchanges(&client, broker, |_| Ok(()), on_response);
    };
    relay::listen(serve).expect("a free port of 127.0.0.1")
}

/// A proxy whose broker seems to die after this many requests: every connection is then accepted and closed.
pub(super) fn dying(broker: SocketAddr, requests: usize) -> SocketAddr {
    let served = AtomicUsize::new(0);
    let serve = move |client: TcpStream| {
        let own = client.local_addr().expect("an address");
        let on_response = |_: &[u8], response: &mut Vec<u8>| {
            if served.fetch_add(1, SeqCst) >= requests {
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            relay::advertise(response, broker, own);
            Ok(true)
        };
        let _ = relay::exchanges(&client, broker, |_| Ok(()), on_response);
    };
    relay::listen(serve).expect("a free port of 127.0.0.1")
}

/// One change to a broker's behaviour. A request that it does not handle passes through.
pub(super) type Layer = fn(&Hop<'_>);

/// What a layer remembers across the requests and connections of one proxy.
type State = OnceLock<Box<dyn Any + Send + Sync>>;

/// A request on its way through a layer.
pub(super) struct Hop<'a> {
    pub broker: SocketAddr,
    client: &'a TcpStream,
    state: &'a State,
    request: &'a [u8],
    next: &'a dyn Fn(&[u8]) -> Vec<u8>,
    response: Cell<Option<Vec<u8>>>,
}

impl Hop<'_> {
    /// The layer's state, which begins as the default and must always have the same type.
    pub(super) fn state<T: Default + Send + 'static>(&self) -> MutexGuard<'_, T> {
        let state = self.state.get_or_init(|| Box::new(Mutex::<T>::default()));
        let state: &Mutex<T> = state.downcast_ref().expect("one type for each layer");
        state.lock().unwrap()
    }

    /// Handles requests of this type, given a function that sends one to the next layer.
    pub(super) fn on<R: Request>(
        &self,
        handle: impl FnOnce(R, &dyn Fn(&R) -> R::Response) -> R::Response,
    ) {
        let mut body = self.request;
        if !body.starts_with(&R::KEY.to_be_bytes()) {
            return;
        }
        let version = i16::from_be_bytes([body[2], body[3]]);
        let header_version = R::Response::header_version(version);
        let header = RequestHeader::decode(&mut body, R::header_version(version)).unwrap();
        let header_size = self.request.len() - body.len();
        let response = handle(R::decode(&mut body, version).unwrap(), &|request| {
            let mut frame = self.request[..header_size].to_vec();
            request.encode(&mut frame, version).unwrap();
            let response = &mut &(self.next)(&frame)[..];
            ResponseHeader::decode(response, header_version).unwrap();
            R::Response::decode(response, version).unwrap()
        });
        let mut frame = Vec::new();
        let header = ResponseHeader::default().with_correlation_id(header.correlation_id);
        header.encode(&mut frame, header_version).unwrap();
        response.encode(&mut frame, version).unwrap();
        self.response.set(Some(frame));
    }

    pub(super) fn before<R: Request>(&self, change: impl FnOnce(&mut R)) {
        self.on(|mut request, send| {
            change(&mut request);
            send(&request)
        });
    }

    pub(super) fn after<R: Request>(&self, change: impl FnOnce(&R, &mut R::Response)) {
        self.on(|request, send| {
            let mut response = send(&request);
            change(&request, &mut response);
            response
        });
    }

    /// Sends the request on, and then closes the client's connection instead of responding.
    pub(super) fn lose_response(&self) {
        (self.next)(self.request);
        self.response.set(Some(Vec::new()));
    }

    pub(super) fn key(&self) -> ApiKey {
        ApiKey::try_from(i16::from_be_bytes([self.request[0], self.request[1]])).unwrap()
    }

    pub(super) fn version(&self) -> i16 {
        i16::from_be_bytes([self.request[2], self.request[3]])
    }

    /// Whether the client sends another request without waiting for this one's response.
    pub(super) fn is_pipelined(&self) -> bool {
        has_next_request(self.client).unwrap()
    }

    /// Selects every `n`th request of a connection, by its correlation ID.
    pub(super) fn is_nth(&self, n: u8) -> bool {
        self.request[7].is_multiple_of(n)
    }
}

/// Returns the address of a proxy with these layers. The first is nearest to the client.
pub(super) fn layered(broker: SocketAddr, layers: Vec<Layer>) -> SocketAddr {
    let layers = Vec::from_iter(layers.into_iter().map(|layer| (layer, State::new())));
    let serve = move |client: TcpStream| {
        let server = TcpStream::connect(broker).unwrap();
        // Pipelined responses would otherwise wait for the client's delayed acknowledgement.
        client.set_nodelay(true).unwrap();
        while let Ok(request) = relay::read_frame(&client) {
            let mut response = forward(&layers, &client, &server, &request);
            if response.is_empty() {
                return;
            }
            relay::advertise(&mut response, broker, client.local_addr().unwrap());
            let _ = relay::write_frame(&client, &response);
        }
    };
    relay::listen(serve).expect("a free port of 127.0.0.1")
}

/// A proxy that swaps each Produce request with the next, if the client sends that without waiting for a response.
pub(super) fn swapping(broker: SocketAddr) -> SocketAddr {
    let serve = move |client: TcpStream| -> io::Result<()> {
        let server = TcpStream::connect(broker)?;
        client.set_nodelay(true)?;
        loop {
            let mut requests = vec![relay::read_frame(&client)?];
            let is_produce = requests[0].starts_with(&(ApiKey::Produce as i16).to_be_bytes());
            if is_produce && has_next_request(&client)? {
                requests.insert(0, relay::read_frame(&client)?);
            }
            let responses = Vec::from_iter(
                requests
                    .iter()
                    .map(|request| forward(&[], &client, &server, request)),
            );
            for mut response in responses.into_iter().rev() {
                relay::advertise(&mut response, broker, client.local_addr()?);
                relay::write_frame(&client, &response)?;
            }
        }
    };
    relay::listen(move |client| drop(serve(client))).expect("a free port of 127.0.0.1")
}

/// Waits briefly for the client's next request, which delays a request that is not pipelined.
fn has_next_request(client: &TcpStream) -> io::Result<bool> {
    client.set_read_timeout(Some(Duration::from_millis(30)))?;
    let has_next = client.peek(&mut [0]).is_ok();
    client.set_read_timeout(None)?;
    Ok(has_next)
}

fn forward(
    layers: &[(Layer, State)],
    client: &TcpStream,
    server: &TcpStream,
    request: &[u8],
) -> Vec<u8> {
    let Some(((layer, state), rest)) = layers.split_first() else {
        relay::write_frame(server, request).unwrap();
        return relay::read_frame(server).unwrap();
    };
    let next = &|request: &[u8]| forward(rest, client, server, request);
    let hop = Hop {
        broker: server.peer_addr().unwrap(),
        client,
        state,
        request,
        next,
        response: Cell::new(None),
    };
    layer(&hop);
    hop.response.take().unwrap_or_else(|| next(request))
}
