//! Shutdown signals.

use std::io;
use std::process;

use tokio::signal;
use tracing::{info, warn};

/// The signals that stop the broker.
#[cfg(unix)]
pub(super) struct Signals {
    terminate: signal::unix::Signal,
    interrupt: signal::unix::Signal,
    /// `None` under `nohup`.
    hangup: Option<signal::unix::Signal>,
}

#[cfg(unix)]
impl Signals {
    /// Installs the handlers.
    pub(super) fn listen() -> io::Result<Self> {
        use signal::unix::SignalKind;
        Ok(Self {
            terminate: signal::unix::signal(SignalKind::terminate())?,
            interrupt: signal::unix::signal(SignalKind::interrupt())?,
            hangup: match ignores_hangup() {
                true => None,
                false => Some(signal::unix::signal(SignalKind::hangup())?),
            },
        })
    }

    async fn next(&mut self) -> (&'static str, i32) {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.terminate.recv() => ("SIGTERM", 15),
            _ = self.interrupt.recv() => ("SIGINT", 2),
            _ = hangup => ("SIGHUP", 1),
        }
    }
}

/// Whether SIGHUP is ignored, which a handler would undo. Only Linux reports it; elsewhere the signal is left alone.
#[cfg(unix)]
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|it| it.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|it| u64::from_str_radix(it.trim(), 16).ok());
    // SIGHUP is signal 1, the lowest bit.
    ignored.is_none_or(|it| it & 1 != 0)
}

/// Ctrl-C alone.
#[cfg(not(unix))]
pub(super) struct Signals;

#[cfg(not(unix))]
impl Signals {
    pub(super) fn listen() -> io::Result<Self> {
        Ok(Self)
    }

    async fn next(&mut self) -> (&'static str, i32) {
        if signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
        ("Ctrl-C", 2)
    }
}

/// Shuts down cleanly at the first signal, and exits at the second.
pub(super) async fn handle(mut signals: Signals, stop: impl Fn()) {
    let (name, _) = signals.next().await;
    info!("{name}: stopping; a second signal exits immediately");
    stop();
    let (name, number) = signals.next().await;
    warn!("{name}: exiting immediately; acknowledged writes are in the journal");
    process::exit(128 + number);
}
