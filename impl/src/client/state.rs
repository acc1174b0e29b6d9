//! The states of a transactional producer, and their valid transitions.

/// The producer's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum State {
    /// It has no producer ID yet.
    Uninitialized,
    /// It waits for a producer ID, or for a higher epoch.
    Initializing,
    /// It may begin a transaction.
    Ready,
    /// A transaction is open.
    InTransaction,
    /// The application has requested a commit.
    CommittingTransaction,
    /// The application has requested an abort.
    AbortingTransaction,
    /// The transaction cannot be committed any more, only aborted.
    AbortableError,
    /// The producer must be closed.
    FatalError,
}

impl State {
    /// Every state.
    pub const ALL: [Self; 8] = [
        Self::Uninitialized,
        Self::Initializing,
        Self::Ready,
        Self::InTransaction,
        Self::CommittingTransaction,
        Self::AbortingTransaction,
        Self::AbortableError,
        Self::FatalError,
    ];

    /// Whether the transition is valid. FatalError is reachable from any state, and final.
    #[must_use]
    pub const fn may_become(self, next: Self) -> bool {
        match next {
            // InitProducerId was denied; the application may retry once it is authorized.
            Self::Uninitialized => matches!(self, Self::AbortableError),
            // An epoch bump follows a TV1 abort, or any EndTxn during the upgrade to TV2.
            Self::Initializing => matches!(
                self,
                Self::Uninitialized | Self::CommittingTransaction | Self::AbortingTransaction
            ),
            Self::Ready => matches!(
                self,
                Self::Initializing | Self::CommittingTransaction | Self::AbortingTransaction
            ),
            Self::InTransaction => matches!(self, Self::Ready),
            Self::CommittingTransaction => matches!(self, Self::InTransaction),
            Self::AbortingTransaction => {
                matches!(self, Self::InTransaction | Self::AbortableError)
            }
            Self::AbortableError => matches!(
                self,
                Self::InTransaction
                    | Self::CommittingTransaction
                    | Self::AbortableError
                    | Self::Initializing
            ),
            Self::FatalError => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::State;

    #[test]
    fn state_transition_table() {
        // Rows: from. Columns: to, in the order of `State::ALL`.
        let table = [
            "Uninitialized          . x . . . . . x",
            "Initializing           . . x . . . x x",
            "Ready                  . . . x . . . x",
            "InTransaction          . . . . x x x x",
            "CommittingTransaction  . x x . . . x x",
            "AbortingTransaction    . x x . . . . x",
            "AbortableError         x . . . . x x x",
            "FatalError             . . . . . . . x",
        ];
        for (from, row) in State::ALL.into_iter().zip(table) {
            let cells = State::ALL.map(|to| if from.may_become(to) { "x" } else { "." });
            let printed = format!("{:<22} {}", format!("{from:?}"), cells.join(" "));
            assert_eq!(printed, row);
        }
    }
}
