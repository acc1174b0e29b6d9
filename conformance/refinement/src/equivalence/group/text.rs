//! The group coordinator's inputs, outputs and state in Kafka's terms.

use super::input::*;
use crate::equivalence::errors::name;
use crate::equivalence::forms::marker_text;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::types::{Identity, Payload};
use itertools::Itertools;
use std::fmt;

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Commit(request) => f.write_str(&commit(request)),
            Self::Verified(request, ErrorCode::None) => {
                write!(
                    f,
                    "the transaction coordinator verifies {}",
                    commit(request)
                )
            }
            Self::Verified(request, error) => {
                write!(
                    f,
                    "the transaction coordinator rejects {} with {error}",
                    commit(request)
                )
            }
            Self::Marker(_, marker) => f.write_str(&marker_text(marker)),
            Self::Fetch(fetch) => {
                let partitions = match &fetch.partitions {
                    Some(indices) => indices.iter().copied().map(partition).join(", "),
                    None => "all partitions".to_owned(),
                };
                let mode = if fetch.require_stable {
                    " with require_stable"
                } else {
                    ""
                };
                write!(
                    f,
                    "OffsetFetch for {} [{partitions}]{mode}",
                    GROUPS[fetch.group]
                )
            }
            Self::Replicate(1) => write!(f, "the next batch is replicated"),
            Self::Replicate(batches) => write!(f, "the next {batches} batches are replicated"),
            Self::PrepareRebalance(group) => write!(f, "a rebalance of {} begins", GROUPS[*group]),
            Self::Rebalance(rebalance) => {
                let (group, owner) = (GROUPS[rebalance.group], rebalance.owner.0);
                write!(f, "{group} completes a rebalance with member-{owner}")?;
                let leaving = rebalance.leaving;
                leaving.map_or(Ok(()), |member| {
                    write!(f, " and without member-{}", member.0)
                })
            }
            Self::NewLeader(retained, election) => {
                let how = match election {
                    Election::Running => "without",
                    Election::Restarted => "after",
                };
                write!(
                    f,
                    "a leader with {} is elected, {how} a restart",
                    retained.text()
                )
            }
        }
    }
}

fn partition(index: usize) -> String {
    let (topic, number) = PARTITIONS[index];
    format!("{topic}-{number}")
}

fn commit(commit: &Commit) -> String {
    let request = match commit.producer {
        Some((identity, version)) => format!("TxnOffsetCommit {identity} ({version})"),
        None => "OffsetCommit".to_owned(),
    };
    let member = match commit.member {
        Some(member) => format!(
            "member-{} of generation {}",
            member.id.0, member.generation.0
        ),
        None => "no member".to_owned(),
    };
    let element = |(target, offset): &(Target, Payload)| {
        let note = if *target == Target::LargeMetadata {
            " with too much metadata"
        } else {
            ""
        };
        format!("{} at {}{note}", partition(target.partition()), offset.0)
    };
    let offsets = commit.offsets.iter().map(element).join(", ");
    format!(
        "{request} for {} [{offsets}] from {member}",
        GROUPS[commit.group]
    )
}

pub(super) fn output((tag, output): &(Tag, Output)) -> String {
    let text = match output {
        Output::Verify {
            producer,
            verify_only,
            ..
        } => format!(
            "AddPartitionsToTxn {producer}{}",
            if *verify_only { ", verify only" } else { "" }
        ),
        Output::Commit(results) => {
            let mut results = results
                .iter()
                .map(|(it, error)| format!("{} {}", partition(*it), name(*error)));
            format!("commit response [{}]", results.join(", "))
        }
        Output::Marker(error) => format!("WriteTxnMarkers response {}", name(*error)),
        Output::Fetch(Ok(results)) => format!(
            "OffsetFetch response [{}]",
            results.iter().map(fetched).join(", ")
        ),
        Output::Fetch(Err(error)) => format!("OffsetFetch response {}", name(*error)),
    };
    format!("{text} (request {tag})")
}

fn fetched((index, result): &(usize, Fetched)) -> String {
    match result {
        Ok(Some(offset)) => format!("{} at {}", partition(*index), offset.0),
        Ok(None) => format!("{} without an offset", partition(*index)),
        Err(error) => format!("{} {}", partition(*index), name(*error)),
    }
}

pub(super) fn stored_offset(stored: &StoredOffset) -> String {
    let mut text = format!(
        "{} {} at {}",
        GROUPS[stored.group],
        partition(stored.partition),
        stored.offset.0
    );
    text.extend(
        stored
            .pending_for
            .map(|id| format!(", pending for producer {}", id.0)),
    );
    text
}

pub(super) fn producer((identity, is_open): &(Identity, bool)) -> String {
    format!(
        "{identity} {} an open transaction",
        if *is_open { "with" } else { "without" }
    )
}
