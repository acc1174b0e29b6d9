//! A broker meets trouble again and again under transactional load: what is lost, visible or doubled afterwards?
//!
//! The load is `tests/clients/java/Load.java`, which writes down how each transaction ended; `Dump.java` follows the topic
//! meanwhile, and reads all of it in the end. The simulation's checker judges what they say.

mod history;
mod unmarked;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use fencepost_simulation::history::{Event, Kind, Violation, What, check, lines};

use crate::clients::runtime::java;
use crate::setup::{Missing, folder};

pub use history::History;
pub use unmarked::Transaction;

const PARTITIONS: usize = 3;
const PRODUCERS: [&str; 2] = ["a", "b"];
const MOVES_WITHIN: Duration = Duration::from_secs(60);

/// What a broker meets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// It is ended with SIGKILL, and started again.
    Kill,
    /// It stands still for so long (SIGSTOP, SIGCONT).
    Pause(Duration),
    /// It is killed, and comes back with a time of day that is so many milliseconds from the machine's.
    ClockStep(i64),
}

impl Trouble {
    /// As a history calls it.
    const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Pause(_) => "pause",
            Self::ClockStep(_) => "clock-step",
        }
    }
}

/// A broker that can be troubled, and keeps its address and its data.
pub trait Troubled {
    /// Where clients connect.
    fn address(&self) -> SocketAddr;

    /// Lets it meet something, and brings it back.
    ///
    /// # Errors
    /// Where it does not come back.
    fn meet(&mut self, trouble: Trouble) -> Result<(), String>;
}

/// What became of a load.
#[derive(Debug)]
pub struct Report {
    /// What clients did and saw.
    pub history: Vec<Event>,
    /// What must not be.
    pub violations: Vec<Violation>,
    /// Transactions without a marker of their own in the log, which are not judged.
    pub unmarked: BTreeSet<Transaction>,
    /// The history as JSON lines, where something must not be.
    pub saved: Option<PathBuf>,
}

impl Report {
    /// How many transactions were acknowledged as committed.
    #[must_use]
    pub fn committed(&self) -> usize {
        let is_committed = |it: &&Event| matches!(it.what, What::Txn(_)) && it.kind == Kind::Ok;
        self.history.iter().filter(is_committed).count()
    }
}

/// Troubles the broker, each time once every producer has ended `transactions` more, and reads what is there.
///
/// # Errors
/// If the JDK or Maven is absent.
///
/// # Panics
/// Where a client's program or the broker does not do its part at all, or nothing moves for a minute.
pub fn run(
    broker: &mut dyn Troubled,
    troubles: &[Trouble],
    transactions: usize,
) -> Result<Report, Missing> {
    let topic = format!("crashes-{}-{}", std::process::id(), broker.address().port());
    let address = broker.address().to_string();
    let mut running = Vec::new();
    for id in PRODUCERS {
        let arguments = [&address, &topic, &PARTITIONS.to_string(), id];
        running.push(Client::start("Load", &arguments, &format!("{topic}-{id}"))?);
    }
    running.iter().for_each(|load| load.go_on(1));
    let reader = Client::start(
        "Dump",
        &[&address, &topic, "follow"],
        &format!("{topic}-reader"),
    )?;
    let mut met = Vec::new();
    for trouble in troubles {
        running.iter().for_each(|load| load.go_on(transactions));
        met.push((now(), trouble.name()));
        broker.meet(*trouble).expect("the broker comes back");
    }
    running.iter().for_each(|load| load.go_on(transactions));
    let told = running.into_iter().map(Client::stop).collect::<String>();
    let unmarked = unmarked::unmarked(broker.address(), &topic, PARTITIONS);
    let unmarked = unmarked.expect("the log can be read");
    let mut history = History::without(unmarked.clone());
    met.iter()
        .for_each(|(time, name)| history.fault(*time, name));
    history.told(&told);
    history.read(0, &reader.stop());
    let mut dump = java("4.4.0", "Dump")?;
    let dump = dump.args([&address, &topic]).output().expect("Java runs");
    let log = String::from_utf8_lossy(&dump.stderr);
    assert!(dump.status.success(), "the topic cannot be read: {log}");
    history.read(1, &String::from_utf8_lossy(&dump.stdout));
    let history = history.events();
    let violations = check(&history);
    let saved = (!violations.is_empty()).then(|| folder().join(format!("{topic}.history.jsonl")));
    if let Some(path) = &saved {
        fs::write(path, lines(&history)).expect("target/clients/ can be written");
    }
    Ok(Report {
        history,
        violations,
        unmarked,
        saved,
    })
}

/// Milliseconds since 1970, as the clients count them.
fn now() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.expect("it is later than 1970").as_millis() as u64
}

/// A client in the background, which ends with its input.
struct Client {
    program: Child,
    /// What it writes down. Both files stay where it fails.
    told: PathBuf,
    log: PathBuf,
}

impl Client {
    /// `name` is this run's own: another run may be beside it.
    fn start(main: &str, arguments: &[&str], name: &str) -> Result<Self, Missing> {
        let told = folder().join(format!("{name}.jsonl"));
        let log = folder().join(format!("{name}.log"));
        let program = java("4.4.0", main)?
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(File::create(&told).expect("target/clients/ can be written"))
            .stderr(File::create(&log).expect("target/clients/ can be written"))
            .spawn()
            .expect("Java starts");
        Ok(Self { program, told, log })
    }

    /// Waits until it has ended so many more transactions.
    fn go_on(&self, transactions: usize) {
        let goal = self.told().lines().count() + transactions;
        let end = Instant::now() + MOVES_WITHIN;
        while self.told().lines().count() < goal {
            assert!(Instant::now() < end, "no transaction ends any more");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn told(&self) -> String {
        fs::read_to_string(&self.told).expect("it writes text")
    }

    /// Ends it after what it has in hand, and gives what it has written down.
    fn stop(mut self) -> String {
        // Its input ends, and so does it.
        drop(self.program.stdin.take());
        let ended = self.program.wait().expect("it is our child");
        assert!(ended.success(), "a client gave up: {}", self.log.display());
        let told = self.told();
        for file in [&self.told, &self.log] {
            fs::remove_file(file).expect("it is ours");
        }
        told
    }
}
