//! The cost of 10,000 idle connections to a broker and to its active clients.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use super::client::Program;
use super::figure::Figure;
use super::measured::Broker;
use super::sampling::Sampler;
use super::workload::{Timing, Workload};
use crate::args::{ClientArg, LoadArg};
use fencepost_model::exit::Failure;

const CONNECTIONS: usize = 10_000;
const PRODUCERS: u16 = 8;
/// An ApiVersions v0 request, which every client sends first, with correlation ID 0 and no client ID.
const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

/// Measures commits with and without the idle connections.
pub(super) fn measure(
    broker: &Broker,
    program: &Program,
    seconds: u16,
) -> Result<Vec<Figure>, Failure> {
    let measured = Duration::from_secs(seconds.into());
    let workload = Workload {
        load: LoadArg::Commits,
        client: ClientArg::Java,
        producers: PRODUCERS,
        partitions: 1,
        rate: None,
        placement: None,
    };
    let timing = Timing {
        ramp_up: measured / 2,
        measured,
    };
    let mut sampler = Sampler::new(program);
    let mut rate = || {
        sampler
            .sample(broker, &workload, timing)
            .map(|it| it.commits_per_second)
    };
    let alone = rate()?;
    let before = broker.resident_bytes();
    let idle: Vec<TcpStream> = (0..CONNECTIONS)
        .map(|number| open(broker.address(), number))
        .collect::<Result<_, _>>()?;
    let after = broker.resident_bytes();
    let beside = rate()?;
    drop(idle);
    let mut figures = vec![
        Figure::of(broker, "commits_without_idle", alone, "commits/s"),
        Figure::of(broker, "commits_beside_idle", beside, "commits/s"),
    ];
    if let Some((before, after)) = before.zip(after) {
        let each = after.saturating_sub(before) as f64 / CONNECTIONS as f64;
        figures.push(Figure::of(broker, "idle_connection", each, "bytes"));
    }
    Ok(figures)
}

/// Opens a connection and sends one request.
fn open(broker: SocketAddr, number: usize) -> Result<TcpStream, Failure> {
    let talk = || {
        let mut stream = TcpStream::connect(broker)?;
        stream.set_read_timeout(Some(Duration::from_secs(10)))?;
        stream.write_all(&API_VERSIONS)?;
        stream.read_exact(&mut [0; 4])?;
        Ok(stream)
    };
    talk().map_err(|error: std::io::Error| {
        let why = format!("idle connection {} of {CONNECTIONS}: {error}", number + 1);
        Failure::Unreachable(why)
    })
}
