//! Clients that send slowly, too much, or nothing, and threads that end too early.

use std::io::{self, Read, Write};
use std::net::TcpStream;

use fencepost::types::TransactionVersion;
use fencepost_storage::{Disk, DiskFile, Fsync, Lock, Options, Recovered, SimDisk, Storage};

use super::*;
use crate::node::{NodeConfig, Unwatched};
use crate::test_support::Client;
use crate::test_support::requests::{create_configured_topic, produce_value};
use crate::testing::connection::Connection;

/// ApiVersions 0, which gets an immediate response.
const API_VERSIONS: &[u8] = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff";
/// Longer than a test may take.
const TIMEOUT: Duration = Duration::from_secs(60);

fn server(change: impl FnOnce(&mut ServerConfig)) -> Server {
    let mut config = ServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)));
    (config.max_idle, config.max_stall) = (2 * TIMEOUT, 2 * TIMEOUT);
    change(&mut config);
    let started = Server::start(config, None, |address, clock| {
        let advertised = (address.ip().to_string(), address.port());
        let config = NodeConfig::new(advertised, TransactionVersion::V2);
        Ok::<_, io::Error>(Node::new(config, clock, Box::new(Unwatched)))
    });
    started.expect("a server")
}

fn connect(server: &Server) -> TcpStream {
    let stream = TcpStream::connect(server.address()).expect("it listens");
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream
}

/// The correlation ID of the next response.
fn response(stream: &mut TcpStream) -> io::Result<u32> {
    let mut head = [0; 8];
    stream.read_exact(&mut head)?;
    let length = u32::from_be_bytes([head[0], head[1], head[2], head[3]]);
    let mut rest = vec![0; length as usize - 4];
    stream.read_exact(&mut rest)?;
    Ok(u32::from_be_bytes([head[4], head[5], head[6], head[7]]))
}

/// Whether the broker has closed the connection. A timeout does not count.
fn is_closed(stream: &mut TcpStream) -> bool {
    match stream.read(&mut [0]) {
        Ok(read) => read == 0,
        Err(error) => error.kind() == io::ErrorKind::ConnectionReset,
    }
}

#[test]
fn an_announced_length_reserves_no_memory() {
    let server = server(|config| config.max_queued_bytes = 1 << 20);
    let slow: Vec<TcpStream> = (0..4)
        .map(|_| {
            let mut stream = connect(&server);
            stream.write_all(b"\x00\x0f\xff\xf0\0").expect("a socket");
            stream
        })
        .collect();
    let mut other = connect(&server);
    other.write_all(API_VERSIONS).expect("a socket");
    assert_eq!(response(&mut other).expect("a response"), 1);
    drop(slow);
}

#[test]
fn a_client_that_exceeds_a_limit_is_disconnected() {
    let short = Duration::from_millis(20);
    let idle = server(|config| config.max_idle = short);
    assert!(is_closed(&mut connect(&idle)));

    let stalled = server(|config| config.max_stall = short);
    let mut stream = connect(&stalled);
    stream.write_all(&API_VERSIONS[..9]).expect("a socket");
    assert!(is_closed(&mut stream));

    let strict = server(|config| config.max_request_bytes = 1024);
    for length in [1025_i32, -1, i32::from_be_bytes(*b"GET ")] {
        let mut stream = connect(&strict);
        stream.write_all(&length.to_be_bytes()).expect("a socket");
        assert!(is_closed(&mut stream), "{length}");
    }
}

#[test]
fn responses_are_ordered_and_a_stopped_server_accepts_no_connection() {
    for threads in [1, 3] {
        let server = server(|config| config.threads = threads);
        let mut stream = connect(&server);
        for number in 0..100_u8 {
            let mut request = API_VERSIONS.to_vec();
            request[11] = number;
            stream.write_all(&request).expect("a socket");
        }
        for number in 0..100 {
            assert_eq!(response(&mut stream).expect("a response"), number);
        }
        let address = server.address();
        server.stopper()();
        server.wait().expect("no disk, no error");
        assert!(is_closed(&mut stream));
        assert!(TcpStream::connect(address).is_err());
    }
}

#[test]
fn connections_wait_while_the_request_queue_is_full() {
    let mut config = ServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)));
    config.max_queued_requests = 2;
    let listeners = Listeners::plaintext(config.listen).unwrap();
    // The test takes the place of the node.
    let mut inbox = None;
    let started = Server::start_with(config, listeners, None, |wiring| {
        inbox = Some(wiring.messages);
        io::Result::Ok(Threads {
            node: Box::pin(async { Ok(()) }),
            others: Vec::new(),
            stop_maintenance: None,
            checks: tokio::sync::watch::channel(Default::default()).1,
        })
    });
    let (server, mut inbox) = (started.unwrap(), inbox.unwrap());
    let runtime = Runtime::start("test", 1).unwrap();
    let mut next = |limit| {
        let message = async { timeout(limit, inbox.next()).await };
        runtime.handle().block_on(message).ok().flatten()
    };
    let mut stream = connect(&server);
    stream.write_all(&API_VERSIONS.repeat(3)).unwrap();
    let [_opened, first, _second] = [(); 3].map(|()| next(TIMEOUT).unwrap());
    assert!(next(Duration::from_millis(100)).is_none());
    drop(first);
    assert!(matches!(next(TIMEOUT), Some(Message::Request { .. })));
}

