//! The backup command's connections to the leader of each shard.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::Wire;

use crate::protocol::backup::{Request, Response};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A later attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
    #[error("{0}")]
    Rejected(String),
    #[error("{0}")]
    Disk(#[from] io::Error),
}

/// The connections to the brokers, and the time.
pub trait Network {
    type Connection;

    /// Without an address, it connects to the next bootstrap broker.
    fn connect(&mut self, address: Option<(String, u16)>) -> Result<Self::Connection, Error>;
    fn send(&mut self, connection: &mut Self::Connection, body: Bytes) -> Result<(), Error>;
    fn receive(&mut self, connection: &mut Self::Connection) -> Result<Bytes, Error>;
    fn close(&mut self, connection: Self::Connection);
    fn elapsed(&self) -> Duration;
    fn sleep(&mut self, time: Duration);
    /// Reports the bytes that were copied, and those that remain.
    fn progress(&mut self, _copied: u64, _remaining: u64) {}
    /// Reports a problem that does not fail the backup.
    fn warn(&mut self, message: String);
}

pub(super) struct Leaders<'a, N: Network> {
    pub(super) network: &'a mut N,
    /// By shard.
    connections: Vec<N::Connection>,
}

impl<'a, N: Network> Leaders<'a, N> {
    pub(super) fn new(network: &'a mut N) -> Self {
        Self {
            network,
            connections: Vec::new(),
        }
    }

    pub(super) fn count(&self) -> usize {
        self.connections.len()
    }

    pub(super) fn close(&mut self) {
        for connection in self.connections.drain(..) {
            self.network.close(connection);
        }
    }

    pub(super) fn connect(&mut self) -> Result<(), Error> {
        self.connections.push(self.network.connect(None)?);
        let Response::Leaders(addresses) = self.call(0, &Request::Locate)? else {
            return Err(unexpected());
        };
        let mut bootstrap = self.connections.pop();
        let connected = addresses.into_iter().try_for_each(|address| {
            let connection = match bootstrap.take_if(|_| address.is_none()) {
                Some(connection) => connection,
                None => self.network.connect(address)?,
            };
            self.connections.push(connection);
            Ok(())
        });
        bootstrap
            .into_iter()
            .for_each(|connection| self.network.close(connection));
        connected
    }

    pub(super) fn broadcast(&mut self, request: &Request) -> Result<(), Error> {
        (0..self.connections.len()).try_for_each(|shard| self.send(shard, request))?;
        (0..self.connections.len()).try_for_each(|shard| self.receive(shard).map(drop))
    }

    pub(super) fn call(&mut self, shard: usize, request: &Request) -> Result<Response, Error> {
        self.send(shard, request)?;
        self.receive(shard)
    }

    pub(super) fn send(&mut self, shard: usize, request: &Request) -> Result<(), Error> {
        self.network
            .send(&mut self.connections[shard], request.encode())
    }

    pub(super) fn receive(&mut self, shard: usize) -> Result<Response, Error> {
        let printable = |reason: String| reason.replace(char::is_control, " ");
        match Response::decode(self.network.receive(&mut self.connections[shard])?) {
            Ok(Response::Retry(reason)) => Err(Error::Unavailable(printable(reason))),
            Ok(Response::Failed(reason)) => Err(Error::Rejected(printable(reason))),
            response => response.map_err(|_| unexpected()),
        }
    }
}

pub(super) fn unexpected() -> Error {
    Error::Rejected("the broker's response is not that of a backup".to_owned())
}
