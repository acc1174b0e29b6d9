//! The records of a consumer group of KIP-848 in `__consumer_offsets`: one for the group, one for its assignment, and three
//! for each member.
//!
//! Source: the schemas `ConsumerGroup*Key` and `ConsumerGroup*Value` of Kafka 4.4. Each value is of version 0 and flexible;
//! the version of a key is its kind.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::RecordError;
use super::classic_member::{self, ClassicMember};
use super::codec::{Form, Reader, Writer};
use crate::types::{GroupId, GroupInstanceId, MemberId, Timestamp, TopicName};

/// A topic's ID. KIP-516.
pub type TopicId = [u8; 16];

/// Partitions by topic.
pub type TopicPartitions = BTreeMap<TopicId, BTreeSet<i32>>;

/// Partitions by topic, each with the epoch since which its member has it.
pub type HeldPartitions = BTreeMap<TopicId, BTreeMap<i32, i32>>;

/// The record type and its subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConsumerGroupKey {
    /// The group.
    Group(GroupId),
    /// The group's assignment.
    Assignment(GroupId),
    /// A member's metadata and subscription.
    Member(GroupId, MemberId),
    /// A member's target assignment.
    Target(GroupId, MemberId),
    /// A member's current assignment.
    Current(GroupId, MemberId),
}

/// A member's reconciliation state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MemberState {
    /// It has its target assignment.
    #[default]
    Stable,
    /// It has partitions to revoke.
    Revoking,
    /// It waits for other members to revoke partitions.
    Waiting,
}

/// The group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct GroupValue {
    /// Its epoch, which is bumped when its members or topics change.
    pub epoch: i32,
    /// An opaque hash of the subscribed topics' metadata.
    pub topics_hash: i64,
}

/// The group's assignment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct AssignmentValue {
    /// The group epoch of the assignment.
    pub epoch: i32,
    /// When it was computed.
    pub made_at: Option<Timestamp>,
}

/// A member's metadata and subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct MemberValue {
    /// Its instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// Its rack.
    pub rack_id: Option<String>,
    /// Its client's ID.
    pub client_id: String,
    /// Its client's host.
    pub client_host: String,
    /// The subscribed topic names.
    pub topics: BTreeSet<TopicName>,
    /// The subscribed regex.
    pub topic_regex: Option<String>,
    /// The rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// Its preferred assignor.
    pub assignor: Option<String>,
}

/// A member's current assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct CurrentValue {
    /// Its epoch; -2 while a static member is away.
    pub epoch: i32,
    /// The previous epoch, which a retried heartbeat carries.
    pub previous_epoch: i32,
    /// Its reconciliation state.
    pub state: MemberState,
    /// Its assigned partitions.
    pub assigned: HeldPartitions,
    /// Its partitions pending revocation.
    pub revoking: HeldPartitions,
}

/// A record's value.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ConsumerGroupValue {
    /// Of [`ConsumerGroupKey::Group`].
    Group(GroupValue),
    /// Of [`ConsumerGroupKey::Assignment`].
    Assignment(AssignmentValue),
    /// Of [`ConsumerGroupKey::Member`].
    Member(MemberValue),
    /// Of [`ConsumerGroupKey::Target`].
    Target(TopicPartitions),
    /// Of [`ConsumerGroupKey::Current`].
    Current(CurrentValue),
}

const GROUP: i16 = 3;
const MEMBER: i16 = 5;
const ASSIGNMENT: i16 = 6;
const TARGET: i16 = 7;
const CURRENT: i16 = 8;

impl ConsumerGroupKey {
    /// The group that it is about.
    #[must_use]
    pub fn group(&self) -> &GroupId {
        match self {
            Self::Group(group)
            | Self::Assignment(group)
            | Self::Member(group, _)
            | Self::Target(group, _)
            | Self::Current(group, _) => group,
        }
    }

