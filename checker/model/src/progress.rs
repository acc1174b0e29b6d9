//! Progress on stderr: one updating line on a terminal, otherwise periodic lines, so that a long search does not appear hung.

use crate::numbers::count;
use fencepost_search::ProgressFn;
use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The update interval on a terminal.
const TERMINAL: Duration = Duration::from_millis(200);
/// The interval between lines with `--progress`.
const REQUESTED_INTERVAL: Duration = Duration::from_millis(500);
/// The interval otherwise, as in a CI log.
const ELSEWHERE: Duration = Duration::from_secs(30);

/// The progress state. It is global because there is only one stderr.
static BOARD: Mutex<Board> = Mutex::new(Board {
    done: 0,
    of: 0,
    last_report: None,
    shown: false,
});

struct Board {
    /// The numbers of completed and total jobs. They are not shown if there is only one job.
    done: usize,
    of: usize,
    last_report: Option<Instant>,
    /// Whether the terminal shows a progress line that must be overwritten.
    shown: bool,
}

fn board() -> MutexGuard<'static, Board> {
    BOARD.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sets the total number of jobs.
pub fn begin(pieces: usize) {
    let mut board = board();
    (board.done, board.of) = (0, pieces);
}

/// Records a completed job.
pub fn done() {
    board().done += 1;
}

/// Clears the progress line, so that a result can be printed.
pub fn clear() {
    let mut board = board();
    if std::mem::take(&mut board.shown) {
        write("\r\x1b[K");
    }
}

/// Prints a one-off message, whether or not stderr is a terminal.
pub fn note(text: &str) {
    clear();
    write(&format!("{text}\n"));
}

/// A callback that reports search progress, more often on a terminal or if `requested` is set.
pub fn progress(name: &str, requested: bool) -> ProgressFn {
    let name = name.to_owned();
    let pace = Pace::of(requested);
    Arc::new(move |search| {
        pace.report(|| {
            format!(
                "{name}: {} states, depth {}, {} states/s",
                count(search.distinct),
                search.depth,
                count(search.per_second() as u64),
            )
        });
    })
}

/// The interval and destination of progress lines.
#[derive(Clone, Copy)]
pub struct Pace {
    terminal: bool,
    every: Duration,
}

impl Pace {
    /// Uses a short interval on a terminal or if `requested` is set.
    pub fn of(requested: bool) -> Self {
        let terminal = io::stderr().is_terminal();
        let every = match (terminal, requested) {
            (true, _) => TERMINAL,
            (false, true) => REQUESTED_INTERVAL,
            (false, false) => ELSEWHERE,
        };
        Self { terminal, every }
    }

    /// Prints the job count and this message, if the interval has elapsed.
    pub fn report(self, what: impl FnOnce() -> String) {
        let mut board = board();
        // The first line is also delayed, so most searches finish without printing one.
        if board.last_report.get_or_insert_with(Instant::now).elapsed() < self.every {
            return;
        }
        board.last_report = Some(Instant::now());
        let place = match board.of {
            0 | 1 => String::new(),
            of => format!("{} of {of} done, ", board.done),
        };
        let line = place + &what();
        if self.terminal {
            board.shown = true;
            write(&format!("\r{line}\x1b[K"));
        } else {
            write(&format!("{line}\n"));
        }
    }
}

fn write(text: &str) {
    let mut stderr = io::stderr();
    // Failing to write progress is not fatal.
    let _ = stderr
        .write_all(text.as_bytes())
        .and_then(|()| stderr.flush());
}
