//! A TCP proxy with one listener per broker, which records the requests and responses that the model covers.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use kafka_protocol::protocol::StrBytes;

use super::event::Event;
use super::{decode, rewrite};

/// The largest frame that is passed on, in bytes.
const MAX_FRAME: usize = 128 * 1024 * 1024;
const POLL: Duration = Duration::from_millis(20);

/// A broker's advertised host and port. It is resolved for each connection: the name of a stopped broker may not resolve.
type Endpoint = (String, u16);

/// A running proxy. Dropping it closes its listeners.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
}

struct Shared {
    host: IpAddr,
    listeners: Mutex<BTreeMap<Endpoint, SocketAddr>>,
    out: Mutex<Box<dyn Write + Send>>,
    exchanges: AtomicU64,
    stopped: AtomicBool,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared")
            .field("host", &self.host)
            .finish_non_exhaustive()
    }
}

/// A request whose answer is still to come.
struct Pending {
    key: i16,
    version: i16,
    recorded: Option<u64>,
}

impl Proxy {
    /// Listens on `listen` for clients of `bootstrap`, and writes events to `out`.
    ///
    /// # Errors
    /// Where the address cannot be bound.
    pub fn start(
        listen: SocketAddr,
        bootstrap: SocketAddr,
        out: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        Self::on(TcpListener::bind(listen)?, bootstrap, out)
    }

    /// The same on an address that is bound already.
    ///
    /// # Errors
    /// Where the listener has no address, or cannot be asked without waiting.
    pub fn on(
        listener: TcpListener,
        bootstrap: SocketAddr,
        out: Box<dyn Write + Send>,
    ) -> io::Result<Self> {
        let shared = Arc::new(Shared {
            host: listener.local_addr()?.ip(),
            listeners: Mutex::new(BTreeMap::new()),
            out: Mutex::new(out),
            exchanges: AtomicU64::new(0),
            stopped: AtomicBool::new(false),
        });
        let mut listeners = lock(&shared.listeners);
        let address = shared.serve_all(listener, endpoint(bootstrap))?;
        listeners.insert(endpoint(bootstrap), address);
        drop(listeners);
        Ok(Self { address, shared })
    }

    /// Where clients connect.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Writes out what is buffered.
    ///
    /// # Errors
    /// Where the recording cannot be written.
    pub fn flush(&self) -> io::Result<()> {
        lock(&self.shared.out).flush()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.stopped.store(true, Ordering::Relaxed);
        // Nobody is left to tell where the last lines cannot be written.
        let _ = self.flush();
    }
}

fn endpoint(address: SocketAddr) -> Endpoint {
    (address.ip().to_string(), address.port())
}

fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Shared {
    /// A listener for clients of one broker; the one that is there already, if there is one.
    fn listen(self: &Arc<Self>, broker: Endpoint) -> io::Result<SocketAddr> {
        // Held while it binds, so that two clients do not get a listener each.
        let mut listeners = lock(&self.listeners);
        if let Some(address) = listeners.get(&broker) {
            return Ok(*address);
        }
        let mut resolved = broker.to_socket_addrs().into_iter().flatten();
        let address = match resolved.find_map(|it| listeners.get(&endpoint(it))) {
            // The bootstrap broker under its advertised name keeps the port that the user chose.
            Some(address) => *address,
            None => self.serve_all(TcpListener::bind((self.host, 0))?, broker.clone())?,
        };
        listeners.insert(broker, address);
        Ok(address)
    }

    /// Passes whoever connects on to a broker.
    fn serve_all(
        self: &Arc<Self>,
        listener: TcpListener,
        broker: Endpoint,
    ) -> io::Result<SocketAddr> {
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let shared = Arc::clone(self);
        std::thread::spawn(move || {
            while !shared.stopped.load(Ordering::Relaxed) {
                match listener.accept() {
                    Ok((client, _)) => shared.serve(client, &broker),
                    Err(_) => std::thread::sleep(POLL),
                }
            }
        });
        Ok(address)
    }

    fn serve(self: &Arc<Self>, client: TcpStream, broker: &Endpoint) {
        let Ok(upstream) = TcpStream::connect(broker) else {
            return;
        };
        let plain = client.set_nonblocking(false).is_ok()
            && client.set_nodelay(true).is_ok()
            && upstream.set_nodelay(true).is_ok();
        let (Ok(client_too), Ok(upstream_too), true) =
            (client.try_clone(), upstream.try_clone(), plain)
        else {
            return;
        };
        let pending = Arc::new(Mutex::new(VecDeque::new()));
        let (shared, queue) = (Arc::clone(self), Arc::clone(&pending));
        std::thread::spawn(move || {
            // A client that goes away ends its connection to the broker, and the other way round.
            let _ = shared.requests(client, &upstream, &queue);
            let _ = upstream.shutdown(std::net::Shutdown::Both);
        });
        let shared = Arc::clone(self);
        std::thread::spawn(move || {
            let _ = shared.answers(upstream_too, &client_too, &pending);
            let _ = client_too.shutdown(std::net::Shutdown::Both);
            for lost in lock(&pending).drain(..) {
                shared.write(lost.recorded.map(|exchange| Event::Lost { exchange }));
            }
        });
    }

    fn requests(
        &self,
        mut client: TcpStream,
        mut upstream: &TcpStream,
        pending: &Mutex<VecDeque<Pending>>,
    ) -> io::Result<()> {
        loop {
            let frame = read_frame(&mut client)?;
            if frame.len() < 8 {
                return Err(io::ErrorKind::InvalidData.into());
            }
            let key = i16::from_be_bytes([frame[0], frame[1]]);
            let version = i16::from_be_bytes([frame[2], frame[3]]);
            let request = decode::asked(key, version, frame.clone());
            let recorded = request.map(|request| {
                let exchange = self.exchanges.fetch_add(1, Ordering::Relaxed);
                self.write(Some(Event::Asked { exchange, request }));
                exchange
            });
            if decode::is_unanswered(key, version, frame.clone()) {
                self.write(recorded.map(|exchange| Event::Lost { exchange }));
            } else {
                lock(pending).push_back(Pending {
                    key,
                    version,
                    recorded,
                });
            }
            write_frame(&mut upstream, &frame)?;
        }
    }

    fn answers(
        self: &Arc<Self>,
        mut upstream: TcpStream,
        mut client: &TcpStream,
        pending: &Mutex<VecDeque<Pending>>,
    ) -> io::Result<()> {
        let via = client.local_addr()?.ip().to_canonical();
        loop {
            let frame = read_frame(&mut upstream)?;
            let Some(asked) = lock(pending).pop_front() else {
                return Err(io::ErrorKind::InvalidData.into());
            };
            if let Some(exchange) = asked.recorded {
                let answer = decode::answered(asked.key, asked.version, frame.clone());
                self.write(Some(match answer {
                    Some(answer) => Event::Answered { exchange, answer },
                    None => Event::Lost { exchange },
                }));
            }
            let redirect = |host: &mut StrBytes, port: &mut i32| self.redirect(via, host, port);
            let (key, version) = (asked.key, asked.version);
            let frame = rewrite::response(key, version, frame, redirect).inspect_err(|error| {
                let _ = writeln!(
                    io::stderr(),
                    "warning: closing a connection: cannot rewrite a response of API {key} v{version}: {error}"
                );
            })?;
            write_frame(&mut client, &frame)?;
        }
    }

    fn write(&self, event: Option<Event>) {
        let Some(event) = event else {
            return;
        };
        if let Ok(line) = serde_json::to_string(&event) {
            // A recording that cannot be written must not stop the traffic; it ends short, and
            // flush says so.
            let _ = writeln!(lock(&self.out), "{line}");
        }
    }

    /// Replaces a broker's address with that of its listener, on the interface that the client has reached.
    fn redirect(
        self: &Arc<Self>,
        via: IpAddr,
        host: &mut StrBytes,
        port: &mut i32,
    ) -> io::Result<()> {
        // An error response has no address.
        let Ok(number @ 1..) = u16::try_from(*port) else {
            return Ok(());
        };
        *port = i32::from(self.listen((host.to_string(), number))?.port());
        *host = StrBytes::from_string(via.to_string());
        Ok(())
    }
}

fn read_frame(stream: &mut TcpStream) -> io::Result<Bytes> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = usize::try_from(i32::from_be_bytes(length))
        .ok()
        .filter(|length| *length <= MAX_FRAME)
        .ok_or(io::ErrorKind::InvalidData)?;
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame)?;
    Ok(Bytes::from(frame))
}

fn write_frame(stream: &mut &TcpStream, frame: &Bytes) -> io::Result<()> {
    let mut whole = BytesMut::with_capacity(frame.len() + 4);
    whole.put_u32(frame.len() as u32);
    whole.extend_from_slice(frame);
    stream.write_all(&whole)
}
