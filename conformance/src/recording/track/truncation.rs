//! Truncates the model's logs, so that a state stays small however long the recording is. Model offsets have eight bits.

use std::collections::HashSet;

use fencepost_spec::actors::partition::{Record, RecordKind};
use fencepost_spec::message::Message;
use fencepost_spec::system::System;
use fencepost_spec::types::{Identity, Offset};

use super::moves::rebase;
use super::{Cause, DATA_PARTITIONS, InternalEventKind, Known, Mismatch, Track, result, unique};

/// A longer log is truncated.
const TRUNCATE_AT: usize = 40;
/// A log that cannot be truncated below this would soon overflow its offsets.
const MAX_RECORDS: usize = 200;

/// What is compared of a marker.
pub(super) type Marker = (RecordKind, Identity);

/// The markers that end a transaction with records in this log, each with the offset of the last such record.
///
/// Other markers decide nothing, and a coordinator that fails over may repeat them any number of times.
pub(super) fn deciding_markers(log: &[Record]) -> impl Iterator<Item = (Marker, Offset)> {
    let mut open: Vec<&Record> = Vec::new();
    log.iter()
        .filter(|it| it.transactional)
        .filter_map(move |record| {
            let is_own = |it: &&Record| it.identity.producer_id == record.identity.producer_id;
            let previous = open.iter().position(is_own).map(|at| open.remove(at));
            match record.kind {
                RecordKind::Marker(_) => Some(((record.kind, record.identity), previous?.offset)),
                RecordKind::Data | RecordKind::Emptied => {
                    open.push(record);
                    None
                }
            }
        })
}

impl Track {
    pub(super) fn trim(&mut self, world: &System) -> Result<(), Mismatch> {
        if self.is_exhaustive {
            self.merge_pasts()?;
        }
        for at in 0..=usize::from(DATA_PARTITIONS) {
            let lengths = self.states.iter().map(|it| it.partitions[at].log.len());
            match lengths.max().unwrap_or(0) {
                ..TRUNCATE_AT => {}
                TRUNCATE_AT..MAX_RECORDS => self.truncate(at),
                MAX_RECORDS.. => return Err(Mismatch::Abandoned(Cause::Unanswered)),
            }
        }
        for state in &mut self.states {
            let slot = &state.coordinators[0].slots[0];
            if slot.pending.is_none() && slot.round > 0 && !state.network.iter().any(has_round) {
                state.coordinators[0].slots[0].round = 0;
            }
            if let Some(group) = state.group.as_mut()
                && !group.ghost_published.is_empty()
            {
                group.ghost_published.clear();
            }
        }
        let states = unique(std::mem::take(&mut self.states));
        self.states = self.moves(world).earliest(states);
        Ok(())
    }

    /// Keeps the states whose markers are the foreseen ones, and only one of those that differ in nothing but their logs. Each
    /// transaction of unknown outcome would otherwise double them. If a later Fetch contradicts the choice, the next replay foresees that.
    fn merge_pasts(&mut self) -> Result<(), Mismatch> {
        let (known, mut seen) = (Known(&self.producer_ids), HashSet::new());
        self.states.retain(|state| {
            let mut matched = 0;
            for (((kind, identity), _), real) in
                deciding_markers(&state.partitions[0].log).zip(&self.foreseen)
            {
                if kind != RecordKind::Marker(result(real.marker == Some(true)))
                    || !known.is(identity, real.producer)
                {
                    return false;
                }
                matched += 1;
            }
            let mut present = state.clone();
            rebase(&mut present, 0, u8::MAX);
            seen.insert((present.digest_without_budgets(), matched))
        });
        match self.states.is_empty() {
            true => Err(Mismatch::Refused("a Fetch shows another marker".to_owned())),
            false => Ok(()),
        }
    }

    /// Keeps the last record, and the transactions whose markers the states disagree on.
    fn truncate(&mut self, at: usize) {
        let is_fetched = at < self.markers.len() && !self.is_crowded(at);
        let dropped = match is_fetched && !self.shown.contains(&InternalEventKind::Partitions) {
            true => self.set_aside_common_markers(at),
            false => usize::MAX,
        };
        for state in &mut self.states {
            let log = &state.partitions[at].log;
            let kept = deciding_markers(log).nth(dropped).map(|(_, offset)| offset);
            if let Some(base) = kept.or(log.last().map(|it| it.offset)) {
                rebase(state, at, base.0);
            }
        }
    }

    /// Returns how many markers all states begin with, and remembers those that no Fetch has shown yet.
    fn set_aside_common_markers(&mut self, at: usize) -> usize {
        let logs = self.states.iter().map(|it| &it.partitions[at].log);
        let lists = logs.map(|log| deciding_markers(log).map(|it| it.0).collect::<Vec<_>>());
        let common = lists.reduce(|mut common, list| {
            common.truncate(common.iter().zip(&list).take_while(|(a, b)| a == b).count());
            common
        });
        let common = common.unwrap_or_default();
        self.unfetched[at].extend(common.iter().skip(self.markers[at]));
        self.markers[at] = self.markers[at].saturating_sub(common.len());
        self.foreseen.drain(..common.len().min(self.foreseen.len()));
        common.len()
    }
}

fn has_round(message: &Message) -> bool {
    matches!(
        message,
        Message::WriteTxnMarkers(_) | Message::WriteTxnMarkersResponse(_)
    )
}
