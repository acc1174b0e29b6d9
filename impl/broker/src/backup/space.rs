//! Makes room for a backup before it is copied, without filling a volume that a broker may be using.

use std::io;
use std::sync::Arc;

use fencepost_storage::Disk;
use fencepost_storage::backup::Receiver;

use super::prune::{Paths, Pruner, stored_bytes};

/// A broker rejects writes once less than two journal files and its backlog would fit. This is four files of the default size.
const BROKER_HEADROOM: u64 = 256 << 20;

pub fn format_bytes(bytes: u64) -> String {
    match bytes {
        ..0x400 => format!("{bytes} B"),
        0x400..0x10_0000 => format!("{:.1} KiB", bytes as f64 / 1024.0),
        _ => format!("{:.1} MiB", bytes as f64 / 1024.0 / 1024.0),
    }
}

pub(super) struct Space<'a> {
    disk: &'a Arc<dyn Disk>,
    /// The bytes that must stay free, once that has mattered.
    headroom: Option<u64>,
    /// The generations that were pruned early.
    pub(super) pruned: Vec<u64>,
}

impl<'a> Space<'a> {
    pub(super) fn new(disk: &'a Arc<dyn Disk>) -> Self {
        Self {
            disk,
            headroom: None,
            pruned: Vec::new(),
        }
    }

    /// The bytes that the volume lacks for `needed` more. `shard_bytes` is the size of the smallest shard.
    pub(super) fn shortfall(&mut self, needed: u64, shard_bytes: u64) -> io::Result<u64> {
        let available = self.disk.available()?;
        if needed == 0 || available >= needed.saturating_add(BROKER_HEADROOM) {
            return Ok(0);
        }
        if self.headroom.is_none() {
            // A broker's path means nothing in another container, so any volume counts whose other files could be a shard's.
            let volume = self.disk.volume_bytes().unwrap_or(0);
            let others = volume
                .saturating_sub(available + stored_bytes(self.disk.as_ref(), &Paths::default())?);
            let may_have_broker = volume > BROKER_HEADROOM && others >= shard_bytes;
            self.headroom = Some(if may_have_broker { BROKER_HEADROOM } else { 0 });
        }
        Ok(needed
            .saturating_add(self.headroom.unwrap_or(0))
            .saturating_sub(available))
    }

    pub(super) fn describe_shortfall(&self, needed: u64, shortfall: u64) -> String {
        let mut text = format!(
            "not enough space in {}: the backup has {} to copy, and the volume lacks {}",
            self.disk.display(""),
            format_bytes(needed),
            format_bytes(shortfall)
        );
        if self.headroom > Some(0) {
            text += &format!(
                ". It leaves {} free, in case a broker uses the same volume",
                format_bytes(BROKER_HEADROOM)
            );
        }
        text
    }

    /// Frees `bytes` by pruning the oldest generations, and returns whether it has. It prunes none if all would not be enough.
    pub(super) fn free(
        &mut self,
        bytes: u64,
        receivers: &[Receiver],
        warn: &mut dyn FnMut(String),
    ) -> io::Result<bool> {
        let disk = self.disk.as_ref();
        let mut pruner = Pruner::open(self.disk)?;
        let mut needed = Paths::default();
        needed.add(receivers.iter().flat_map(Receiver::objects));
        if let Some(newest) = pruner.generations().last() {
            needed.add_generation(disk, newest)?;
        }
        let Some(allowed) = stored_bytes(disk, &needed)?.checked_sub(bytes) else {
            return Ok(false);
        };
        let generations = pruner.generations().to_vec();
        let mut oldest = generations.iter();
        loop {
            pruner.sweep(needed.clone())?;
            if stored_bytes(disk, &needed)? <= allowed {
                return Ok(true);
            }
            let Some(generation) = oldest.next() else {
                return Ok(false);
            };
            if pruner.remove(generation.number, warn)? {
                warn(format!(
                    "generation {} was pruned early, because the volume is short of space",
                    generation.number
                ));
                self.pruned.append(&mut pruner.removed);
            }
        }
    }
}
