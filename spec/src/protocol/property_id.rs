//! The ID, statement and source of each property. [`crate::properties`] evaluates them.

/// Safety or liveness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    /// Nothing bad ever happens.
    Safety,
    /// Something good eventually happens.
    Liveness,
}

/// The bit of a scenario's first invariant. The built-in properties have the lower ones.
const FIRST_INVARIANT: usize = 24;

impl Id {
    /// Whether it stands for one of a scenario's own invariants.
    pub fn is_invariant(self) -> bool {
        self >= Self::I1
    }

    fn all() -> impl Iterator<Item = Self> {
        PROPERTIES.iter().map(|row| row.id).chain(Self::INVARIANTS)
    }
}

impl Row {
    const fn of_invariant(id: Id) -> Self {
        Self {
            id,
            kind: Kind::Safety,
            name: "invariant",
            description: "An invariant of the scenario holds in every state.",
            source: "the scenario",
        }
    }
}

macro_rules! properties {
    ($($id:ident $kind:ident $name:literal $description:literal $source:literal),+ $(,)?) => {
        properties! { @with I2 I3 I4 I5 I6 I7 I8; $($id $kind $name $description $source),+ }
    };
    (@with $($invariant:ident)+; $($id:ident $kind:ident $name:literal $description:literal $source:literal),+) => {
        /// A property's id.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Id {
            $(#[doc = $description] $id,)+
            /// A scenario's first invariant.
            I1 = FIRST_INVARIANT as isize,
            $(#[doc = "One of a scenario's further invariants."] $invariant),+
        }

        impl Id {
            /// The IDs of a scenario's own invariants, in the order of its lines.
            pub const INVARIANTS: [Self; 8] = [Self::I1, $(Self::$invariant),+];

            /// The id as it is written.
            pub fn name(self) -> &'static str {
                NAMES[self as usize]
            }
        }

        /// Every built-in property, in the order of its bit.
        pub const PROPERTIES: &[Row] = &[$(Row {
            id: Id::$id,
            kind: Kind::$kind,
            name: $name,
            description: $description,
            source: $source,
        }),+];

        /// The ID of each bit of a mask; empty for a bit that no property has.
        pub const NAMES: &[&str] = &{
            let mut names = [""; u32::BITS as usize];
            $(names[Id::$id as usize] = stringify!($id);)+
            names[Id::I1 as usize] = "I1";
            $(names[Id::$invariant as usize] = stringify!($invariant);)+
            names
        };

        static INVARIANT_ROWS: [Row; 8] = [Row::of_invariant(Id::I1), $(Row::of_invariant(Id::$invariant)),+];

        /// A property.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub struct Row {
            /// Its id.
            pub id: Id,
            /// Safety or liveness.
            pub kind: Kind,
            /// A short name.
            pub name: &'static str,
            /// Its statement.
            pub description: &'static str,
            /// The source of the statement.
            pub source: &'static str,
        }

        impl Id {
            /// Its bit in a mask.
            pub fn bit(self) -> u32 {
                1 << self as u32
            }

            /// Parses a property's ID or its name, such as `S1`, `no lost commit` or `no-lost-commit`, ignoring case.
            pub fn parse(name: &str) -> Option<Self> {
                Self::all().find(|id| {
                    id.name().eq_ignore_ascii_case(name)
                        || !id.is_invariant() && crate::spelling::is_same_name(id.row().name, name)
                })
            }

            /// Its row. Only its scenario has the name and the statement of an invariant.
            pub fn row(self) -> &'static Row {
                match (self as usize).checked_sub(FIRST_INVARIANT) {
                    Some(position) => &INVARIANT_ROWS[position],
                    None => &PROPERTIES[self as usize],
                }
            }

            /// The ids in a mask, in order.
            pub fn in_mask(mask: u32) -> impl Iterator<Item = Self> {
                Self::all().filter(move |id| mask & id.bit() != 0)
            }
        }
    };
}

