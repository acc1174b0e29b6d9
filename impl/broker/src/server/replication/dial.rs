//! Resolves a peer's name and opens a TCP connection, in spite of a slow name server or a silent address.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// How long a look-up or an address is preferred to its alternative. It is the connection attempt delay of RFC 8305.
const HEAD_START: Duration = Duration::from_millis(250);

/// Remembers each name's addresses, and runs at most one look-up of it at a time.
#[derive(Default)]
pub(super) struct Resolver {
    names: Mutex<HashMap<String, watch::Sender<Name>>>,
}

#[derive(Default)]
struct Name {
    /// The result of the last successful look-up.
    addresses: Vec<SocketAddr>,
    is_resolving: bool,
}

impl Resolver {
    /// `look_up` returns no address if it fails, and so does this until one has succeeded.
    pub(super) async fn resolve(
        &self,
        name: &str,
        look_up: impl Future<Output = Vec<SocketAddr>> + Send + 'static,
    ) -> Vec<SocketAddr> {
        let entry = self.entry(name);
        let mut state = entry.subscribe();
        if entry.send_if_modified(|name| !std::mem::replace(&mut name.is_resolving, true)) {
            // It has no deadline. If the first name server is silent, every look-up succeeds, but only after the resolver's timeout.
            tokio::spawn(async move {
                let addresses = look_up.await;
                entry.send_modify(|name| {
                    name.is_resolving = false;
                    if !addresses.is_empty() {
                        name.addresses = addresses;
                    }
                });
            });
        }
        let is_known = !state.borrow().addresses.is_empty();
        tokio::select! {
            _ = state.wait_for(|name| !name.is_resolving) => {}
            // If the peer has moved, this attempt fails, and a later one gets the look-up's result.
            () = sleep(HEAD_START), if is_known => {}
        }
        state.borrow().addresses.clone()
    }

    fn entry(&self, name: &str) -> watch::Sender<Name> {
        let mut names = self.names.lock().unwrap_or_else(PoisonError::into_inner);
        names.entry(name.to_owned()).or_default().clone()
    }
}

/// Returns the first success. Each attempt starts when an earlier one has failed, or the last has had its head start.
pub(super) async fn first_success<T: Send + 'static>(
    attempts: Vec<impl Future<Output = io::Result<T>> + Send + 'static>,
) -> io::Result<T> {
    let mut waiting = attempts.into_iter();
    let mut running = JoinSet::new();
    let mut errors = Vec::new();
    loop {
        if let Some(attempt) = waiting.next() {
            running.spawn(attempt);
        }
        let Ok(finished) = timeout(HEAD_START, running.join_next()).await else {
            continue;
        };
        match finished.transpose()? {
            Some(Ok(connection)) => return Ok(connection),
            Some(Err(error)) => errors.push(error.to_string()),
            None => return Err(io::Error::other(errors.join("; "))),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn the_last_good_address_serves_while_look_ups_fail_or_hang() {
        let [old, new] = [1, 2].map(|port| vec![SocketAddr::from(([127, 0, 0, 1], port))]);
        let resolver = Resolver::default();
        assert_eq!(resolver.resolve("a", ready(Vec::new())).await, []);
        assert_eq!(resolver.resolve("a", ready(old.clone())).await, old);
        assert_eq!(resolver.resolve("a", ready(Vec::new())).await, old);
        let (respond, response) = oneshot::channel();
        let slow = async { response.await.unwrap() };
        assert_eq!(resolver.resolve("a", slow).await, old);
        respond.send(new.clone()).expect("the look-up still runs");
        assert_eq!(resolver.resolve("a", pending()).await, new);
    }

    #[tokio::test]
    async fn a_silent_address_does_not_starve_the_others() {
        let attempt = |address: &'static str| async move {
            match address {
                "silent" => pending().await,
                "good" => Ok(address),
                _ => Err(io::Error::other(address)),
            }
        };
        let connected = first_success(["silent", "closed", "good"].map(attempt).into()).await;
        assert_eq!(connected.unwrap(), "good");
        let failed = first_success(["a", "b"].map(attempt).into()).await;
        assert_eq!(failed.unwrap_err().to_string(), "a; b");
    }
}
