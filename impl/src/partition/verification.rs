//! Verification guards: the tokens that tie a coordinator's response to the transaction it was about.
//!
//! KIP-890 part 1. A partition verifies a transaction with its coordinator before appending the first batch. The
//! transaction may end in between (KAFKA-14884), so verification starts under a guard, a marker clears the guard, and the
//! append checks it.

use im::OrdMap;

use crate::types::{ProducerEpoch, ProducerId, Sequence, Timestamp};

/// A token that is unique among a producer's verifications.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerificationGuard {
    producer_id: ProducerId,
    number: u64,
}

/// The verification state of one producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VerificationEntry {
    /// The guard shared by verifications since the last append.
    pub guard: VerificationGuard,
    /// The lowest sequence awaiting verification at this epoch, which no later one may overtake (KAFKA-14920). `None` for
    /// records without sequences.
    pub lowest_sequence: Option<Sequence>,
    /// The highest epoch submitted for verification.
    pub epoch: ProducerEpoch,
    /// Whether the first request used TV2, in which a new epoch starts at sequence 0.
    pub supports_epoch_bump: bool,
    /// The creation time, for expiry.
    pub since: Timestamp,
}

/// A verification request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VerificationRequest {
    pub(crate) producer_id: ProducerId,
    pub(crate) epoch: ProducerEpoch,
    pub(crate) sequence: Option<Sequence>,
    pub(crate) supports_epoch_bump: bool,
}

/// The verification state of one partition, by producer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Verifications {
    entries: OrdMap<ProducerId, VerificationEntry>,
    /// The number of pending requests that hold each guard. A cleared guard is not reused while one does.
    held: OrdMap<VerificationGuard, usize>,
}

impl Verifications {
    /// The entry of one producer.
    #[must_use]
    pub fn get(&self, producer_id: ProducerId) -> Option<&VerificationEntry> {
        self.entries.get(&producer_id)
    }

    /// Every entry, by producer.
    pub fn iter(&self) -> impl Iterator<Item = (ProducerId, &VerificationEntry)> {
        self.entries.iter().map(|(id, entry)| (*id, entry))
    }

    /// Starts or joins the producer's verification. The guard must be returned through [`Self::release`].
    pub(crate) fn hold(
        &mut self,
        verification: VerificationRequest,
        now: Timestamp,
    ) -> VerificationGuard {
        let entry = match self.entries.get(&verification.producer_id) {
            Some(entry) => joined(*entry, verification),
            None => VerificationEntry {
                guard: self.unused_guard(verification.producer_id),
                lowest_sequence: verification.sequence,
                epoch: verification.epoch,
                supports_epoch_bump: verification.supports_epoch_bump,
                since: now,
            },
        };
        self.entries.insert(verification.producer_id, entry);
        let holders = self.held.get(&entry.guard).copied().unwrap_or(0) + 1;
        self.held.insert(entry.guard, holders);
        entry.guard
    }

    /// Gives the producer's entry the version of a request with a higher epoch.
    pub(crate) fn update_version(&mut self, verification: VerificationRequest) {
        if let Some(entry) = self.entries.get_mut(&verification.producer_id)
            && entry.epoch < verification.epoch
        {
            entry.supports_epoch_bump = verification.supports_epoch_bump;
        }
    }

    /// Releases the guard of a completed or abandoned request.
    pub(crate) fn release(&mut self, guard: VerificationGuard) {
        match self.held.get(&guard) {
            Some(holders) if *holders > 1 => {
                let rest = holders - 1;
                self.held.insert(guard, rest);
            }
            Some(_) | None => {
                self.held.remove(&guard);
            }
        }
    }

    /// Whether the guard is still the producer's own.
    #[must_use]
    pub fn holds(&self, producer_id: ProducerId, guard: Option<VerificationGuard>) -> bool {
        guard.is_some() && self.get(producer_id).map(|entry| entry.guard) == guard
    }

    /// Invalidates earlier verifications after a transactional append.
    pub(crate) fn wipe(&mut self, producer_id: ProducerId) {
        self.entries.remove(&producer_id);
    }

    /// Invalidates earlier verifications after a marker. In TV2, one at the marker's own epoch belongs to the next
    /// transaction and stays (KAFKA-18654).
    pub(crate) fn wipe_by_marker(&mut self, producer_id: ProducerId, epoch: ProducerEpoch) {
        let is_next = |entry: &VerificationEntry| entry.supports_epoch_bump && entry.epoch == epoch;
        if !self.get(producer_id).is_some_and(is_next) {
            self.wipe(producer_id);
        }
    }

