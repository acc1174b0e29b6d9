//! The journal model and a single node, side by side on one path.

use fencepost_spec_models::journal::{Action, Fsync, Node, State};
use fencepost_storage::{self as storage, Options, Position, SimDisk};

use super::broker::{Broker, START};
use super::path::{Path, Replayer, Step, config};

pub(super) struct SingleNodePath<'a> {
    model: &'a Node,
    path: Path<'a>,
    disk: SimDisk,
    seed: u64,
}

impl<'a> SingleNodePath<'a> {
    pub(super) fn new(model: &'a Node, seed: u64) -> Result<Self, String> {
        let disk = SimDisk::new(seed);
        let broker = Broker::start(&disk, options(model), config(model, seed), START)?;
        Ok(Self {
            path: Path::new(model, broker)?,
            model,
            disk,
            seed,
        })
    }

    fn restart(&mut self, step: Step<'_, State>) -> Result<(), String> {
        self.seed += 1;
        let (config, clock) = (config(self.model, self.seed), self.path.broker.clock);
        let broker = Broker::start(&self.disk, options(self.model), config, clock)?;
        self.path.replace(broker, step).map(drop)
    }
}

fn options(model: &Node) -> Options {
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
        ..Options::default()
    }
}

impl Replayer for SingleNodePath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::CutPower | Action::Kill(_))
    }

    fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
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
