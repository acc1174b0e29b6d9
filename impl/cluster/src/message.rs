//! Messages between members.
//!
//! A sealed message is a CRC-32C of the rest (`u32`), the protocol version (`u8`), the [`Message`], and from
//! version 1 the sender's [`Health`]. The `wire!` declarations below give the order of the fields.

use bytes::{Buf, Bytes};
use fencepost_storage::FormatError;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteRequest, VoteResponse};
use uuid::Uuid;

use crate::codec::Wire;
use crate::identity::ReplicaId;
use crate::types::{Base, LogId, Types, Vote};
use crate::{versions, wire};

#[derive(Debug)]
pub(crate) struct Message {
    /// The sender's shard.
    pub(crate) group: u32,
    pub(crate) from: Sender,
    /// `None` between shards, and in a probe whose sender does not know the receiver's directory ID yet.
    pub(crate) to: Option<ReplicaId>,
    pub(crate) body: Body,
}

#[derive(Clone, Debug)]
pub(crate) struct Sender {
    pub(crate) cluster: String,
    /// The directory ID of the node that founded the sender's cluster. It tells apart clusters with the same cluster ID.
    pub(crate) lineage: Option<Uuid>,
    pub(crate) id: ReplicaId,
    pub(crate) address: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    /// See [`crate::space::FreeSpace::spare`].
    pub(crate) spare_bytes: u64,
    /// From a leader: no majority has spare bytes, so it rejects Produce and its followers must use their reserves.
    pub(crate) needs_reserves: bool,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            spare_bytes: u64::MAX,
            needs_reserves: false,
        }
    }
}

impl Health {
    pub(crate) fn is_low_on_space(self) -> bool {
        self.spare_bytes == 0
    }

    fn take_in(version: u8, bytes: &mut Bytes) -> Result<Self, FormatError> {
        match bool::take(bytes)? {
            _ if version >= versions::DISKS => Self::take(bytes),
            true => Ok(Self {
                spare_bytes: 0,
                needs_reserves: true,
            }),
            false => Ok(Self::default()),
        }
    }
}

/// Requests and responses carry a correlation ID.
#[derive(Debug)]
pub(crate) enum Body {
    Request(u64, Request),
    Response(u64, Response),
    Broker(Bytes),
    /// The newest protocol version that the sender reads.
    Offer(u8),
    /// From the broker of another shard's member.
    Shard(Bytes),
}

#[derive(Debug)]
pub(crate) enum Request {
    Probe,
    /// With the first index that some member still needs.
    Append(AppendEntriesRequest<Types>, u64),
    PreVote(Candidacy),
    Vote(Candidacy),
    TransferLeader(Vote, ReplicaId, Option<LogId>),
    Snapshot(Chunk),
    /// Begins a round of a snapshot transfer.
    Manifest(Chunk),
}

/// openraft's `VoteRequest`, in the form that every release reads.
#[derive(Debug)]
pub(crate) struct Candidacy {
    vote: Vote,
    last_log_id: Option<LogId>,
    is_transfer: bool,
}

impl From<VoteRequest<Types>> for Candidacy {
    fn from(request: VoteRequest<Types>) -> Self {
        Self {
            vote: request.vote,
            last_log_id: request.last_log_id,
            is_transfer: request.leadership_transfer_from.is_some(),
        }
    }
}

impl Candidacy {
    /// The request for a voter whose vote is `own`. A transfer's target campaigns for the next term, so the term identifies the
    /// leader that authorized it, and a delayed transfer cannot depose a later leader.
    pub(crate) fn into_request(self, own: Vote) -> VoteRequest<Types> {
        let is_authorized = self.is_transfer && own.leader_id.term + 1 == self.vote.leader_id.term;
        VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: is_authorized.then_some(own),
        }
    }
}

/// openraft's `AppendResult`, without the log IDs that the leader has in its request. A follower accepts all entries or none.
#[derive(Clone, Debug)]
pub(crate) enum AppendResponse {
    Success,
    Conflict,
    HigherVote(Vote),
}

