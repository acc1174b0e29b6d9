//! The model's two shards, a controller, and the messages between them.
//!
//! The controller is a third shard, so that the metadata of both can lag. Heartbeats arrive at once, and metadata only on request.

use std::collections::VecDeque;
use std::mem::take;

use bytes::Bytes;
use fencepost_broker::cluster::engine_config;
use fencepost_broker::cluster::inspect::{self, Content, Single};
use fencepost_broker::node::NodeConfig;
use fencepost_cluster::Event;

use crate::journal_replay::settings::LogLayout;
use crate::journal_replay::shard::{Members, Shard, TICK};

pub(super) const SHARDS: u16 = 3;
const CONTROLLER: usize = 0;

/// The broker's number for one of the model's shards.
pub(super) fn number(shard: usize) -> usize {
    shard + 1
}

/// Its methods take the model's shard numbers.
pub(super) struct Network {
    shards: Vec<Shard>,
    /// The messages on their way to each of the model's shards.
    pub streams: [Vec<Single>; 2],
    /// The controller's last update for each.
    updates: [Option<Bytes>; 2],
}

impl Network {
    /// Founds the cluster.
    pub(super) fn new(config: &NodeConfig, layout: LogLayout) -> Result<Self, String> {
        let shards =
            (0..SHARDS).map(|it| Shard::new(it, SHARDS, Members::One, config.clone(), layout));
        let mut network = Self {
            shards: shards.collect::<Result<_, _>>()?,
            streams: Default::default(),
            updates: Default::default(),
        };
        network.route()?;
        network.synchronize()?;
        Ok(network)
    }

    pub(super) fn shard(&mut self, shard: usize) -> &mut Shard {
        &mut self.shards[number(shard)]
    }

    pub(super) fn controller(&mut self) -> &mut Shard {
        &mut self.shards[CONTROLLER]
    }

    /// Both shards copy and commit the metadata, and learn that the other serves requests.
    pub(super) fn synchronize(&mut self) -> Result<(), String> {
        self.publish()?;
        // The controller sends the next update only after the response to the previous one.
        while let Some(shard) = self.updates.iter().position(Option::is_some) {
            self.deliver_update(shard)?;
            self.shard(shard).commit()?;
            self.send_heartbeats()?;
        }
        Ok(())
    }

    /// Brings a leader up to date.
    pub(super) fn copy_metadata(&mut self, shard: usize) -> Result<(), String> {
        self.resend_updates()?;
        self.deliver_update(shard)
    }

    /// A leader that is up to date acknowledges that, unless it has done so already.
    pub(super) fn confirm_metadata(&mut self, shard: usize) -> Result<(), String> {
        self.resend_updates()?;
        if self.updates[shard].is_some() {
            self.deliver_update(shard)?;
        }
        self.shard(shard).commit()?;
        self.route()
    }

    /// Earlier updates were lost, so the controller has to time out and send others.
    fn resend_updates(&mut self) -> Result<(), String> {
        self.controller()
            .advance(4 * engine_config(0).unreachable_after());
        self.send_heartbeats()?;
        self.publish()
    }

    pub(super) fn elect(&mut self, shard: usize, is_up_to_date: bool) -> Result<(), String> {
        self.shard(shard).elect(is_up_to_date)?;
        // The model drops these at once. The new leader gets them, and must ignore them.
        let is_dropped = |it: &mut Single| !matches!(it.content, Content::VerifyResponse(_));
        for message in Vec::from_iter(self.streams[shard].extract_if(.., is_dropped)) {
            self.deliver(shard, message)?;
        }
        // A leader loads its transactions before it knows the other shards, so its first tick sends their markers.
        self.shard(shard).advance(TICK);
        self.shard(shard).wake()
    }

    pub(super) fn deliver(&mut self, shard: usize, message: Single) -> Result<(), String> {
        self.transmit(number(1 - shard), number(shard), message.payload)
    }

    /// Responses to a former leader travel in their own packets. This moves them to where the model's single stream has them.
    pub(super) fn interleave(&mut self, shard: usize, are_stale: impl Iterator<Item = bool>) {
        let term = self.shard(shard).term;
        let stream = &mut self.streams[shard];
        let is_stale =
            |it: &Single| matches!(it.content, Content::VerifyResponse(_)) && it.to_term < term;
        let (mut stale, mut rest): (VecDeque<_>, VecDeque<_>) =
            take(stream).into_iter().partition(is_stale);
        stream.extend(are_stale.filter_map(|it| match it {
            true => stale.pop_front(),
            false => rest.pop_front(),
        }));
        stream.extend(stale.into_iter().chain(rest));
    }

    /// Puts what the leaders have sent on the streams, and delivers what the model has no step for.
    pub(super) fn route(&mut self) -> Result<(), String> {
        loop {
            self.controller().commit()?;
            let Some(from) = self.shards.iter().position(|it| !it.sent.is_empty()) else {
                return Ok(());
            };
            for (to, payload) in take(&mut self.shards[from].sent) {
                match inspect::split(payload.clone()).filter(|_| to != CONTROLLER) {
                    Some(messages) => messages
                        .into_iter()
                        .try_for_each(|it| self.enqueue(to - 1, it))?,
                    None => self.transmit(from, to, payload)?,
                }
            }
        }
    }

    fn enqueue(&mut self, shard: usize, message: Single) -> Result<(), String> {
        match message.content {
            Content::UpdateMetadata => self.updates[shard] = Some(message.payload),
            // The model has dropped it at the election, like those in flight.
            Content::Marker(..) if message.to_term < self.shard(shard).term => {
                self.deliver(shard, message)?
            }
            _ => self.streams[shard].push(message),
        }
        Ok(())
    }

    fn publish(&mut self) -> Result<(), String> {
        self.controller().wake()?;
        self.route()
    }

    fn deliver_update(&mut self, shard: usize) -> Result<(), String> {
        let update = self.updates[shard]
            .take()
            .ok_or("the controller has sent no metadata")?;
        self.transmit(CONTROLLER, number(shard), update)
    }

    fn send_heartbeats(&mut self) -> Result<(), String> {
        self.shards.iter_mut().try_for_each(Shard::report_status)?;
        self.route()
    }

    fn transmit(&mut self, from: usize, to: usize, payload: Bytes) -> Result<(), String> {
        let from = self.shards[from].sender();
        self.shards[to].notify(Event::FromShard(from, payload))
    }
}
