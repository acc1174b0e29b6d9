//! The released [`Rules`], whose structs cannot gain a field.
//!
//! [`Setting::apply`] promises that every setting accumulates in them. The rules that they have no field for are therefore interned
//! for the life of the process, and `end_txn.cell` holds the key: a cell that no request reaches, because TV1 has no retry epoch.
//! There are a few hundred keys.

use crate::protocol::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::EndTxnGuard;
use crate::protocol::transaction_metadata::TransactionState;
use crate::protocol::types::{TransactionResult, TransactionVersion};
use crate::rules::{EpochRule, OpenRule, ProtocolRules, Rule, Setting, groups};
use std::sync::OnceLock;

type Override = (EndTxnCell, EndTxnRow);

macro_rules! released {
    (
        $($feature:ident: $feature_type:ty),+;
        $($group:ident: $name:ident { $($field:ident: $field_type:ty),+ } $(+ $cell:ident)?)+
    ) => {
        /// The released form of [`ProtocolRules`], into which it converts with `From`.
        #[derive(Clone, Debug, PartialEq, Eq, Hash)]
        pub struct Rules {
            $( #[doc = concat!("[`ProtocolRules::", stringify!($feature), "`].")] pub $feature: $feature_type, )+
            $( #[doc = concat!("[`ProtocolRules::", stringify!($group), "`].")] pub $group: $name, )+
        }

        $(
            #[doc = concat!("The released fields of [`groups::", stringify!($name), "`].")]
            #[derive(Clone, Debug, PartialEq, Eq, Hash)]
            pub struct $name {
                $( #[doc = concat!("[`groups::", stringify!($name), "::", stringify!($field), "`].")] pub $field: $field_type, )+
                $(
                    /// Overrides one cell of EndTxn's decision table. Prefer [`Setting::apply`]: assigning this field discards
                    /// every setting that has no field of its own.
                    pub $cell: Option<Override>,
                )?
            }

            impl $name {
                fn copy_to(&self, rules: &mut groups::$name) {
                    $( rules.$field = self.$field; )+
                }
            }

            impl From<&$name> for groups::$name {
                fn from(released: &$name) -> Self {
                    let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2).$group;
                    released.copy_to(&mut rules);
                    rules
                }
            }
        )+

        impl Rules {
            /// The rules that have a field, without an override.
            fn fields_of(rules: &ProtocolRules) -> Self {
                Self {
                    $( $feature: rules.$feature, )+
                    $( $group: $name { $($field: rules.$group.$field,)+ $($cell: None,)? }, )+
                }
            }

            fn copy_to(&self, rules: &mut ProtocolRules) {
                $( rules.$feature = self.$feature; )+
                $( self.$group.copy_to(&mut rules.$group); )+
            }
        }
    };
}

released! {
    transaction_version: TransactionVersion, upgrade: bool, verification: bool, strict_marker_epoch: bool, two_phase: bool;
    init: InitRules {
        answer_after_durable: bool, ongoing_compares_epoch: bool, fence_bumps_epoch: bool, fence_single_bump: bool,
        fence_rotates: bool, init_rotates: bool, remember_failed_fence: bool, failed_fence_keeps_epoch: bool
    }
    add: AddRules {
        shortcut_only_in_ongoing: bool, answer_after_durable: bool, ongoing_is_logged: bool, pending_before_identity: bool,
        add_offsets_opens: bool
    }
    end_txn: EndTxnRules {
        guards_tv1: [EndTxnGuard; 4], guards_tv2: [EndTxnGuard; 4], epoch_rule: EpochRule, bump_epoch_at_prepare: bool,
        answer_next_identity: bool, retry_needs_same_verb: bool
    } + cell
    markers: MarkerRules {
        completion_owned: bool, test_after_every_ack: bool, ack_ticks_own_partition: bool, resend_lost: bool, drop_deleted: bool,
        drop_leaderless: bool, completion_clears_partitions: bool
    }
    log: LogRules {
        failure_clears_pending: bool, completion_stays_pending: bool, refused_completion_clears_pending: bool,
        log_last_epoch: bool, resume_prepared: bool, load_replaces_cache: bool, serve_only_after_load: bool,
        tolerate_clock_back: bool, timer_bumps_epoch: bool, timer_skips_2pc: bool
    }
    produce: ProduceRules {
        ask_coordinator: bool, compare_guard: bool, marker_keeps_next_guard: bool, open_rule: OpenRule, repeated_marker_ok: bool,
        unknown_marker_ok: bool, check_coordinator_epoch: bool, check_first_sequence: bool, window: u8, refuse_plain_in_txn: bool,
        abort_clears_all: bool, ack_after_replication: bool, sequence_wraps: bool
    }
    storage: StorageRules {
        evict_only_when_quiet: bool, snapshot_open_txns: bool, snapshot_at_its_offset: bool, compact_data_first: bool,
        compact_after_replicas: bool
    }
    fetch: FetchRules {
        single_bound: bool, bound_by_applied: bool, bound_exclusive: bool, bound_by_lso: bool, bound_by_high_watermark: bool,
        serve_after_recovery: bool, aborted_list_when_delayed: bool, aborted_list_full_range: bool
    }
    group: GroupRules {
        ack_after_apply: bool, staged_by_producer_id: bool, verify_staging: bool, staging_atomic: bool,
        staging_checks_epoch: bool, fetch_waits_for_staged: bool, check_instance: bool, check_member: bool,
        check_generation: bool, serve_after_load: bool, marker_in_any_state: bool, staged_pin_group: bool
    }
    client: ClientRules {
        mapping_error_is_fatal: bool, bump_after_give_up: bool, drain_before_bump: bool, bump_resets_all_partitions: bool,
        keeps_sequence: bool, error_latch: bool, end_waits_for_acks: bool, end_waits_for_registration: bool,
        reports_end_error: bool, bump_at_upgrade: bool, batches_are_transactional: bool
    }
}

impl Rules {
    /// Apache Kafka's rules at the given `transaction.version`.
    pub fn kafka(version: TransactionVersion) -> Self {
        Self::fields_of(&ProtocolRules::kafka(version))
    }

    /// Kafka's rules, grouped by component.
    pub fn all() -> impl Iterator<Item = &'static Rule> {
        Rule::all().filter(|rule| rule.is_in_kafka())
    }

    /// The rules that Kafka 4.4.0 lacks.
    pub fn later() -> impl Iterator<Item = &'static Rule> {
        Rule::all().filter(|rule| !rule.is_in_kafka())
    }

    /// Applies an edit of [`ProtocolRules`].
    pub(crate) fn edit(&mut self, edit: impl FnOnce(&mut ProtocolRules)) {
        let mut rules = ProtocolRules::from(&*self);
        edit(&mut rules);
        *self = Self::from(&rules);
    }
}

