//! The layout of each supported request, from Kafka's message schemas. Only lengths matter, so a number is given by its size.

use fencepost_codec::lengths::Kind::{Array, Blob, Fixed, Struct, Tagged, Text, Texts, Values};
use fencepost_codec::lengths::{Field, Shape};

const INT8: Field = Field::always(Fixed(1));
const INT16: Field = Field::always(Fixed(2));
const INT32: Field = Field::always(Fixed(4));
const INT64: Field = Field::always(Fixed(8));
const TEXT: Field = Field::always(Text);
/// Topics, each with a list of partition numbers.
const PARTITIONS: Field = Field::always(Array(&[TEXT, Field::always(Values(4))]));

const fn shape(flexible_from: i16, fields: &'static [Field]) -> Shape {
    Shape {
        flexible_from,
        fields,
    }
}

pub(super) static PRODUCE: Shape = shape(
    9,
    &[
        TEXT,
        INT16,
        INT32,
        Field::always(Array(&[
            Field::between(0, 12, Text),
            Field::since(13, Fixed(16)),
            Field::always(Array(&[INT32, Field::always(Blob)])),
        ])),
    ],
);

pub(super) static FETCH: Shape = shape(
    12,
    &[
        Field::between(0, 14, Fixed(4)),
        INT32,
        INT32,
        INT32,
        INT8,
        Field::since(7, Fixed(4)),
        Field::since(7, Fixed(4)),
        Field::always(Array(&[
            Field::between(0, 12, Text),
            Field::since(13, Fixed(16)),
            Field::always(Array(&[
                INT32,
                Field::since(9, Fixed(4)),
                INT64,
                Field::since(12, Fixed(4)),
                Field::since(5, Fixed(8)),
                INT32,
                Field::always(Tagged(0, &Fixed(16))),
                Field::always(Tagged(1, &Fixed(8))),
            ])),
        ])),
        Field::since(
            7,
            Array(&[
                Field::between(0, 12, Text),
                Field::since(13, Fixed(16)),
                Field::always(Values(4)),
            ]),
        ),
        Field::since(11, Text),
        Field::always(Tagged(0, &Text)),
        Field::always(Tagged(1, &Struct(&[INT32, INT64]))),
    ],
);

pub(super) static LIST_OFFSETS: Shape = shape(
    6,
    &[
        INT32,
        Field::since(2, Fixed(1)),
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT32, Field::since(4, Fixed(4)), INT64])),
        ])),
        Field::since(10, Fixed(4)),
    ],
);

pub(super) static METADATA: Shape = shape(
    9,
    &[
        Field::always(Array(&[Field::since(10, Fixed(16)), TEXT])),
        Field::since(4, Fixed(1)),
        Field::between(8, 10, Fixed(1)),
        Field::since(8, Fixed(1)),
    ],
);

pub(super) static OFFSET_COMMIT: Shape = shape(
    8,
    &[
        TEXT,
        INT32,
        TEXT,
        Field::since(7, Text),
        Field::between(2, 4, Fixed(8)),
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT32, INT64, Field::since(6, Fixed(4)), TEXT])),
        ])),
    ],
);

pub(super) static OFFSET_FETCH: Shape = shape(6, &[TEXT, PARTITIONS, Field::since(7, Fixed(1))]);

/// From version 8, groups are batched.
pub(super) static OFFSET_FETCH_OF_SEVERAL: Shape = shape(
    6,
    &[
        Field::always(Array(&[
            TEXT,
            Field::since(9, Text),
            Field::since(9, Fixed(4)),
            PARTITIONS,
        ])),
        INT8,
    ],
);

pub(super) static FIND_COORDINATOR: Shape = shape(3, &[TEXT, Field::since(1, Fixed(1))]);

/// From version 4, keys are batched.
pub(super) static FIND_COORDINATORS: Shape = shape(3, &[INT8, Field::always(Texts)]);

pub(super) static JOIN_GROUP: Shape = shape(
    6,
    &[
        TEXT,
        INT32,
        Field::since(1, Fixed(4)),
        TEXT,
        Field::since(5, Text),
        TEXT,
        Field::always(Array(&[TEXT, Field::always(Blob)])),
        Field::since(8, Text),
    ],
);

pub(super) static HEARTBEAT: Shape = shape(4, &[TEXT, INT32, TEXT, Field::since(3, Text)]);

pub(super) static LEAVE_GROUP: Shape = shape(
    4,
    &[
        TEXT,
        Field::between(0, 2, Text),
        Field::since(3, Array(&[TEXT, TEXT, Field::since(5, Text)])),
    ],
);

