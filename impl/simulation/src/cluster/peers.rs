//! The network between the nodes. Unlike TCP it also reorders and duplicates, as reconnections and retries can.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{Lane, message_kind};
use fencepost_storage::Random;

use crate::broker::soon;
use crate::swarm::pick;

pub(super) fn address(node: i32) -> String {
    format!("node:{node}")
}

pub(super) fn node_at(address: &str) -> i32 {
    let port = address.strip_prefix("node:").and_then(|it| it.parse().ok());
    port.unwrap_or_else(|| panic!("a message for the unknown address {address}"))
}

#[derive(Default)]
pub(super) struct Peers {
    /// Until when each directed link drops everything.
    blocked: BTreeMap<(i32, i32), Duration>,
    pub lossy_until: Duration,
    /// As `lossy_until`, between shards only.
    pub shards_lossy_until: Duration,
    /// Until when bulk messages from other shards to each node are delayed.
    pub lagging_until: BTreeMap<i32, Duration>,
    /// Until when some kinds of message are lost or repeated, and the seed that selects them.
    pub unreliable_kinds: (Duration, u64),
    slow: Slow,
}

#[derive(Default)]
struct Slow {
    until: Duration,
    delay: Duration,
    time_per_byte: Duration,
    /// When each connection has transmitted its queue.
    busy_until: BTreeMap<((i32, i32), Lane), Duration>,
}

impl Peers {
    pub(super) fn block(
        &mut self,
        nodes: i32,
        until: Duration,
        mut is_blocked: impl FnMut(i32, i32) -> bool,
    ) {
        for link in
            itertools::iproduct!(1..=nodes, 1..=nodes).filter(|(from, to)| is_blocked(*from, *to))
        {
            let end = self.blocked.entry(link).or_default();
            *end = until.max(*end);
        }
    }

    pub(super) fn slow_down(&mut self, until: Duration, delay: Duration, bytes_per_second: u32) {
        self.slow.until = until;
        self.slow.delay = delay;
        self.slow.time_per_byte = Duration::from_secs(1) / bytes_per_second;
    }

    /// Random loss rarely hits a rare message, and mostly stops the exchange before it is sent. This leaves the other kinds alone.
    fn is_unreliable(&self, message: &Bytes, now: Duration) -> bool {
        let (until, seed) = self.unreliable_kinds;
        let is_selected = |kind| Random::new(seed ^ u64::from(u16::from_be_bytes(kind))).chance(25);
        now < until && message_kind(message.clone()).is_some_and(is_selected)
    }

    /// The arrival time of each copy of a message.
    pub(super) fn arrivals(
        &mut self,
        link: (i32, i32),
        lane: Lane,
        message: &Bytes,
        now: Duration,
        random: &mut Random,
    ) -> Vec<Duration> {
        if self.blocked.get(&link).is_some_and(|until| now < *until) {
            return Vec::new();
        }
        if let Some(until) = self
            .lagging_until
            .get(&link.1)
            .filter(|it| lane == Lane::ShardBulk && now < **it)
        {
            return vec![*until + soon(random, 100_000)];
        }
        if now < self.shards_lossy_until && matches!(lane, Lane::Shard | Lane::ShardBulk) {
            // A loss stalls a transaction for a timeout, and late copies matter only while transactions run.
            let longest_micros: &[u64] = match random.below(20) {
                0 => &[],
                1 => &[2_000_000],
                2..5 => &[30_000],
                5..10 => &[1000, 300_000],
                10..14 => &[1000, 3_000_000],
                _ => &[1000],
            };
            return longest_micros
                .iter()
                .map(|it| now + soon(random, *it))
                .collect();
        }
        if self.is_unreliable(message, now) {
            let longest_micros = pick(random, &[&[][..], &[], &[1000], &[1000, 300_000]]);
            return Vec::from_iter(longest_micros.iter().map(|it| now + soon(random, *it)));
        }
        if now < self.slow.until {
            let busy_until = self.slow.busy_until.entry((link, lane)).or_default();
            *busy_until = (now.max(*busy_until) + self.slow.time_per_byte * message.len() as u32)
                .min(self.slow.until);
            return vec![*busy_until + self.slow.delay + Duration::from_micros(1)];
        }
        let longest_micros: &[u64] = match (now < self.lossy_until).then(|| random.below(10)) {
            Some(0 | 1) => &[],
            Some(2) => &[300_000],
            Some(3) => &[1000, 20_000],
            Some(4) => &[1000, 3_000_000],
            Some(_) | None => &[1000],
        };
        longest_micros
            .iter()
            .map(|it| now + soon(random, *it))
            .collect()
    }
}
