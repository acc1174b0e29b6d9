//! Ctrl-C ends a long command at once, with an inconclusive outcome that has the cases finished so far.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, Once, PoisonError};
use std::time::Instant;
use std::{io, process, thread};

use fencepost_junit::{Case, Outcome, Verdict};
use serde_json::Value;
use signal_hook::consts::SIGINT;
use signal_hook::iterator::Signals;

use crate::output::{print_json, print_text};
use crate::progress::{self, Heartbeat};
use crate::traces;

/// What a shell reports for a process that Ctrl-C has ended.
pub const EXIT_CODE: i32 = 130;
/// Beyond this number of finished cases, the text names only those that did not hold.
const LISTED: usize = 200;

/// The running command. It is global because a signal is.
static PARTIAL: Mutex<Option<Partial>> = Mutex::new(None);

/// What Ctrl-C reports, and where.
struct Partial {
    json: bool,
    command: String,
    junit_reports: Vec<PathBuf>,
    cases: Vec<Case>,
    /// The command's own JSON fields, as far as the finished cases determine them.
    fields: Value,
    started: Instant,
    /// Lists what the unfinished cases have created outside this process.
    leftovers: Option<fn() -> Vec<String>>,
}

fn partial() -> MutexGuard<'static, Option<Partial>> {
    PARTIAL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Until it is dropped, a command shows progress, and Ctrl-C reports what has finished.
#[must_use]
pub struct LongWork {
    _heartbeat: Heartbeat,
}

impl LongWork {
    pub fn start(json: bool, shows_progress: bool) -> Self {
        static HANDLER: Once = Once::new();
        *partial() = Some(Partial {
            leftovers: None,
            json,
            command: String::new(),
            junit_reports: Vec::new(),
            cases: Vec::new(),
            fields: Value::Null,
            started: Instant::now(),
        });
        HANDLER.call_once(|| drop(thread::spawn(handle_ctrl_c)));
        Self {
            _heartbeat: Heartbeat::start(shows_progress),
        }
    }
}

impl Drop for LongWork {
    fn drop(&mut self) {
        *partial() = None;
    }
}

/// Records cases that have their verdict.
pub fn finished(cases: impl IntoIterator<Item = Case>) {
    finished_with(cases, |_| {});
}

/// Records cases, and adds their results to the JSON fields if the report will have any. Ctrl-C updates a field `seconds`.
pub(crate) fn finished_with(cases: impl IntoIterator<Item = Case>, add: impl FnOnce(&mut Value)) {
    if let Some(partial) = &mut *partial() {
        partial.cases.extend(cases);
        if partial.json {
            add(&mut partial.fields);
        }
    }
}

/// Appends to a JSON array, which may be absent.
pub(crate) fn push(list: &mut Value, item: Value) {
    match list.as_array_mut() {
        Some(items) => items.push(item),
        None => *list = Value::Array(vec![item]),
    }
}

/// Makes Ctrl-C name what the command leaves on a broker. `list` is called once, just before the process exits.
pub fn report_leftovers(list: fn() -> Vec<String>) {
    if let Some(partial) = &mut *partial() {
        partial.leftovers = Some(list);
    }
}

pub(crate) fn write_junit_to<'a>(command: &str, paths: impl Iterator<Item = &'a PathBuf>) {
    if let Some(partial) = &mut *partial() {
        (partial.command, partial.junit_reports) = (command.to_owned(), paths.cloned().collect());
    }
}

fn handle_ctrl_c() -> io::Result<()> {
    let mut signals = Signals::new([SIGINT])?;
    let mut interrupts = signals.forever();
    interrupts.next();
    // The report may block on a full pipe, so a second Ctrl-C does not wait for it.
    thread::spawn(report_and_exit);
    interrupts.next();
    process::exit(EXIT_CODE)
}

fn report_and_exit() {
    // With both locks held until the exit, no other thread can add a case or print a second report.
    let _stdout = io::stdout().lock();
    let mut running = partial();
    if let Some(partial) = running.take() {
        partial.publish();
    }
    process::exit(EXIT_CODE)
}

impl Partial {
    fn publish(mut self) {
        let mut text = self.text();
        let leftovers = self.leftovers.map_or_else(Vec::new, |list| list());
        for leftover in &leftovers {
            text += &format!("left behind: {leftover}\n");
        }
        let jobs = progress::jobs().map(|it| format!(" with {it}"));
        let reason = format!("interrupted{}", jobs.unwrap_or_default());
        self.cases
            .push(Case::new("the run", Verdict::Inconclusive, &reason));
        let outcome = Outcome::new(&self.command, self.cases);
        text += &outcome.text();
        // The exit code already says that the command did not finish.
        for path in &self.junit_reports {
            let _ = traces::write(path, &outcome.junit());
        }
        self.fields["interrupted"] = true.into();
        self.fields["left"] = leftovers.into();
        if let Some(seconds) = self.fields.get_mut("seconds") {
            *seconds = self.started.elapsed().as_secs_f64().into();
        }
        let _ = match self.json {
            true => print_json(false, &outcome.after(&self.fields)),
            false => print_text(&text),
        };
    }

    fn text(&self) -> String {
        // The terminal has echoed "^C".
        let mut text = "\n".to_owned();
        for case in &self.cases {
            if self.cases.len() <= LISTED || case.verdict() != Verdict::Held {
                text += &format!("{}\n", case.line());
            }
            if matches!(case.verdict(), Verdict::Violated | Verdict::Differs) {
                text += case.details();
            }
        }
        text
    }
}
