//! Takes a backup. Short rounds copy the bulk of the data, so that retention continues, and a last one copies the consistent rest.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use fencepost_storage::backup::{Index, PROGRESS, Received, Receiver, ShardState, Target};
use fencepost_storage::{Disk, Lock};

use super::directory::{self, LOCK, LOCK_POLL, lock_notice};
use super::leaders::{Error, Leaders, Network, unexpected};
use super::manifest::{self, Manifest, ShardFiles};
use super::prune::{Paths, Pruner};
use super::space::Space;
use crate::protocol::backup::{Point, Request, Response, Step};

const FIRST_ROUND: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);
/// It is longer than a hold, so that clients make progress between attempts.
const BACKOFF: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// How long to retry without progress.
    pub timeout: Duration,
    /// How far back generations reach, unless that is the default.
    pub keep: Option<Duration>,
}

#[derive(Debug)]
pub struct Summary {
    pub manifest: Manifest,
    pub total_bytes: u64,
    pub copied_bytes: u64,
    /// An upper bound of the time for which responses were held.
    pub pause: Duration,
    /// The generations that were deleted.
    pub pruned: Vec<u64>,
    /// Why expired generations or their files are left. The new generation is complete nevertheless.
    pub pruning_error: Option<String>,
}

/// Adds a generation to the backup on `disk`, and then prunes the expired ones. Waits while another process has the directory's lock.
pub fn take(
    network: &mut impl Network,
    disk: &Arc<dyn Disk>,
    options: Options,
) -> Result<Summary, Error> {
    let disk = &Target::new(disk).disk();
    // Not even the lock is created in an unrelated directory.
    directory::manifests(disk.as_ref())?;
    let (mut summary, _lock) = Copier::new(network, disk, options.timeout).run()?;
    let mut has_met_corruption = false;
    let mut prune = || {
        let mut pruner = Pruner::open(disk)?;
        // An object store may list a new file late, and the sweep would then take its objects for leftovers.
        if pruner.generations().last().map(|newest| newest.number)
            != Some(summary.manifest.generation)
        {
            return Err(io::Error::other(
                "the directory does not list the new manifest yet",
            ));
        }
        let expired = pruner.expire(options.keep, &mut |message| {
            has_met_corruption = true;
            network.warn(message);
        });
        summary.pruned.append(&mut pruner.removed);
        summary.pruned.sort_unstable();
        expired?;
        for error in pruner.corrupt_manifests() {
            network.warn(format!(
                "{error}. Unless you replace it, it is pruned with a neighbouring generation"
            ));
        }
        disk.remove_dir(PROGRESS)?;
        pruner.sweep(Paths::default())
    };
    if let Err(error) = prune() {
        network.warn(format!(
            "the backup is complete, but pruning has failed: {error}"
        ));
        summary.pruning_error = Some(error.to_string());
    }
    // The new generation may share the corrupt file, and must then not count as a backup.
    if has_met_corruption {
        verify_objects(disk, &summary.manifest).map_err(|error| {
            Error::Rejected(format!(
                "the new generation cannot be verified: {error}. Move a corrupt file away, and repeat this command"
            ))
        })?;
    }
    Ok(summary)
}

fn verify_objects(disk: &Arc<dyn Disk>, manifest: &Manifest) -> io::Result<()> {
    for index in manifest.summary(disk)?.indexes {
        for object in Index::read(disk.as_ref(), &index)?.objects() {
            object.verify(disk.as_ref())?;
        }
    }
    Ok(())
}

/// Reports a complete generation to the leaders, for their logs and metrics.
pub fn announce(network: &mut impl Network, manifest: &Manifest) -> Result<(), Error> {
    let request = Request::Complete(manifest.generation, manifest.shards[0].unix_ms);
    let mut leaders = Leaders::new(network);
    let result = leaders.connect().and_then(|()| leaders.broadcast(&request));
    leaders.close();
    result
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Each shard is copied as of its own instant, in rounds of limited length.
    Bulk,
    /// Little is left. All leaders hold at one instant, and that round has no limit.
    Cut,
}

enum RoundEnd {
    Complete,
    TimeUp { remaining: u64 },
}

