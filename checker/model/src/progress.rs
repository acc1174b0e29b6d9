//! Progress on stderr: one updating line on a terminal, otherwise periodic lines, so that long work does not appear hung.
//!
//! Work that can measure itself reports through a [`Pace`]. While it is silent, a [`Heartbeat`] shows the finished jobs and the time.

use crate::numbers::count;
use fencepost_search::ProgressFn;
use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The update interval on a terminal.
const TERMINAL: Duration = Duration::from_millis(200);
/// The interval between lines with `--progress`.
const REQUESTED_INTERVAL: Duration = Duration::from_millis(500);
/// The interval otherwise, as in a CI log.
const ELSEWHERE: Duration = Duration::from_secs(30);
/// How much longer than the interval a heartbeat waits, so that more specific lines take precedence.
const HEARTBEAT_DELAY: Duration = Duration::from_millis(800);

/// The progress state. It is global because there is only one stderr.
static BOARD: Mutex<Board> = Mutex::new(Board {
    done: 0,
    of: 0,
    last_report: None,
    shown: false,
    is_requested: false,
    beating: Beating::No,
});

struct Board {
    /// The numbers of completed and total jobs. They are not shown if there is only one job.
    done: usize,
    of: usize,
    last_report: Option<Instant>,
    /// Whether the terminal shows a progress line that must be overwritten.
    shown: bool,
    /// Whether the command has `--progress`.
    is_requested: bool,
    beating: Beating,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Beating {
    No,
    UntilOutput,
    UntilDropped,
}

impl Board {
    /// As in "3 of 40 done". `None` if there is only one job.
    fn jobs(&self) -> Option<String> {
        (self.of > 1).then(|| format!("{} of {} done", self.done, self.of))
    }

    fn clear(&mut self) {
        if std::mem::take(&mut self.shown) {
            write("\r\x1b[K");
        }
    }

    fn show(&mut self, is_terminal: bool, what: &str) {
        let line = self.jobs().map_or_else(String::new, |it| it + ", ") + what;
        if is_terminal {
            self.shown = true;
            write(&format!("\r{line}\x1b[K"));
        } else {
            write(&format!("{line}\n"));
        }
    }
}

/// Shows that a command is running, until it is dropped.
#[must_use]
pub struct Heartbeat(());

impl Heartbeat {
    /// `requested` is the command's `--progress`, which from now on applies to every [`Pace`].
    pub fn start(requested: bool) -> Self {
        Self::beat(requested, Beating::UntilDropped)
    }

    /// For a server, whose work ends when it prints its address.
    pub fn until_output(requested: bool) -> Self {
        Self::beat(requested, Beating::UntilOutput)
    }

    fn beat(requested: bool, beating: Beating) -> Self {
        let (started, pace) = (Instant::now(), Pace::of(requested));
        let mut state = board();
        (state.is_requested, state.beating) = (requested, beating);
        state.last_report = Some(started);
        // A beat leaves `last_report` alone. Otherwise it would suppress a specific line that comes just after it.
        let mut last_beat = started;
        thread::spawn(move || {
            loop {
                thread::sleep(TERMINAL);
                let mut board = board();
                if board.beating == Beating::No {
                    return;
                }
                let last_line = board.last_report.unwrap_or(started).max(last_beat);
                if last_line.elapsed() >= pace.every + HEARTBEAT_DELAY {
                    last_beat = Instant::now();
                    let seconds = started.elapsed().as_secs();
                    board.show(pace.terminal, &format!("running for {seconds} s"));
                }
            }
        });
        Self(())
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        let mut board = board();
        board.beating = Beating::No;
        board.clear();
    }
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

/// How many jobs are complete, as in "3 of 40 done". `None` if there is only one.
pub(crate) fn jobs() -> Option<String> {
    board().jobs()
}

/// Clears the progress line, so that a message can be printed.
pub fn clear() {
    board().clear();
}

/// Clears the progress line, so that a result can be printed, and delays the next one.
pub(crate) fn before_output() {
    let mut board = board();
    if board.beating == Beating::UntilOutput {
        board.beating = Beating::No;
    }
    board.last_report = Some(Instant::now());
    board.clear();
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
        let every = match (terminal, requested || board().is_requested) {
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
        if board.last_report.get_or_insert_with(Instant::now).elapsed() >= self.every {
            board.last_report = Some(Instant::now());
            board.show(self.terminal, &what());
        }
    }
}

fn write(text: &str) {
    // Failing to write progress is not fatal. stderr is unbuffered.
    let _ = io::stderr().write_all(text.as_bytes());
}