impl From<AppendResult<Types>> for AppendResponse {
    fn from(result: AppendResult<Types>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Chunk {
    pub(crate) vote: Vote,
    pub(crate) base: Base,
    pub(crate) transfer: u64,
    pub(crate) sequence: u64,
    pub(crate) bytes: Bytes,
}

#[derive(Clone, Debug)]
pub(crate) enum Response {
    /// With the receiver's list of founders.
    Probe(Sender, String),
    Append(AppendResponse),
    Vote(VoteResponse<Types>),
    Accepted,
    Failed(String),
    /// The snapshot is installed or not needed, unless this vote is higher than the sender's.
    SnapshotEnded(Vote),
    /// What the receiver has of a manifest.
    Inventory(Bytes),
}

wire!(struct Message { group, from, to, body });
wire!(struct Sender { cluster, lineage, id, address });
wire!(struct Health { spare_bytes, needs_reserves });
wire!(struct Chunk { vote, base, transfer, sequence, bytes });
wire!(struct AppendEntriesRequest<Types> { vote, prev_log_id, leader_commit, entries });
wire!(struct Candidacy { vote, last_log_id, is_transfer });
wire!(struct VoteResponse<Types> { vote, vote_granted, last_log_id });
wire!(enum AppendResponse {
    0 => Success,
    2 => Conflict,
    3 => HigherVote(vote),
});
wire!(enum Body {
    0 => Request(id, request),
    1 => Response(id, response),
    2 => Broker(payload),
    3 => Offer(version),
    4 => Shard(payload),
});
wire!(enum Request {
    0 => Probe,
    1 => Append(request, needed_from),
    2 => PreVote(request),
    3 => Vote(request),
    4 => TransferLeader(vote, to, last),
    5 => Snapshot(chunk),
    6 => Manifest(chunk),
});
wire!(enum Response {
    0 => Probe(sender, founders),
    1 => Append(response),
    2 => Vote(response),
    3 => Accepted,
    4 => Failed(reason),
    5 => SnapshotEnded(vote),
    6 => Inventory(bytes),
});

impl Message {
    pub(crate) fn seal(&self, version: u8, health: Health) -> Bytes {
        let mut out = vec![0; 4];
        version.put(&mut out);
        self.put(&mut out);
        if version > 0 {
            health.is_low_on_space().put(&mut out);
        }
        if version >= versions::DISKS {
            health.put(&mut out);
        }
        let checksum = crc32c::crc32c(&out[4..]);
        out[..4].copy_from_slice(&checksum.to_be_bytes());
        out.into()
    }

    /// Returns the message with its version.
    pub(crate) fn unseal(mut bytes: Bytes) -> Result<(Self, u8, Option<Health>), FormatError> {
        if bytes.try_get_u32()? != crc32c::crc32c(&bytes) {
            return Err(FormatError::Field("checksum"));
        }
        match Wire::take(&mut bytes)? {
            0 => Ok((Self::decode(bytes)?, 0, None)),
            version @ 1..=versions::NEWEST => Ok((
                Self::take(&mut bytes)?,
                version,
                Some(Health::take_in(version, &mut bytes)?),
            )),
            version => Err(FormatError::Unknown { kind: 0, version }),
        }
    }
}

/// For the simulator: the tags of a sealed message's body and of its content, which together identify its kind.
#[doc(hidden)]
#[must_use]
pub fn message_kind(sealed: Bytes) -> Option<[u8; 2]> {
    let (message, ..) = Message::unseal(sealed).ok()?;
    let (tag, content) = match message.body {
        Body::Request(_, request) => (0, request.encode()),
        Body::Response(_, response) => (1, response.encode()),
        Body::Broker(payload) => (2, payload),
        Body::Offer(_) => return Some([3, 0]),
        Body::Shard(payload) => (4, payload),
    };
    Some([tag, *content.first()?])
}

#[cfg(test)]
mod tests {
    use fencepost_storage::replica::EncodedGroup;
    use fencepost_storage::{Position, Random};
    use openraft::EntryPayload;

    use super::*;
    use crate::types::{Entry, Membership};

    fn append() -> Message {
        let id = ReplicaId {
            node: 1,
            directory: Uuid::from_u128(2),
        };
        let payloads = [
            EntryPayload::Blank,
            EntryPayload::Membership(Membership::new_with_defaults(vec![[id].into()], [])),
            EntryPayload::Normal(EncodedGroup {
                previous: Position(3),
                last: Position(4),
                bytes: "group".into(),
            }),
        ];
        let entries = (5..).zip(payloads).map(|(index, payload)| Entry {
            log_id: LogId::new_term_index(6, index),
            payload,
        });
        let request = AppendEntriesRequest {
            vote: Vote::new_committed(6, id),
            prev_log_id: Some(LogId::new_term_index(1, 4)),
            leader_commit: None,
            entries: entries.collect(),
        };
        Message {
            group: 0,
            from: Sender {
                cluster: "c".to_owned(),
                lineage: None,
                id,
                address: "a:1".to_owned(),
            },
            to: Some(id),
            body: Body::Request(7, Request::Append(request, 8)),
        }
    }

    #[test]
    fn a_transfer_overrides_only_the_lease_of_the_leader_that_authorized_it() {
        let id = append().from.id;
        let authority = |is_transfer, term| {
            let candidacy = Candidacy {
                vote: Vote::new(7, id),
                last_log_id: None,
                is_transfer,
            };
            let request = candidacy.into_request(Vote::new_committed(term, id));
            request.leadership_transfer_from
        };
        assert_eq!(authority(true, 6), Some(Vote::new_committed(6, id)));
        assert_eq!(authority(true, 7), None);
        assert_eq!(authority(false, 6), None);
    }

    #[test]
    fn a_message_round_trips_and_every_corrupt_byte_is_detected() {
        let health = Health {
            spare_bytes: 0,
            needs_reserves: true,
        };
        for version in 0..=versions::NEWEST {
            let sealed = append().seal(version, health);
            let (message, read_version, read_health) = Message::unseal(sealed.clone()).unwrap();
            assert_eq!(
                (read_version, read_health),
                (version, (version > 0).then_some(health))
            );
            assert_eq!(message.seal(version, health), sealed);
            for at in 0..sealed.len() {
                let mut bytes = sealed.to_vec();
                bytes[at] ^= 4;
                assert!(Message::unseal(bytes.into()).is_err(), "byte {at}");
            }
        }
    }

    #[test]
    fn a_mutated_encoding_is_rejected_or_decodes_to_a_stable_message() {
        let (valid, mut random) = (append().encode(), Random::new(1));
        for _ in 0..20_000 {
            let mut bytes = valid.to_vec();
            for _ in 0..3 {
                bytes[random.number() as usize % valid.len()] =
                    random.number() as u8 >> (random.number() % 8);
            }
            if let Ok(message) = Message::decode(bytes.into()) {
                assert_eq!(
                    Message::decode(message.encode()).unwrap().encode(),
                    message.encode()
                );
            }
        }
    }
}
