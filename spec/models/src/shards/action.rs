//! The steps of the shards, and their text.

use fencepost_spec::message::Message;
use fencepost_spec::system;
use fencepost_spec::system::is_to_coordinator_role;
use fencepost_spec::trace::Line;
use fencepost_spec::types::{BrokerId, PartitionIndex};
use std::fmt;

/// One step of a client, a shard or the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Action {
    /// A step of a client, the delivery of its request, or a transaction timeout.
    Step(system::Action),
    /// A shard that does not know of a topic's deletion handles a Produce request for it.
    ProduceToDeleted(Message),
    /// A shard receives a message of the other, ahead of this many earlier ones.
    Receive(Message, u8),
    /// Another step of the shard with this number.
    Shard(u8, Event),
    /// The controller commits the deletion of partition 0's topic.
    DeleteTopic,
    /// The controller commits a new topic of that name.
    RecreateTopic,
}

/// What happens on a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Event {
    /// A quorum has the leader's journal, and the messages that waited for it leave.
    Commit,
    /// A leader with only the committed records is elected.
    Elect,
    /// A leader with all records is elected. The messages that waited for them are lost.
    ElectUpToDate,
    /// The leader records the controller's metadata.
    CopyMetadata,
    /// The next message from the other shard is lost.
    LoseMessage,
    /// The marker for a partition times out.
    MarkerTimeout(PartitionIndex),
    /// The verification with this token times out.
    VerificationTimeout(u8),
    /// The shard stops and starts again.
    Restart,
    /// The operator copies the shard's journal.
    BackUp,
    /// After a recovery, the coordinator aborts a transaction or removes its ID.
    FenceProducers,
    /// A partition aborts a transaction that no coordinator knows.
    AbortOrphan,
    /// The group coordinator receives the other shard's truncations.
    LowerOffset,
    /// The group's member receives the next record.
    Consume,
    /// That member commits its position.
    CommitPosition,
    /// The operator recovers the shard from its backup with this number.
    Recover(u8),
    /// For `fencepost backup`, the leader commits its journal, notes the position, and commits nothing more.
    Hold,
    /// The backup ends that hold.
    Release,
    /// The hold ends by itself.
    ExpireHold,
    /// A new cluster starts from the backup of both shards.
    Restore,
    /// Its coordinator aborts a transaction that was undecided.
    AbortUndecided,
}

/// The protocol model's delivery of a message.
pub(super) fn delivery(message: Message) -> system::Action {
    let broker = is_to_coordinator_role(&message).then_some(BrokerId(0));
    system::Action::Deliver { message, broker }
}

/// The action's line in a trace file.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |message| Line::from(&delivery(message));
        match *self {
            Self::Step(step) => Line::from(&step).fmt(f),
            Self::ProduceToDeleted(message) => write!(f, "{} topic=deleted", line(message)),
            Self::Receive(message, 0) => line(message).fmt(f),
            Self::Receive(message, count) => write!(f, "{} overtakes={count}", line(message)),
            Self::DeleteTopic => f.write_str("controller delete_topic"),
            Self::RecreateTopic => f.write_str("controller recreate_topic"),
            Self::Shard(number, event) => {
                write!(f, "shard/{number} ")?;
                match event {
                    Event::Commit => f.write_str("commit"),
                    Event::Restart => f.write_str("restart_shard"),
                    Event::BackUp => f.write_str("back_up"),
                    Event::FenceProducers => f.write_str("fence_producers"),
                    Event::AbortOrphan => f.write_str("abort_orphan"),
                    Event::LowerOffset => f.write_str("lower_offset"),
                    Event::Consume => f.write_str("consume"),
                    Event::CommitPosition => f.write_str("commit_position"),
                    Event::Recover(backup) => write!(f, "recover_shard backup={backup}"),
                    Event::Hold => f.write_str("hold"),
                    Event::Release => f.write_str("release_hold"),
                    Event::ExpireHold => f.write_str("expire_hold"),
                    Event::Restore => f.write_str("restore_cluster"),
                    Event::AbortUndecided => f.write_str("abort_undecided"),
                    Event::Elect => f.write_str("elect"),
                    Event::ElectUpToDate => f.write_str("elect_up_to_date"),
                    Event::CopyMetadata => f.write_str("copy_metadata"),
                    Event::LoseMessage => f.write_str("lose_message"),
                    Event::MarkerTimeout(it) => write!(f, "marker_timeout partition=p{}", it.0),
                    Event::VerificationTimeout(it) => write!(f, "verification_timeout token={it}"),
                }
            }
        }
    }
}

impl Action {
    /// The action in prose, after the name of its actor. `describe` gives that of a protocol step.
    pub fn sentence(&self, describe: impl Fn(&system::Action) -> String) -> String {
        match *self {
            Self::Step(step) => describe(&step),
            Self::ProduceToDeleted(message) => {
                describe(&delivery(message)) + ", for the deleted topic"
            }
            Self::Receive(message, 0) => describe(&delivery(message)),
            Self::Receive(message, _) => describe(&delivery(message)) + ", out of order",
            Self::DeleteTopic => "controller: deletes the topic of p0".to_owned(),
            Self::RecreateTopic => "controller: recreates the topic of p0".to_owned(),
            Self::Shard(number, event) => {
                format!("shard/{number}: {}", event.description())
            }
        }
    }
}

impl Event {
    /// What happens, as a sentence without its subject.
    #[doc(hidden)]
    pub fn description(self) -> String {
        let text = match self {
            Self::Commit => "commits its journal",
            Self::Elect => "elects a leader that has only the committed records",
            Self::ElectUpToDate => "elects a leader that also has the uncommitted records",
            Self::CopyMetadata => "copies the controller's metadata",
            Self::LoseMessage => "misses a message from the other shard",
            Self::MarkerTimeout(it) => &format!("times out waiting for the marker of p{}", it.0),
            Self::VerificationTimeout(_) => "times out waiting for a verification",
            Self::Hold => "notes its position for a backup, and stops committing",
            Self::Release => "is released by the backup",
            Self::ExpireHold => "resumes, because its hold has expired",
            Self::Restore => "is restored from the backup, as is the other shard",
            Self::AbortUndecided => "aborts a transaction that is undecided in the backup",
            Self::Restart => "restarts",
            Self::BackUp => "is backed up",
            Self::FenceProducers => "takes the next step in fencing all producers",
            Self::AbortOrphan => "aborts a transaction that no coordinator knows",
            Self::LowerOffset => "compares the committed offset with the truncations of p0",
            Self::Consume => "returns the next record of p0 to the group's member",
            Self::CommitPosition => "commits the position of the group's member",
            Self::Recover(backup) => &format!("is recovered from its backup {backup}"),
        };
        text.to_owned()
    }
}
