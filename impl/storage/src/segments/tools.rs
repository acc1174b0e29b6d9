//! The files that only Kafka's tools read.

use std::io;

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
        let topic = base64(self.at.topic.as_bytes());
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

/// A uuid as Kafka prints it: URL-safe base64 without padding.
fn base64(bytes: &[u8; 16]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let number = u128::from_be_bytes(*bytes);
    let digit = |place: u32| {
        // 22 digits hold 132 bits: the last four are zeros.
        let shifted = if place == 21 {
            number << 4
        } else {
            number >> (122 - 6 * place)
        };
        DIGITS[(shifted & 63) as usize] as char
    };
    (0..22).map(digit).collect()
}