// Append a new property: its position is its bit, which checkpoints store.
properties! {
    S1 Safety "no lost commit"
        "Once a commit is acknowledged, every record and offset of the transaction stays committed, and read_committed consumers receive the records."
        "KIP-98, Guarantees",
    S2 Safety "no aborted read"
        "A read_committed consumer never receives a record of a transaction that the application did not try to commit."
        "KIP-98, Guarantees",
    S3 Safety "atomicity"
        "A transaction has one outcome over all its partitions and offsets."
        "KIP-98, Guarantees",
    S4 Safety "a marker ends its own transaction"
        "A marker commits or aborts only records of the transaction that the coordinator wrote it for."
        "KIP-890, Motivation",
    S5 Safety "fencing"
        "Once a newer instance of a transactional ID has its producer ID and epoch, no record or offset of an older instance is appended."
        "KIP-98, Zombie fencing",
    S6 Safety "exactly once and in order"
        "In each partition every committed record appears once, in the order in which it was sent. No input is skipped, and none is committed by two transactions, whichever partitions their outputs go to."
        "KIP-98, Idempotent producer guarantees; KIP-447",
    S7 Safety "accurate responses"
        "A definite error means that the transaction is not committed, and a producer that was not fenced never receives a fatal error or an unjustified rejection."
        "KIP-98; KIP-360; KIP-588; KIP-1050",
    S8 Safety "unique producer epochs"
        "A producer ID and epoch are never issued to two instances, nor a producer ID to two transactional IDs, and an epoch never decreases or overflows."
        "KIP-98; KIP-360",
    S9 Safety "state matches the log"
        "In-memory state equals the result of replaying the log."
        "KIP-98, Transaction log; KAFKA-20310",
    S10 Safety "monotonic last stable offset"
        "The last stable offset never decreases, even across a failover, and no record that a consumer has read is truncated."
        "KIP-98, Last stable offset; KIP-207",
    S11 Safety "bounded last stable offset"
        "The last stable offset never passes the high watermark or a record of an open transaction."
        "KIP-98, Last stable offset",
    S12 Safety "a decision is durable"
        "Each transaction log record is a valid transition from the previous one, and a replicated outcome never changes."
        "KIP-98, Transaction coordinator; TransactionState",
    S13 Safety "two-phase transactions are not timed out"
        "The coordinator never aborts a two-phase transaction because of a timeout."
        "KIP-939, Timeout",
    S14 Safety "the last epoch is reserved"
        "No client receives epoch 32767."
        "KIP-98; KIP-360",
    L1 Liveness "no hanging transaction"
        "The coordinator knows every transaction that is open on a partition, and aborts an abandoned one unless it is two-phase, so the last stable offset advances."
        "KIP-890, Motivation; KIP-664",
    L2 Liveness "prepared transactions complete"
        "Prepare* leads to Complete*, and a pending transition ends."
        "KIP-98, Transaction coordinator",
    L3 Liveness "pending offsets are resolved"
        "Pending transactional offsets are eventually committed or discarded, so OffsetFetch stops returning UNSTABLE_OFFSET_COMMIT."
        "KIP-447",
    L4 Liveness "a live producer makes progress"
        "A live producer finishes its transaction and can begin another."
        "KIP-98; KIP-890",
    S15 Safety "no handler throws"
        "No request handler, callback or timer of the coordinator throws an exception."
        "KAFKA-5357; KAFKA-5416; KAFKA-9749",
    S16 Safety "one outcome with the database"
        "Kafka commits a prepared two-phase transaction only after the external transaction manager has, and never aborts one that the manager commits."
        "KIP-939, Motivation",
    S17 Safety "stable offsets"
        "OffsetFetch returns the committed offset that was written last, and none while a transactional offset is pending."
        "KIP-447",
    S18 Safety "one transaction for each epoch"
        "Under TV2, no two transactions write with the same producer ID and epoch."
        "KIP-890, Bump epoch on each transaction",
    L5 Liveness "a consumer makes progress"
        "A consumer reaches the last stable offset, or under read_uncommitted the high watermark, even if it has nothing to deliver on the way."
        "KIP-98; KAFKA-12980",
}
