//! Numbers for values, shared by all threads.

use foldhash::HashMap;
use std::hash::Hash;
use std::ops::Index;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

/// The number of a value. It depends on the order in which threads meet the values, so it differs between runs.
pub(super) type Id = u32;

/// Gives equal values the same number.
pub(super) struct Interner<T> {
    table: Mutex<Table<T>>,
    /// The number of values, which a thread can read without the lock.
    len: AtomicUsize,
}

struct Table<T> {
    ids: HashMap<T, Id>,
    values: Vec<T>,
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Self {
            table: Mutex::new(Table {
                ids: HashMap::default(),
                values: Vec::new(),
            }),
            len: AtomicUsize::new(0),
        }
    }
}

impl<T> Interner<T> {
    fn lock(&self) -> MutexGuard<'_, Table<T>> {
        self.table.lock().expect("no thread panics with this lock")
    }
}

/// One thread's copy of an [`Interner`]'s values, which it reads without a lock.
pub(super) struct Values<T> {
    shared: Arc<Interner<T>>,
    known: Vec<T>,
}

impl<T: Clone + Hash + Eq> Values<T> {
    pub(super) fn new(shared: &Arc<Interner<T>>) -> Self {
        Self {
            shared: Arc::clone(shared),
            known: Vec::new(),
        }
    }

    pub(super) fn id(&mut self, value: T) -> Id {
        let mut table = self.shared.lock();
        let Table { ids, values } = &mut *table;
        let id = *ids.entry(value).or_insert_with_key(|value| {
            values.push(value.clone());
            self.shared.len.store(values.len(), Ordering::Release);
            Id::try_from(values.len() - 1).expect("memory runs out first")
        });
        self.known.extend_from_slice(&values[self.known.len()..]);
        id
    }

    /// How many are readable.
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.known.len()
    }

    /// Makes the values readable that other threads have added.
    #[inline]
    pub(super) fn refresh(&mut self) {
        if self.shared.len.load(Ordering::Acquire) > self.known.len() {
            self.copy_new_values();
        }
    }

    #[cold]
    fn copy_new_values(&mut self) {
        let table = self.shared.lock();
        self.known
            .extend_from_slice(&table.values[self.known.len()..]);
    }
}

impl<T> Index<Id> for Values<T> {
    type Output = T;

    #[inline]
    fn index(&self, id: Id) -> &T {
        &self.known[id as usize]
    }
}