    /// Invalidates all verifications when leadership ends.
    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Removes expired entries.
    pub(crate) fn expire(&mut self, is_old: impl Fn(&VerificationEntry) -> bool) {
        let old = self.entries.iter().filter(|(_, entry)| is_old(entry));
        let old: Vec<ProducerId> = old.map(|(id, _)| *id).collect();
        for id in old {
            self.entries.remove(&id);
        }
    }

    /// The lowest guard that none of the producer's pending requests holds. A counter would make equivalent states unequal.
    fn unused_guard(&self, producer_id: ProducerId) -> VerificationGuard {
        let mut guard = VerificationGuard {
            producer_id,
            number: 0,
        };
        while self.held.contains_key(&guard) {
            guard.number += 1;
        }
        guard
    }
}

/// Adds a request to an entry. A higher epoch resets the sequence, and the same epoch keeps the lowest. As in Kafka 4.4,
/// the first request determines the version.
fn joined(mut entry: VerificationEntry, verification: VerificationRequest) -> VerificationEntry {
    if verification.epoch > entry.epoch {
        entry.epoch = verification.epoch;
        entry.lowest_sequence = verification.sequence;
    } else if verification.epoch == entry.epoch && verification.sequence < entry.lowest_sequence {
        entry.lowest_sequence = verification.sequence;
    }
    entry
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{VerificationRequest, Verifications};
    use crate::types::{ProducerEpoch, ProducerId, Sequence, Timestamp};

    const NOW: Timestamp = Timestamp::from_millis(0);

    fn verification_request(id: i64, epoch: i16, sequence: i32) -> VerificationRequest {
        VerificationRequest {
            producer_id: ProducerId::new(id),
            epoch: ProducerEpoch::new(epoch),
            sequence: Some(Sequence::new(sequence)),
            supports_epoch_bump: false,
        }
    }

    #[test]
    fn a_cleared_guard_is_not_reused_while_it_is_held() {
        let id = ProducerId::new(1);
        let mut all = Verifications::default();
        let first = all.hold(verification_request(1, 0, 0), NOW);
        assert!(all.holds(id, Some(first)));
        all.wipe(id);
        assert!(!all.holds(id, Some(first)));
        let second = all.hold(verification_request(1, 0, 0), NOW);
        assert_ne!(first, second);
        assert!(!all.holds(id, Some(first)));
        all.release(first);
        all.release(second);
        all.wipe(id);
        assert_eq!(all, Verifications::default());
        assert_eq!(all.hold(verification_request(1, 0, 0), NOW), first);
    }

    #[test]
    fn guards_are_numbered_per_producer() {
        let hold_all = |ids: [i64; 2]| {
            let mut all = Verifications::default();
            let guards = ids.map(|id| (id, all.hold(verification_request(id, 0, 0), NOW)));
            (all, guards.into_iter().collect::<BTreeMap<_, _>>())
        };
        assert_eq!(hold_all([1, 2]), hold_all([2, 1]));
    }

    #[test]
    fn a_missing_guard_never_matches() {
        let mut all = Verifications::default();
        assert!(!all.holds(ProducerId::new(1), None));
        all.hold(verification_request(1, 0, 0), NOW);
        assert!(!all.holds(ProducerId::new(1), None));
    }

    #[test]
    fn the_lowest_sequence_is_kept_and_a_higher_epoch_starts_again() {
        let id = ProducerId::new(1);
        let mut all = Verifications::default();
        let lowest = |all: &Verifications| all.get(id).and_then(|it| it.lowest_sequence);
        let guard = all.hold(verification_request(1, 3, 5), NOW);
        assert_eq!(all.hold(verification_request(1, 3, 2), NOW), guard);
        assert_eq!(lowest(&all), Some(Sequence::new(2)));
        all.hold(verification_request(1, 2, 0), NOW);
        all.hold(verification_request(1, 3, 9), NOW);
        assert_eq!(lowest(&all), Some(Sequence::new(2)));
        all.hold(verification_request(1, 4, 7), NOW);
        assert_eq!(lowest(&all), Some(Sequence::new(7)));
    }

    #[test]
    fn supports_epoch_bump_comes_from_the_first_verification() {
        let mut all = Verifications::default();
        all.hold(verification_request(1, 0, 0), NOW);
        let newer = VerificationRequest {
            supports_epoch_bump: true,
            ..verification_request(1, 1, 0)
        };
        all.hold(newer, NOW);
        let entry = all.get(ProducerId::new(1));
        assert_eq!(entry.map(|it| it.supports_epoch_bump), Some(false));
        assert_eq!(entry.map(|it| it.epoch), Some(ProducerEpoch::new(1)));
    }
}
