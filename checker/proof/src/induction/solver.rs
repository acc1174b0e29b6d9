//! z3 as a child process that reads SMT-LIB.

use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use thiserror::Error;

/// Wall-clock time for one obligation. All are decidable, but the slowest takes some releases of z3 half a minute of CPU time.
const TIMEOUT_MS: u32 = 120_000;

/// The solver gave no result.
#[derive(Debug, Error)]
pub enum SolverError {
    /// It could not be started.
    #[error(
        "cannot run the SMT solver `{program}`: {source}. Install z3 with `apt-get install z3` or \
         `pip install z3-solver`, or set Z3 to its path"
    )]
    Missing {
        /// The program's name or path.
        program: String,
        /// The cause.
        source: io::Error,
    },
    /// It exited, or its output could not be read.
    #[error("the SMT solver stopped responding: {0}")]
    Disconnected(#[from] io::Error),
    /// It timed out, reported an error, or is not z3.
    #[error("no result for {query}: {}", explain(output))]
    Inconclusive {
        /// What it was asked.
        query: String,
        /// Its response.
        output: String,
    },
}

fn explain(output: &str) -> String {
    // z3's timer cancels a command, or leaves the reason to the tactic that it interrupts, such as "incomplete quantifiers".
    let signs = ["timeout", "canceled", ":reason-unknown"];
    if signs.iter().any(|sign| output.contains(sign)) {
        let seconds = TIMEOUT_MS / 1000;
        return format!(
            "the SMT solver timed out after {seconds} s, or gave up: `{output}`. Try again on a less busy machine, or with a newer z3"
        );
    }
    format!("the SMT solver printed `{output}`")
}

/// A running solver.
#[derive(Debug)]
pub struct Solver {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Solver {
    /// Starts `program`, which is z3's name or path.
    pub fn start(program: &Path) -> Result<Self, SolverError> {
        let mut command = Command::new(program);
        command.args(["-in", "-smt2", &format!("-t:{TIMEOUT_MS}")]);
        let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = spawned.map_err(|source| SolverError::Missing {
            program: program.display().to_string(),
            source,
        })?;
        let input = child.stdin.take().expect("stdin is piped");
        let output = BufReader::new(child.stdout.take().expect("stdout is piped"));
        Ok(Self {
            child,
            input,
            output,
        })
    }

    /// Sends commands that print nothing. An error in them is reported by the next query.
    pub(super) fn send(&mut self, commands: &str) -> Result<(), SolverError> {
        Ok(writeln!(self.input, "{commands}")?)
    }

    /// Sends a command that prints one line, and parses that line.
    pub(super) fn query<T>(
        &mut self,
        command: &str,
        subject: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, SolverError> {
        self.send(command)?;
        let mut line = String::new();
        if self.output.read_line(&mut line)? == 0 {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        parse(line.trim()).ok_or_else(|| SolverError::Inconclusive {
            query: subject.to_owned(),
            output: line.trim().to_owned(),
        })
    }

    pub(super) fn version(&mut self) -> Result<String, SolverError> {
        self.query("(get-info :version)", "its version", |line| {
            let version = line.strip_prefix("(:version \"")?.strip_suffix("\")")?;
            Some(version.to_owned())
        })
    }

    pub(super) fn is_satisfiable(&mut self, subject: &str) -> Result<bool, SolverError> {
        let verdict = self.query("(check-sat)", subject, |line| match line {
            "sat" => Some(Some(true)),
            "unsat" => Some(Some(false)),
            "unknown" => Some(None),
            _ => None,
        })?;
        match verdict {
            Some(is_satisfiable) => Ok(is_satisfiable),
            // The error carries the reason.
            None => self.query("(get-info :reason-unknown)", subject, |_| None),
        }
    }
}

impl Drop for Solver {
    fn drop(&mut self) {
        // Both fail only if it has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
