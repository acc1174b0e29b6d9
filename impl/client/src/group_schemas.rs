//! The schemas of group API responses; [`super::schemas`] has the others.

use super::preflight::Kind::{Array, Blob, Fixed, Struct, Text, Texts, Values};
use super::preflight::{Field, Shape};

const INT16: Field = Field::always(Fixed(2));
const INT32: Field = Field::always(Fixed(4));
const INT64: Field = Field::always(Fixed(8));
const UUID: Field = Field::always(Fixed(16));
const TEXT: Field = Field::always(Text);
const BLOB: Field = Field::always(Blob);
const NUMBERS: Field = Field::always(Values(4));

/// The response schema for an API key; `None` if this client does not support it.
pub(super) fn response_shape(api_key: i16) -> Option<&'static Shape> {
    Some(match api_key {
        9 => &OFFSET_FETCH,
        15 => &DESCRIBE_GROUPS,
        37 => &CREATE_PARTITIONS,
        47 => &OFFSET_DELETE,
        69 => &CONSUMER_GROUP_DESCRIBE,
        _ => return None,
    })
}

/// OffsetFetch from version 8, which queries several groups.
static OFFSET_FETCH: Shape = Shape {
    flexible_from: 6,
    fields: &[
        INT32,
        Field::always(Array(&[
            TEXT,
            Field::always(Array(&[
                Field::between(8, 9, Text),
                Field::since(10, Fixed(16)),
                Field::always(Array(&[INT32, INT64, INT32, TEXT, INT16])),
            ])),
            INT16,
        ])),
    ],
};

static DESCRIBE_GROUPS: Shape = Shape {
    flexible_from: 5,
    fields: &[
        Field::since(1, Fixed(4)),
        Field::always(Array(&[
            INT16,
            Field::since(6, Text),
            TEXT,
            TEXT,
            TEXT,
            TEXT,
            Field::always(Array(&[
                TEXT,
                Field::since(4, Text),
                TEXT,
                TEXT,
                BLOB,
                BLOB,
            ])),
            Field::since(3, Fixed(4)),
        ])),
    ],
};

static CREATE_PARTITIONS: Shape = Shape {
    flexible_from: 2,
    fields: &[INT32, Field::always(Array(&[TEXT, INT16, TEXT]))],
};

static OFFSET_DELETE: Shape = Shape {
    flexible_from: i16::MAX,
    fields: &[
        INT16,
        INT32,
        Field::always(Array(&[TEXT, Field::always(Array(&[INT32, INT16]))])),
    ],
};

const ASSIGNMENT: Field = Field::always(Struct(&[Field::always(Array(&[UUID, TEXT, NUMBERS]))]));

static CONSUMER_GROUP_DESCRIBE: Shape = Shape {
    flexible_from: 0,
    fields: &[
        INT32,
        Field::always(Array(&[
            INT16,
            TEXT,
            TEXT,
            TEXT,
            INT32,
            INT32,
            TEXT,
            Field::always(Array(&[
                TEXT,
                TEXT,
                TEXT,
                INT32,
                TEXT,
                TEXT,
                Field::always(Texts),
                TEXT,
                ASSIGNMENT,
                ASSIGNMENT,
                Field::since(1, Fixed(1)),
            ])),
            INT32,
        ])),
    ],
};

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::consumer_group_describe_response as consumer;
    use kafka_protocol::messages::offset_fetch_response as offsets;
    use kafka_protocol::messages::{ConsumerGroupDescribeResponse, OffsetFetchResponse};

    use crate::schemas::tests::fits;

    #[test]
    fn group_responses_match_their_schemas() {
        let topic = consumer::TopicPartitions::default().with_partitions(vec![0, 1]);
        let assignment = consumer::Assignment::default().with_topic_partitions(vec![topic]);
        let member = consumer::Member::default().with_assignment(assignment);
        let group = consumer::DescribedGroup::default().with_members(vec![member]);
        let response = ConsumerGroupDescribeResponse::default().with_groups(vec![group]);
        fits(69, 0, &response);
        fits(69, 1, &response);
        let partition = offsets::OffsetFetchResponsePartitions::default();
        let topic = offsets::OffsetFetchResponseTopics::default().with_partitions(vec![partition]);
        let group = offsets::OffsetFetchResponseGroup::default().with_topics(vec![topic]);
        let response = OffsetFetchResponse::default().with_groups(vec![group]);
        fits(9, 9, &response);
    }
}
