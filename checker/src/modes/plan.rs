//! What the flags of `fencepost check` ask for, and whether they fit together.

use crate::args::{Check, CheckProfile, Mode, Switch};
use crate::exit::Failure;
use fencepost_search::Simulation;
use std::path::PathBuf;

/// Walks of a run where none are asked for.
const WALKS: u64 = 2_000;
/// The same for three faults, of which there are thousands. Those that have not met take several times as many.
const WALKS_OF_THREE: u64 = 25;
/// No walk of a scenario comes near this: budgets and scripts end it long before.
const STEPS: u32 = 10_000;

/// How every run of a command is searched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// In which order, and what is kept.
    pub how: How,
    /// Whether states that differ only in who is who are one.
    pub symmetry: bool,
    /// How many states of a level stay in memory; `None` for all.
    pub spill: Option<usize>,
    /// The budget of the visited set, in bytes.
    pub visited_memory: Option<usize>,
    /// Whether to tell how the faults of a pair meet: where somebody asked for it.
    pub tells: bool,
}

/// In which order states are visited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum How {
    /// Level by level, perhaps with checkpoints.
    Bfs(Option<Store>),
    /// One path at a time.
    Dfs,
    /// At random.
    Simulate(Simulation),
}

/// Where checkpoints are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    /// The folder that has one for each run.
    pub directory: PathBuf,
    /// Whether to go on from what is there.
    pub resume: bool,
}

impl Store {
    /// The checkpoint directory of the run with this name.
    pub fn folder(&self, name: &str) -> PathBuf {
        self.directory.join(name.replace(' ', "-").to_lowercase())
    }
}

impl Plan {
    /// The plan that the flags ask for, for runs with these names.
    ///
    /// # Errors
    /// [`Failure::Usage`] for flags that do not fit together, or a folder to resume from that has no checkpoint of
    /// the runs.
    pub fn of(args: &Check, names: &[String]) -> Result<Self, Failure> {
        fit_together(args)?;
        let how = match args.mode() {
            Mode::Bfs => How::Bfs(store(args)),
            Mode::Dfs => How::Dfs,
            Mode::Simulate => How::Simulate(Simulation {
                seed: args.seed.unwrap_or(0),
                walks: args.walks.unwrap_or(match args.profile {
                    CheckProfile::Triples => WALKS_OF_THREE,
                    CheckProfile::Default | CheckProfile::Nightly | CheckProfile::Pairs => WALKS,
                }),
                steps: STEPS,
            }),
        };
        if let How::Bfs(Some(store)) = &how
            && store.resume
            && !names.iter().any(|name| store.folder(name).is_dir())
        {
            return Err(Failure::Usage(format!(
                "{} has no checkpoint of these runs; expected a directory written by --checkpoint",
                store.directory.display()
            )));
        }
        Ok(Self {
            how,
            symmetry: args.symmetry == Switch::On,
            spill: args.spill,
            visited_memory: args
                .visited_memory
                .map(|bytes| bytes.try_into().unwrap_or(usize::MAX)),
            tells: !args.is_of_all(),
        })
    }

    /// Whether liveness is judged too: on the whole graph, so only where the whole is searched level by level.
    pub fn judges_liveness(&self) -> bool {
        matches!(self.how, How::Bfs(_))
    }
}

fn fit_together(args: &Check) -> Result<(), Failure> {
    let wrong = |flag: &str, needs: Mode| {
        Err(Failure::Usage(format!(
            "{flag} cannot be used with --mode {}; expected --mode {}",
            args.mode().name(),
            needs.name()
        )))
    };
    if args.mode() != Mode::Simulate {
        if args.seed.is_some() {
            return wrong("--seed", Mode::Simulate);
        }
        if args.walks.is_some() {
            return wrong("--walks", Mode::Simulate);
        }
    }
    if args.mode() != Mode::Bfs {
        if args.checkpoint.is_some() {
            return wrong("--checkpoint", Mode::Bfs);
        }
        if args.resume.is_some() {
            return wrong("--resume", Mode::Bfs);
        }
        if args.spill.is_some() {
            return wrong("--spill", Mode::Bfs);
        }
        if args.visited_memory.is_some() {
            return wrong("--visited-memory", Mode::Bfs);
        }
        if args.limits.threads.is_some_and(|threads| threads > 1) {
            return wrong("--threads above 1", Mode::Bfs);
        }
    }
    Ok(())
}

fn store(args: &Check) -> Option<Store> {
    let (directory, resume) = match (&args.checkpoint, &args.resume) {
        (_, Some(directory)) => (directory, true),
        (Some(directory), None) => (directory, false),
        (None, None) => return None,
    };
    Some(Store {
        directory: directory.clone(),
        resume,
    })
}
