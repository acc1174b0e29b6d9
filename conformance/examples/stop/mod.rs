//! Shutdown on Ctrl-C, SIGTERM or the end of stdin.

use std::io::{self, Read};
use std::sync::mpsc::{self, Receiver, Sender};

use tokio::runtime::Builder;

/// Returns a channel that receives when the server should shut down.
///
/// # Errors
/// If the signal handler cannot be installed.
pub(crate) fn requested() -> io::Result<Receiver<()>> {
    let (stop, stopped) = mpsc::channel();
    on_signal(stop.clone())?;
    std::thread::spawn(move || {
        // Shut down on EOF and on a read error alike.
        let _ = io::stdin().read_to_end(&mut Vec::new());
        let _ = stop.send(());
    });
    Ok(stopped)
}

fn on_signal(stop: Sender<()>) -> io::Result<()> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let entered = runtime.enter();
    #[cfg(unix)]
    let signalled = {
        use tokio::signal::unix::{SignalKind, signal};
        let mut terminate = signal(SignalKind::terminate())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut hang_up = signal(SignalKind::hangup())?;
        async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
                _ = hang_up.recv() => {}
            }
        }
    };
    #[cfg(not(unix))]
    let signalled = async {
        let _ = tokio::signal::ctrl_c().await;
    };
    drop(entered);
    std::thread::spawn(move || {
        runtime.block_on(signalled);
        // A failed send means that main is already exiting.
        let _ = stop.send(());
    });
    Ok(())
}