/// A disk that panics when one thread queries its free space.
#[derive(Debug)]
struct PanickingDisk {
    disk: SimDisk,
    thread: &'static str,
}

impl Disk for PanickingDisk {
    fn available(&self) -> io::Result<u64> {
        assert_ne!(thread::current().name(), Some(self.thread));
        self.disk.available()
    }
    fn create_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.create_dir(dir)
    }
    fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        self.disk.list(dir)
    }
    fn open(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.open(path)
    }
    fn create(&self, path: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.create(path)
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &str) -> io::Result<()> {
        self.disk.remove(path)
    }
    fn remove_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.remove_dir(dir)
    }
    fn sync_dir(&self, dir: &str) -> io::Result<()> {
        self.disk.sync_dir(dir)
    }
    fn lock(&self, path: &str) -> io::Result<Lock> {
        self.disk.lock(path)
    }
    fn display(&self, path: &str) -> String {
        self.disk.display(path)
    }
}

fn open(disk: impl Disk + 'static, fsync: Fsync) -> (Storage, Recovered) {
    let options = Options {
        fsync,
        ..Options::default()
    };
    Storage::open(Arc::new(disk), options).expect("an empty directory")
}

fn server_on((storage, recovered): (Storage, Recovered)) -> Server {
    let ends = (storage.journal, storage.reader);
    let disk = Some((storage.writer, storage.background));
    let config = ServerConfig::new(SocketAddr::from(([127, 0, 0, 1], 0)));
    let started = Server::start(config, disk, |address, clock| {
        let advertised = (address.ip().to_string(), address.port());
        let config = NodeConfig::new(advertised, TransactionVersion::V2);
        let node = Node::open(config, clock, Box::new(Unwatched), ends, recovered);
        node.map_err(io::Error::other)
    });
    started.expect("a server")
}

fn wait(server: Server) -> io::Result<()> {
    let (sender, ended) = mpsc::channel();
    thread::spawn(move || sender.send(server.wait()));
    ended.recv_timeout(TIMEOUT).expect("the broker stops")
}

#[test]
fn a_panicking_storage_thread_stops_the_broker() {
    for thread in ["fencepost-journal", "fencepost-segments"] {
        let disk = SimDisk::new(1);
        let ended = wait(server_on(open(
            PanickingDisk { disk, thread },
            Fsync::Group,
        )));
        let error = ended.expect_err("a thread has panicked").to_string();
        assert_eq!(error, format!("thread {thread} panicked"));
    }
}

#[test]
#[cfg(target_os = "linux")]
fn segment_writes_have_a_lower_priority_than_requests() {
    use rustix::process::{Pid, getpriority_process};
    let expected = (getpriority_process(None).expect("a priority") + 5).min(19);
    let _server = server_on(open(SimDisk::new(1), Fsync::Group));
    let has_yielded = |thread: std::fs::DirEntry| {
        let name = std::fs::read_to_string(thread.path().join("comm")).unwrap_or_default();
        let id = thread.file_name().to_string_lossy().parse().expect("an ID");
        name.starts_with("fencepost-seg") && getpriority_process(Pid::from_raw(id)) == Ok(expected)
    };
    let threads = || std::fs::read_dir("/proc/self/task").expect("a list");
    let started = Instant::now();
    while !threads().flatten().any(has_yielded) {
        assert!(started.elapsed() < TIMEOUT);
        thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn a_producer_that_outruns_the_segment_writes_waits_and_gets_no_error() {
    let options = Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    };
    let storage = Storage::open(Arc::new(SimDisk::new(1)), options).expect("an empty directory");
    let server = server_on(storage);
    let mut client = Connection::open(server.address()).expect("it listens");
    // The test's batches have a fixed timestamp.
    let configs = [("message.timestamp.type", "LogAppendTime")];
    client.succeed(7, &create_configured_topic("t", 1, &configs));
    // Twenty times the limit of the backlog.
    let request = produce_value("t", 0, &"v".repeat(1000));
    for offset in 0..1300 {
        let response = Client::call(&mut client, 9, &request);
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!((partition.error_code, partition.base_offset), (0, offset));
    }
}

#[test]
fn a_full_disk_delays_responses_but_not_the_shutdown() {
    /// InitProducerId 0 without a transactional ID. Its producer ID must be durable.
    const INIT: &[u8] = b"\0\0\0\x10\0\x16\0\0\0\0\0\x01\xff\xff\xff\xff\0\0\0\x01";
    for (fsync, is_freed) in [
        (Fsync::Group, true),
        (Fsync::Never, true),
        (Fsync::Group, false),
    ] {
        let disk = SimDisk::new(1);
        let storage = open(disk.clone(), fsync);
        disk.set_capacity(0);
        let server = server_on(storage);
        let mut stream = connect(&server);
        stream.write_all(INIT).unwrap();
        stream
            .set_read_timeout(Some(Duration::from_millis(300)))
            .unwrap();
        assert_eq!(
            response(&mut stream).unwrap_err().kind(),
            io::ErrorKind::WouldBlock
        );
        if is_freed {
            disk.set_capacity(u64::MAX);
            stream.set_read_timeout(Some(TIMEOUT)).unwrap();
            assert_eq!(response(&mut stream).unwrap(), 1);
        }
        server.stopper()();
        assert_eq!(wait(server).is_ok(), is_freed);
    }
}
