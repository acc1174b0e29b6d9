//! What a member does as its disk fills. A failed write to the journal would pause it, so it rejects work before that.
//!
//! | free space, after all entries have reached the segments | consequence |
//! |---|---|
//! | under two journal files | The leader rejects Produce, unless it and a majority of the voters have more |
//! | under an eighth of one | A follower accepts only the entries that the quorum needs from it, such as deletions |
//! | only enough for votes | No entry is proposed or accepted |
//! | none, because of another program | The journal continues in its spare file. After that, the member pauses until it has space |

use fencepost_storage::replica::Space;

/// The reserves are this large in any case, unless a journal file is smaller.
const MIN_RESERVE: u64 = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub(crate) struct FreeSpace {
    /// What will be free once all entries of the log are in segments.
    unclaimed: u64,
    available: u64,
    /// What the journal can write in addition.
    preallocated: u64,
    journal_file: u64,
}

impl FreeSpace {
    pub(crate) fn new(space: Space, unapplied: u64, preallocated: impl FnOnce() -> u64) -> Self {
        Self {
            unclaimed: space.available.saturating_sub(space.backlog + unapplied),
            available: space.available,
            // Finding it takes system calls, and it matters only on a full disk.
            preallocated: if space.available < space.journal_file {
                preallocated()
            } else {
                0
            },
            journal_file: space.journal_file,
        }
    }

    /// The bytes that clients may still fill.
    pub(crate) fn spare(self) -> u64 {
        self.unclaimed.saturating_sub(2 * self.journal_file)
    }

    /// Whether entries of this size fit into both the journal and the segments.
    pub(crate) fn can_store(self, bytes: u64) -> bool {
        self.unclaimed >= 2 * bytes + self.min_reserve().max(self.journal_file / 8)
    }

    /// Whether they fit into the journal.
    pub(crate) fn can_log(self, bytes: u64) -> bool {
        self.available.saturating_add(self.preallocated) >= bytes + self.min_reserve() / 4
    }

    /// Whether other files may grow by this much.
    pub(crate) fn can_write(self, bytes: u64) -> bool {
        self.available >= bytes + self.min_reserve() / 2
    }

    fn min_reserve(self) -> u64 {
        MIN_RESERVE.min(self.journal_file)
    }
}

/// The spare bytes of the majority that has the most. `spare` omits the voters that do not replicate now.
pub(crate) fn of_majority(voters: usize, mut spare: Vec<u64>) -> u64 {
    spare.sort_unstable();
    spare
        .into_iter()
        .rev()
        .take(voters / 2 + 1)
        .min()
        .unwrap_or(u64::MAX)
}
