//! The catalogue of faults that change the broker's state.

use std::time::Duration;

use fencepost::error_code::ErrorCode;

use crate::state::hooks::Rights;

/// A fault to inject into a broker that keeps its data in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultCommand {
    /// Appends to the transaction log do not complete until [`Self::LetGo`].
    HoldLog,
    /// Markers are not sent until [`Self::LetGo`].
    HoldMarkers,
    /// Releases everything that was withheld.
    LetGo,
    /// The next append to a user topic or to `__consumer_offsets` fails.
    FailWrite,
    /// Sets the permissions of all clients.
    Grant(Rights),
    /// After this many appends to the transaction log, one fails with this error.
    FailLog(u32, ErrorCode),
    /// The transaction log is full after this many appends, until [`Self::LetGo`].
    FillLog(u32),
    /// Sets how the controller responds to requests for producer IDs.
    ProducerIds(Blocks),
    /// Restarts with a record of an unknown version in each partition of the transaction log.
    ForeignRecords,
    /// Restarts with every transactional ID at this producer epoch.
    RaiseEpochs(i16),
    /// A follower of each partition becomes leader, and the coordinators reload their logs.
    FailOver,
    /// Reopens the user partitions with corrupt producer snapshots, so that they replay their logs.
    ReadDamaged,
    /// An unclean election in which each user partition loses this many batches.
    Lose(usize),
    /// Stops the wall clock. Only [`Self::Pass`] advances it.
    StopClock,
    /// Repeats the last election, and delivers messages that were meant for the followers before it.
    ElectAgain,
    /// Delivers a resignation for the previous coordinator epoch.
    ResignLate,
    /// The transaction coordinator resigns.
    Resign,
    /// The transaction coordinator resigns from one partition of its log.
    ResignOne(i32),
    /// The transaction coordinator is elected again and keeps loading until [`Self::LetGo`].
    Unload,
    /// Completes the load of the previous coordinator epoch.
    LoadLate,
    /// Restarts with this value of `transaction.two.phase.commit.enable`.
    TwoPhase(bool),
    /// Advances the wall clock and runs every periodic task.
    Pass(Duration),
    /// Sets the wall clock back, at most by what [`Self::Pass`] has added.
    SetBack(Duration),
    /// Rebuilds every state machine from what a disk would hold.
    Restart {
        /// A clean shutdown also leaves producer snapshots and transaction indexes; a crash leaves only the logs.
        gently: bool,
    },
}

impl FaultCommand {
    /// Whether it rewrites logs or epochs without the journal, which would corrupt a data directory.
    pub(crate) fn bypasses_journal(self) -> bool {
        match self {
            Self::ForeignRecords
            | Self::RaiseEpochs(_)
            | Self::FailOver
            | Self::ReadDamaged
            | Self::Lose(_)
            | Self::Unload
            | Self::TwoPhase(_)
            | Self::Restart { .. } => true,
            Self::HoldLog
            | Self::HoldMarkers
            | Self::LetGo
            | Self::FailWrite
            | Self::Grant(_)
            | Self::FailLog(..)
            | Self::FillLog(_)
            | Self::ProducerIds(_)
            | Self::StopClock
            | Self::ElectAgain
            | Self::ResignLate
            | Self::Resign
            | Self::ResignOne(_)
            | Self::LoadLate
            | Self::Pass(_)
            | Self::SetBack(_) => false,
        }
    }
}

/// How the controller responds to a request for a block of producer IDs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Blocks {
    /// With the next block.
    #[default]
    Next,
    /// With an error.
    Refused,
    /// With the next block, after [`FaultCommand::LetGo`].
    Late,
    /// Once with the previous block.
    GivenBefore,
    /// Once with an empty block.
    Empty,
    /// Once with a block that overflows the largest producer ID.
    PastTheEnd,
}
