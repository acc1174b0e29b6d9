//! State serialization, for a search frontier stored on disk.

use super::{Actors, FaultEffects, Part, State};
use crate::actors::consumer::Consumer;
use crate::actors::manager::Manager;
use crate::protocol::fault::Budgets;
use crate::protocol::types::{List, ProducerIndex, TransactionVersion};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::hash::Hash;

/// The fields of a state other than its actors and messages.
type Rest = (
    Budgets,
    [Option<ProducerIndex>; 2],
    u32,
    TransactionVersion,
    Manager,
    List<Consumer, 2>,
);

impl State {
    /// Appends the state's encoding, which only this build can decode.
    pub fn encode(&self, bytes: &mut Vec<u8>) {
        put(self, bytes);
    }

    /// Decodes exactly one state; `None` if the bytes are invalid or have trailing data.
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut state: Self = take(&mut bytes)?;
        state.world.seal();
        bytes.is_empty().then_some(state)
    }

    /// Appends the encoding of several states of one system, which is shorter than their separate encodings.
    #[doc(hidden)]
    pub fn encode_all(states: &[&Self], bytes: &mut Vec<u8>) {
        let is_plain = states.iter().all(|state| state.effects.is_plain);
        let none = FaultEffects::new(is_plain);
        let effects = states.iter().map(|state| &state.effects).enumerate();
        let effects = Vec::from_iter(effects.filter(|(_, effects)| **effects != none));
        put(&(is_plain, effects), bytes);
        Actors::encode_all(
            &Vec::from_iter(states.iter().map(|state| &state.world)),
            bytes,
        );
    }

    /// Decodes the output of [`Self::encode_all`] over the start of `slots`, and returns the number of states.
    #[doc(hidden)]
    pub fn decode_all(mut bytes: &[u8], slots: &mut Vec<Self>) -> Option<usize> {
        let (is_plain, effects): (bool, Vec<(usize, FaultEffects)>) = take(&mut bytes)?;
        let wrap = |world| Self {
            world,
            effects: FaultEffects::new(is_plain),
        };
        let count = Actors::decode_all(bytes, slots, wrap)?;
        for state in &mut slots[..count] {
            state.effects = FaultEffects::new(is_plain);
        }
        for (position, effects) in effects {
            slots.get_mut(position)?.effects = effects;
        }
        Some(count)
    }
}

impl Actors {
    /// Appends the encoding of several states of one world. Neighbours in a search share most actors' states and messages, and
    /// each of those is encoded once.
    fn encode_all(states: &[&Self], bytes: &mut Vec<u8>) {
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
        let (mut messages, mut rests) = (Vec::new(), Vec::new());
        for state in others() {
            let Self {
                producers: _,
                coordinators: _,
                log: _,
                partitions: _,
                group: _,
                consumers,
                manager,
                network,
                version,
                budgets,
                ghost_newest,
                ghost_violated,
            } = state;
            put_index(network.len(), bytes);
            for message in network {
                put_shared(*message, &mut messages, PartialEq::eq, bytes);
            }
            let rest = (
                budgets,
                ghost_newest,
                ghost_violated,
                version,
                manager,
                consumers,
            );
            put_shared(rest, &mut rests, PartialEq::eq, bytes);
        }
    }

    /// Decodes the output of [`Self::encode_all`] over the start of `slots`, which holds any states of the same system and grows
    /// if necessary. Returns the number of states; `None` if the bytes are invalid or have trailing data.
    fn decode_all(
        mut bytes: &[u8],
        slots: &mut Vec<State>,
        wrap: impl Fn(Self) -> State,
    ) -> Option<usize> {
        let bytes = &mut bytes;
        let count = take(bytes).filter(|count| *count <= bytes.len())?;
        if count == 0 {
            return bytes.is_empty().then_some(0);
        }
        let mut first: Self = take(bytes)?;
        first.seal();
        slots.resize_with(slots.len().max(count), || wrap(first.clone()));
        slots[0] = wrap(first);
        let mut others = Vec::from_iter(slots[1..count].iter_mut().map(|state| &mut state.world));
        take_parts(others.iter_mut().flat_map(|it| &mut it.producers), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.coordinators), bytes)?;
        take_parts(others.iter_mut().map(|it| &mut it.log), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.partitions), bytes)?;
        take_parts(others.iter_mut().flat_map(|it| &mut it.group), bytes)?;
        let (mut messages, mut rests) = (Vec::new(), Vec::<Rest>::new());
        for it in others {
            it.network.clear();
            for _ in 0..take_index(bytes)? {
                it.network.push(*take_shared(&mut messages, bytes)?);
            }
            let (budgets, newest, broken, version, manager, consumers) =
                take_shared(&mut rests, bytes)?;
            (it.budgets, it.ghost_newest, it.ghost_violated) = (*budgets, *newest, *broken);
            (it.version, it.manager) = (*version, *manager);
            it.consumers.clone_from(consumers);
        }
        bytes.is_empty().then_some(count)
    }
}

/// Appends the encoding of a value.
pub fn put(value: &impl Serialize, bytes: &mut Vec<u8>) {
    *bytes = postcard::to_extend(value, std::mem::take(bytes)).expect("memory is writable");
}

/// Decodes a value, and advances past it. `None` if the bytes are not one.
pub fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let (value, rest) = postcard::take_from_bytes(bytes).ok()?;
    *bytes = rest;
    Some(value)
}

/// As [`put`], but without a serializer for the usual one-byte varint.
#[inline]
fn put_index(index: usize, bytes: &mut Vec<u8>) {
    match u8::try_from(index) {
        Ok(byte @ ..0x80) => bytes.push(byte),
        Ok(_) | Err(_) => put(&index, bytes),
    }
}

#[inline]
fn take_index(bytes: &mut &[u8]) -> Option<usize> {
    match bytes.first()? {
        ..0x80 => bytes.split_off_first().map(|byte| usize::from(*byte)),
        0x80.. => take(bytes),
    }
}

/// Writes a value as its index among the `distinct` ones, followed by the value at its first occurrence.
fn put_shared<T: Serialize>(
    value: T,
    distinct: &mut Vec<T>,
    same: impl Fn(&T, &T) -> bool,
    bytes: &mut Vec<u8>,
) {
    let known = distinct.iter().rposition(|it| same(it, &value));
    put_index(known.unwrap_or(distinct.len()), bytes);
    if known.is_none() {
        put(&value, bytes);
        distinct.push(value);
    }
}

fn take_shared<'a, T: DeserializeOwned>(
    distinct: &'a mut Vec<T>,
    bytes: &mut &[u8],
) -> Option<&'a T> {
    let index = take_index(bytes)?;
    if index == distinct.len() {
        distinct.push(take(bytes)?);
    }
    distinct.get(index)
}

fn put_parts<'a, T: Serialize + 'a>(parts: impl Iterator<Item = &'a Part<T>>, bytes: &mut Vec<u8>) {
    let mut distinct = Vec::new();
    for part in parts {
        put_shared(
            part,
            &mut distinct,
            |one, other| !one.may_differ(other),
            bytes,
        );
    }
}

/// As [`take_shared`], but in place, and sealing each distinct part once.
fn take_parts<'a, T: DeserializeOwned + Clone + Hash + 'a>(
    parts: impl Iterator<Item = &'a mut Part<T>>,
    bytes: &mut &[u8],
) -> Option<()> {
    let mut distinct: Vec<&Part<T>> = Vec::new();
    for part in parts {
        let index = take_index(bytes)?;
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
