//! The uniform assignor: as balanced as subscriptions allow, and sticky.

use std::collections::{BTreeMap, BTreeSet};

use super::Candidate;
use crate::records::consumer_group::{TopicId, TopicPartitions};

/// Topics with the same subscribers, and those members ordered by load.
struct Audience {
    topics: Vec<TopicId>,
    by_load: BTreeSet<(usize, usize)>,
}

struct Shares<'a> {
    members: &'a [Candidate],
    targets: Vec<TopicPartitions>,
    loads: Vec<usize>,
    audiences: Vec<Audience>,
    /// The audience of each topic.
    audience_of: BTreeMap<TopicId, usize>,
    /// The audiences that each member is in.
    seats: Vec<Vec<usize>>,
}

/// The target assignment of each member, in member order.
pub(in super::super) fn assign(
    members: &[Candidate],
    partitions: &BTreeMap<TopicId, i32>,
) -> Vec<TopicPartitions> {
    let mut shares = Shares::new(members, partitions);
    let mut free = shares.keep(partitions);
    // Topics with the fewest subscribers go first, because they have the fewest options.
    free.sort_by_key(|(topic, partition)| {
        let audience = &shares.audiences[shares.audience_of[topic]];
        (audience.by_load.len(), *topic, *partition)
    });
    for (topic, partition) in free {
        if let Some(to) = shares.least_loaded(&topic) {
            shares.give(to, topic, partition);
        }
    }
    while shares.even_out() {}
    shares.targets
}

impl<'a> Shares<'a> {
    fn new(members: &'a [Candidate], partitions: &BTreeMap<TopicId, i32>) -> Self {
        let mut by_readers: BTreeMap<Vec<usize>, Vec<TopicId>> = BTreeMap::new();
        for topic in partitions.keys() {
            let readers = (0..members.len()).filter(|at| members[*at].topics.contains(topic));
            by_readers
                .entry(readers.collect())
                .or_default()
                .push(*topic);
        }
        let mut shares = Self {
            members,
            targets: vec![TopicPartitions::new(); members.len()],
            loads: vec![0; members.len()],
            audiences: Vec::new(),
            audience_of: BTreeMap::new(),
            seats: vec![Vec::new(); members.len()],
        };
        for (readers, topics) in by_readers {
            let seat = shares.audiences.len();
            for topic in &topics {
                shares.audience_of.insert(*topic, seat);
            }
            for reader in &readers {
                shares.seats[*reader].push(seat);
            }
            shares.audiences.push(Audience {
                topics,
                by_load: readers.into_iter().map(|reader| (0, reader)).collect(),
            });
        }
        shares
    }

    /// Members keep their partitions that still exist and are subscribed. Returns the unassigned ones.
    fn keep(&mut self, partitions: &BTreeMap<TopicId, i32>) -> Vec<(TopicId, i32)> {
        let all = partitions.iter();
        let mut free: BTreeSet<(TopicId, i32)> = all
            .flat_map(|(topic, count)| (0..*count).map(|partition| (*topic, partition)))
            .collect();
        for (at, member) in self.members.iter().enumerate() {
            for (topic, had) in &member.target {
                if !member.topics.contains(topic) {
                    continue;
                }
                for partition in had {
                    if free.remove(&(*topic, *partition)) {
                        self.give(at, *topic, *partition);
                    }
                }
            }
        }
        free.into_iter().collect()
    }

    fn least_loaded(&self, topic: &TopicId) -> Option<usize> {
        let audience = &self.audiences[*self.audience_of.get(topic)?];
        audience.by_load.first().map(|(_, reader)| *reader)
    }

    fn give(&mut self, to: usize, topic: TopicId, partition: i32) {
        let of_topic = self.targets[to].entry(topic).or_default();
        of_topic.insert(partition);
        self.set_load(to, self.loads[to] + 1);
    }

    fn take(&mut self, from: usize, topic: TopicId) -> Option<i32> {
        let of_topic = self.targets[from].get_mut(&topic)?;
        let partition = of_topic.pop_last()?;
        if of_topic.is_empty() {
            self.targets[from].remove(&topic);
        }
        self.set_load(from, self.loads[from] - 1);
        Some(partition)
    }

    fn set_load(&mut self, of: usize, load: usize) {
        for seat in &self.seats[of] {
            let by_load = &mut self.audiences[*seat].by_load;
            by_load.remove(&(self.loads[of], of));
            by_load.insert((load, of));
        }
        self.loads[of] = load;
    }

    /// Moves partitions to members that have at least two fewer, and returns whether any moved. Each move reduces the
    /// imbalance, so repetition terminates.
    fn even_out(&mut self) -> bool {
        let mut has_moved = false;
        for seat in 0..self.audiences.len() {
            for topic in self.audiences[seat].topics.clone() {
                has_moved |= self.even_out_topic(seat, topic);
            }
        }
        has_moved
    }

    fn even_out_topic(&mut self, seat: usize, topic: TopicId) -> bool {
        let mut has_moved = false;
        loop {
            let by_load = &self.audiences[seat].by_load;
            let Some((least, to)) = by_load.first().copied() else {
                return has_moved;
            };
            let has_topic = |at: usize| self.targets[at].contains_key(&topic);
            let busy = by_load.iter().rev();
            let mut busy = busy.take_while(|(load, _)| *load >= least + 2);
            let Some((_, from)) = busy.find(|(_, at)| has_topic(*at)).copied() else {
                return has_moved;
            };
            if let Some(partition) = self.take(from, topic) {
                self.give(to, topic, partition);
                has_moved = true;
            }
        }
    }
}
