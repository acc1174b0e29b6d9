//! Progress on stderr: on a terminal one line that is written over, elsewhere a line now and then, so that nobody takes a
//! long search for a dead one.

use crate::numbers::count;
use fencepost_search::ProgressFn;
use std::io::{self, IsTerminal, Write};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How often the line of a terminal changes.
const TERMINAL: Duration = Duration::from_millis(200);
/// How often a line is written where `--progress` asks for it.
const ASKED: Duration = Duration::from_millis(500);
/// And where nobody asks, as in the log of a build.
const ELSEWHERE: Duration = Duration::from_secs(30);

/// What the program is at. There is one stderr, and so one of these.
static BOARD: Mutex<Board> = Mutex::new(Board {
    done: 0,
    of: 0,
    told: None,
    shown: false,
});

struct Board {
    /// How many pieces of work are done, of how many; none where there is one only.
    done: usize,
    of: usize,
    told: Option<Instant>,
    /// Whether a line stands on the terminal that is to be written over.
    shown: bool,
}

fn board() -> MutexGuard<'static, Board> {
    BOARD.lock().unwrap_or_else(PoisonError::into_inner)
}

/// So many pieces of work are ahead.
pub fn begin(pieces: usize) {
    let mut board = board();
    (board.done, board.of) = (0, pieces);
}

/// One of them is done.
pub fn done() {
    board().done += 1;
}

/// Takes the line off the terminal, so that a result can stand there.
pub fn clear() {
    let mut board = board();
    if std::mem::take(&mut board.shown) {
        write("\r\x1b[K");
    }
}

/// Says something once, whether somebody watches or not.
pub fn note(text: &str) {
    clear();
    write(&format!("{text}\n"));
}

/// Tells how a search goes; often where somebody watches or it is `asked` for.
pub fn progress(name: &str, asked: bool) -> ProgressFn {
    let name = name.to_owned();
    let pace = Pace::of(asked);
    Arc::new(move |search| {
        pace.tell(|| {
            format!(
                "{name}: {} states, depth {}, {} states/s",
                count(search.distinct),
                search.depth,
                count(search.per_second() as u64),
            )
        });
    })
}

/// How often a line comes, and where to.
#[derive(Clone, Copy)]
pub struct Pace {
    terminal: bool,
    every: Duration,
}

impl Pace {
    /// Often where somebody watches or it is `asked` for.
    pub fn of(asked: bool) -> Self {
        let terminal = io::stderr().is_terminal();
        let every = match (terminal, asked) {
            (true, _) => TERMINAL,
            (false, true) => ASKED,
            (false, false) => ELSEWHERE,
        };
        Self { terminal, every }
    }

    /// Says how many pieces are done, and this, if it is time.
    pub fn tell(self, what: impl FnOnce() -> String) {
        let mut board = board();
        // The first line, too, waits: most searches are over before it.
        if board.told.get_or_insert_with(Instant::now).elapsed() < self.every {
            return;
        }
        board.told = Some(Instant::now());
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
    // A line that nobody can read is no reason to stop.
    let _ = stderr
        .write_all(text.as_bytes())
        .and_then(|()| stderr.flush());
}