/// What the leaders offer in one round, by shard.
struct Offer {
    points: Vec<Point>,
    states: Vec<ShardState>,
}

struct Copier<'a, N: Network> {
    leaders: Leaders<'a, N>,
    disk: &'a Arc<dyn Disk>,
    /// Held only while the leaders can be reached. What is known about the directory is read again with each new lock.
    lock: Option<Lock>,
    space: Space<'a>,
    previous: Option<Manifest>,
    /// Both are indexed by shard.
    previous_states: Vec<ShardState>,
    receivers: Vec<Receiver>,
    generation: u64,
    phase: Phase,
    timeout: Duration,
    last_progress: Duration,
    /// What the current round has yet to write.
    remaining_bytes: u64,
    copied_bytes: u64,
    pause: Duration,
}

impl<'a, N: Network> Copier<'a, N> {
    fn new(network: &'a mut N, disk: &'a Arc<dyn Disk>, timeout: Duration) -> Self {
        Self {
            previous: None,
            previous_states: Vec::new(),
            generation: 0,
            last_progress: network.elapsed(),
            leaders: Leaders::new(network),
            disk,
            lock: None,
            space: Space::new(disk),
            receivers: Vec::new(),
            phase: Phase::Bulk,
            timeout,
            remaining_bytes: 0,
            copied_bytes: 0,
            pause: Duration::ZERO,
        }
    }

