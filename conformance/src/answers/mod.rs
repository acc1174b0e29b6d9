//! Responses recorded from Apache Kafka 4.4.0, as stored in `conformance/answers`.
//!
//! The `kafka` test generates the files and checks them against a running Kafka.

use std::fmt::{self, Display, Formatter};

/// The recorded cluster configurations.
pub const CLUSTERS: [Cluster; 5] = [
    Cluster {
        transaction_version: 2,
        brokers: 1,
        file: "tv2.tsv",
        text: include_str!("../../answers/tv2.tsv"),
    },
    Cluster {
        transaction_version: 2,
        brokers: 2,
        file: "two-brokers-tv2.tsv",
        text: include_str!("../../answers/two-brokers-tv2.tsv"),
    },
    Cluster {
        transaction_version: 1,
        brokers: 1,
        file: "tv1.tsv",
        text: include_str!("../../answers/tv1.tsv"),
    },
    Cluster {
        transaction_version: 1,
        brokers: 2,
        file: "two-brokers-tv1.tsv",
        text: include_str!("../../answers/two-brokers-tv1.tsv"),
    },
    Cluster {
        transaction_version: 0,
        brokers: 1,
        file: "tv0.tsv",
        text: include_str!("../../answers/tv0.tsv"),
    },
];

/// The first line of each file.
pub const HEAD: &str = "area\tstate before\trequest\tpromised\tanswered\tstate after";

/// In `before`, continues from the previous line.
const GOES_ON: &str = "…";

/// A cluster configuration and its responses.
#[derive(Clone, Copy, Debug)]
pub struct Cluster {
    /// Its `transaction.version`.
    pub transaction_version: i16,
    /// How many brokers it had.
    pub brokers: u8,
    /// Its file in `conformance/answers`.
    pub file: &'static str,
    text: &'static str,
}

impl Cluster {
    /// Its request sequences, in order. Each has its own transactional ID and topic.
    #[must_use]
    pub fn stories(&self) -> Vec<Vec<Answer>> {
        let mut sessions: Vec<Vec<Answer>> = Vec::new();
        for response in self.text.lines().skip(1).filter_map(Answer::parse) {
            match sessions.last_mut() {
                Some(session) if response.before == GOES_ON => session.push(response),
                _ => sessions.push(vec![response]),
            }
        }
        sessions
    }
}

/// One request and Kafka's response. P, Q and R are producer IDs in order of appearance.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Answer {
    /// The area of the protocol.
    pub area: String,
    /// The transaction state before the request; an ellipsis continues from the previous line.
    pub before: String,
    /// The request.
    pub request: String,
    /// The response that the KIPs and Kafka's sources document; a question mark if they do not.
    pub promised: String,
    /// Kafka's response.
    pub answered: String,
    /// The state afterwards, from DescribeTransactions and the log.
    pub after: String,
}

/// How a response compares with the documented one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It matches the documentation.
    AsPromised,
    /// It differs from the documentation.
    Differs,
    /// It is undocumented.
    Settled,
    /// Kafka does not support the request yet.
    NotServed,
}

impl Answer {
    fn parse(line: &str) -> Option<Self> {
        let mut cells = line.split('\t').map(str::to_owned);
        let response = Self {
            area: cells.next()?,
            before: cells.next()?,
            request: cells.next()?,
            promised: cells.next()?,
            answered: cells.next()?,
            after: cells.next()?,
        };
        cells.next().is_none().then_some(response)
    }

    /// How it compares with the documented response.
    #[must_use]
    pub fn standing(&self) -> Standing {
        if self.promised == self.answered {
            Standing::AsPromised
        } else if self.promised == "?" {
            Standing::Settled
        } else if self.promised.starts_with("KIP-939") && self.answered == "UNSUPPORTED_VERSION" {
            Standing::NotServed
        } else {
            Standing::Differs
        }
    }
}

/// The line in its file.
impl Display for Answer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self {
            area,
            before,
            request,
            promised,
            answered,
            after,
        } = self;
        write!(
            f,
            "{area}\t{before}\t{request}\t{promised}\t{answered}\t{after}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_response_files_round_trip() {
        for cluster in &CLUSTERS {
            let lines: Vec<String> = cluster
                .stories()
                .concat()
                .iter()
                .map(Answer::to_string)
                .collect();
            let text = format!("{HEAD}\n{}\n", lines.join("\n"));
            assert_eq!(text, cluster.text, "{}", cluster.file);
        }
    }
}