pub(super) static SYNC_GROUP: Shape = shape(
    4,
    &[
        TEXT,
        INT32,
        TEXT,
        Field::since(3, Text),
        Field::since(5, Text),
        Field::since(5, Text),
        Field::always(Array(&[TEXT, Field::always(Blob)])),
    ],
);

pub(super) static API_VERSIONS: Shape = shape(3, &[Field::since(3, Text), Field::since(3, Text)]);

pub(super) static CREATE_TOPICS: Shape = shape(
    5,
    &[
        Field::always(Array(&[
            TEXT,
            INT32,
            INT16,
            Field::always(Array(&[INT32, Field::always(Values(4))])),
            Field::always(Array(&[TEXT, TEXT])),
        ])),
        INT32,
        INT8,
    ],
);

pub(super) static DELETE_TOPICS: Shape = shape(
    4,
    &[
        Field::since(6, Array(&[TEXT, Field::always(Fixed(16))])),
        Field::between(0, 5, Texts),
        INT32,
    ],
);

pub(super) static INIT_PRODUCER_ID: Shape = shape(
    2,
    &[
        TEXT,
        INT32,
        Field::since(3, Fixed(8)),
        Field::since(3, Fixed(2)),
        Field::since(6, Fixed(1)),
        Field::since(6, Fixed(1)),
    ],
);

/// The client form.
pub(super) static ADD_PARTITIONS_TO_TXN: Shape = shape(3, &[TEXT, INT64, INT16, PARTITIONS]);

/// The broker form.
pub(super) static ADD_PARTITIONS_TO_TXN_BATCHED: Shape = shape(
    3,
    &[Field::always(Array(&[
        TEXT, INT64, INT16, INT8, PARTITIONS,
    ]))],
);

pub(super) static ADD_OFFSETS_TO_TXN: Shape = shape(3, &[TEXT, INT64, INT16, TEXT]);

pub(super) static END_TXN: Shape = shape(3, &[TEXT, INT64, INT16, INT8]);

pub(super) static WRITE_TXN_MARKERS: Shape = shape(
    1,
    &[Field::always(Array(&[
        INT64,
        INT16,
        INT8,
        PARTITIONS,
        INT32,
        Field::since(2, Fixed(1)),
    ]))],
);

pub(super) static TXN_OFFSET_COMMIT: Shape = shape(
    3,
    &[
        TEXT,
        TEXT,
        INT64,
        INT16,
        Field::since(3, Fixed(4)),
        Field::since(3, Text),
        Field::since(3, Text),
        Field::always(Array(&[
            Field::between(0, 5, Text),
            Field::since(6, Fixed(16)),
            Field::always(Array(&[INT32, INT64, Field::since(2, Fixed(4)), TEXT])),
        ])),
    ],
);

pub(super) static END_QUORUM_EPOCH: Shape = shape(
    1,
    &[
        TEXT,
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT32, INT32, INT32, Field::always(Values(4))])),
        ])),
    ],
);

pub(super) static DESCRIBE_QUORUM: Shape = shape(
    0,
    &[Field::always(Array(&[
        TEXT,
        Field::always(Array(&[INT32])),
    ]))],
);

pub(super) static ADD_RAFT_VOTER: Shape = shape(
    0,
    &[
        TEXT,
        INT32,
        INT32,
        Field::always(Fixed(16)),
        Field::always(Array(&[TEXT, TEXT, INT16])),
    ],
);

pub(super) static REMOVE_RAFT_VOTER: Shape = shape(0, &[TEXT, INT32, Field::always(Fixed(16))]);

pub(super) static DESCRIBE_PRODUCERS: Shape = shape(0, &[PARTITIONS]);

pub(super) static DESCRIBE_TRANSACTIONS: Shape = shape(0, &[Field::always(Texts)]);

pub(super) static LIST_TRANSACTIONS: Shape = shape(
    0,
    &[
        Field::always(Texts),
        Field::always(Values(8)),
        Field::since(1, Fixed(8)),
        Field::since(2, Text),
    ],
);

pub(super) static DELETE_RECORDS: Shape = shape(
    2,
    &[
        Field::always(Array(&[TEXT, Field::always(Array(&[INT32, INT64]))])),
        INT32,
    ],
);

pub(super) static OFFSET_FOR_LEADER_EPOCH: Shape = shape(
    4,
    &[
        Field::since(3, Fixed(4)),
        Field::always(Array(&[TEXT, Field::always(Array(&[INT32, INT32, INT32]))])),
    ],
);

pub(super) static DESCRIBE_CONFIGS: Shape = shape(
    4,
    &[
        Field::always(Array(&[INT8, TEXT, Field::always(Texts)])),
        INT8,
        Field::since(3, Fixed(1)),
    ],
);