    /// Waits for the directory's lock, and reads its newest generation.
    fn lock_directory(&mut self) -> io::Result<()> {
        let (disk, began) = (self.disk, self.now());
        let network = &mut *self.leaders.network;
        let mut has_waited = false;
        let lock = loop {
            match disk.lock(LOCK) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                lock => break lock?,
            }
            if !has_waited {
                network.warn(lock_notice(disk.as_ref()));
                has_waited = true;
            }
            network.sleep(LOCK_POLL);
        };
        let manifests = directory::manifests(disk.as_ref())?;
        self.generation = manifests.last_key_value().map_or(1, |(last, _)| last + 1);
        self.previous = directory::newest(disk.as_ref(), &manifests)?;
        let states = self.previous.iter().flat_map(|previous| {
            (0..previous.shards.len()).map(|shard| previous.state(disk, shard))
        });
        self.previous_states = states.collect::<io::Result<_>>()?;
        self.lock = Some(lock);
        // The timeout is for the cluster, and not for the lock's holder.
        self.last_progress += self.now() - began;
        Ok(())
    }

    fn now(&self) -> Duration {
        self.leaders.network.elapsed()
    }

    /// Also returns the lock, for pruning.
    fn run(mut self) -> Result<(Summary, Option<Lock>), Error> {
        let manifest = loop {
            let offer = self.attempt();
            self.leaders.close();
            match offer.and_then(|offer| self.commit(offer)) {
                Ok(manifest) => break manifest,
                Err(error) => self.prepare_retry(error)?,
            }
        };
        let summary = Summary {
            total_bytes: manifest.summary(self.disk)?.total_bytes,
            manifest,
            copied_bytes: self.copied_bytes,
            pause: self.pause,
            pruned: self.space.pruned,
            pruning_error: None,
        };
        Ok((summary, self.lock))
    }

    /// Returns the error, unless another attempt may succeed.
    fn prepare_retry(&mut self, error: Error) -> Result<(), Error> {
        match &error {
            Error::Unavailable(_) => {
                self.save_progress()?;
                if self.now() - self.last_progress >= self.timeout {
                    return Err(error);
                }
                self.leaders.network.sleep(BACKOFF);
                Ok(())
            }
            // The reported free space does not show a quota.
            Error::Disk(cause)
                if self.lock.is_some()
                    && matches!(
                        cause.kind(),
                        ErrorKind::StorageFull | ErrorKind::QuotaExceeded
                    ) =>
            {
                // If the manifest has appeared in spite of the error, its number must not be used again.
                let is_committed =
                    directory::manifests(self.disk.as_ref())?.contains_key(&self.generation);
                match self
                    .discard()
                    .and_then(|()| Ok(!is_committed && self.free(self.remaining_bytes.max(1))?))
                {
                    Ok(true) => Ok(()),
                    Ok(false) | Err(_) => Err(error),
                }
            }
            Error::Rejected(_) | Error::Disk(_) => Err(error),
        }
    }

    fn attempt(&mut self) -> Result<Offer, Error> {
        if let Err(error) = self.leaders.connect() {
            // The cluster may be lost, and its restore must not wait for these retries. The last attempt has saved its progress.
            self.receivers.clear();
            self.lock = None;
            return Err(error);
        }
        if self.lock.is_none() {
            self.lock_directory()?;
        }
        let mut limit = FIRST_ROUND;
        let mut least_remaining = u64::MAX;
        loop {
            let holds = self.phase == Phase::Cut;
            let offer = self.begin_round(holds)?;
            match self.copy(&offer, if holds { Duration::MAX } else { limit })? {
                // One journal is consistent at any position.
                RoundEnd::Complete if holds || self.leaders.count() == 1 => return Ok(offer),
                RoundEnd::Complete => self.phase = Phase::Cut,
                RoundEnd::TimeUp { remaining } if remaining < least_remaining => {
                    least_remaining = remaining
                }
                // The cluster changes faster than it is copied, so only a longer round can finish.
                RoundEnd::TimeUp { .. } => limit = limit.saturating_mul(2),
            }
            self.save_progress()?;
        }
    }

    fn begin_round(&mut self, holds: bool) -> Result<Offer, Error> {
        let began = self.now();
        self.leaders.broadcast(&Request::Begin(holds))?;
        // No shard may continue before all have stopped, because a client carries causality from a Produce on one shard to an EndTxn on
        // another. Each response also confirms that no other leader has served that shard meanwhile.
        if holds {
            self.leaders.broadcast(&Request::Release)?;
            self.pause = self.now() - began;
        }
        let offers = (0..self.leaders.count()).map(|shard| self.await_offer(shard));
        let (points, states): (Vec<_>, Vec<_>) = offers.collect::<Result<_, _>>()?;
        if !manifest::is_whole(&points) {
            return Err(Error::Unavailable(
                "the set of shards has changed".to_owned(),
            ));
        }
        let offer = Offer { points, states };
        self.check_descent(&offer)?;
        self.open_receivers()?;
        self.remaining_bytes = 0;
        for (shard, state) in offer.states.iter().enumerate() {
            let inventory = self.receivers[shard].begin_round(state)?;
            let Response::Chunk(_, remaining) = self
                .leaders
                .call(shard, &Request::Transfer(Step::Skip(inventory)))?
            else {
                return Err(unexpected());
            };
            self.remaining_bytes += remaining;
        }
        Ok(offer)
    }

    fn await_offer(&mut self, shard: usize) -> Result<(Point, ShardState), Error> {
        let deadline = self.now().saturating_add(self.timeout);
        while self.now() <= deadline {
            match self
                .leaders
                .call(shard, &Request::Transfer(Step::Manifest))?
            {
                Response::Manifest(point, checkpoint) => {
                    let state = ShardState::decode(self.disk.as_ref(), checkpoint)
                        .map_err(|_| unexpected())?;
                    return Ok((point, state));
                }
                Response::Pending => self.leaders.network.sleep(POLL),
                _ => return Err(unexpected()),
            }
        }
        Err(Error::Unavailable(format!(
            "shard {shard} has not written its checkpoint in time"
        )))
    }

    /// The generations of any other source would in time displace the only copy of this one's data.
    fn check_descent(&self, offer: &Offer) -> Result<(), Error> {
        let Some(previous) = &self.previous else {
            return Ok(());
        };
        let cluster = &offer.points[0].cluster_id;
        let other = &previous.shards[0].cluster_id;
        if cluster != other {
            return Err(Error::Rejected(format!(
                "the directory holds a backup of cluster {other:?}, not of {cluster:?}. Restore the backup if that cluster has lost its data. Choose another directory to back up this one"
            )));
        }
        for (shard, earlier) in self.previous_states.iter().enumerate() {
            let Some(state) = offer.states.get(shard) else {
                return Err(other_history(format!("it has no shard {shard}")));
            };
            state.check_descent(earlier).map_err(other_history)?;
        }
        Ok(())
    }

    fn open_receivers(&mut self) -> io::Result<()> {
        if self.receivers.is_empty() {
            directory::upgrade(self.disk, self.previous.as_mut())?;
        }
        for shard in self.receivers.len()..self.leaders.count() {
            let index = self
                .previous
                .as_ref()
                .and_then(|previous| previous.index(shard));
            let previous = self.previous_states.get(shard).cloned().zip(index.cloned());
            self.receivers
                .push(Receiver::open(self.disk, shard, self.generation, previous)?);
            // On a slow target, the leaders may have closed their idle connections meanwhile. The next attempt skips this work.
            self.last_progress = self.now();
        }
        Ok(())
    }

    fn copy(&mut self, offer: &Offer, limit: Duration) -> Result<RoundEnd, Error> {
        let began = self.now();
        let smallest_shard = offer
            .states
            .iter()
            .map(ShardState::bytes)
            .min()
            .unwrap_or(0);
        let mut unfinished = Vec::from_iter(0..self.leaders.count());
        loop {
            // Others may write to the volume too, so one check would not do.
            self.make_room(smallest_shard)?;
            for shard in &unfinished {
                self.leaders.send(*shard, &Request::Transfer(Step::Read))?;
            }
            let mut remaining = 0;
            for shard in std::mem::take(&mut unfinished) {
                let Response::Chunk(chunk, rest) = self.leaders.receive(shard)? else {
                    return Err(unexpected());
                };
                self.copied_bytes += chunk.len() as u64;
                remaining += rest;
                match self.receivers[shard].write(chunk)? {
                    Received::Partial => unfinished.push(shard),
                    Received::Complete => {}
                    Received::Conflict(reason) => return Err(other_history(reason)),
                }
            }
            self.remaining_bytes = remaining;
            self.last_progress = self.now();
            self.leaders.network.progress(self.copied_bytes, remaining);
            if unfinished.is_empty() {
                return Ok(RoundEnd::Complete);
            }
            if self.now() - began >= limit {
                return Ok(RoundEnd::TimeUp { remaining });
            }
        }
    }

    fn make_room(&mut self, smallest_shard: u64) -> Result<(), Error> {
        let shortfall = self.space.shortfall(self.remaining_bytes, smallest_shard)?;
        if shortfall == 0 || self.free(shortfall)? {
            return Ok(());
        }
        self.discard()?;
        Err(Error::Rejected(
            self.space
                .describe_shortfall(self.remaining_bytes, shortfall),
        ))
    }

    fn free(&mut self, bytes: u64) -> io::Result<bool> {
        let is_freed = self.space.free(bytes, &self.receivers, &mut |message| {
            self.leaders.network.warn(message)
        })?;
        self.last_progress = self.now();
        Ok(is_freed)
    }

    /// Deletes the unfinished generation, so that a backup which does not fit leaves no full volume behind.
    fn discard(&mut self) -> io::Result<()> {
        self.receivers.clear();
        self.phase = Phase::Bulk;
        self.disk.remove_dir(PROGRESS)?;
        Pruner::open(self.disk)?.sweep(Paths::default())
    }

    fn save_progress(&mut self) -> io::Result<()> {
        let began = self.now();
        self.receivers
            .iter_mut()
            .try_for_each(Receiver::save_progress)?;
        // The timeout is for the cluster, and not for a slow target.
        self.last_progress += self.now() - began;
        Ok(())
    }

    fn commit(&mut self, offer: Offer) -> Result<Manifest, Error> {
        let mut files = Vec::new();
        for (receiver, state) in self.receivers.drain(..).zip(&offer.states) {
            let (index, bytes) = receiver.finish()?;
            files.push(ShardFiles::new(state, index, bytes)?);
        }
        let manifest = Manifest::new(self.generation, offer.points, files)?;
        directory::commit(self.disk.as_ref(), &manifest)?;
        Ok(manifest)
    }
}

fn other_history(reason: String) -> Error {
    Error::Rejected(format!(
        "the cluster does not descend from the one in this backup: {reason}. Restore the backup if the cluster has lost data. Choose another directory to back it up as it is"
    ))
}
