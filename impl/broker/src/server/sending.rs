//! Writes a response to a socket, within a limit on how slowly the client may read it.

use std::io::IoSlice;
use std::mem;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost_storage::{FileRange, RecentRange};
use tokio::io::{AsyncWriteExt, sink};
use tokio::runtime::Handle;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{timeout, timeout_at};

use super::ending::CloseReason;
use super::transport::{Output, WriteHalf};
use super::zero_copy;
use crate::protocol::ResponseFrame;

/// The client must read this many bytes in each `max_stall`.
const PROGRESS: usize = 64 * 1024;
/// A write takes slices until it has this many bytes. Filling the whole send buffer at once made consumers slower.
const WRITE_BYTES: usize = 60_000;
/// Other connections get the thread after this many bytes. Tokio's own budget would first let one encrypt and write megabytes.
const TURN_BYTES: usize = 256 << 10;

/// Writes responses. Those that need several turns are encrypted and written on other threads than the connections'.
#[derive(Clone, Debug)]
pub(super) struct Sender {
    pub(super) bulk: Handle,
    pub(super) max_stall: Duration,
}

impl Sender {
    pub(super) async fn send(
        &self,
        stream: &mut WriteHalf,
        frame: &ResponseFrame,
    ) -> Result<(), CloseReason> {
        let max_stall = self.max_stall;
        // The connections' thread must not wait for a file.
        if frame.len() <= TURN_BYTES && frame.recent.is_empty() {
            return send(stream.as_mut(), frame.parts(), &[], max_stall).await;
        }
        let (mut lent, frame) = (mem::replace(stream, Box::new(sink())), frame.clone());
        // If the connection ends first, dropping the set cancels the write and releases the socket.
        let mut task = JoinSet::new();
        let sending = async move { (send_frame(lent.as_mut(), &frame, max_stall).await, lent) };
        task.spawn_on(sending, &self.bulk);
        let Some(Ok((sent, lent))) = task.join_next().await else {
            return Err(CloseReason::Stopping);
        };
        *stream = lent;
        sent
    }
}

async fn send_frame(
    stream: &mut dyn Output,
    frame: &ResponseFrame,
    max_stall: Duration,
) -> Result<(), CloseReason> {
    let (mut waiting, mut done) = (Vec::new(), 0);
    for (next, range) in &frame.recent {
        waiting.extend_from_slice(&frame.parts()[done..*next]);
        send(stream, &waiting, &frame.files, max_stall).await?;
        waiting = vec![send_recent(stream, range, max_stall).await?];
        done = *next;
    }
    waiting.extend_from_slice(&frame.parts()[done..]);
    send(stream, &waiting, &frame.files, max_stall).await
}

/// Sends batches from their file while it is intact, and returns the rest, which is at least the last byte. A client discards an
/// incomplete response, so it uses no batch until the broker knows that the right bytes were sent.
async fn send_recent(
    stream: &dyn Output,
    range: &RecentRange,
    max_stall: Duration,
) -> Result<Bytes, CloseReason> {
    let (mut sent, end) = (0, range.bytes() - 1);
    let (mut deadline, mut sent_in_time) = (Instant::now() + max_stall, 0);
    while let Some(socket) = stream.plaintext() {
        let count = timeout_at(
            deadline.into(),
            zero_copy::send_recent(socket, range, sent..end),
        )
        .await
        .map_err(|_| CloseReason::UnreadResponse)?;
        sent += count;
        if count == 0 || !range.is_intact() {
            break;
        }
        if sent == end {
            return Ok(vec![range.last_byte()].into());
        }
        if sent >= sent_in_time + PROGRESS {
            (deadline, sent_in_time) = (Instant::now() + max_stall, sent);
        }
    }
    // This verifies the cached pages that were just sent, as well as the rest.
    let batches = range.read().map_err(CloseReason::LostBatches)?;
    let bytes = Vec::from_iter(batches.iter().map(|it| &it.bytes()[..]));
    Ok(Bytes::from(bytes.concat()).slice(sent..))
}

async fn send(
    stream: &mut dyn Output,
    parts: &[Bytes],
    files: &[FileRange],
    max_stall: Duration,
) -> Result<(), CloseReason> {
    let mut rest: &mut [IoSlice<'_>] = match parts {
        // Every response but a Fetch's has one part, and so needs no allocation.
        [whole] => &mut [IoSlice::new(whole)],
        _ => &mut Vec::from_iter(parts.iter().map(|part| IoSlice::new(part))),
    };
    let mut in_turn = 0;
    while !rest.is_empty() {
        if in_turn >= TURN_BYTES {
            in_turn = 0;
            yield_now().await;
        }
        let progress = async {
            let mut written = 0;
            while written < PROGRESS && !rest.is_empty() {
                let count = if let Some(socket) = stream.plaintext()
                    && let Some(count) = zero_copy::send(socket, rest, files, Instant::now).await
                {
                    count
                } else {
                    let result = stream.write_vectored(next_write(rest)).await;
                    result.ok().filter(|it| *it > 0)?
                };
                IoSlice::advance_slices(&mut rest, count);
                written += count;
            }
            stream.flush().await.ok().map(|()| written)
        };
        in_turn += timeout(max_stall, progress)
            .await
            .map_err(|_| CloseReason::UnreadResponse)?
            .ok_or(CloseReason::ByClient)?;
    }
    Ok(())
}