    /// The key's bytes.
    ///
    /// # Errors
    /// [`RecordError::TooLong`] when a name has more than 32767 bytes.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let (kind, member) = match self {
            Self::Group(_) => (GROUP, None),
            Self::Assignment(_) => (ASSIGNMENT, None),
            Self::Member(_, member) => (MEMBER, Some(member)),
            Self::Target(_, member) => (TARGET, Some(member)),
            Self::Current(_, member) => (CURRENT, Some(member)),
        };
        let mut key = Writer::versioned(kind);
        key.text(Form::Classic, self.group().as_str())?;
        if let Some(member) = member {
            key.text(Form::Classic, member.as_str())?;
        }
        Ok(key.finish())
    }

    /// Reads a key.
    ///
    /// # Errors
    /// [`RecordError::UnknownVersion`] when the key is another record's; other variants when it is corrupt.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let mut key = Reader::new(bytes);
        let kind = key.i16()?;
        if !matches!(kind, GROUP | MEMBER | ASSIGNMENT | TARGET | CURRENT) {
            return Err(RecordError::UnknownVersion(kind));
        }
        let group = GroupId::new(key.text(Form::Classic)?);
        let mut member = || Ok(MemberId::new(key.text(Form::Classic)?));
        let read = match kind {
            GROUP => Self::Group(group),
            ASSIGNMENT => Self::Assignment(group),
            MEMBER => Self::Member(group, member()?),
            TARGET => Self::Target(group, member()?),
            _ => Self::Current(group, member()?),
        };
        key.finish()?;
        Ok(read)
    }

    /// Reads the value of a record with this key.
    ///
    /// # Errors
    /// [`RecordError::UnknownVersion`] when there is no such version; other variants when the bytes are corrupt.
    pub fn decode_value(&self, bytes: &[u8]) -> Result<ConsumerGroupValue, RecordError> {
        let mut value = Reader::new(bytes);
        let version = value.i16()?;
        if version != 0 {
            return Err(RecordError::UnknownVersion(version));
        }
        let read = match self {
            Self::Group(_) => ConsumerGroupValue::Group(read_group(&mut value)?),
            Self::Assignment(_) => ConsumerGroupValue::Assignment(read_assignment(&mut value)?),
            Self::Member(..) => ConsumerGroupValue::Member(read_member(&mut value)?.0),
            Self::Target(..) => ConsumerGroupValue::Target(read_target(&mut value)?),
            Self::Current(..) => ConsumerGroupValue::Current(read_current(&mut value)?),
        };
        value.finish()?;
        Ok(read)
    }
}

impl MemberValue {
    /// Encodes a member record, with JoinGroup metadata for a classic member.
    ///
    /// # Errors
    /// [`RecordError::TooLong`] when a string is too long.
    pub fn encode(&self, classic: Option<&ClassicMember>) -> Result<Bytes, RecordError> {
        let mut value = Writer::versioned(0);
        write_member(self, classic, &mut value)?;
        Ok(value.finish())
    }

    /// Reads a member's record.
    ///
    /// # Errors
    /// [`RecordError::UnknownVersion`] when there is no such version; other variants when the bytes are corrupt.
    pub fn decode(bytes: &[u8]) -> Result<(Self, Option<ClassicMember>), RecordError> {
        let mut value = Reader::new(bytes);
        let version = value.i16()?;
        if version != 0 {
            return Err(RecordError::UnknownVersion(version));
        }
        let read = read_member(&mut value)?;
        value.finish()?;
        Ok(read)
    }
}

impl ConsumerGroupValue {
    /// Encodes the value. For a classic member, use [`MemberValue::encode`].
    ///
    /// # Errors
    /// [`RecordError::TooLong`] when a string is too long.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let mut value = Writer::versioned(0);
        match self {
            Self::Group(group) => {
                value.i32(group.epoch);
                let hash = group.topics_hash.to_be_bytes();
                value.tagged_fields(Form::Flexible, &tagged(&hash, group.topics_hash != 0));
            }
            Self::Assignment(assignment) => {
                value.i32(assignment.epoch);
                let at = assignment.made_at.map_or(0, Timestamp::as_millis);
                value.tagged_fields(Form::Flexible, &tagged(&at.to_be_bytes(), at != 0));
            }
            Self::Member(member) => write_member(member, None, &mut value)?,
            Self::Target(target) => {
                value.count(Form::Flexible, target.len())?;
                for (topic, partitions) in target {
                    value.raw(topic);
                    write_numbers(partitions.iter(), &mut value)?;
                    value.tagged_fields(Form::Flexible, &[]);
                }
                value.tagged_fields(Form::Flexible, &[]);
            }
            Self::Current(current) => {
                value.i32(current.epoch);
                value.i32(current.previous_epoch);
                value.i8(match current.state {
                    MemberState::Stable => 0,
                    MemberState::Revoking => 1,
                    MemberState::Waiting => 2,
                });
                write_held(&current.assigned, &mut value)?;
                write_held(&current.revoking, &mut value)?;
                value.tagged_fields(Form::Flexible, &[]);
            }
        }
        Ok(value.finish())
    }
}

/// The only tagged field of a value: left out where it has its default, as Kafka does.
fn tagged(bytes: &[u8], is_there: bool) -> Vec<(u32, &[u8])> {
    if is_there {
        vec![(0, bytes)]
    } else {
        Vec::new()
    }
}

fn tagged_i64(value: &mut Reader<'_>) -> Result<i64, RecordError> {
    let mut read = 0;
    value.tagged_fields(Form::Flexible, |tag, field| {
        if tag == 0 {
            read = field.i64()?;
        }
        Ok(tag == 0)
    })?;
    Ok(read)
}

fn read_group(value: &mut Reader<'_>) -> Result<GroupValue, RecordError> {
    Ok(GroupValue {
        epoch: value.i32()?,
        topics_hash: tagged_i64(value)?,
    })
}

fn read_assignment(value: &mut Reader<'_>) -> Result<AssignmentValue, RecordError> {
    let epoch = value.i32()?;
    let made_at = Some(tagged_i64(value)?).filter(|at| *at != 0);
    Ok(AssignmentValue {
        epoch,
        made_at: made_at.map(Timestamp::from_millis),
    })
}

