//! An open file, as the process that opened it has it.

use std::io;
use std::sync::{Arc, MutexGuard};

use rustix::io::Errno;

use super::content::{Content, SECTOR};
use super::{Fate, SimDisk, State, power_is_off};
use crate::disk::DiskFile;

impl SimDisk {
    pub(super) fn handle(&self, file: usize, state: &State) -> Arc<dyn DiskFile> {
        Arc::new(SimFile {
            disk: self.clone(),
            file,
            process: state.process,
            _open: state.open.clone(),
        })
    }
}

#[derive(Debug)]
struct SimFile {
    disk: SimDisk,
    file: usize,
    process: u64,
    _open: Arc<()>,
}

impl SimFile {
    fn state(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.disk.state();
        if state.is_off || state.process != self.process {
            return Err(power_is_off());
        }
        Ok(state)
    }

    fn change(&self, length: usize, change: impl FnOnce(&mut Content)) -> io::Result<()> {
        let mut state = self.state()?;
        state.check_space(self.file, length)?;
        let fate = state.fate()?;
        state.files[self.file].operation = state.operations;
        match fate {
            Fate::Happens => {
                change(&mut state.files[self.file]);
                Ok(())
            }
            Fate::Interrupted => {
                change(&mut state.files[self.file]);
                Err(power_is_off())
            }
            Fate::Fails(error) => Err(error),
        }
    }
}

impl DiskFile for SimFile {
    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<()> {
        let state = self.state()?;
        if let Some((file, sector)) = state.bad_sector
            && file == self.file
            && offset < sector + SECTOR as u64
            && sector < offset + into.len() as u64
        {
            return Err(Errno::IO.into());
        }
        if state.files[self.file].read(offset as usize, into) {
            Ok(())
        } else {
            Err(io::ErrorKind::UnexpectedEof.into())
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let offset = offset as usize;
        self.change(offset + bytes.len(), |file| file.write(offset, bytes))
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.state()?;
        let fate = state.sync_fate()?;
        let state = &mut *state;
        match fate {
            Fate::Happens => {
                state.files[self.file].sync();
                Ok(())
            }
            Fate::Interrupted => Err(power_is_off()),
            Fate::Fails(error) => {
                state.files[self.file].fail_sync(&mut state.random);
                Err(error)
            }
        }
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        let len = len as usize;
        self.change(len, |file| file.set_len(len))
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.state()?.files[self.file].len() as u64)
    }
}