fn next_write<'a, 'b>(slices: &'a [IoSlice<'b>]) -> &'a [IoSlice<'b>] {
    let mut bytes = 0;
    let last = slices.iter().position(|it| {
        bytes += it.len();
        bytes >= WRITE_BYTES
    });
    last.map_or(slices, |last| &slices[..=last])
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, duplex};
    use tokio::time::sleep;

    use super::*;
    use crate::server::runtime::Runtime;

    impl Output for tokio::io::DuplexStream {}
    impl Output for Vec<u8> {}

    fn sender(bulk: &Runtime) -> Sender {
        Sender {
            bulk: bulk.handle().clone(),
            max_stall: Duration::from_secs(600),
        }
    }

    #[tokio::test]
    async fn a_large_response_is_written_without_its_connections_thread() {
        let bulk = Runtime::start("bulk", 1).unwrap();
        let (server, mut client) = duplex(1_000);
        let (sender, mut server): (_, WriteHalf) = (sender(&bulk), Box::new(server));
        let bytes = Bytes::from(vec![7; TURN_BYTES + 1]);
        let frame = bytes.clone().into();
        let mut sending = Box::pin(sender.send(&mut server, &frame));
        assert!(timeout(Duration::ZERO, &mut sending).await.is_err());
        let mut received = vec![0; TURN_BYTES + 1];
        let read = timeout(Duration::from_secs(60), client.read_exact(&mut received));
        read.await.expect("progress without being polled").unwrap();
        assert!(sending.await.is_ok() && received == bytes);

        assert!(
            sender
                .send(&mut server, &Bytes::from(vec![8]).into())
                .await
                .is_ok()
        );
        assert_eq!(client.read_u8().await.unwrap(), 8);
    }

    #[tokio::test]
    async fn a_connection_that_ends_releases_its_unread_response() {
        let bulk = Runtime::start("bulk", 1).unwrap();
        let (server, _client) = duplex(1_000);
        let (sender, mut server): (_, WriteHalf) = (sender(&bulk), Box::new(server));
        let frame = ResponseFrame::from(Bytes::from(vec![0; TURN_BYTES + 1]));
        assert!(
            timeout(Duration::ZERO, sender.send(&mut server, &frame))
                .await
                .is_err()
        );
        let released = async {
            while !frame.parts()[0].is_unique() {
                sleep(Duration::from_millis(1)).await;
            }
        };
        assert!(timeout(Duration::from_secs(60), released).await.is_ok());
    }

    #[tokio::test]
    async fn partial_writes_deliver_every_part_in_order() {
        let parts: Vec<Bytes> = (0..3_000)
            .map(|it| vec![it as u8; it % 300].into())
            .collect();
        let (mut server, mut client) = duplex(1_000);
        let sending = async {
            let sent = send(&mut server, &parts, &[], Duration::from_secs(60)).await;
            drop(server);
            sent
        };
        let mut received = Vec::new();
        let (sent, _) = tokio::join!(sending, client.read_to_end(&mut received));
        assert!(sent.is_ok());
        assert!(received == parts.concat());
    }

    #[tokio::test]
    async fn a_large_response_gives_other_connections_a_turn() {
        let parts = vec![Bytes::from(vec![0; 16 << 10]); 256];
        let mut written = Vec::new();
        let sending = send(&mut written, &parts, &[], Duration::from_secs(60));
        tokio::select! {
            biased;
            _ = sending => panic!("the response was written in one turn"),
            () = std::future::ready(()) => {}
        }
        assert_eq!(written.len(), TURN_BYTES);
    }

    #[tokio::test]
    async fn reading_a_few_bytes_at_a_time_does_not_extend_the_deadline() {
        let (mut server, mut client) = duplex(1);
        let trickle = async {
            for _ in 0..5_000 {
                client.read_u8().await.unwrap();
                sleep(Duration::from_millis(1)).await;
            }
        };
        let parts = [vec![0; PROGRESS].into()];
        tokio::select! {
            sent = send(&mut server, &parts, &[], Duration::from_millis(100)) => {
                assert!(matches!(sent, Err(CloseReason::UnreadResponse)));
            }
            () = trickle => panic!("the connection is still open"),
        }
    }
}
