//! The options of `fencepost chaos`.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum, value_parser};
use fencepost_chaos::Selector;

use fencepost_model::args::{help, time};
use fencepost_model::wrap;

const ACTIONS: &str = "  input=N[@REQUEST]    N records arrive, at once or while that request is in flight; the rest follows the last action
  wait                 the application processes the input so far
  join                 a second instance starts
  kill-older           one of two instances ends; also kill-newer, sigterm-older and sigterm-newer
  restart              every instance is killed, and one starts
  lose-dir             the same, and {dir} is emptied, except for what --setup has created
  KIND@REQUEST         the fault hits the next such request; :on=TOPIC and :skip=N select a later one";

/// Wraps the second column, which clap would continue below the first.
fn table(heading: &str, rows: &str) -> String {
    const FIRST_COLUMN: usize = 23;
    let rows = rows.lines().map(|row| row.split_at(FIRST_COLUMN));
    let rows = String::from_iter(rows.map(|(name, text)| wrap::after(name, text)));
    format!("{heading}:\n{rows}")
}

/// `fencepost chaos`.
#[derive(Debug, Args)]
#[command(after_long_help = table("Faults by kind", &Selector::kinds()) + "\n" + &table("Actions of a schedule", ACTIONS))]
#[command(mut_args = help::grouped(&[
    ("Application", "input output topic group partitions listen setup set"),
    ("Input", "records records-from records-format key-separator records-command"),
    ("Comparison", "compare compare-with verify"),
    ("Faults", "fault skip schedules lose-dir seed repeat hold"),
    ("Limits", "budget stall-timeout jobs keep-going require-complete"),
    ("Reports", "artifacts junit html"),
]))]
pub(crate) struct Chaos {
    /// A topic that the application consumes (repeatable). Omit it for an outbox relay.
    #[arg(long, value_name = "TOPIC", value_delimiter = ',')]
    pub input: Vec<String>,
    /// A topic that the application writes (repeatable). For a sink, pass --verify instead.
    #[arg(
        long,
        value_name = "TOPIC",
        required_unless_present = "verify",
        value_delimiter = ','
    )]
    pub output: Vec<String>,
    /// Create another topic before each run (repeatable), such as a changelog or a dead-letter topic.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_delimiter = ',', value_parser = topic)]
    pub topic: Vec<(String, Option<i32>)>,
    /// The application's consumer group. Required with auto.offset.reset=latest.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    pub group: Option<String>,
    /// Partitions per topic [default: 2, or 1 if the application consumes only partition 0].
    #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..=100))]
    pub partitions: Option<i32>,
    /// Also accept the application's connections at this fixed address.
    #[arg(long, value_name = "HOST:PORT", value_parser = fixed_address)]
    pub listen: Option<SocketAddr>,
    /// Run this shell command before each run, for example to reset a database or fill an outbox.
    #[arg(long, value_name = "COMMAND")]
    pub setup: Option<String>,
    /// Set a broker setting (repeatable), such as transaction.version=1.
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The number of records per input topic. Values are the numbers from 1, keys repeat, and timestamps are 10 s apart [default: 40].
    #[arg(long, value_name = "N", requires = "input", value_parser = value_parser!(u32).range(1..=100_000))]
    pub records: Option<u32>,
    /// Read the input from a file of up to 4 MiB.
    #[arg(
        long,
        value_name = "FILE",
        requires = "input",
        conflicts_with = "records"
    )]
    pub records_from: Option<PathBuf>,
    /// The format of --records-from [default: lines].
    #[arg(
        long,
        value_name = "FORMAT",
        requires = "records_from",
        conflicts_with = "key_separator"
    )]
    pub records_format: Option<RecordsFormat>,
    /// Split each line of --records-from into key and value at this text.
    #[arg(long, value_name = "TEXT", requires = "records_from", value_parser = NonEmptyStringValueParser::new())]
    pub key_separator: Option<String>,
    /// Run this shell command once, and use what it produces to the input topics as the input of every run.
    #[arg(long, value_name = "COMMAND", requires = "input", conflicts_with_all = ["records", "records_from"])]
    pub records_command: Option<String>,
    /// What must be equal in the output of two runs [default: record, or value with --compare-with].
    #[arg(long, value_name = "PART")]
    pub compare: Option<Compared>,
    /// Compare what this shell command prints instead of the values.
    ///
    /// It reads one value per line and prints one line for each.
    #[arg(long, value_name = "COMMAND")]
    pub compare_with: Option<String>,
    /// Run this shell command after each run. It must exit with 0 and print the same lines, in any order, as without faults.
    #[arg(long, value_name = "COMMAND")]
    pub verify: Option<String>,
    /// Inject only these faults: a kind (kill), a request (EndTxn) or both (kill@EndTxn).
    ///
    /// Further parts narrow the selection: a position (:default is after a quarter of the input; :first, :to=TOPIC, :record=N, :abort), a
    /// Produce's topic (:on=TOPIC), one of several producers (:producer=N), or an error (error@EndTxn:NOT_COORDINATOR:applied).
    /// `schedule` selects the seeded schedules, and `schedule:ACTION+ACTION` runs a given one.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    pub fault: Vec<Selector>,
    /// Leave these faults out.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    pub skip: Vec<Selector>,
    /// The number of seeded schedules, which combine several faults [default: 8, and up to 18 in
    /// the first 100 s; 0 if --fault selects other faults].
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(..=10_000))]
    pub schedules: Option<u16>,
    /// Let schedules delete what the application has added to {dir}, as when it moves to another machine.
    #[arg(long)]
    pub lose_dir: bool,
    /// Selects the schedules, and the positions of faults in the input [default: 0].
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Run each fault this often, or until it fails. --budget is multiplied by it [default: 1].
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=10_000))]
    pub repeat: Option<u32>,
    /// The longest delay of a held response [default: 35s for EndTxn, otherwise 3s; 70s with --require-complete].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub hold: Option<Duration>,
    /// Stop after this time, and count the remaining faults as untested [default: 15m].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub budget: Option<Duration>,
    /// The minimum time without progress that can be a violation. A shorter stall only causes a restart.
    ///
    /// A tenth of it is allowed for writes after the last request. Set it above
    /// the longest lease or retry delay: a stall, or a relay's missing records, are then a violation [default: 75s].
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub stall_timeout: Option<Duration>,
    /// Concurrent runs.
    ///
    /// Copies of the application must share no files, ports or databases [default: 3 to 12 if a trial shows no
    /// interference; 1 with --listen, few faults, or a --setup or --verify without {dir}].
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..=64))]
    pub jobs: Option<u8>,
    /// Continue after a violation.
    #[arg(long)]
    pub keep_going: bool,
    /// Exit with 2 if a selected fault stays untested.
    #[arg(long)]
    pub require_complete: bool,
    /// Keep the logs and charts of failed runs here [default: the temporary directory].
    #[arg(long, value_name = "DIR")]
    pub artifacts: Option<PathBuf>,
    /// Write a JUnit report.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write a self-contained HTML report.
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// The application. It gets KAFKA_BOOTSTRAP_SERVERS, FENCEPOST_DIR (empty at the start of each run) and FENCEPOST_INSTANCE
    /// (0, or 1 if a running instance has 0), which also replace {bootstrap}, {dir} and {instance} in its arguments.
    /// --setup, --verify and --records-command get the first two.
    #[arg(last = true, required = true)]
    pub command: Vec<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Compared {
    /// Keys and values.
    Record,
    /// Keys.
    Key,
    /// Values.
    Value,
    /// The last value of each key.
    Latest,
    /// Keys and values, ignoring duplicates.
    Distinct,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum RecordsFormat {
    /// One value per line, with the line number as its key.
    Lines,
    /// One object per line: topic, partition, timestamp, key, value, headers; key_base64, value_base64, headers_base64.
    Json,
}

fn topic(text: &str) -> Result<(String, Option<i32>), &'static str> {
    match text.split_once(':').map(|it| (it.0, it.1.parse())) {
        None => Ok((text.to_owned(), None)),
        Some((name, Ok(count @ 1..=100))) => Ok((name.to_owned(), Some(count))),
        Some(_) => Err("expected 1 to 100 partitions after the colon"),
    }
}

/// Prefers IPv4, which clients of `localhost` try first or fall back to.
fn fixed_address(text: &str) -> Result<SocketAddr, String> {
    let addresses = text
        .to_socket_addrs()
        .map_err(|error| format!("expected HOST:PORT ({error})"))?;
    let address = addresses
        .min_by_key(SocketAddr::is_ipv6)
        .filter(|it| it.port() != 0);
    address.ok_or_else(|| "expected HOST:PORT with a fixed port".to_owned())
}
