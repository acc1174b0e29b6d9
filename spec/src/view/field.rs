//! A field, and the state that it is read from.

use super::kind::{Kind, Type};
use super::value::{Object, Value};
use crate::actors::consumer::{Consumer, Subscription};
use crate::actors::coordinator::{Coordinator, TransactionLog};
use crate::actors::group::Group;
use crate::actors::manager::Manager;
use crate::actors::partition::Partition;
use crate::actors::producer::{Outcome, Producer, Workload};
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;
use std::fmt;

/// A state of the protocol's actors, with the scenario that they run in.
pub trait View {
    /// The rules.
    fn rules(&self) -> &ProtocolRules;

    /// The scenario's objects that have a name of their own, such as `Q`, `P0` and `p1`, and are of this kind.
    fn named(&self, kind: Kind) -> Vec<Object>;

    /// A producer, with its script.
    fn producer(&self, index: ProducerIndex) -> Option<(&Producer, &Workload)>;

    /// The coordinator on a broker.
    fn coordinator(&self, broker: BrokerId) -> Option<&Coordinator>;

    /// The coordinator that leads and has loaded.
    fn leader(&self) -> Option<&Coordinator>;

    /// The transaction-state partition.
    fn log(&self) -> &TransactionLog;

    /// A partition.
    fn partition(&self, index: PartitionIndex) -> Option<&Partition>;

    /// The group, with its offsets partition.
    fn group(&self) -> Option<(&Group, &Partition)>;

    /// A consumer, with what it reads.
    fn consumer(&self, index: u8) -> Option<(&Consumer, &Subscription)>;

    /// The external transaction manager.
    fn manager(&self) -> Manager;

    /// The finalized `transaction.version`.
    fn version(&self) -> TransactionVersion;

    /// The messages in flight, in any order.
    fn network(&self) -> &[Message];

    /// What the applications know of a transaction.
    fn outcome(&self, producer: ProducerIndex, number: u8) -> Outcome;

    /// The transaction that a ghost variable stands for.
    fn transaction(&self, ghost: Ghost) -> Option<Object>;
}

/// A variable that each object of one kind has.
pub struct Field {
    /// Its name, then other spellings.
    pub(super) names: &'static [&'static str],
    /// Its type.
    pub of_type: Type,
    pub(super) description: &'static str,
    /// Reads the field of this name.
    pub(super) table: fn(&dyn View, Object, &str) -> Option<Value>,
}

impl Field {
    /// Its value for an object; unset if the object does not exist in this state.
    pub fn read(&self, view: &dyn View, object: Object) -> Value {
        (self.table)(view, object, self.name()).unwrap_or(Value::Unset)
    }

    /// Its name.
    pub fn name(&self) -> &'static str {
        self.names[0]
    }

    /// Its name, then other spellings.
    pub fn spellings(&self) -> &'static [&'static str] {
        self.names
    }

    /// A sentence about it.
    pub fn description(&self) -> &'static str {
        self.description.trim()
    }
}

impl PartialEq for Field {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Field {}

impl fmt::Debug for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Declares the fields of the objects that match a pattern. `?` in an expression makes the field unset.
macro_rules! fields {
    ($table:ident: |$view:pat_param, $object:pat_param| $(let $subject:pat_param = $find:expr;)?
     $($(#[doc = $description:literal])+ $name:literal $(| $alias:literal)*: $of_type:expr => $value:expr,)+) => {
        pub(super) static $table: &[Field] = {
            fn table($view: &dyn View, object: Object, name: &str) -> Option<Value> {
                let $object = object else {
                    return None;
                };
                $(let $subject = $find;)?
                match name {
                    $($name => Some($value.into()),)+
                    _ => None,
                }
            }
            &[$(Field {
                names: &[$name $(, $alias)*],
                of_type: $of_type,
                description: concat!($($description),+),
                table,
            }),+]
        };
    };
}

pub(super) use fields;
