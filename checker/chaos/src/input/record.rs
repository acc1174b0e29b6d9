//! One record of the input, as the user gives it.

use bytes::Bytes;
use fencepost::batch::NewHeader;

/// A record of an input topic. Records with equal keys go to the same partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InputRecord {
    pub(crate) topic: Option<String>,
    pub(crate) partition: Option<i32>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    pub(crate) headers: Vec<NewHeader>,
}

impl InputRecord {
    /// A record without headers, for every input topic.
    pub fn new(key: impl Into<Bytes>, value: impl Into<Bytes>) -> Self {
        Self {
            topic: None,
            partition: None,
            timestamp: None,
            key: Some(key.into()),
            value: Some(value.into()),
            headers: Vec::new(),
        }
    }

    /// Records whose key and value are the numbers from 1, which parse as text, as integers and as JSON.
    #[must_use]
    pub fn numbered(count: u32) -> Vec<Self> {
        (1..=count)
            .map(|it| Self::new(it.to_string(), it.to_string()))
            .collect()
    }

    /// Records whose values are the numbers from 1. Their keys are 1, 2, 3, 4, 5, 1, 2, 3, 4, 10, 1 and so on: repeated keys
    /// expose lost state, and new keys expose loss in an application that keeps one record per key.
    #[must_use]
    pub fn sample(count: u32) -> Vec<Self> {
        let key = |value| if value % 5 == 0 { value } else { value % 5 };
        (1..=count)
            .map(|it| Self::new(key(it).to_string(), it.to_string()))
            .collect()
    }
}
