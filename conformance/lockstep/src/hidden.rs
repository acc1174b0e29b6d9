//! Explains hidden state: how production states that pair with the same model state differ.

use super::report::HiddenRow;
use super::{Counters, Edge, Lockstep};
use crate::actors::Production;
use fencepost_spec::world::Action;
use std::collections::{BTreeMap, BTreeSet};

/// The number of model states sampled.
const LOOKED_AT: usize = 100;

/// The reasons, each with the number of model states that it was found in.
pub(super) fn reasons(
    lockstep: &Lockstep,
    mut pairs: Vec<(u32, u32)>,
    path: impl Fn(u32) -> Vec<Action>,
) -> Vec<HiddenRow> {
    // The search has already compared these steps.
    let lockstep = &lockstep.clone().only_properties();
    pairs.sort_unstable();
    let mut found: BTreeMap<String, u64> = BTreeMap::new();
    // Sample evenly across the run, to include what only happens late.
    let every = pairs.len().div_ceil(LOOKED_AT).max(1);
    for (first, second) in pairs.into_iter().step_by(every) {
        let (Some(first), Some(second)) = (
            replay(lockstep, path(first)),
            replay(lockstep, path(second)),
        ) else {
            continue;
        };
        let fields = differing_fields(&first, &second);
        let reasons: BTreeSet<String> = fields.iter().map(|field| reason(field)).collect();
        for reason in reasons {
            *found.entry(reason).or_default() += 1;
        }
    }
    let rows = found.into_iter();
    rows.map(|(what, count)| HiddenRow { what, count })
        .collect()
}

/// Describes the purpose of a field in which production states differ.
fn reason(field: &str) -> String {
    let field = field.trim_matches(|c: char| !c.is_alphanumeric() && c != '_');
    let known = match field {
        "VerificationGuard" | "guard" | "guard: VerificationGuard" | "held" => {
            "verification guard numbers, which depend on the other pending verifications"
        }
        "has_failed_epoch_fence" => {
            "the failed-fence flag of a transaction that is already decided"
        }
        "entries" | "aborted: AbortedIndex" | "last_stable_offset" => {
            "the last stable offset stored in a transaction index entry"
        }
        "batches" | "last_offset: Offset" | "last_sequence: Sequence" => {
            "cached batches before the last, which the model drops on recovery from a snapshot"
        }
        "partitions: PartitionSet" | "sorted" | "topic" => {
            "partitions of a decided transaction whose marker is written"
        }
        "base_timestamp: Timestamp"
        | "max_timestamp: Timestamp"
        | "bytes"
        | "is_control"
        | "is_transactional"
        | "producer" => {
            "records that the model does not write: tombstones of expired offsets and generations of the group"
        }
        // One debug text continues a list where the other closes it.
        "" => "the size of a collection",
        "Correlation" => "the correlation ID of an abandoned request that awaits an append",
        other => return format!("field {other}"),
    };
    known.to_owned()
}

/// The production state of a pair.
fn replay(lockstep: &Lockstep, path: Vec<Action>) -> Option<Production> {
    let mut tally = Counters::default();
    let (mut state, began) = lockstep.start(&mut tally).ok()?;
    let mut production = began.production;
    for action in path {
        let after = lockstep.successor(&state, &action)?;
        let edge = lockstep.step(&state, &action, &after, &production, &mut tally);
        let Ok(Edge::Taken(next)) = edge else {
            return None;
        };
        (state, production) = (after, next.production);
    }
    Some(production)
}

/// The names of the fields, or of the types, in which two states differ, by their debug texts.
fn differing_fields(first: &Production, second: &Production) -> BTreeSet<String> {
    let (first, second) = first.differing_parts(second);
    let mut fields = BTreeSet::new();
    let mut context: Vec<String> = Vec::new();
    for (a, b) in first.lines().zip(second.lines()) {
        let depth = a.len() - a.trim_start().len();
        context.truncate(depth / 4);
        let name = a.trim().trim_end_matches(['(', '{', '[']).trim_end();
        if a != b {
            let named = a.trim().split_once(": ").map(|(field, _)| field.to_owned());
            let around = context.iter().rev().find(|it| !it.is_empty()).cloned();
            fields.extend(named.or(around));
            if a.ends_with(['(', '{', '[']) != b.ends_with(['(', '{', '[']) {
                // The texts are no longer aligned.
                break;
            }
        }
        context.resize(depth / 4, String::new());
        context.push(name.to_owned());
    }
    fields
}
