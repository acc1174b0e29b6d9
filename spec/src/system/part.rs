//! An actor's part of the state, with a cached digest. A step changes one or two parts, and the others are neither
//! copied nor rehashed.

use super::tracked::Tracked;
use fencepost_search::Fingerprint;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};

/// The fingerprint of a part. Two words, since a part with a `u128` would be padded to sixteen bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Digest {
    low: u64,
    high: u64,
}

impl Digest {
    /// Not known: the part has changed. No fingerprint is zero.
    const UNKNOWN: Self = Self { low: 0, high: 0 };

    #[inline(never)]
    fn of<T: Hash>(value: &T) -> Self {
        let bits = Fingerprint::of(value).bits();
        Self {
            low: bits as u64,
            high: (bits >> 64) as u64,
        }
    }
}

/// A part of the state. A mutable borrow invalidates its digest until it is sealed.
///
/// [`Clone::clone_from`] treats parts with equal digests as equal, as a search does with states; `==` compares the
/// values.
pub struct Part<T> {
    value: Tracked<T>,
    digest: Digest,
}

impl<T: Hash> Part<T> {
    /// Computes the digest, if it is not known.
    pub fn seal(&mut self) {
        if self.digest == Digest::UNKNOWN {
            self.digest = Digest::of(&self.value);
        }
    }
}

impl<T> Part<T> {
    /// Whether it was accessed since the last call.
    pub(super) fn take_access(&mut self) -> bool {
        self.value.take_access()
    }

    /// A fast check that is false only if the parts are equal. It may be true for equal parts.
    ///
    /// It is no access: between a state and its successor, it says only whether the step has borrowed the part mutably.
    pub(super) fn may_differ(&self, other: &Self) -> bool {
        self.digest == Digest::UNKNOWN || self.digest != other.digest
    }
}

impl<T> From<T> for Part<T> {
    fn from(value: T) -> Self {
        Self {
            value: value.into(),
            digest: Digest::UNKNOWN,
        }
    }
}

impl<T> Deref for Part<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> DerefMut for Part<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.digest = Digest::UNKNOWN;
        &mut self.value
    }
}

impl<T: Clone> Clone for Part<T> {
    fn clone(&self) -> Self {
        Self {
            value: self.value.clone(),
            digest: self.digest,
        }
    }

    fn clone_from(&mut self, source: &Self) {
        source.value.note_access();
        if self.may_differ(source) {
            self.value.clone_from(&source.value);
            self.digest = source.digest;
        }
    }
}

impl<T: PartialEq> PartialEq for Part<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T: Eq> Eq for Part<T> {}

impl<T: PartialOrd> PartialOrd for Part<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.value.partial_cmp(&other.value)
    }
}

impl<T: Ord> Ord for Part<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.value.cmp(&other.value)
    }
}

impl<T: Hash> Hash for Part<T> {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.value.note_access();
        let known = self.digest != Digest::UNKNOWN;
        let digest = if known {
            self.digest
        } else {
            Digest::of(&self.value)
        };
        digest.hash(state);
    }
}

impl<T: fmt::Debug> fmt::Debug for Part<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::hash::DefaultHasher;

    fn hash_of<T: Hash>(value: &T) -> u64 {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        hasher.finish()
    }

    #[test]
    fn sealing_does_not_change_the_hash() {
        let mut part = Part::from(vec![1u8, 2]);
        let unsealed = hash_of(&part);
        part.seal();
        assert_eq!(hash_of(&part), unsealed);
        part.push(3);
        let changed = hash_of(&part);
        assert_ne!(changed, unsealed);
        part.pop();
        assert_eq!(hash_of(&part), unsealed);
    }

    #[test]
    fn clone_from_copies_changes_whether_or_not_either_side_is_sealed() {
        let mut source = Part::from(vec![1u8]);
        source.seal();
        let mut copy = source.clone();
        copy.push(9);
        copy.clone_from(&source);
        assert_eq!(*copy, [1]);
        source.push(2);
        copy.clone_from(&source);
        assert_eq!(*copy, [1, 2]);
        source.seal();
        copy.clone_from(&source);
        assert!(!copy.may_differ(&source));
        assert_eq!(hash_of(&copy), hash_of(&source));
    }
}
