//! The combined evidence of a file's outputs: transactional IDs, and the open transactions on each partition.

use super::audit::Audited;
use std::collections::BTreeMap;

/// The last known state of a transactional ID.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Transaction {
    pub id: String,
    /// Kafka's name for it.
    pub state: String,
    pub producer: Option<i64>,
    pub epoch: Option<i64>,
    pub timeout_ms: Option<i64>,
    pub started_ms: Option<i64>,
    /// When its last record was written.
    pub updated_ms: Option<i64>,
    /// How long it had been open when this was printed.
    pub open_for_ms: Option<i64>,
    /// `None` where the output does not list them.
    pub partitions: Option<Vec<String>>,
    /// Whether that list ends in a fragment, as a truncated line does.
    pub may_omit_partitions: bool,
    /// Whether this is the last record of a dump of the transaction log, which may end before later ones.
    pub is_dumped: bool,
}

/// The interval of the timeout check, by which a transaction can outlive its timeout (Kafka's
/// `transaction.abort.timed.out.transaction.cleanup.interval.ms`).
const TIMER_MS: i64 = 10_000;
/// The time allowed for writing markers. A transaction is prepared by its timeout at the latest, and markers normally take
/// milliseconds. Leader election or coordinator failover delays them, but finishes within this time in a healthy cluster.
const MARKERS_MS: i64 = 300_000;

/// Whether a transaction in this state is ongoing or still has markers to write.
pub fn is_open(state: &str) -> bool {
    state == "Ongoing" || state.starts_with("Prepare")
}

impl Transaction {
    pub(super) fn is_open(&self) -> bool {
        is_open(&self.state)
    }

    /// Whether it should already have been prepared or completed. No tool reports when it was prepared: the duration that they
    /// print is measured from the start of the transaction.
    pub(super) fn is_overdue(&self) -> bool {
        let normal = match self.state.as_str() {
            "Ongoing" => TIMER_MS,
            _ => TIMER_MS + MARKERS_MS,
        };
        let over = self.open_for_ms.zip(self.timeout_ms);
        self.is_open()
            && over.is_some_and(|(open_for, timeout)| open_for > timeout.saturating_add(normal))
    }
}

/// A transaction that a partition has open.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OpenTransaction {
    /// `TOPIC-N`, or a description if the file does not name the partition.
    pub partition: String,
    /// The group whose offset is pending, if the file names it.
    pub group: Option<String>,
    /// The transactional ID in the request that wrote it, if that was recorded.
    pub transactional_id: Option<String>,
    pub producer: Option<i64>,
    pub epoch: Option<i64>,
    /// The offset of its first record.
    pub from: Option<i64>,
    pub written_ms: Option<i64>,
    /// How long it had been open when this was printed.
    pub open_for_ms: Option<i64>,
    /// Whether `find-hanging` has found it.
    pub is_hanging: bool,
    pub source: Source,
}

/// Where an open transaction was seen, the most reliable first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    #[default]
    Broker,
    /// A recording shows that it was written outside a transaction, and that it blocks consumers.
    LateWrite,
    /// A recording does not tie it to an Ongoing transaction.
    Recording,
    /// The partition's name is that of a directory, to which the file may have been copied.
    Segment,
    /// The partition's name is that of a directory, and the state is that of a segment roll or a broker shutdown.
    Snapshot,
    /// A dump that omits a later batch, which may be the marker.
    BeforeGap,
}

/// The expected outcome of a transaction that is open on a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ExpectedOutcome<'a> {
    /// No coordinator will end it. Holds the producer's transactional ID, if it has one.
    Hangs(Option<&'a Transaction>),
    /// It belongs to this transaction.
    Known(&'a Transaction),
    /// The file has too little evidence.
    Unknown,
}

/// The combined evidence.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Incident {
    /// By id.
    pub transactions: BTreeMap<String, Transaction>,
    pub held: Vec<OpenTransaction>,
    /// Partitions with a marker, and whether it commits.
    pub markers: Vec<(String, bool)>,
    /// The requests that failed with a non-retriable error.
    pub refused: Vec<Rejection>,
    /// The audit of each dumped log.
    pub audited: Vec<Audited>,
}

/// A request that failed with a non-retriable error.
#[derive(Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The transactional ID, escaped for printing.
    pub id: Option<String>,
    /// The request and, for Produce, its partition.
    pub request: String,
    pub error: fencepost_client::ErrorCode,
    pub exchange: u64,
}

impl Rejection {
    /// Its line in a report.
    pub fn text(&self) -> String {
        let producer = self
            .id
            .as_deref()
            .unwrap_or("a producer without a transactional ID");
        let (request, error, exchange) = (&self.request, self.error, self.exchange);
        format!("{producer}: {request} was rejected with {error} (exchange {exchange})")
    }
}

/// Whether this is a partition name rather than a description. Topic names contain no spaces.
pub(super) fn is_named(partition: &str) -> bool {
    !partition.contains(' ')
}

