//! Takes a backup. Short rounds copy the bulk of the data, so that retention continues, and a last one copies the consistent rest.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::Wire;
use fencepost_storage::replica::Import;
use fencepost_storage::{Disk, backup};

use super::manifest::{self, Manifest};
use crate::protocol::backup::{Point, Request, Response, Step};

const FIRST_ROUND: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);
/// It is longer than a hold, so that clients make progress between attempts.
const BACKOFF: Duration = Duration::from_secs(2);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A later attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
    #[error("{0}")]
    Rejected(String),
    #[error("writing the backup: {0}")]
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
}

#[derive(Debug)]
pub struct Summary {
    pub manifest: Manifest,
    pub total_bytes: u64,
    pub copied_bytes: u64,
    /// An upper bound of the time for which responses were held.
    pub pause: Duration,
}

/// Replaces the backup on `disk`, if there is one, once the new one is complete. Fails after `timeout` without progress.
pub fn take(
    network: &mut impl Network,
    disk: &Arc<dyn Disk>,
    timeout: Duration,
) -> Result<Summary, Error> {
    // Not even the lock is created in an unrelated directory.
    Manifest::read(disk.as_ref()).map_err(|error| Error::Rejected(error.to_string()))?;
    let _lock = disk.lock("lock").map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => {
            Error::Rejected("another backup or a restore is using the directory".to_owned())
        }
        _ => error.into(),
    })?;
    let previous = Manifest::read(disk.as_ref())?;
    let mut copier = Copier {
        generation: previous
            .as_ref()
            .map_or(1, |previous| previous.generation + 1),
        deadline: network.elapsed().saturating_add(timeout),
        network,
        disk,
        previous,
        timeout,
        leaders: Vec::new(),
        imports: Vec::new(),
        is_nearly_done: false,
        copied_bytes: 0,
        pause: Duration::ZERO,
    };
    let manifest = loop {
        let result = copier.attempt();
        copier
            .leaders
            .drain(..)
            .for_each(|connection| copier.network.close(connection));
        match result {
            Err(Error::Unavailable(_)) if copier.network.elapsed() < copier.deadline => {
                copier.network.sleep(BACKOFF)
            }
            result => break result?,
        }
    };
    manifest.write(disk.as_ref())?;
    for name in disk.list("")? {
        if manifest::generation_of(&name)
            .is_some_and(|generation| generation != manifest.generation)
        {
            disk.remove_dir(&name)?;
        }
    }
    Ok(Summary {
        manifest,
        total_bytes: copier.imports.iter().map(Import::bytes).sum(),
        copied_bytes: copier.copied_bytes,
        pause: copier.pause,
    })
}

struct Copier<'a, N: Network> {
    network: &'a mut N,
    disk: &'a Arc<dyn Disk>,
    previous: Option<Manifest>,
    generation: u64,
    timeout: Duration,
    deadline: Duration,
    /// Both are indexed by shard.
    leaders: Vec<N::Connection>,
    imports: Vec<Import>,
    /// Whether a round has been completed.
    is_nearly_done: bool,
    copied_bytes: u64,
    pause: Duration,
}

