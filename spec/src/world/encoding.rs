//! State serialization, for a search frontier stored on disk.

use super::{Part, State};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::hash::Hash;

impl State {
    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        put(self, bytes);
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut state: Self = take(&mut bytes)?;
        state.seal();
        bytes.is_empty().then_some(state)
    }

    /// Appends the encoding of several states of one world. Neighbours in a search share most actors' states, and each of those
    /// is encoded once.
    pub fn encode_all(states: &[&Self], bytes: &mut Vec<u8>) {
        put(&states.len(), bytes);
        let Some((first, others)) = states.split_first() else {
            return;
        };
        put(first, bytes);
        let others = || others.iter();
        put_parts(others().flat_map(|it| &it.producers), bytes);
        put_parts(others().flat_map(|it| &it.coordinators), bytes);
        put_parts(others().map(|it| &it.log), bytes);
        put_parts(others().flat_map(|it| &it.partitions), bytes);
        put_parts(others().flat_map(|it| &it.group), bytes);
        for state in others() {
            let Self {
                producers: _,
                coordinators: _,
                log: _,
                partitions: _,
                group: _,
                readers,
                manager,
                network,
                version,
                budgets,
                ghost_newest,
                ghost_broken,
            } = state;
            put(&(readers, manager, network, version), bytes);
            put(&(budgets, ghost_newest, ghost_broken), bytes);
        }
    }

    /// Decodes the output of [`Self::encode_all`] over the start of `slots`, which holds any states of the same world and grows
    /// if necessary. Returns the number of states; `None` if the bytes are invalid or have trailing data.
    pub fn decode_all(mut bytes: &[u8], slots: &mut Vec<Self>) -> Option<usize> {
        let bytes = &mut bytes;
        let count = take(bytes).filter(|count| *count <= bytes.len())?;
        if count == 0 {
            return bytes.is_empty().then_some(0);
        }
        let mut first: Self = take(bytes)?;
        first.seal();
        slots.resize_with(slots.len().max(count), || first.clone());
        slots[0] = first;
        let others = &mut slots[1..count];
        take_parts(others.iter_mut().flat_map(|it| &mut it.producers), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.coordinators), bytes)?;
        take_parts(others.iter_mut().map(|it| &mut it.log), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.partitions), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.group), bytes)?;
        for it in others {
            (it.readers, it.manager, it.network, it.version) = take(bytes)?;
            (it.budgets, it.ghost_newest, it.ghost_broken) = take(bytes)?;
        }
        bytes.is_empty().then_some(count)
    }
}

fn put(value: &impl Serialize, bytes: &mut Vec<u8>) {
    *bytes = postcard::to_extend(value, std::mem::take(bytes)).expect("memory is writable");
}

fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
    *bytes = rest;
    Some(value)
}

/// Writes each part as its index among the distinct ones, followed by its value at the first occurrence.
fn put_parts<'a, T: Serialize + 'a>(parts: impl Iterator<Item = &'a Part<T>>, bytes: &mut Vec<u8>) {
    let mut distinct: Vec<&Part<T>> = Vec::new();
    for part in parts {
        match distinct.iter().rposition(|it| !it.may_differ(part)) {
            Some(index) => put(&index, bytes),
            None => {
                put(&(distinct.len(), part), bytes);
                distinct.push(part);
            }
        }
    }
}

fn take_parts<'a, T: DeserializeOwned + Clone + Hash + 'a>(
    parts: impl Iterator<Item = &'a mut Part<T>>,
    bytes: &mut &[u8],
) -> Option<()> {
    let mut distinct: Vec<&Part<T>> = Vec::new();
    for part in parts {
        let index: usize = take(bytes)?;
        if index == distinct.len() {
            *part = take(bytes)?;
            part.seal();
            distinct.push(part);
        } else {
            part.clone_from(distinct.get(index)?);
        }
    }
    Some(())
}
