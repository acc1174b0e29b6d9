//! The journal model and a single node, side by side on one path.

use std::sync::Arc;

use fencepost_spec_models::journal::{Action, Fsync, Node, State};
use fencepost_storage::{self as storage, Background, Options, Position, SimDisk, Storage};

use super::broker::{Broker, START, text};
use super::path::{Path, Replayer, Step, config};
use super::settings::LogLayout;

pub(super) struct SingleNodePath<'a> {
    model: &'a Node,
    path: Path<'a>,
    disk: SimDisk,
    /// It holds the directory's lock, so a crash drops it.
    background: Option<Background>,
    layout: LogLayout,
    steps: u64,
    seed: u64,
}

impl<'a> SingleNodePath<'a> {
    pub(super) fn new(model: &'a Node, seed: u64) -> Result<Self, String> {
        let disk = SimDisk::new(seed);
        let layout = LogLayout::of(seed);
        let config = config(model, layout, seed);
        let (broker, background) = Broker::start(&disk, options(model, layout), config, START)?;
        Ok(Self {
            path: Path::new(model, broker)?,
            model,
            disk,
            background: Some(background),
            layout,
            steps: 0,
            seed,
        })
    }

    fn restart(&mut self, step: Step<'_, State>) -> Result<(), String> {
        self.seed += 1;
        self.background = None;
        let (options, clock) = (options(self.model, self.layout), self.path.broker.clock);
        if self.layout.checkpoints_before_load {
            // A start that ends after its first checkpoint moves into segments exactly what has survived the crash.
            let (mut storage, _) =
                Storage::open(Arc::new(self.disk.clone()), options).map_err(text)?;
            storage.background.checkpoint(clock.now).map_err(text)?;
        }
        let config = config(self.model, self.layout, self.seed);
        let (broker, background) = Broker::start(&self.disk, options, config, clock)?;
        self.background = Some(background);
        self.path.replace(broker, step).map(drop)
    }

    /// Takes the layout's checkpoint when its step has come.
    fn checkpoint_if_due(&mut self) -> Result<(), String> {
        self.steps += 1;
        // A checkpoint would save writes that the model loses in a power cut.
        let scenario = &self.model.scenario;
        let may_lose_writes = scenario.fsync == Fsync::Never && scenario.power_cuts > 0;
        if let Some(background) = &mut self.background
            && self.layout.checkpoint_after == Some(self.steps)
            && !may_lose_writes
        {
            let now = self.path.broker.clock.now;
            background.checkpoint(now).map_err(text)?;
        }
        Ok(())
    }
}

fn options(model: &Node, layout: LogLayout) -> Options {
    Options {
        fsync: match model.scenario.fsync {
            Fsync::Group => storage::Fsync::Group,
            Fsync::Never => storage::Fsync::Never,
        },
        // Every start preallocates a journal file. A small one also rolls, which the write that a kill interrupts must not.
        journal_file_bytes: match model.scenario.kills {
            0 => 16 << 10,
            _ => 256 << 10,
        },
        ..layout.options()
    }
}

impl Replayer for SingleNodePath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::CutPower | Action::Kill(_))
    }

    fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
        self.checkpoint_if_due()?;
        match action {
            Action::Kill(written) => {
                let written = self.path.position(written);
                self.path.broker.log.kill(written);
                self.restart(step)
            }
            Action::CutPower => {
                // With `fsync=never` the model's flush is the kernel's. Otherwise only the broker's own fsync counts.
                let written_back = match self.model.scenario.fsync {
                    Fsync::Group => Position::default(),
                    Fsync::Never => self.path.flushed,
                };
                self.path.broker.log.cut_power(written_back);
                self.restart(step)
            }
            Action::Step(_)
            | Action::Fetch(_)
            | Action::ReserveProducerIds
            | Action::Write(_)
            | Action::Flush(_) => self.path.take(action, step),
        }
    }
}
