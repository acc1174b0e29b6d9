//! The engine, mode and storage of a search, from the flags of `fencepost check`. Validates their combination.

use crate::args::{Check, CheckProfile, Engine, Mode, Switch};
use crate::exit::Failure;
use fencepost_search::Simulation;
use std::path::PathBuf;

/// The default number of walks per run.
const WALKS: u64 = 2_000;
/// The default for fault triples, of which there are thousands. A triple that no walk has injected gets several times as many.
const WALKS_PER_TRIPLE: u64 = 25;
/// The step limit per walk. Budgets and scripts end every walk long before it.
const STEPS: u32 = 10_000;

/// How every run of a command is searched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Method {
    /// The model checker.
    pub engine: Engine,
    /// The search mode.
    pub how: How,
    /// Whether symmetry reduction is enabled.
    pub symmetry: bool,
    /// How many states of a level stay in memory; `None` for all.
    pub spill: Option<usize>,
    /// The budget of the visited set, in bytes.
    pub visited_memory: Option<usize>,
    /// Whether to spend further searches on how a fault pair interacts and on idle actors. Only for named scenarios.
    pub reports_details: bool,
}

/// The order in which states are visited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum How {
    /// Breadth first, optionally with checkpoints.
    Bfs(Option<Store>),
    /// Depth first.
    Dfs,
    /// Random walks.
    Simulate(Simulation),
}

/// The checkpoint settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Store {
    /// The directory that holds one checkpoint per run.
    pub directory: PathBuf,
    /// Whether to resume from existing checkpoints.
    pub resume: bool,
}

impl Store {
    /// The checkpoint directory of the run with this name.
    pub fn folder(&self, name: &str) -> PathBuf {
        self.directory.join(name.replace(' ', "-").to_lowercase())
    }
}

impl Method {
    /// Our engine, breadth first and in memory.
    pub(crate) const IN_MEMORY: Self = Self {
        engine: Engine::Fencepost,
        how: How::Bfs(None),
        symmetry: false,
        spill: None,
        visited_memory: None,
        reports_details: false,
    };

    /// The same, replacing a checkpoint instead of resuming it.
    pub(crate) fn restarted(&self) -> Self {
        let mut method = self.clone();
        if let How::Bfs(Some(store)) = &mut method.how {
            store.resume = false;
        }
        method
    }

    /// Builds the method from the flags, for the runs with these names.
    ///
    /// # Errors
    /// [`Failure::Usage`] for conflicting flags, or if the directory to resume from has no checkpoint of these runs.
    pub fn of(args: &Check, names: &[String]) -> Result<Self, Failure> {
        fit_engine(args)?;
        check_compatible(args)?;
        let directory = args.resume.clone().or(args.checkpoint.clone());
        let resume = args.resume.is_some();
        let how = match args.mode() {
            Mode::Bfs => How::Bfs(directory.map(|directory| Store { directory, resume })),
            Mode::Dfs => How::Dfs,
            Mode::Simulate => How::Simulate(Simulation {
                seed: args.seed.unwrap_or(0),
                walks: args.walks.unwrap_or(match args.profile {
                    CheckProfile::Triples => WALKS_PER_TRIPLE,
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
                "{} has no checkpoint of these runs; expected a directory written by --checkpoint for the same scenarios and rules",
                store.directory.display()
            )));
        }
        Ok(Self {
            engine: args.engine,
            how,
            symmetry: args.symmetry == Switch::On,
            spill: args.spill,
            visited_memory: args
                .visited_memory
                .map(|bytes| bytes.try_into().unwrap_or(usize::MAX)),
            reports_details: !args.is_of_all(),
        })
    }
}

fn fit_engine(args: &Check) -> Result<(), Failure> {
    let native_only = [
        ("--mode dfs", args.mode == Mode::Dfs),
        ("--mode simulate", args.mode == Mode::Simulate),
        ("--profile triples", args.mode() != args.mode),
        ("--symmetry on", args.symmetry == Switch::On),
        ("--checkpoint", args.checkpoint.is_some()),
        ("--resume", args.resume.is_some()),
        ("--spill", args.spill.is_some()),
        ("--visited-memory", args.visited_memory.is_some()),
        ("--max-memory", args.limits.max_memory.is_some()),
        ("--time-limit", args.limits.time_limit.is_some()),
    ];
    match native_only.iter().find(|(_, is_given)| *is_given) {
        Some((flag, _)) if args.engine == Engine::Stateright => Err(Failure::Usage(format!(
            "{flag} cannot be used with --engine stateright; expected --engine fencepost"
        ))),
        _ => Ok(()),
    }
}

fn check_compatible(args: &Check) -> Result<(), Failure> {
    let is_parallel = args.limits.threads.is_some_and(|threads| threads > 1);
    let flags = [
        ("--seed", args.seed.is_some(), Mode::Simulate),
        ("--walks", args.walks.is_some(), Mode::Simulate),
        ("--checkpoint", args.checkpoint.is_some(), Mode::Bfs),
        ("--resume", args.resume.is_some(), Mode::Bfs),
        ("--spill", args.spill.is_some(), Mode::Bfs),
        ("--visited-memory", args.visited_memory.is_some(), Mode::Bfs),
        ("--threads above 1", is_parallel, Mode::Bfs),
    ];
    for (flag, is_given, needed) in flags {
        if is_given && args.mode() != needed {
            let (mode, needed) = (args.mode().name(), needed.name());
            return Err(Failure::Usage(format!(
                "{flag} cannot be used with --mode {mode}; expected --mode {needed}"
            )));
        }
    }
    Ok(())
}
