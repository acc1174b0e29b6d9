//! The encoding of journal records and peer messages: big-endian integers, and lengths before strings and lists. It is
//! independent of openraft's own serialization, which changes between releases.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};
use fencepost_storage::replica::EncodedGroup;
use fencepost_storage::{FormatError, PartitionId, Position};
use openraft::BasicNode;
use uuid::Uuid;

use crate::identity::ReplicaId;
use crate::types::{Base, Entry, LogId, Membership, Payload, StoredMembership, Vote};

/// A value with a binary encoding.
pub trait Wire: Sized {
    /// Appends the encoding.
    fn put(&self, out: &mut Vec<u8>);

    /// Consumes one value.
    fn take(from: &mut Bytes) -> Result<Self, FormatError>;

    /// Encodes the value on its own.
    fn encode(&self) -> Bytes {
        let mut out = Vec::new();
        self.put(&mut out);
        out.into()
    }

    /// Decodes a value that fills `from`.
    fn decode(mut from: Bytes) -> Result<Self, FormatError> {
        let value = Self::take(&mut from)?;
        match from.len() {
            0 => Ok(value),
            trailing => Err(FormatError::Trailing(trailing)),
        }
    }
}

/// Implements [`Wire`] for a struct as its fields in the given order, or for an enum as a tag and the variant's fields.
#[macro_export]
macro_rules! wire {
    (struct $name:ty { $($field:tt),* }) => {
        impl $crate::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::Wire::put(&self.$field, out);)*
            }

            fn take(from: &mut bytes::Bytes) -> Result<Self, fencepost_storage::FormatError> {
                Ok(Self { $($field: $crate::Wire::take(from)?),* })
            }
        }
    };
    (enum $name:ty { $($tag:literal => $variant:ident $(($($field:ident),*))?,)* }) => {
        impl $crate::Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant $(($($field),*))? => {
                        out.push($tag);
                        $($($crate::Wire::put($field, out);)*)?
                    })*
                }
            }

            fn take(from: &mut bytes::Bytes) -> Result<Self, fencepost_storage::FormatError> {
                match bytes::Buf::try_get_u8(from)? {
                    $($tag => {
                        $($(let $field = $crate::Wire::take(from)?;)*)?
                        Ok(Self::$variant $(($($field),*))?)
                    })*
                    kind => Err(fencepost_storage::FormatError::Unknown { kind, version: 0 }),
                }
            }
        }
    };
}

macro_rules! integers {
    ($($name:ty),*) => {$(
        impl Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                out.put_slice(&self.to_be_bytes());
            }

            fn take(from: &mut Bytes) -> Result<Self, FormatError> {
                let mut bytes = [0; size_of::<Self>()];
                from.try_copy_to_slice(&mut bytes)?;
                Ok(Self::from_be_bytes(bytes))
            }
        }
    )*};
}

integers!(u8, i16, u16, i32, u32, i64, u64, u128);
wire!(struct Position { 0 });
wire!(struct PartitionId { topic, partition });
wire!(struct ReplicaId { node, directory });
wire!(struct EncodedGroup { previous, last, bytes });
wire!(struct Base { last, membership, position, generation });
wire!(struct openraft::impls::leader_id_std::LeaderId<u64, ReplicaId> { term, voted_for });
wire!(struct Vote { leader_id, committed });
wire!(struct Entry { log_id, payload });
wire!(enum Payload {
    0 => Blank,
    1 => Normal(group),
    2 => Membership(membership),
});

impl Wire for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(u8::take(from)? != 0)
    }
}

impl Wire for Uuid {
    fn put(&self, out: &mut Vec<u8>) {
        self.as_u128().put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        u128::take(from).map(Self::from_u128)
    }
}

fn put_length(out: &mut Vec<u8>, length: usize) {
    u32::try_from(length)
        .expect("requests and responses are below 4 GiB")
        .put(out);
}

impl Wire for Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        put_length(out, self.len());
        out.put_slice(self);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        let length = u32::take(from)? as usize;
        (length <= from.len())
            .then(|| from.split_to(length))
            .ok_or(FormatError::Ends)
    }
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        put_length(out, self.len());
        out.put_slice(self.as_bytes());
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Self::from_utf8(<Bytes as Wire>::take(from)?.to_vec())
            .map_err(|_| FormatError::Field("text"))
    }
}

impl<T: Wire> Wire for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        self.iter().for_each(|it| it.put(out));
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        bool::take(from)?.then(|| T::take(from)).transpose()
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_length(out, self.len());
        self.iter().for_each(|it| it.put(out));
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        // Collecting results does not preallocate, so a false count costs no memory.
        (0..u32::take(from)?).map(|_| T::take(from)).collect()
    }
}

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok((A::take(from)?, B::take(from)?))
    }
}

impl Wire for LogId {
    fn put(&self, out: &mut Vec<u8>) {
        (self.leader_id.term, self.index).put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(Self::new_term_index(u64::take(from)?, u64::take(from)?))
    }
}

impl Wire for Membership {
    fn put(&self, out: &mut Vec<u8>) {
        let voters = self
            .get_joint_config()
            .iter()
            .map(|it| Vec::from_iter(it.clone()));
        let nodes = self.nodes().map(|(id, node)| (*id, node.addr.clone()));
        (Vec::from_iter(voters), Vec::from_iter(nodes)).put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        let (voters, nodes): (Vec<Vec<ReplicaId>>, Vec<(ReplicaId, String)>) = Wire::take(from)?;
        if nodes.is_empty() {
            return Ok(Self::default());
        }
        let nodes: BTreeMap<_, _> = nodes
            .into_iter()
            .map(|(id, addr)| (id, BasicNode { addr }))
            .collect();
        Self::new(
            voters.into_iter().map(FromIterator::from_iter).collect(),
            nodes,
        )
        .map_err(|_| FormatError::Field("membership"))
    }
}

impl Wire for StoredMembership {
    fn put(&self, out: &mut Vec<u8>) {
        self.log_id().put(out);
        self.membership().put(out);
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        Ok(Self::new(Wire::take(from)?, Wire::take(from)?))
    }
}
