//! The commit gate and the journal behind it, which commits one entry when the caller says so.

use std::collections::{BTreeSet, VecDeque};

use fencepost_broker::commit::{CommitGate, Journal};
use fencepost_broker::node::ConnectionId;
use fencepost_storage::{Group, Position, SimDisk, Writer};

struct Proposed<const IS_REPLICATED: bool>(Option<Group>);

impl<const IS_REPLICATED: bool> Journal for Proposed<IS_REPLICATED> {
    const IS_REPLICATED: bool = IS_REPLICATED;

    fn propose(&mut self, group: Group) {
        self.0 = Some(group);
    }
}

type Gate<const IS_REPLICATED: bool> = CommitGate<Proposed<IS_REPLICATED>, ConnectionId, ()>;

enum Backend {
    Local {
        gate: Gate<false>,
        writer: Box<Writer>,
        disk: SimDisk,
        /// The position of each written entry, and the number of disk operations so far.
        writes: Vec<(Position, u64)>,
    },
    Replicated {
        gate: Gate<true>,
        position: Position,
        /// The entries that other replicas have not received yet.
        committed: Vec<Group>,
    },
}

/// The entries up to a response, or the rest of a step's. A real quorum round may take several of these at once, but the model
/// can commit any prefix.
struct Round {
    /// One group for each entry.
    entries: VecDeque<Group>,
    /// A response that has not reached the gate, because that would add it to an earlier round.
    deferred: Option<ConnectionId>,
}

pub(super) struct Log {
    backend: Backend,
    rounds: VecDeque<Round>,
    /// The connections whose response has passed the gate.
    pub released: BTreeSet<ConnectionId>,
}

impl Log {
    pub(super) fn local(writer: Writer, disk: SimDisk, recovered: Position) -> Self {
        Self::new(Backend::Local {
            gate: CommitGate::new(Proposed(None), recovered),
            writer: Box::new(writer),
            disk,
            writes: Vec::new(),
        })
    }

    pub(super) fn replicated(position: Position) -> Self {
        Self::new(Backend::Replicated {
            gate: CommitGate::new(Proposed(None), position),
            position,
            committed: Vec::new(),
        })
    }

    fn new(backend: Backend) -> Self {
        Self {
            backend,
            rounds: VecDeque::new(),
            released: BTreeSet::new(),
        }
    }

    /// Adds a step's entries, and its response with the position that it depends on.
    pub(super) fn push(&mut self, entries: Vec<Group>, response: Option<(ConnectionId, Position)>) {
        let deferred = response.and_then(|(connection, after)| {
            let released = match &mut self.backend {
                Backend::Local { gate, .. } => gate.submit(connection, after, ()),
                Backend::Replicated { .. } if !self.rounds.is_empty() => return Some(connection),
                Backend::Replicated { gate, .. } => gate.submit(connection, after, ()),
            };
            self.released.extend(released.map(|it| it.0));
            None
        });
        let is_awaited = |it: &Group| response.is_some_and(|(_, after)| it.last() <= after);
        let (awaited, rest) = entries.into_iter().partition(is_awaited);
        for (entries, deferred) in [(awaited, deferred), (rest, None)] {
            let round = Round { entries, deferred };
            if !round.entries.is_empty() || round.deferred.is_some() {
                self.rounds.push_back(round);
            }
        }
    }

    /// The position of the oldest uncommitted entry.
    pub(super) fn next(&self) -> Option<Position> {
        Some(self.rounds.front()?.entries.front()?.last())
    }

    /// Commits the entries up to this position. On a single node that is a write, and an fsync if the settings require it.
    pub(super) fn commit_through(&mut self, last: Position) -> std::io::Result<()> {
        while self.next().is_some_and(|it| it <= last) {
            let round = &mut self.rounds[0].entries;
            let (entry, ends_round) = (round.pop_front(), round.is_empty());
            let released = match &mut self.backend {
                Backend::Local {
                    gate,
                    writer,
                    disk,
                    writes,
                } => {
                    gate.propose(|| entry);
                    let written = writer.write(gate.journal().0.take().as_slice())?;
                    writes.push((written, disk.operations()));
                    gate.commit(written)
                }
                Backend::Replicated { committed, .. } if !ends_round => {
                    committed.extend(entry);
                    Vec::new()
                }
                Backend::Replicated {
                    gate,
                    position,
                    committed,
                } => {
                    gate.propose(|| entry);
                    committed.extend(gate.journal().0.take().inspect(|it| *position = it.last()));
                    gate.commit(*position)
                }
            };
            self.released.extend(released.into_iter().map(|it| it.0));
            if ends_round {
                self.rounds.pop_front();
                self.begin_round();
            }
        }
        Ok(())
    }

    fn begin_round(&mut self) {
        while let Backend::Replicated { gate, position, .. } = &mut self.backend
            && let Some(round) = self.rounds.front_mut()
        {
            let deferred = round.deferred.take();
            let released = deferred.and_then(|it| gate.submit(it, *position, ()));
            self.released.extend(released.map(|it| it.0));
            if !round.entries.is_empty() {
                return;
            }
            self.rounds.pop_front();
            self.round_without_entries();
        }
    }

    /// Completes a quorum round for the responses that appended nothing, unless entries are in flight.
    pub(super) fn confirm(&mut self) {
        if self.rounds.is_empty() {
            self.round_without_entries();
        }
    }

    fn round_without_entries(&mut self) {
        if let Backend::Replicated { gate, position, .. } = &mut self.backend {
            gate.propose(|| None);
            let released = gate.commit(*position);
            self.released.extend(released.into_iter().map(|it| it.0));
        }
    }

    /// Removes the uncommitted entries, and returns those up to this position.
    pub(super) fn take_uncommitted(&mut self, last: Position) -> Vec<Group> {
        let entries = self.rounds.drain(..).flat_map(|it| it.entries);
        entries.filter(|it| it.last() <= last).collect()
    }

    /// The entries committed since the last call, for the other replicas.
    pub(super) fn take_committed(&mut self) -> Vec<Group> {
        match &mut self.backend {
            Backend::Local { .. } => Vec::new(),
            Backend::Replicated { committed, .. } => std::mem::take(committed),
        }
    }

    /// Kills the process once the entries up to this position are in the page cache, before any fsync of them.
    pub(super) fn kill(&mut self, written: Position) {
        let entries = self.take_uncommitted(written);
        if let Backend::Local { writer, disk, .. } = &mut self.backend {
            // The first operation writes the frame, and the process dies in the second.
            disk.cut_power_at(disk.operations() + 2);
            let _interrupted = writer.write(&entries);
            disk.kill_instead();
        }
    }

    /// Cuts the power. Of what no fsync covers, the entries up to `written_back` survive.
    pub(super) fn cut_power(&self, written_back: Position) {
        if let Backend::Local { disk, writes, .. } = &self.backend {
            let last = writes
                .iter()
                .rfind(|(position, _)| *position <= written_back);
            disk.lose_power_after_write_back(last.map_or(0, |(_, operation)| *operation));
        }
    }
}
