//! The layouts of the responses that `fencepost cluster` reads.

use super::preflight::Kind::{Array, Fixed, Text};
use super::preflight::{Field, Shape};

const INT8: Field = Field::always(Fixed(1));
const INT16: Field = Field::always(Fixed(2));
const INT32: Field = Field::always(Fixed(4));
const INT64: Field = Field::always(Fixed(8));
const TEXT: Field = Field::always(Text);
const REPLICAS: Field = Field::always(Array(&[
    INT32,
    Field::always(Fixed(16)),
    INT64,
    INT64,
    INT64,
]));

pub(super) static END_QUORUM_EPOCH_V0: Shape = Shape {
    flexible_from: 1,
    fields: &[
        INT16,
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT32, INT16, INT32, INT32])),
        ])),
    ],
};

pub(super) static DESCRIBE_QUORUM_V2: Shape = Shape {
    flexible_from: 0,
    fields: &[
        INT16,
        TEXT,
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[
                INT32, INT16, TEXT, INT32, INT32, INT64, REPLICAS, REPLICAS,
            ])),
        ])),
        Field::always(Array(&[INT32, Field::always(Array(&[TEXT, TEXT, INT16]))])),
    ],
};

/// AddRaftVoter and RemoveRaftVoter.
pub(super) static VOTER_CHANGE: Shape = Shape {
    flexible_from: 0,
    fields: &[INT32, INT16, TEXT],
};

pub(super) static OFFSET_FOR_LEADER_EPOCH_V4: Shape = Shape {
    flexible_from: 4,
    fields: &[
        INT32,
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[INT16, INT32, INT32, INT64])),
        ])),
    ],
};

const SYNONYMS: Field = Field::always(Array(&[TEXT, TEXT, INT8]));
const CONFIGS: Field = Field::always(Array(&[TEXT, TEXT, INT8, INT8, INT8, SYNONYMS, INT8, TEXT]));

pub(super) static DESCRIBE_CONFIGS_V4: Shape = Shape {
    flexible_from: 4,
    fields: &[
        INT32,
        Field::always(Array(&[INT16, TEXT, INT8, TEXT, CONFIGS])),
    ],
};
