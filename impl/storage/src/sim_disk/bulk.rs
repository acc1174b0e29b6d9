//! A simulated `syncfs`. It covers only the requested tree, which is all that callers may rely on.

use std::io;

use super::names::Node;
use super::{Fate, SimDisk, power_is_off};
use crate::bulk_sync::BulkSync;

#[derive(Debug)]
pub(super) struct SimBulkSync {
    pub(super) disk: SimDisk,
    pub(super) dir: String,
}

impl BulkSync for SimBulkSync {
    fn covers(&self, dir: &str) -> bool {
        dir.strip_prefix(&self.dir)
            .is_some_and(|rest| rest.starts_with('/'))
    }

    fn sync(&self) -> io::Result<()> {
        let state = &mut *self.disk.state();
        let result = match state.sync_fate()? {
            Fate::Happens => Ok(()),
            Fate::Interrupted => return Err(power_is_off()),
            Fate::Fails(error) => Err(error),
        };
        for path in state.names.below(&self.dir) {
            match (state.names.get(&path), &result) {
                (Some(Node::File(file)), Ok(())) => state.files[file].sync(),
                (Some(Node::File(file)), Err(_)) => state.files[file].fail_sync(&mut state.random),
                (Some(Node::Dir), Ok(())) => state.names.sync(&path),
                (Some(Node::Dir), Err(_)) | (None, _) => {}
            }
        }
        result
    }
}
