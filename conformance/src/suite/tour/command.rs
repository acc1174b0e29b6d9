//! A tour step: a request with the model's values, or a fault. Each is one line in trace syntax.

use std::fmt;
use std::str::FromStr;

use fencepost_spec::types::{
    Identity, ProducerEpoch, ProducerId, TransactionResult, TransactionVersion,
};

/// A request's producer and data partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Target {
    /// Producer ID and epoch.
    pub who: Identity,
    /// Data partition 0 or 1.
    pub partition: u8,
}

/// One step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Command {
    /// InitProducerId, optionally with an expected producer ID and epoch.
    Init(Option<Identity>),
    /// InitProducerId without a transactional ID.
    InitIdempotent,
    /// InitProducerId with a timeout above what the broker allows.
    InitTooLong,
    /// AddPartitionsToTxn as clients send it.
    Add(Target),
    /// AddOffsetsToTxn.
    AddOffsets(Identity),
    /// AddPartitionsToTxn as brokers send it, verify only.
    Verify(Target),
    /// AddPartitionsToTxn as brokers send it, adding.
    AddByBroker(Target),
    /// EndTxn: v4 or v5.
    End(TransactionVersion, TransactionResult, Identity),
    /// Produce of one transactional record, at a sequence: v11 or v12.
    Produce(TransactionVersion, Target, i32),
    /// Produce v11 of one record without the transactional flag.
    ProducePlain(Target, i32),
    /// TxnOffsetCommit, in a generation or in none: v4 or v5.
    Stage(TransactionVersion, Identity, Option<u8>),
    /// OffsetFetch, require stable.
    FetchOffset,
    /// WriteTxnMarkers with a coordinator epoch: v1 or v2.
    Marker(TransactionVersion, TransactionResult, Target, u8),
    /// A member joins the group.
    Join,
    /// A second member joins, and the rebalance waits for the first.
    Rebalance,
    /// Switches to the other transactional ID.
    Switch,
    /// The topic is deleted.
    DeleteTopic,
    /// Blocks replication of the transaction log.
    HoldLog,
    /// The next request blocks on the log.
    Unanswered,
    /// The next request goes to a broker that does not coordinate.
    Elsewhere,
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Init(None) => write!(f, "init_producer_id"),
            Self::Init(Some(expected)) => write!(f, "init_producer_id expected={expected}"),
            Self::InitIdempotent => write!(f, "init_producer_id idempotent=true"),
            Self::InitTooLong => write!(f, "init_producer_id timeout_out_of_range=true"),
            Self::Add(at) => write!(f, "add_partitions_to_txn {at}"),
            Self::AddOffsets(who) => write!(f, "add_offsets_to_txn identity={who}"),
            Self::Verify(at) => write!(f, "verify_partition {at}"),
            Self::AddByBroker(at) => write!(f, "add_partition_by_broker {at}"),
            Self::End(version, result, who) => {
                write!(
                    f,
                    "end_txn identity={who} result={result} version={version}"
                )
            }
            Self::Produce(version, at, sequence) => {
                write!(f, "produce {at} sequence={sequence} version={version}")
            }
            Self::ProducePlain(at, sequence) => {
                write!(f, "produce {at} sequence={sequence} plain=true")
            }
            Self::Stage(version, who, generation) => {
                write!(f, "txn_offset_commit identity={who}")?;
                if let Some(generation) = generation {
                    write!(f, " generation={generation}")?;
                }
                write!(f, " version={version}")
            }
            Self::FetchOffset => write!(f, "offset_fetch"),
            Self::Marker(version, result, at, epoch) => write!(
                f,
                "write_txn_markers epoch={epoch} {at} result={result} version={version}"
            ),
            Self::Join => write!(f, "join"),
            Self::Rebalance => write!(f, "prepare_rebalance"),
            Self::Switch => write!(f, "switch_id"),
            Self::DeleteTopic => write!(f, "delete_topic"),
            Self::HoldLog => write!(f, "hold_log"),
            Self::Unanswered => write!(f, "unanswered"),
            Self::Elsewhere => write!(f, "elsewhere"),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "identity={} partition=p{}", self.who, self.partition)
    }
}

/// A malformed step.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid tour step: {0:?}")]
pub struct UnreadableCommand(pub String);

impl FromStr for Command {
    type Err = UnreadableCommand;

    fn from_str(line: &str) -> Result<Self, UnreadableCommand> {
        let line = line.trim();
        Words(line)
            .command()
            // Rejects extra or reordered fields.
            .filter(|command| command.to_string() == line)
            .ok_or_else(|| UnreadableCommand(line.to_owned()))
    }
}