impl ProtocolRules {
    /// Applies an edit that is written for the released rules, and keeps the rules that it leaves alone.
    #[doc(hidden)]
    pub fn edit_released(&mut self, edit: fn(&mut Rules)) {
        let mut released = Rules::fields_of(self);
        edit(&mut released);
        released.copy_to(self);
        if released.end_txn.cell.is_some() {
            let without_cell = Self::from(&Rules::fields_of(self));
            for setting in without_cell.settings_to(&Self::from(&released)) {
                self.set(&setting);
            }
        }
    }
}

impl From<&Rules> for ProtocolRules {
    fn from(released: &Rules) -> Self {
        let cell = released.end_txn.cell;
        let mut rules = match cell.and_then(interned) {
            Some(interned) => interned.clone(),
            None => only_override(cell),
        };
        released.copy_to(&mut rules);
        rules
    }
}

/// # Panics
/// If the process has converted several hundred distinct combinations of the rules that have no field.
impl From<&ProtocolRules> for Rules {
    fn from(rules: &ProtocolRules) -> Self {
        let mut without_fields = rules.clone();
        Self::kafka(TransactionVersion::Tv2).copy_to(&mut without_fields);
        let first = rules.end_txn.cell.first_key_value();
        let cell = first.map(|(cell, row)| (*cell, *row));
        let fits = without_fields == only_override(cell) && !cell.is_some_and(is_key);
        let mut released = Self::fields_of(rules);
        released.end_txn.cell = if fits {
            cell
        } else {
            Some(intern(&without_fields))
        };
        released
    }
}

