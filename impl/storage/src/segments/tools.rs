//! The files that only Kafka's tools read.

use std::io;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};

use super::files::LogFiles;
use super::layout::{EPOCHS, PARTITION_METADATA};
use super::stored_log::StoredLog;

impl LogFiles<'_> {
    /// Writes those that have changed.
    pub(super) fn write_for_tools(&self, log: &StoredLog) -> io::Result<()> {
        let mut epochs = format!("0\n{}\n", log.epochs.len());
        for (epoch, start) in &log.epochs {
            epochs.push_str(&format!("{epoch} {start}\n"));
        }
        let topic = BASE64_URL_SAFE_NO_PAD.encode(self.at.topic.as_bytes());
        let metadata = format!("version: 0\ntopic_id: {topic}\n");
        for (name, text) in [(EPOCHS, epochs), (PARTITION_METADATA, metadata)] {
            if self.holds(name, text.as_bytes()) {
                continue;
            }
            // The broker never depends on these files, and the next append repairs a torn one.
            match self.defers_sync {
                true => self.overwrite(name, text.as_bytes())?,
                false => self.replace(name, text.as_bytes())?,
            }
        }
        Ok(())
    }
}
