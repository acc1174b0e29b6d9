//! Sends batches from their segment file with `sendfile`, which saves copying them into the socket.

use std::fs::File;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::time::Instant;

use fencepost_storage::{FileRange, RecentRange};
use tokio::io::Interest;
use tokio::net::TcpStream;

use crate::state::jobs::MIN_SENDFILE_BYTES;

/// Sends a prefix of `slices`, and returns its length. `None` if the caller must write from memory, which also reports any error
/// of the socket.
pub(super) async fn send(
    socket: &TcpStream,
    slices: &[IoSlice<'_>],
    ranges: &[FileRange],
    now: impl Fn() -> Instant,
) -> Option<usize> {
    let first = slices.first()?;
    let (range, position) = ranges
        .iter()
        .find_map(|it| Some((it, it.position_of(first)?)))?;
    let mut length = 0;
    for slice in slices {
        if range.position_of(slice) != Some(position + length as u64) {
            break;
        }
        length += slice.len();
    }
    if length < MIN_SENDFILE_BYTES {
        return None;
    }
    let sent = socket.async_io(Interest::WRITABLE, || match range.open(now()) {
        Some(file) => sendfile(socket, &file, position, length),
        None => Ok(0),
    });
    sent.await.ok().filter(|it| *it > 0)
}

/// Sends some of these bytes of the range, and returns how many. Zero if the file or the socket has failed.
pub(super) async fn send_recent(
    socket: &TcpStream,
    range: &RecentRange,
    bytes: Range<usize>,
) -> usize {
    let send = |file: &File, start| sendfile(socket, file, start + bytes.start as u64, bytes.len());
    let sent = socket.async_io(Interest::WRITABLE, || range.lend(send));
    sent.await.unwrap_or(0)
}

#[cfg(target_os = "linux")]
fn sendfile(
    socket: &TcpStream,
    file: &File,
    mut position: u64,
    length: usize,
) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(
        socket,
        file,
        Some(&mut position),
        length,
    )?)
}

#[cfg(not(target_os = "linux"))]
fn sendfile(_: &TcpStream, _: &File, _: u64, _: usize) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use bytes::Bytes;
    use fencepost_storage::{Disk, Random, RealDisk};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    /// Some batches are omitted, and some are replaced as a repair would.
    #[tokio::test]
    async fn a_client_receives_what_is_in_memory() {
        let (random, directory, start) = (
            &mut Random::new(1),
            tempfile::tempdir().unwrap(),
            Instant::now(),
        );
        let content = Vec::from_iter((0..8 << 17).flat_map(|_| random.number().to_le_bytes()));
        std::fs::write(directory.path().join("segment"), &content).unwrap();
        let buffer = Bytes::from(content).slice(100..);
        let file = RealDisk::read_only(directory.path())
            .version("segment")
            .unwrap();
        let ranges = [file.range(100, [&buffer].into_iter()).unwrap()];
        let parts = Vec::from_iter(
            buffer
                .chunks(20_000)
                .filter_map(|it| match random.below(20) {
                    0 => None,
                    1 => Some(&b"repaired"[..]),
                    _ => Some(it),
                }),
        );
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        let mut slices = Vec::from_iter(parts.iter().map(|it| IoSlice::new(it)));
        let sending = async {
            let (mut server, _) = listener.accept().await.unwrap();
            let (mut rest, mut from_file) = (&mut slices[..], 0);
            while !rest.is_empty() {
                let count = match send(&server, rest, &ranges, || start)
                    .await
                    .inspect(|it| from_file += it)
                {
                    Some(count) => count,
                    None => server.write(&rest[0]).await.unwrap(),
                };
                IoSlice::advance_slices(&mut rest, count);
            }
            from_file
        };
        let mut received = Vec::new();
        let (from_file, _) = tokio::join!(sending, client.read_to_end(&mut received));
        assert!(received == parts.concat() && from_file > received.len() / 2);
    }
}