fn write_member(
    member: &MemberValue,
    classic: Option<&ClassicMember>,
    value: &mut Writer,
) -> Result<(), RecordError> {
    const FORM: Form = Form::Flexible;
    let instance_id = member.instance_id.as_ref().map(GroupInstanceId::as_str);
    value.nullable_text(FORM, instance_id)?;
    value.nullable_text(FORM, member.rack_id.as_deref())?;
    value.text(FORM, &member.client_id)?;
    value.text(FORM, &member.client_host)?;
    value.count(FORM, member.topics.len())?;
    for topic in &member.topics {
        value.text(FORM, topic.as_str())?;
    }
    value.nullable_text(FORM, member.topic_regex.as_deref())?;
    value.i32(member.rebalance_timeout_ms);
    value.nullable_text(FORM, member.assignor.as_deref())?;
    value.tagged_fields(FORM, &[(0, &classic_member::field(classic)?)]);
    Ok(())
}

fn read_member(
    value: &mut Reader<'_>,
) -> Result<(MemberValue, Option<ClassicMember>), RecordError> {
    const FORM: Form = Form::Flexible;
    let instance_id = value.nullable_text(FORM)?.map(GroupInstanceId::new);
    let rack_id = value.nullable_text(FORM)?.map(str::to_owned);
    let client_id = value.text(FORM)?.to_owned();
    let client_host = value.text(FORM)?.to_owned();
    let mut topics = BTreeSet::new();
    for _ in 0..count(value)? {
        topics.insert(TopicName::new(value.text(FORM)?));
    }
    let topic_regex = value.nullable_text(FORM)?.map(str::to_owned);
    let rebalance_timeout_ms = value.i32()?;
    let assignor = value.nullable_text(FORM)?.map(str::to_owned);
    let mut classic = None;
    value.tagged_fields(FORM, |tag, field| {
        if tag == 0 {
            classic = classic_member::read_field(field)?;
        }
        Ok(tag == 0)
    })?;
    let member = MemberValue {
        instance_id,
        rack_id,
        client_id,
        client_host,
        topics,
        topic_regex,
        rebalance_timeout_ms,
        assignor,
    };
    Ok((member, classic))
}

fn read_target(value: &mut Reader<'_>) -> Result<TopicPartitions, RecordError> {
    let mut target = TopicPartitions::new();
    for _ in 0..count(value)? {
        let topic = value.uuid()?;
        target.insert(topic, read_numbers(value)?.into_iter().collect());
        value.tagged_fields(Form::Flexible, |_, _| Ok(false))?;
    }
    value.tagged_fields(Form::Flexible, |_, _| Ok(false))?;
    Ok(target)
}

fn read_current(value: &mut Reader<'_>) -> Result<CurrentValue, RecordError> {
    let current = CurrentValue {
        epoch: value.i32()?,
        previous_epoch: value.i32()?,
        state: match value.i8()? {
            0 => MemberState::Stable,
            1 => MemberState::Revoking,
            2 => MemberState::Waiting,
            _ => return Err(RecordError::InvalidField("state")),
        },
        assigned: read_held(value)?,
        revoking: read_held(value)?,
    };
    value.tagged_fields(Form::Flexible, |_, _| Ok(false))?;
    Ok(current)
}

fn write_held(held: &HeldPartitions, value: &mut Writer) -> Result<(), RecordError> {
    value.count(Form::Flexible, held.len())?;
    for (topic, partitions) in held {
        value.raw(topic);
        write_numbers(partitions.keys(), value)?;
        let mut epochs = Writer::default();
        write_numbers(partitions.values(), &mut epochs)?;
        let epochs = epochs.finish();
        value.tagged_fields(Form::Flexible, &[(0, &epochs)]);
    }
    Ok(())
}

fn read_held(value: &mut Reader<'_>) -> Result<HeldPartitions, RecordError> {
    let mut held = HeldPartitions::new();
    for _ in 0..count(value)? {
        let topic = value.uuid()?;
        let partitions = read_numbers(value)?;
        let mut epochs = Vec::new();
        value.tagged_fields(Form::Flexible, |tag, field| {
            if tag == 0 {
                epochs = read_numbers(field)?;
            }
            Ok(tag == 0)
        })?;
        // Records before Kafka 4.3 have no assignment epochs, so any member epoch is valid.
        epochs.resize(partitions.len(), 0);
        held.insert(topic, partitions.into_iter().zip(epochs).collect());
    }
    Ok(held)
}

fn count(value: &mut Reader<'_>) -> Result<usize, RecordError> {
    value
        .count(Form::Flexible)?
        .ok_or(RecordError::InvalidLength)
}

fn write_numbers<'a>(
    numbers: impl ExactSizeIterator<Item = &'a i32>,
    value: &mut Writer,
) -> Result<(), RecordError> {
    value.count(Form::Flexible, numbers.len())?;
    for number in numbers {
        value.i32(*number);
    }
    Ok(())
}

fn read_numbers(value: &mut Reader<'_>) -> Result<Vec<i32>, RecordError> {
    (0..count(value)?).map(|_| value.i32()).collect()
}
