//! A value that notes when it is accessed. The cached search uses that to learn what a step or an invariant depends on.

use crate::protocol::types::List;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// Behaves as its value. Every access goes through [`Deref`] or [`DerefMut`], which set a flag.
#[derive(Default)]
pub struct Tracked<T> {
    value: T,
    is_accessed: AtomicBool,
}

impl<T> Tracked<T> {
    /// Counts as an access.
    #[inline]
    pub(super) fn note_access(&self) {
        // Threads share stored components, and a write would take the cache line from the others.
        if !self.is_accessed.load(Relaxed) {
            self.is_accessed.store(true, Relaxed);
        }
    }

    /// Whether it was accessed since the last call.
    pub(super) fn take_access(&mut self) -> bool {
        std::mem::take(self.is_accessed.get_mut())
    }

    /// For a change whose effect does not depend on the value.
    #[inline]
    pub(super) fn untracked(&mut self) -> &mut T {
        &mut self.value
    }
}

impl<T> From<T> for Tracked<T> {
    fn from(value: T) -> Self {
        Self {
            value,
            is_accessed: AtomicBool::new(false),
        }
    }
}

impl<T> Deref for Tracked<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        self.note_access();
        &self.value
    }
}

impl<T> DerefMut for Tracked<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        *self.is_accessed.get_mut() = true;
        &mut self.value
    }
}

impl<'a, T, const N: usize> IntoIterator for &'a Tracked<List<T, N>> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<T: Clone> Clone for Tracked<T> {
    fn clone(&self) -> Self {
        Self::from(T::clone(self))
    }

    fn clone_from(&mut self, source: &Self) {
        T::clone_from(self, source);
    }
}

impl<T: PartialEq> PartialEq for Tracked<T> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<T: Eq> Eq for Tracked<T> {}

impl<T: PartialOrd> PartialOrd for Tracked<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        T::partial_cmp(self, other)
    }
}

impl<T: Ord> Ord for Tracked<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        T::cmp(self, other)
    }
}

impl<T: Hash> Hash for Tracked<T> {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        T::hash(self, state);
    }
}

impl<T: fmt::Debug> fmt::Debug for Tracked<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}
