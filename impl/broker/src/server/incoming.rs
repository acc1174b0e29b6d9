//! Reads request frames, within limits on size, time and memory.

use std::future::{self, poll_fn};
use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Poll, ready};
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, ReadBuf};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use super::ServerConfig;
use super::ending::CloseReason;
use super::memory::Memory;
use super::timer::Timer;
use super::transport::ReadHalf;
use crate::protocol::apis::Api;
use crate::protocol::split;

/// A request's buffer grows in steps as bytes arrive, whatever length it announces.
const STEP: usize = 64 * 1024;
/// The read size while the length is unknown, so that a small request takes one system call.
const SMALL: usize = 1024;
/// The lowest accepted transfer rate of a request, in bytes per second.
const SLOWEST: usize = 256 * 1024;
/// Frames up to this size never wait for memory before authentication, so that large ones cannot block logins.
const USUAL_LOGIN_BYTES: usize = 8 << 10;
/// The memory that larger frames of unauthenticated clients share.
const LOGIN_MEMORY: usize = 16 << 20;

/// A request without its length prefix, and its share of the memory for requests.
pub(super) type Frame = (Bytes, OwnedSemaphorePermit);

/// Shared by all connections.
#[derive(Clone, Debug)]
pub(super) struct FrameLimits {
    max_bytes: usize,
    max_idle: Duration,
    max_stall: Duration,
    memory: Memory,
    /// Separate, so that unauthenticated clients cannot stall the others (CVE-2022-34917).
    login_memory: Memory,
}

impl FrameLimits {
    pub(super) fn new(config: &ServerConfig) -> Self {
        Self {
            max_bytes: config.max_request_bytes,
            max_idle: config.max_idle,
            max_stall: config.max_stall,
            memory: Memory::new(config.max_queued_bytes),
            login_memory: Memory::new(LOGIN_MEMORY),
        }
    }
}

/// The read half, with bytes that were read beyond the last request.
pub(super) struct Incoming<'a> {
    stream: ReadHalf,
    ahead: BytesMut,
    idle: Timer,
    limits: &'a FrameLimits,
}

impl<'a> Incoming<'a> {
    pub(super) fn new(stream: ReadHalf, limits: &'a FrameLimits) -> Self {
        Self {
            stream,
            ahead: BytesMut::new(),
            idle: Timer::default(),
            limits,
        }
    }

    /// Completes when the client disconnects, unless unread bytes hide that.
    pub(super) async fn gone(&mut self) {
        if !self.ahead.is_empty() || self.read_ahead().await.is_ok() {
            future::pending().await
        }
    }

    /// The next request. `login_limit` is the maximum size while the client is not authenticated.
    pub(super) async fn frame(&mut self, login_limit: Option<usize>) -> Result<Frame, CloseReason> {
        let limits = self.limits;
        let mut idle = std::mem::take(&mut self.idle);
        let announced = idle
            .timeout(Instant::now(), limits.max_idle, self.length())
            .await;
        self.idle = idle;
        let announced = announced
            .ok_or(CloseReason::Idle)?
            .map_err(|_| CloseReason::ByClient)?;
        let length = usize::try_from(announced)
            .ok()
            .filter(|length| *length <= limits.max_bytes)
            .ok_or(CloseReason::InvalidLength(announced))?;
        let memory = match login_limit {
            None => &limits.memory,
            Some(limit) if length > limit => {
                return Err(CloseReason::Unauthenticated(format!(
                    "a request of {length} bytes exceeds sasl.server.max.receive.size"
                )));
            }
            Some(_) if length > USUAL_LOGIN_BYTES => &limits.login_memory,
            Some(_) => &Memory::new(length),
        };
        let max_time = limits.max_stall + Duration::from_secs((length / SLOWEST) as u64);
        match timeout(max_time, self.body(length, memory)).await {
            Ok(Ok(frame)) => Ok(frame),
            Ok(Err(error)) if error.kind() != io::ErrorKind::TimedOut => Err(CloseReason::ByClient),
            Ok(Err(_)) | Err(_) => Err(CloseReason::SlowRequest),
        }
    }

    async fn length(&mut self) -> io::Result<i32> {
        while self.ahead.len() < size_of::<i32>() {
            self.read_ahead().await?;
        }
        Ok(self.ahead.get_i32())
    }

    /// Reads through the stack, so that an idle connection holds no buffer. Cancelling it loses no bytes.
    async fn read_ahead(&mut self) -> io::Result<()> {
        if self.ahead.is_empty() {
            self.ahead = BytesMut::new();
        }
        poll_fn(|cx| {
            let mut space = [MaybeUninit::uninit(); SMALL];
            let mut buffer = ReadBuf::uninit(&mut space);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer))?;
            self.ahead.extend_from_slice(buffer.filled());
            Poll::Ready(match buffer.filled() {
                [] => Err(io::ErrorKind::UnexpectedEof.into()),
                _ => Ok(()),
            })
        })
        .await
    }

    async fn body(&mut self, length: usize, memory: &Memory) -> io::Result<Frame> {
        let Self {
            stream,
            ahead,
            limits,
            ..
        } = self;
        let mut memory = memory.begin(length.min(STEP)).await;
        let mut frame = BytesMut::with_capacity(length.min(STEP));
        frame.extend_from_slice(&ahead[..length.min(ahead.len())]);
        ahead.advance(frame.len());
        while frame.len() < length {
            let missing = length - frame.len();
            if frame.len() == frame.capacity() {
                let more = missing.min(STEP.max(frame.len()));
                if !frame.is_empty() {
                    memory.grow(more).await;
                }
                frame.reserve(more);
            }
            let mut part = (&mut *stream).take(missing as u64);
            if timeout(limits.max_stall, part.read_buf(&mut frame)).await?? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let frame = frame.freeze();
        if length > STEP
            && let Some(bytes) = decoded_bytes(&frame)
        {
            memory.grow(bytes).await;
        }
        Ok((frame, memory.keep()))
    }
}

/// A request can wait in decoded form, which may be much larger than its frame. `None` if the node will reject it.
fn decoded_bytes(frame: &Bytes) -> Option<usize> {
    let (head, body) = split(frame.clone()).ok()?;
    let size = Api::find(head.api_key, head.version)?
        .check(head.version, &body)
        .ok()?;
    Some(size.decoded_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_request_is_charged_for_its_decoded_size() {
        const TOPICS: usize = 100_000;
        // Metadata v0 with empty topic names: two bytes each on the wire.
        let request = [
            &[0, 3, 0, 0, 0, 0, 0, 0, 0, 0][..],
            &(TOPICS as u32).to_be_bytes(),
            &vec![0; 2 * TOPICS],
        ]
        .concat();
        let sent = [&(request.len() as u32).to_be_bytes()[..], &request].concat();
        let limits = FrameLimits::new(&ServerConfig::new(([127, 0, 0, 1], 0).into()));
        let mut incoming = Incoming::new(Box::new(io::Cursor::new(sent)), &limits);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()
            .unwrap();
        let (_, kibibytes) = runtime.block_on(incoming.frame(None)).unwrap();
        assert!(kibibytes.num_permits() > TOPICS * 256 / 1024);
    }
}
