//! The floor for one producer on this machine: two loopback round trips (Produce, EndTxn), each with one fdatasync if durable.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt;
use std::thread;
use std::time::{Duration, Instant};

use super::figure::Figure;
use super::statistics::median;
use crate::args::FsyncArg;
use fencepost_model::exit::Failure;

const MESSAGE_BYTES: usize = 256;
const FILE_BYTES: u64 = 1 << 20;
const SAMPLE: Duration = Duration::from_millis(500);

pub(super) fn measure(fsync: FsyncArg, samples: u16) -> Result<Figure, Failure> {
    let samples: io::Result<Vec<_>> = (0..samples).map(|_| sample(fsync)).collect();
    let samples =
        samples.map_err(|error| Failure::Internal(format!("measuring the floor: {error}")))?;
    Ok(Figure {
        broker: "none",
        fsync: fsync.name(),
        name: "floor".to_owned(),
        value: median(&samples).unwrap_or(0.0),
        unit: "commits/s",
        samples,
    })
}

fn sample(fsync: FsyncArg) -> io::Result<f64> {
    let file = (fsync == FsyncArg::Group).then(preallocated).transpose()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    client.set_nodelay(true)?;
    let (server, _) = listener.accept()?;
    let server = thread::spawn(move || echo(server, file));
    let (started, mut round_trips, mut message) = (Instant::now(), 0.0, [1; MESSAGE_BYTES]);
    while started.elapsed() < SAMPLE {
        client.write_all(&message)?;
        client.read_exact(&mut message)?;
        round_trips += 1.0;
    }
    let rate = round_trips / 2.0 / started.elapsed().as_secs_f64();
    drop(client);
    server
        .join()
        .expect("the server does not panic")
        .map(|()| rate)
}

/// Overwriting allocated blocks lets fdatasync skip the file system's journal.
fn preallocated() -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut io::repeat(0).take(FILE_BYTES), &mut file)?;
    file.sync_all().map(|()| file)
}

fn echo(mut stream: TcpStream, file: Option<File>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut message, mut offset) = ([0; MESSAGE_BYTES], 0);
    while stream.read_exact(&mut message).is_ok() {
        if let Some(file) = &file {
            file.write_all_at(&message, offset)?;
            file.sync_data()?;
            offset = (offset + MESSAGE_BYTES as u64) % FILE_BYTES;
        }
        stream.write_all(&message)?;
    }
    Ok(())
}
