//! When a broker that does not answer is given up: each case would wait for it as long as the one before.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use super::stage::Stop;

/// So many cases in a row are enough, for each of those that run at the same time.
const ENOUGH: usize = 3;

/// Why the rest is skipped.
pub(super) const GIVEN_UP: &str = "abandoned: too many consecutive cases got no response";

/// Cases in a row that ended for want of an answer.
#[derive(Debug)]
pub(super) struct Silence {
    in_a_row: AtomicUsize,
    enough: usize,
}

impl Silence {
    pub(super) fn new(at_once: usize) -> Self {
        Self {
            in_a_row: AtomicUsize::new(0),
            enough: ENOUGH * at_once.max(1),
        }
    }

    /// Whether no further case is played.
    pub(super) fn is_over(&self) -> bool {
        self.in_a_row.load(Relaxed) >= self.enough
    }

    /// How a case ended; one that was not played says nothing.
    pub(super) fn heard(&self, stop: Option<&Stop>) {
        let is_silent = match stop {
            Some(Stop::Skip(_)) => return,
            Some(Stop::Unread(unread)) => unread.is_silence(),
            Some(Stop::Wrong(_) | Stop::Unclear(_)) | None => false,
        };
        // A run that was given up stays so, whatever a case that was under way then hears.
        let _ = self.in_a_row.fetch_update(Relaxed, Relaxed, |cases| {
            (cases < self.enough).then_some(if is_silent { cases + 1 } else { 0 })
        });
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Error, ErrorKind};

    use super::*;
    use crate::suite::wire::WireError;

    #[test]
    fn only_silence_in_a_row_ends_a_run() {
        let no_answer: Stop = WireError::Io(Error::from(ErrorKind::WouldBlock)).into();
        let garbage: Stop = WireError::Malformed("ends too early".to_owned()).into();
        let skipped = Stop::Skip("the broker lacks EndTxn v5".to_owned());
        let silence = Silence::new(1);
        for other in [Some(&garbage), None] {
            for stop in [Some(&no_answer), Some(&no_answer), other] {
                silence.heard(stop);
                assert!(!silence.is_over());
            }
        }
        for stop in [&no_answer, &no_answer, &skipped, &no_answer] {
            assert!(!silence.is_over());
            silence.heard(Some(stop));
        }
        silence.heard(None);
        assert!(silence.is_over(), "three cases without an answer");
    }
}