impl<N: Network> Copier<'_, N> {
    fn attempt(&mut self) -> Result<Manifest, Error> {
        self.connect()?;
        let (mut limit, mut least_remaining) = (FIRST_ROUND, u64::MAX);
        loop {
            let holds = self.is_nearly_done && self.leaders.len() > 1;
            let manifest = self.begin_round(holds)?;
            match self.copy(if holds { Duration::MAX } else { limit })? {
                // One journal is consistent at any position.
                None if holds || self.leaders.len() == 1 => return Ok(manifest),
                None => self.is_nearly_done = true,
                Some(remaining) if remaining < least_remaining => least_remaining = remaining,
                // The cluster changes faster than it is copied, so only a longer round can finish.
                Some(_) => limit = limit.saturating_mul(2),
            }
        }
    }

    fn connect(&mut self) -> Result<(), Error> {
        self.leaders.push(self.network.connect(None)?);
        let Response::Leaders(addresses) = self.call(0, &Request::Locate)? else {
            return Err(unexpected());
        };
        let mut bootstrap = self.leaders.pop();
        let connected = addresses.into_iter().try_for_each(|address| {
            let connection = match bootstrap.take_if(|_| address.is_none()) {
                Some(connection) => connection,
                None => self.network.connect(address)?,
            };
            self.leaders.push(connection);
            Ok(())
        });
        bootstrap
            .into_iter()
            .for_each(|connection| self.network.close(connection));
        connected
    }

    fn begin_round(&mut self, holds: bool) -> Result<Manifest, Error> {
        let began = self.network.elapsed();
        self.broadcast(&Request::Begin(holds))?;
        // No shard may continue before all have stopped, because a client carries causality from a Produce on one shard to an EndTxn on
        // another. Each response also confirms that no other leader has served that shard meanwhile.
        if holds {
            self.broadcast(&Request::Release)?;
            self.pause = self.network.elapsed() - began;
        }
        let offers = (0..self.leaders.len()).map(|shard| self.await_offer(shard));
        let (points, checkpoints): (Vec<_>, Vec<_>) = offers.collect::<Result<_, _>>()?;
        let manifest = Manifest::new(self.generation, points)
            .ok_or_else(|| Error::Unavailable("the set of shards has changed".to_owned()))?;
        let cluster = &manifest.shards[0].cluster_id;
        if let Some(other) = self
            .previous
            .as_ref()
            .map(|previous| &previous.shards[0].cluster_id)
            .filter(|other| *other != cluster)
        {
            return Err(Error::Rejected(format!(
                "the directory holds a backup of cluster {other:?}, not of {cluster:?}. Choose another directory"
            )));
        }
        for (shard, checkpoint) in checkpoints.into_iter().enumerate() {
            if shard == self.imports.len() {
                let previous = self
                    .previous
                    .as_ref()
                    .map(|previous| manifest::directory(shard, previous.generation));
                self.imports.push(backup::receive(
                    self.disk,
                    &manifest::directory(shard, self.generation),
                    previous,
                )?);
            }
            let inventory = self.imports[shard].begin_round(checkpoint)?;
            self.call(shard, &Request::Transfer(Step::Skip(inventory)))?;
        }
        Ok(manifest)
    }

    fn await_offer(&mut self, shard: usize) -> Result<(Point, Bytes), Error> {
        let deadline = self.network.elapsed().saturating_add(self.timeout);
        while self.network.elapsed() <= deadline {
            match self.call(shard, &Request::Transfer(Step::Manifest))? {
                Response::Manifest(point, checkpoint) => return Ok((point, checkpoint)),
                Response::Pending => self.network.sleep(POLL),
                _ => return Err(unexpected()),
            }
        }
        Err(Error::Unavailable(format!(
            "shard {shard} has not written its checkpoint in time"
        )))
    }

    /// Returns the remaining bytes, unless the round is complete within `limit`.
    fn copy(&mut self, limit: Duration) -> Result<Option<u64>, Error> {
        let began = self.network.elapsed();
        let mut unfinished = Vec::from_iter(0..self.leaders.len());
        loop {
            unfinished
                .iter()
                .try_for_each(|shard| self.send(*shard, &Request::Transfer(Step::Read)))?;
            let mut remaining = 0;
            for shard in std::mem::take(&mut unfinished) {
                let Response::Chunk(chunk, rest) = self.receive(shard)? else {
                    return Err(unexpected());
                };
                self.copied_bytes += chunk.len() as u64;
                remaining += rest;
                if !self.imports[shard].write(chunk)? {
                    unfinished.push(shard);
                }
            }
            self.deadline = self.network.elapsed().saturating_add(self.timeout);
            self.network.progress(self.copied_bytes, remaining);
            if unfinished.is_empty() || self.network.elapsed() - began >= limit {
                return Ok((!unfinished.is_empty()).then_some(remaining));
            }
        }
    }

    fn broadcast(&mut self, request: &Request) -> Result<(), Error> {
        (0..self.leaders.len()).try_for_each(|shard| self.send(shard, request))?;
        (0..self.leaders.len()).try_for_each(|shard| self.receive(shard).map(drop))
    }

    fn call(&mut self, shard: usize, request: &Request) -> Result<Response, Error> {
        self.send(shard, request)?;
        self.receive(shard)
    }

    fn send(&mut self, shard: usize, request: &Request) -> Result<(), Error> {
        self.network
            .send(&mut self.leaders[shard], request.encode())
    }

    fn receive(&mut self, shard: usize) -> Result<Response, Error> {
        let printable = |reason: String| reason.replace(char::is_control, " ");
        match Response::decode(self.network.receive(&mut self.leaders[shard])?) {
            Ok(Response::Retry(reason)) => Err(Error::Unavailable(printable(reason))),
            Ok(Response::Failed(reason)) => Err(Error::Rejected(printable(reason))),
            response => response.map_err(|_| unexpected()),
        }
    }
}

fn unexpected() -> Error {
    Error::Rejected("the broker's response is not that of a backup".to_owned())
}