impl Rule {
    /// Its value in these rules.
    pub fn value(&self, rules: &Rules) -> String {
        ProtocolRules::from(rules).value(self)
    }

    /// The settings that differ from `rules` by one change, such as an adjacent number or two swapped guards.
    pub fn others(&'static self, rules: &Rules) -> impl Iterator<Item = Setting> {
        ProtocolRules::from(rules).mutations(self).into_iter()
    }
}

impl Setting {
    /// Changes the rules.
    ///
    /// # Panics
    /// If the process has built several hundred distinct combinations of the rules that have no field in [`Rules`].
    pub fn apply(&self, rules: &mut Rules) {
        rules.edit(|rules| rules.set(self));
    }

    /// The settings that turn `from` into `to`.
    pub fn between(from: &Rules, to: &Rules) -> Vec<Self> {
        ProtocolRules::from(from).settings_to(&to.into())
    }
}

const RESULTS: [TransactionResult; 2] = [TransactionResult::Abort, TransactionResult::Commit];

const KEYS: usize = TransactionState::ALL.len() * RESULTS.len() * ErrorCode::ALL.len();

/// In the order of [`keys`]. Equal rules share a key, so that they compare equal.
static INTERNED: [OnceLock<ProtocolRules>; KEYS] = [const { OnceLock::new() }; KEYS];

fn only_override(cell: Option<Override>) -> ProtocolRules {
    let mut rules = ProtocolRules::kafka(TransactionVersion::Tv2);
    rules.end_txn.cell.extend(cell);
    rules
}

fn intern(rules: &ProtocolRules) -> Override {
    let mut slots = keys().zip(&INTERNED);
    let found = slots.find(|(_, slot)| slot.get_or_init(|| rules.clone()) == rules);
    found
        .expect("a free key; `ProtocolRules` has no such limit")
        .0
}

/// The rules that `key` stands for; `None` for an ordinary override.
fn interned(key: Override) -> Option<&'static ProtocolRules> {
    if !is_key(key) {
        return None;
    }
    INTERNED[keys().position(|other| other == key)?].get()
}

fn is_key((cell, _): Override) -> bool {
    (cell.version, cell.freshness) == (TransactionVersion::Tv1, Freshness::Retry)
}

fn keys() -> impl Iterator<Item = Override> {
    let errors = ErrorCode::ALL.iter().copied();
    itertools::iproduct!(TransactionState::ALL, RESULTS, errors).map(|(state, result, error)| {
        let cell = EndTxnCell {
            version: TransactionVersion::Tv1,
            state,
            result,
            freshness: Freshness::Retry,
        };
        (cell, EndTxnRow::Refuse(error))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn apply_drops_no_rule() {
        let kafka = ProtocolRules::kafka(TransactionVersion::Tv2);
        let (mut all, mut all_released) = (kafka.clone(), Rules::from(&kafka));
        for rule in Rule::all() {
            let setting = &kafka.mutations(rule)[0];
            let mut released = Rules::from(&kafka);
            setting.apply(&mut released);
            assert_eq!(rule.value(&released), setting.value(), "{setting}");
            all.set(setting);
            setting.apply(&mut all_released);
        }
        assert_eq!(ProtocolRules::from(&all_released), all);
    }

    #[test]
    fn a_released_edit_keeps_the_other_rules() {
        let mut rules = ProtocolRules::kafka(TransactionVersion::Tv1);
        rules.repair.connection_fence = true;
        let mut expected = rules.clone();
        expected.markers.resend_lost = false;
        expected.allow.abort_in_flight = true;
        rules.edit_released(|released| {
            released.markers.resend_lost = false;
            Setting::read("allow.abort_in_flight=on")
                .unwrap()
                .apply(released);
        });
        assert_eq!(rules, expected);
    }
}