/// A verb and its fields, `key=value` each.
struct Words<'a>(&'a str);

impl<'a> Words<'a> {
    fn command(&self) -> Option<Command> {
        Some(match self.0.split(' ').next()? {
            "init_producer_id" if self.has("idempotent") => Command::InitIdempotent,
            "init_producer_id" if self.has("timeout_out_of_range") => Command::InitTooLong,
            "init_producer_id" if self.has("expected") => {
                Command::Init(Some(self.identity("expected")?))
            }
            "init_producer_id" => Command::Init(None),
            "add_partitions_to_txn" => Command::Add(self.place()?),
            "add_offsets_to_txn" => Command::AddOffsets(self.identity("identity")?),
            "verify_partition" => Command::Verify(self.place()?),
            "add_partition_by_broker" => Command::AddByBroker(self.place()?),
            "end_txn" => Command::End(self.version()?, self.result()?, self.identity("identity")?),
            "produce" if self.has("plain") => {
                Command::ProducePlain(self.place()?, self.number("sequence")?)
            }
            "produce" => Command::Produce(self.version()?, self.place()?, self.number("sequence")?),
            "txn_offset_commit" => Command::Stage(
                self.version()?,
                self.identity("identity")?,
                if self.has("generation") {
                    Some(self.number("generation")?)
                } else {
                    None
                },
            ),
            "offset_fetch" => Command::FetchOffset,
            "write_txn_markers" => Command::Marker(
                self.version()?,
                self.result()?,
                self.place()?,
                self.number("epoch")?,
            ),
            "join" => Command::Join,
            "prepare_rebalance" => Command::Rebalance,
            "switch_id" => Command::Switch,
            "delete_topic" => Command::DeleteTopic,
            "hold_log" => Command::HoldLog,
            "unanswered" => Command::Unanswered,
            "elsewhere" => Command::Elsewhere,
            _ => return None,
        })
    }

    fn field(&self, key: &str) -> Option<&'a str> {
        let mut fields = self.0.split(' ').filter_map(|word| word.split_once('='));
        fields
            .find(|(known, _)| *known == key)
            .map(|(_, value)| value)
    }

    fn has(&self, key: &str) -> bool {
        self.field(key).is_some()
    }

    fn identity(&self, key: &str) -> Option<Identity> {
        let (id, epoch) = self.field(key)?.split_once('/')?;
        Some(Identity::new(
            ProducerId(id.parse().ok()?),
            ProducerEpoch(epoch.parse().ok()?),
        ))
    }

    fn place(&self) -> Option<Target> {
        let who = self.identity("identity")?;
        let partition = self.field("partition")?.strip_prefix('p')?.parse().ok()?;
        (partition < 2).then_some(Target { who, partition })
    }

    fn version(&self) -> Option<TransactionVersion> {
        match self.field("version")? {
            "tv1" => Some(TransactionVersion::Tv1),
            "tv2" => Some(TransactionVersion::Tv2),
            _ => None,
        }
    }

    fn result(&self) -> Option<TransactionResult> {
        match self.field("result")? {
            "commit" => Some(TransactionResult::Commit),
            "abort" => Some(TransactionResult::Abort),
            _ => None,
        }
    }

    fn number<T: FromStr>(&self, key: &str) -> Option<T> {
        self.field(key)?.parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_round_trip_and_malformed_ones_are_rejected() {
        let who = Identity::new(ProducerId(200), ProducerEpoch(3));
        let at = Target { who, partition: 1 };
        let tv2 = TransactionVersion::Tv2;
        let commands = [
            Command::Init(None),
            Command::Init(Some(who)),
            Command::InitIdempotent,
            Command::InitTooLong,
            Command::Verify(at),
            Command::ProducePlain(at, 0),
            Command::End(tv2, TransactionResult::Abort, who),
            Command::Produce(tv2, at, 7),
            Command::Stage(tv2, who, None),
            Command::Stage(tv2, who, Some(1)),
            Command::Marker(TransactionVersion::Tv1, TransactionResult::Commit, at, 200),
            Command::Unanswered,
        ];
        for command in commands {
            assert_eq!(command.to_string().parse(), Ok(command));
        }
        for line in [
            "",
            "init_producer_id expected=1",
            "init_producer_id 1/0",
            "add_partitions_to_txn identity=1/0",
            "add_partitions_to_txn identity=1/0 partition=p2",
            "add_partitions_to_txn partition=p0 identity=1/0",
            "end_txn identity=1/0 result=commit version=tv3",
            "join now",
        ] {
            assert!(line.parse::<Command>().is_err(), "{line:?}");
        }
    }
}