impl Incident {
    /// Records the latest state of a transactional ID. Missing fields are filled in from an earlier output for the same state.
    pub(super) fn is(&mut self, mut new: Transaction) {
        let old = self.transactions.remove(&new.id);
        if new.state == "Ongoing" && old.as_ref().is_none_or(|it| it.state != "Ongoing") {
            new.started_ms = new.started_ms.or(new.updated_ms);
        }
        if let Some(old) = old.filter(|it| it.state == new.state) {
            new = Transaction {
                producer: new.producer.or(old.producer),
                epoch: new.epoch.or(old.epoch),
                timeout_ms: new.timeout_ms.or(old.timeout_ms),
                started_ms: new.started_ms.or(old.started_ms),
                open_for_ms: new.open_for_ms.or(old.open_for_ms),
                may_omit_partitions: new.may_omit_partitions || old.may_omit_partitions,
                partitions: new.partitions.or(old.partitions),
                ..new
            };
        }
        self.transactions.insert(new.id.clone(), new);
    }

    /// An id has expired.
    pub(super) fn expire(&mut self, id: &str) {
        self.transactions.remove(id);
    }

    /// Records an open transaction on a partition. Another output may already have reported the same one.
    pub(super) fn holds(&mut self, new: OpenTransaction) {
        let is_same = |old: &&mut OpenTransaction| {
            let is_unnamed = !is_named(&old.partition) || !is_named(&new.partition);
            let is_here = old.partition == new.partition || is_unnamed && old.from.is_some();
            old.producer == new.producer && old.from == new.from && is_here
        };
        let Some(old) = self.held.iter_mut().find(is_same) else {
            self.held.push(new);
            return;
        };
        if !is_named(&old.partition) {
            old.partition = new.partition;
        }
        old.epoch = old.epoch.or(new.epoch);
        old.written_ms = old.written_ms.or(new.written_ms);
        old.open_for_ms = old.open_for_ms.or(new.open_for_ms);
        old.source = old.source.min(new.source);
        old.is_hanging |= new.is_hanging;
    }

    /// A partition has a marker.
    pub(super) fn marked(&mut self, partition: &str, committed: bool) {
        let marker = (partition.to_owned(), committed);
        if !self.markers.contains(&marker) {
            self.markers.push(marker);
        }
    }

    /// Its expected outcome, according to the file.
    pub(super) fn expected_outcome(&self, held: &OpenTransaction) -> ExpectedOutcome<'_> {
        match held.source {
            Source::LateWrite => return ExpectedOutcome::Hangs(None),
            Source::Recording => return ExpectedOutcome::Unknown,
            Source::Broker | Source::Segment | Source::Snapshot | Source::BeforeGap => {}
        }
        let mut all = self.transactions.values();
        let of_producer = all.find(|it| it.producer.is_some() && it.producer == held.producer);
        let Some(transaction) = of_producer else {
            return match held.is_hanging {
                true => ExpectedOutcome::Hangs(None),
                false => ExpectedOutcome::Unknown,
            };
        };
        if held.is_hanging {
            return ExpectedOutcome::Hangs(Some(transaction));
        }
        let epochs = held.epoch.zip(transaction.epoch);
        let is_older = epochs.is_some_and(|(held, current)| held < current);
        let is_newer = epochs.is_some_and(|(held, current)| held > current);
        // A coordinator writes markers only to the partitions that were added.
        let partitions = transaction.partitions.as_ref();
        let is_included = match is_named(&held.partition) {
            true => partitions.is_none_or(|all| all.contains(&held.partition)),
            false if held.group.is_some() => true,
            false if is_older && transaction.state == "Ongoing" => return ExpectedOutcome::Unknown,
            false => true,
        };
        let times = transaction.started_ms.zip(held.written_ms);
        let is_ongoing = transaction.state == "Ongoing"
            && !is_older
            && times.is_some_and(|(started, written)| started <= written);
        match (transaction.is_open(), held.source) {
            // The coordinator's output is out of date.
            _ if is_newer => ExpectedOutcome::Unknown,
            (true, _) if is_included => ExpectedOutcome::Known(transaction),
            // The record that adds the partition would have the same epoch.
            _ if transaction.is_dumped && !is_older => ExpectedOutcome::Unknown,
            (true, _) if transaction.may_omit_partitions => ExpectedOutcome::Unknown,
            (_, Source::Snapshot | Source::BeforeGap | Source::Recording) => {
                ExpectedOutcome::Unknown
            }
            // A dump may end before the marker, unless the transaction that wrote the records is still ongoing.
            (_, Source::Segment) if !is_ongoing || !self.has_topic_of(&held.partition) => {
                ExpectedOutcome::Unknown
            }
            (_, Source::Broker | Source::Segment | Source::LateWrite) => {
                ExpectedOutcome::Hangs(Some(transaction))
            }
        }
    }

    /// Whether a coordinator confirms that the partition's topic exists.
    fn has_topic_of(&self, partition: &str) -> bool {
        fn topic(partition: &str) -> Option<&str> {
            Some(partition.rsplit_once('-')?.0)
        }
        let lists = self.transactions.values().flat_map(|it| &it.partitions);
        lists.flatten().any(|it| topic(it) == topic(partition))
    }
}
