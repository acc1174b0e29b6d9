//! The floor for a commit on this machine: two loopback round trips (Produce, EndTxn), each with one fdatasync if durable.
//!
//! As with the light client and the broker, each producer has a thread, and one thread serves them all.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::thread;
use std::time::{Duration, Instant};

use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};

use super::figure::Figure;
use super::statistics::median;
use crate::args::FsyncArg;
use fencepost_model::exit::Failure;

const MESSAGE_BYTES: usize = 256;
const FILE_BYTES: u64 = 1 << 20;
const SAMPLE: Duration = Duration::from_millis(500);

pub(super) fn measure(fsync: FsyncArg, producers: u16, samples: u16) -> Result<Figure, Failure> {
    let samples: io::Result<Vec<_>> = (0..samples).map(|_| sample(fsync, producers)).collect();
    let samples =
        samples.map_err(|error| Failure::Internal(format!("measuring the floor: {error}")))?;
    Ok(Figure {
        broker: "none",
        fsync: fsync.name(),
        name: match producers {
            1 => "floor".to_owned(),
            _ => format!("floor_{producers}"),
        },
        value: median(&samples).unwrap_or(0.0),
        unit: "commits/s",
        samples,
    })
}

fn sample(fsync: FsyncArg, producers: u16) -> io::Result<f64> {
    let file = (fsync == FsyncArg::Group).then(preallocated).transpose()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let (mut clients, mut accepted) = (Vec::new(), Vec::new());
    for _ in 0..producers {
        clients.push(TcpStream::connect(listener.local_addr()?)?);
        accepted.push(listener.accept()?.0);
    }
    clients
        .iter()
        .chain(&accepted)
        .try_for_each(|it| it.set_nodelay(true))?;
    let server = thread::spawn(move || echo(&accepted, file.as_ref()));
    let started = Instant::now();
    let run = move |mut client: TcpStream| {
        let (mut round_trips, mut message) = (0.0, [1; MESSAGE_BYTES]);
        while started.elapsed() < SAMPLE {
            client.write_all(&message)?;
            client.read_exact(&mut message)?;
            round_trips += 1.0;
        }
        Ok(round_trips)
    };
    let threads = Vec::from_iter(clients.into_iter().map(|it| thread::spawn(move || run(it))));
    let round_trips: io::Result<f64> = threads
        .into_iter()
        .map(|it| it.join().expect("a client does not panic"))
        .sum();
    let seconds = started.elapsed().as_secs_f64();
    server.join().expect("the server does not panic")?;
    Ok(round_trips? / 2.0 / seconds)
}

/// Overwriting allocated blocks lets fdatasync skip the file system's journal.
fn preallocated() -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    io::copy(&mut io::repeat(0).take(FILE_BYTES), &mut file)?;
    file.sync_all().map(|()| file)
}

/// Requests that arrive together share an fdatasync.
fn echo(streams: &[TcpStream], file: Option<&File>) -> io::Result<()> {
    let (mut poll, mut events) = (Poll::new()?, Events::with_capacity(streams.len()));
    // A single connection is faster with blocking reads alone.
    let polls = streams.len() > 1;
    for (index, stream) in streams.iter().enumerate().filter(|_| polls) {
        poll.registry().register(
            &mut SourceFd(&stream.as_raw_fd()),
            Token(index),
            Interest::READABLE,
        )?;
    }
    let (mut message, mut offset, mut is_open) = ([0; MESSAGE_BYTES], 0, vec![true; streams.len()]);
    while is_open.contains(&true) {
        let mut ready = vec![0];
        if polls {
            match poll.poll(&mut events, None) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                result => result?,
            }
            ready = events.iter().map(|it| it.token().0).collect();
        }
        ready.retain(|&index| {
            is_open[index] = (&streams[index]).read_exact(&mut message).is_ok();
            is_open[index]
        });
        if let Some(file) = file {
            file.write_all_at(&message.repeat(ready.len()), offset)?;
            file.sync_data()?;
            offset = (offset + (MESSAGE_BYTES * ready.len()) as u64) % FILE_BYTES;
        }
        ready
            .iter()
            .try_for_each(|&index| (&streams[index]).write_all(&message))?;
    }
    Ok(())
}