pub(super) static CREATE_PARTITIONS: Shape = shape(
    2,
    &[
        Field::always(Array(&[
            TEXT,
            INT32,
            Field::always(Array(&[Field::always(Values(4))])),
        ])),
        INT32,
        INT8,
    ],
);

pub(super) static INCREMENTAL_ALTER_CONFIGS: Shape = shape(
    1,
    &[
        Field::always(Array(&[
            INT8,
            TEXT,
            Field::always(Array(&[TEXT, INT8, TEXT])),
        ])),
        INT8,
    ],
);

pub(super) static UPDATE_FEATURES: Shape = shape(
    0,
    &[
        INT32,
        Field::always(Array(&[TEXT, INT16, INT8])),
        Field::since(1, Fixed(1)),
    ],
);

pub(super) static DESCRIBE_CLUSTER: Shape = shape(
    0,
    &[INT8, Field::since(1, Fixed(1)), Field::since(2, Fixed(1))],
);

pub(super) static DESCRIBE_GROUPS: Shape =
    shape(5, &[Field::always(Texts), Field::since(3, Fixed(1))]);

pub(super) static LIST_GROUPS: Shape = shape(3, &[Field::since(4, Texts), Field::since(5, Texts)]);

pub(super) static CONSUMER_GROUP_HEARTBEAT: Shape = shape(
    0,
    &[
        TEXT,
        TEXT,
        INT32,
        TEXT,
        TEXT,
        INT32,
        Field::always(Texts),
        // The regex has a limit of its own, and does not qualify the partitions after it.
        Field::since(1, Blob),
        TEXT,
        Field::always(Array(&[Field::always(Fixed(16)), Field::always(Values(4))])),
    ],
);

pub(super) static SHARE_GROUP_HEARTBEAT: Shape =
    shape(0, &[TEXT, TEXT, INT32, TEXT, Field::always(Texts)]);

pub(super) static CONSUMER_GROUP_DESCRIBE: Shape = shape(0, &[Field::always(Texts), INT8]);

pub(super) static DELETE_GROUPS: Shape = shape(2, &[Field::always(Texts)]);

/// No version is flexible.
pub(super) static OFFSET_DELETE: Shape = shape(i16::MAX, &[TEXT, PARTITIONS]);

/// No version is flexible.
pub(super) static SASL_HANDSHAKE: Shape = shape(i16::MAX, &[TEXT]);

pub(super) static SASL_AUTHENTICATE: Shape = shape(2, &[Field::always(Blob)]);

/// An ACL binding, or a filter for bindings.
const ACL: &[Field] = &[INT8, TEXT, INT8, TEXT, TEXT, INT8, INT8];

pub(super) static DESCRIBE_ACLS: Shape = shape(2, ACL);

/// CreateAcls and DeleteAcls.
pub(super) static ACLS: Shape = shape(2, &[Field::always(Array(ACL))]);

pub(super) static DESCRIBE_CLIENT_QUOTAS: Shape =
    shape(1, &[Field::always(Array(&[TEXT, INT8, TEXT])), INT8]);

pub(super) static DESCRIBE_SCRAM: Shape = shape(0, &[Field::always(Array(&[TEXT]))]);

pub(super) static ALTER_SCRAM: Shape = shape(
    0,
    &[
        Field::always(Array(&[TEXT, INT8])),
        Field::always(Array(&[
            TEXT,
            INT8,
            INT32,
            Field::always(Blob),
            Field::always(Blob),
        ])),
    ],
);

pub(super) static ALTER_CONFIGS: Shape = shape(
    2,
    &[
        Field::always(Array(&[INT8, TEXT, Field::always(Array(&[TEXT, TEXT]))])),
        INT8,
    ],
);

pub(super) static ELECT_LEADERS: Shape = shape(2, &[Field::since(1, Fixed(1)), PARTITIONS, INT32]);

pub(super) static ALTER_PARTITION_REASSIGNMENTS: Shape = shape(
    0,
    &[
        INT32,
        Field::since(1, Fixed(1)),
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT32, Field::always(Values(4))])),
        ])),
    ],
);

pub(super) static LIST_PARTITION_REASSIGNMENTS: Shape = shape(0, &[INT32, PARTITIONS]);

pub(super) static DESCRIBE_LOG_DIRS: Shape = shape(2, &[PARTITIONS]);

pub(super) static ALTER_REPLICA_LOG_DIRS: Shape =
    shape(2, &[Field::always(Array(&[TEXT, PARTITIONS]))]);

pub(super) static LIST_CONFIG_RESOURCES: Shape = shape(0, &[Field::since(1, Values(1))]);

pub(super) static DESCRIBE_TOPIC_PARTITIONS: Shape = shape(
    0,
    &[
        Field::always(Array(&[TEXT])),
        INT32,
        Field::always(Struct(&[TEXT, INT32])),
    ],
);
